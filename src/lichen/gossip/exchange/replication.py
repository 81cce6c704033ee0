"""What is replicated: the follow graph, hops from the own feed, and who may not be given what.

Rules from ssb-friends with layered-graph and dynamic-dijkstra: per source and target the latest
contact message counts (1 follow, -1 block, -2 neither). A follow adds its distance, a block or an
unfollow of somebody at distance ``a`` gives ``-a - 1`` or ``-a - 2``; the value nearest to zero
wins, of two equally near the positive one. Blocked nodes pass nothing on, nor do nodes at the
limit. Feeds at 0 to ``hops_max`` are replicated, and the own feed always. So are members of the own
feed's private groups, however far they are, unless the own feed blocks them. A feed is not given to
a peer that its author blocks. Further feeds that an app keeps are replicated like members, but
their authors gain no trust by that. A feed that is replicated only for being in a group is hidden
from strangers, in the same way as from a peer that its author blocks.
"""

from collections.abc import Sequence
from heapq import heappop, heappush

import msgspec

from lichen.feed.content import Contact
from lichen.feed.message import FeedId
from lichen.gossip.limits import HOPS_LIMIT, MEMBERS_MAX

FOLLOW = 1
"""The value of an edge that is a follow."""
BLOCK = -1
"""The value of an edge that is a block."""

_SAME_AS = 0.1


def hop_over(distance: float, value: float) -> float:
    """Return what an edge of ``value`` gives from a node at ``distance``, which is >= 0."""
    if value >= 0:
        return distance + (value or _SAME_AS)
    return value - distance


def _rank(hops: float) -> tuple[float, bool]:
    return abs(hops), hops < 0


class FollowGraph:
    """Edges between feeds; adding contacts in any order and any number of times gives the same."""

    __slots__ = ("_edges",)

    def __init__(self) -> None:
        self._edges: dict[FeedId, dict[FeedId, tuple[int, int]]] = {}

    def value(self, source: FeedId, target: FeedId) -> int | None:
        """Return what ``source`` last said of ``target``, None for nothing."""
        edge = self._edges.get(source, {}).get(target)
        return None if edge is None else edge[0]

    def edges(self, source: FeedId) -> dict[FeedId, int]:
        """Return what ``source`` last said of everybody. May be called from any thread."""
        edges = self._edges.get(source, {}).copy()
        return {target: value for target, (value, _) in edges.items()}

    def add(self, contact: Contact) -> bool:
        """Take in a contact message; tell whether the edge's value has changed."""
        edges = self._edges.setdefault(contact.source, {})
        old = edges.get(contact.target)
        if old is not None and old[1] >= contact.sequence:
            return False
        edges[contact.target] = (contact.value, contact.sequence)
        return old is None or old[0] != contact.value

    def distances(self, start: FeedId, hops_max: int) -> dict[FeedId, float]:
        """Return the distance of every feed that is reached from ``start``, nearest first."""
        found: dict[FeedId, float] = {start: 0}
        self.relax(found, start, hops_max)
        return found

    def relax(self, found: dict[FeedId, float], start: FeedId, hops_max: int) -> bool:
        """Carry the distance of ``start`` on to all that it brings nearer, in ``found``.

        Return False if a feed that was reachable no longer is: what had been reached through it
        is then wrong in ``found``. It cannot happen when ``found`` held nothing but ``start``.
        """
        holds = True
        heap = [(_rank(found[start]), start)]
        while heap:
            rank, node = heappop(heap)
            distance = found[node]
            if _rank(distance) != rank or not 0 <= distance < hops_max:
                continue
            for target, (value, _) in self._edges.get(node, {}).items():
                candidate = hop_over(distance, value)
                current = found.get(target)
                if current is None or _rank(candidate) < _rank(current):
                    holds = holds and not (candidate < 0 and current is not None and current >= 0)
                    found[target] = candidate
                    heappush(heap, (_rank(candidate), target))
        return holds


class Changes(msgspec.Struct, frozen=True):
    """How the replication set has changed."""

    added: tuple[FeedId, ...]
    removed: tuple[FeedId, ...]
    refused: tuple[tuple[FeedId, FeedId], ...]
    """(author, peer) pairs: the author has blocked the peer, or is hidden from it."""
    allowed: tuple[tuple[FeedId, FeedId], ...]
    """(author, peer) pairs: that has ended."""


class Replication:
    """The replication set of one node, kept up with contacts as they come."""

    __slots__ = (
        "_allowed",
        "_blockers",
        "_hidden",
        "_is_stale",
        "_kept",
        "_members",
        "_nearer",
        "_refused",
        "blocked_by",
        "further",
        "graph",
        "hops",
        "hops_max",
        "own",
        "wanted",
    )

    def __init__(self, own: FeedId) -> None:
        self.own = own
        self.hops_max = 0
        self.wanted: dict[FeedId, FeedId] = {own: own}
        """The feeds to replicate, nearest first, each under itself: what peers send names feeds
        by texts of its own, and the one kept here stands for all of them in memory."""
        self.blocked_by: dict[FeedId, dict[FeedId, None]] = {}
        """Peer to the feeds that are withheld from it: they block it, or are hidden from it."""
        self._blockers: dict[FeedId, dict[FeedId, None]] = {}
        """Peer to the authors that block it."""
        self._hidden: dict[FeedId, None] = {}
        """The part of ``wanted`` that is there only for a group, or for a private holder."""
        self.graph = FollowGraph()
        self.hops: dict[FeedId, float] = {own: 0}
        """How far away each known feed is; negative: blocked, or followed no longer."""
        self._is_stale = True
        self._members: dict[FeedId, None] = {}
        self._kept: dict[FeedId, bool] = {}
        """Further feeds, and whether strangers may know of each."""
        self.further: dict[FeedId, FeedId] = {}
        """The part of ``wanted`` that is there only because of ``set_kept``."""
        self._nearer: dict[FeedId, None] = {}
        self._refused: dict[tuple[FeedId, FeedId], None] = {}
        self._allowed: dict[tuple[FeedId, FeedId], None] = {}

    def set_hops_max(self, hops_max: int) -> None:
        """Change how far to replicate; in force after the next ``update``."""
        self.hops_max = max(0, min(hops_max, HOPS_LIMIT))
        self._is_stale = True

    def set_members(self, feeds: Sequence[FeedId]) -> None:
        """Say who is in private groups, oldest first; in force after the next ``update``."""
        self._members = dict.fromkeys(feeds[:MEMBERS_MAX])
        self._is_stale = True

    def set_kept(self, feeds: dict[FeedId, bool]) -> bool:
        """Name further feeds; tell whether ``update`` has something to do because of it."""
        if feeds == self._kept:
            return False
        self._kept, self._is_stale = feeds, True
        return True

    def add(self, contact: Contact) -> bool:
        """Take in a contact message; tell whether ``update`` has something to do because of it."""
        source, target = contact.source, contact.target
        old = self.graph.value(source, target)
        if not self.graph.add(contact):
            return False
        self._note_block(source, target, contact.value == BLOCK, was_block=old == BLOCK)
        if source == self.own and target in self._kept:
            self._is_stale = True
        distance = self.hops.get(source)
        if not self._is_stale and distance is not None and 0 <= distance < self.hops_max:
            self._note_edge(target, hop_over(distance, contact.value), is_new=old is None)
        is_news = self._is_stale or bool(self._nearer or self._refused or self._allowed)
        return is_news or source == self.own

    def withhold(self, author: FeedId, peer: FeedId, is_withheld: bool) -> None:
        """Act on a block that no message states, after the next ``update``; a stated one stays."""
        if self.graph.value(author, peer) != BLOCK:
            self._note_block(author, peer, is_withheld, was_block=not is_withheld)

    def hide_members(self, peer: FeedId, *, hides: bool) -> Changes:
        """Withhold from a peer, or not, the feeds that would tell who is in private groups.

        It is in force at once, and has to be repeated after each ``update``.
        """
        before = self.blocked_by.pop(peer, {})
        after = self._blockers.get(peer, {}) | (self._hidden if hides else {})
        after.pop(peer, None)  # its own feed tells it nothing new
        if after:
            self.blocked_by[peer] = after
        refused = tuple((feed, peer) for feed in after if feed not in before)
        return Changes((), (), refused, tuple((feed, peer) for feed in before if feed not in after))

    def _note_block(self, author: FeedId, peer: FeedId, is_block: bool, *, was_block: bool) -> None:
        if is_block == was_block or author == peer:
            return
        pair = (author, peer)
        if is_block:
            self._allowed.pop(pair, None)
            self._refused[pair] = None
        else:
            self._refused.pop(pair, None)
            self._allowed[pair] = None

    def _note_edge(self, target: FeedId, candidate: float, *, is_new: bool) -> None:
        """See whether an edge moves anything.

        A new one that brings a feed nearer can be carried on from there; one that is not nearer
        than what is known changes nothing.
        """
        current = self.hops.get(target)
        if not is_new:
            self._is_stale = True
        elif current is None or (candidate >= 0 and _rank(candidate) < _rank(current)):
            self.hops[target] = candidate
            self._nearer[target] = None
        elif _rank(candidate) < _rank(current):
            self._is_stale = True

    def update(self) -> Changes:
        """Bring hops and the replication set up to date; return what has changed."""
        wanted = self._find_wanted()
        added = tuple(feed for feed in wanted if feed not in self.wanted)
        removed = tuple(feed for feed in self.wanted if feed not in wanted)
        self.wanted = wanted
        refused, allowed = tuple(self._refused), tuple(self._allowed)
        for withheld in (self._blockers, self.blocked_by):
            for author, peer in refused:
                withheld.setdefault(peer, {})[author] = None
            for author, peer in allowed:
                withheld.get(peer, {}).pop(author, None)
        self._is_stale = False
        self._nearer, self._refused, self._allowed = {}, {}, {}
        return Changes(added, removed, refused, allowed)

    def _find_wanted(self) -> dict[FeedId, FeedId]:
        if not self._is_stale and not self._nearer:
            return self.wanted
        hops = self.hops
        if self._is_stale or not all(
            self.graph.relax(hops, target, self.hops_max) for target in self._nearer
        ):
            hops = self.hops = self.graph.distances(self.own, self.hops_max)
        near = [(distance, feed) for feed, distance in hops.items() if distance >= 0]
        wanted = {feed: feed for distance, feed in sorted(near) if distance <= self.hops_max}
        wanted.setdefault(self.own, self.own)
        members = [feed for feed in self._members if feed not in wanted and self.is_member(feed)]
        wanted |= {feed: feed for feed in members}
        self.further = {
            feed: feed for feed in self._kept if feed not in wanted and not self.is_blocked(feed)
        }
        self._hidden = {f: None for f in (*members, *self.further) if not self._kept.get(f)}
        wanted |= self.further
        return wanted

    def is_friend(self, peer: FeedId) -> bool:
        """Tell whether a peer's feed is replicated, and not only as a further one."""
        return peer in self.wanted and peer not in self.further

    def is_wanted(self, feed: FeedId) -> bool:
        """Tell whether a feed is replicated."""
        return feed in self.wanted

    def is_shared(self, feed: FeedId, peer: FeedId) -> bool:
        """Tell whether a feed is exchanged with a peer: replicated, and not withheld from it."""
        if feed not in self.wanted:
            return False
        blockers = self.blocked_by.get(peer)
        return blockers is None or feed not in blockers

    def is_member(self, feed: FeedId) -> bool:
        """Tell whether somebody is in a private group of the own feed, and not blocked by it."""
        return feed in self._members and not self.is_blocked(feed)

    def is_followed(self, peer: FeedId) -> bool:
        """Tell whether the own feed itself follows a peer."""
        return self.graph.value(self.own, peer) == FOLLOW

    def is_blocked(self, peer: FeedId) -> bool:
        """Tell whether the own feed blocks a peer."""
        return self.graph.value(self.own, peer) == BLOCK
