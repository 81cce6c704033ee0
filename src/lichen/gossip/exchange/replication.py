"""The replication set: the follow graph, hops, and the feeds withheld from each peer.

The rules are those of ssb-friends with layered-graph and dynamic-dijkstra. For each source and
target the latest contact message counts (1 follow, -1 block, -2 neither). A follow adds its
distance; a block or an unfollow by a feed at distance ``a`` gives ``-a - 1`` or ``-a - 2``. The
value nearest to zero wins, and the positive one in a tie. Blocked nodes and nodes at the limit do
not propagate.

The own feed and the feeds at 0 to ``hops_max`` are replicated. So are the members of the owner's
private groups at any distance, unless the owner blocks them, and the extra feeds that apps request,
whose authors gain no trust by it. A feed is withheld from peers that its author blocks. A feed that
is replicated only because of a group is also withheld from strangers.

A host also replicates what its members want, whomever it blocks. Blocks withhold nothing between a
member and the host, since the member may have no other connection. For the same reason, the
member's fellows exchange the member's feed with a host whom it blocks.

A block hides a person, and not the circle. The owner's block does not stop a feed that their
circles need, and a private one does not end the connection with a fellow or a hosted member's
contact. A member whom an author blocks still gets the part of the feed that the minutes rest on, as
far as it was signed before the block.
"""

from collections.abc import Container, Iterable, KeysView, Mapping, Sequence
from heapq import heappop, heappush
from math import inf

import msgspec

from lichen.feed.content import Contact
from lichen.feed.message import FeedId
from lichen.gossip.exchange.hosting import Hosting, Interests
from lichen.gossip.limits import CARRIED_FEEDS_MAX, HOPS_LIMIT, MEMBERS_MAX

FOLLOW = 1
"""The value of an edge that is a follow."""
BLOCK = -1
"""The value of an edge that is a block."""
UNFOLLOW = -2
"""The value of an edge that was a follow or a block, and is neither now."""

_SAME_AS = 0.1


def hop_over(distance: float, value: float) -> float:
    """Return the distance across an edge of ``value`` from a node at ``distance`` >= 0."""
    if value >= 0:
        return distance + (value or _SAME_AS)
    return value - distance


def _rank(hops: float) -> tuple[float, bool]:
    return abs(hops), hops < 0


class FollowGraph:
    """The edges between feeds. Adding contacts is commutative and idempotent."""

    __slots__ = ("_changes", "_edges", "_ids", "_listed")

    def __init__(self) -> None:
        self._edges: dict[FeedId, dict[FeedId, tuple[int, int]]] = {}
        self._ids: dict[FeedId, FeedId] = {}
        """One string for each target, which many edges share."""
        self._changes = 0
        self._listed: tuple[tuple[FeedId, int] | None, dict[FeedId, int]] = None, {}

    def value(self, source: FeedId, target: FeedId) -> int | None:
        """Return the value of the edge from ``source`` to ``target``, or None."""
        edge = self._edges.get(source, {}).get(target)
        return None if edge is None else edge[0]

    def sequence(self, source: FeedId, target: FeedId) -> int:
        """Return the sequence of the message that set an edge, or 0."""
        return self._edges.get(source, {}).get(target, (0, 0))[1]

    def edges(self, source: FeedId) -> Mapping[FeedId, int]:
        """Return the values of all edges from ``source``. May be called from any thread.

        The last answer is kept, because a page asks for the owner's dozens of times.
        """
        key = (source, self._changes)
        (cached_key, values) = self._listed
        if cached_key != key:
            edges = self._edges.get(source, {}).copy()
            values = {target: value for target, (value, _) in edges.items()}
            self._listed = key, values
        return values

    def add(self, contact: Contact) -> bool:
        """Add a contact message; return whether the edge's value has changed."""
        edges = self._edges.setdefault(contact.source, {})
        old = edges.get(contact.target)
        if old is not None and old[1] >= contact.sequence:
            return False
        edges[self._ids.setdefault(contact.target, contact.target)] = (
            contact.value,
            contact.sequence,
        )
        self._changes += 1
        return old is None or old[0] != contact.value

    def distances(self, start: FeedId, hops_max: int) -> dict[FeedId, float]:
        """Return the distance of every feed that is reached from ``start``, nearest first."""
        distances: dict[FeedId, float] = {start: 0}
        self.relax(distances, start, hops_max)
        return distances

    def relax(self, hops: dict[FeedId, float], start: FeedId, hops_max: int) -> bool:
        """Propagate the distance of ``start`` to the feeds that it brings nearer, in ``hops``.

        Return False if a reachable feed became unreachable, which leaves the feeds reached through
        it wrong in ``hops``. That cannot happen if ``hops`` held only ``start``.
        """
        holds = True
        heap = [(_rank(hops[start]), start)]
        while heap:
            rank, node = heappop(heap)
            distance = hops[node]
            if _rank(distance) != rank or not 0 <= distance < hops_max:
                continue
            for target, (value, _) in self._edges.get(node, {}).items():
                current = hops.get(target)
                if value == FOLLOW and current is not None and 0 <= current <= distance + 1:
                    continue  # most edges
                candidate = hop_over(distance, value)
                if current is None or _rank(candidate) < _rank(current):
                    holds = holds and not (candidate < 0 and current is not None and current >= 0)
                    hops[target] = candidate
                    if 0 <= candidate < hops_max:
                        heappush(heap, (_rank(candidate), target))
        return holds


class Changes(msgspec.Struct, frozen=True):
    """How the replication set has changed."""

    added: tuple[FeedId, ...]
    removed: tuple[FeedId, ...]
    refused: tuple[tuple[FeedId, FeedId], ...]
    """(author, peer) pairs: the author has blocked the peer, or is hidden from it."""
    allowed: tuple[tuple[FeedId, FeedId], ...]
    """(author, peer) pairs: the author has stopped blocking the peer, or being hidden from it."""


class SharedMinutes(msgspec.Struct, frozen=True):
    """What the members of one circle give each other, whomever its authors block."""

    readers: frozenset[FeedId]
    lasts: Mapping[FeedId, int]
    """The sequence of each feed's last entry in the minutes, or its ``until`` if that is later."""


class Replication:
    """The replication set of a node, updated incrementally from contacts."""

    __slots__ = (
        "_allowed",
        "_blockers",
        "_circle_fellows",
        "_extra_feeds",
        "_hidden",
        "_hosts",
        "_is_stale",
        "_members",
        "_minutes",
        "_nearer",
        "_needed",
        "_partners",
        "_published",
        "_refused",
        "_shut_out",
        "blocked_by",
        "extra",
        "fellows",
        "graph",
        "hops",
        "hops_max",
        "hosting",
        "own",
        "removed",
        "wanted",
    )

    def __init__(self, own: FeedId) -> None:
        self.own = own
        self.hosting = Hosting()
        self.hops_max = 0
        self.wanted: dict[FeedId, FeedId] = {own: own}
        """The feeds to replicate, nearest first. Each maps to itself, to intern received ids."""
        self.blocked_by: dict[FeedId, dict[FeedId, None]] = {}
        """Peer to the feeds that are withheld from it: they block it, or are hidden from it."""
        self._blockers: dict[FeedId, dict[FeedId, None]] = {}
        """Peer to the authors that block it."""
        self._hidden: dict[FeedId, None] = {}
        """The feeds that are wanted only for a group or a private holder."""
        self.graph = FollowGraph()
        self._published = FollowGraph()
        """The own edges without the private ones."""
        self.hops: dict[FeedId, float] = {own: 0}
        """The distance of each known feed; negative if it is blocked or unfollowed."""
        self._is_stale = True
        self._members: dict[FeedId, None] = {}
        self._extra_feeds: dict[FeedId, bool] = {}
        """The extra feeds, and whether strangers may know of each."""
        self.extra: dict[FeedId, FeedId] = {}
        """The feeds that are wanted only because of ``set_extra``."""
        self.fellows: Mapping[FeedId, bool] = {}
        """The owner's partners and fellow members of circles, and whether each is so in public."""
        self._circle_fellows: Mapping[FeedId, bool] = {}
        self._partners: dict[str, Sequence[FeedId]] = {}
        self._needed: frozenset[FeedId] = frozenset()
        """The feeds of the owner's circles."""
        self.removed: frozenset[FeedId] = frozenset()
        """The blocked feeds that the owner has deleted."""
        self._minutes: dict[FeedId, list[SharedMinutes]] = {}
        """The minutes that rest on each feed."""
        self._hosts: Mapping[FeedId, FeedId] = {}
        """The host that each hosted person in the owner's circles has named."""
        self._shut_out: set[FeedId] = set()
        """The peers for which ``is_shut_out`` held when it was last looked at."""
        self._nearer: dict[FeedId, None] = {}
        self._refused: dict[tuple[FeedId, FeedId], None] = {}
        self._allowed: dict[tuple[FeedId, FeedId], None] = {}

    def set_hops_max(self, hops_max: int) -> None:
        """Set the hops limit, effective after the next ``update``."""
        self.hops_max = max(0, min(hops_max, HOPS_LIMIT))
        self._is_stale = True

    def set_members(self, feeds: Sequence[FeedId]) -> None:
        """Set the members of private groups, oldest first; effective after the next ``update``."""
        self._members = dict.fromkeys(feeds[:MEMBERS_MAX])
        self._is_stale = True

    def set_hosted(self, members: Mapping[FeedId, Interests]) -> None:
        """Set the members whom this peer hosts; effective after the next ``update``."""
        hosting = self.hosting
        carried = hosting.carried
        contacts = hosting.contacts
        hosting.set_members(members)
        self._is_stale |= hosting.carried.keys() != carried.keys()
        self._note_own_blocks(sorted(contacts.keys() ^ hosting.contacts.keys()))

    def set_circles(
        self,
        fellows: Mapping[FeedId, bool],
        needed: frozenset[FeedId],
        minutes: Sequence[SharedMinutes],
        hosts: Mapping[FeedId, FeedId],
    ) -> None:
        """Set what the owner's circles need; effective after the next ``update``."""
        people = sorted(self._circle_fellows.keys() ^ fellows.keys())
        self._is_stale |= any(map(self.is_blocked, needed ^ self._needed))
        self._circle_fellows = fellows
        self._needed = needed
        self._hosts = hosts
        by_feed: dict[FeedId, list[SharedMinutes]] = {}
        for shared in minutes:
            for feed in shared.lasts:
                by_feed.setdefault(feed, []).append(shared)
        self._minutes = by_feed
        self._merge_fellows()
        self._note_own_blocks(people)

    def set_partners(self, holder: str, feeds: Sequence[FeedId]) -> None:
        """Set whom a holder wants to meet like the fellows of a private circle."""
        self._partners[holder] = feeds
        self._merge_fellows()

    def _merge_fellows(self) -> None:
        partners = {feed: False for feeds in self._partners.values() for feed in feeds}
        self.fellows = {**partners, **self._circle_fellows}

    def set_removed(self, feeds: frozenset[FeedId]) -> None:
        """Set the feeds that a block stops even if needed; effective after the next ``update``."""
        self.removed = feeds
        self._is_stale = True

    def interests(self, paused: Container[FeedId]) -> Interests:
        """Return what a host must know to fetch for this peer. Circles and groups come first."""
        ranked = dict.fromkeys((self.own, *self.fellows, *self._members, *self.extra, *self.wanted))
        feeds = [f for f in ranked if f in self.wanted and f not in paused][:CARRIED_FEEDS_MAX]
        confidants = {f: True for f in feeds if self.shares_group(f) or self.is_followed(f)}
        fellows = {f: False for f in feeds if f not in confidants and self.is_fellow(f)}
        return Interests({feed: feed not in self._hidden for feed in feeds}, confidants | fellows)

    def set_extra(self, feeds: dict[FeedId, bool]) -> bool:
        """Set the extra feeds; return whether ``update`` is needed."""
        if feeds == self._extra_feeds:
            return False
        self._extra_feeds = feeds
        self._is_stale = True
        return True

    def add(self, contact: Contact) -> bool:
        """Add a contact message; return whether ``update`` is needed."""
        source = contact.source
        target = contact.target
        if source == self.own and not contact.is_private:
            self._published.add(contact)
        old = self.graph.value(source, target)
        is_changed = self.graph.add(contact)
        if source == self.own:
            self._note_own_blocks([target])  # a private block may only have become public
        elif is_changed:
            self._note_block(source, target, contact.value == BLOCK, was_block=old == BLOCK)
        if not is_changed:
            return (source, target) in self._refused or (source, target) in self._allowed
        if source == self.own and target in self._extra_feeds:
            self._is_stale = True
        distance = self.hops.get(source)
        if not self._is_stale and distance is not None and 0 <= distance < self.hops_max:
            self._note_edge(target, hop_over(distance, contact.value), is_new=old is None)
        is_news = self._is_stale or bool(self._nearer or self._refused or self._allowed)
        return is_news or source == self.own

    def withhold(self, author: FeedId, peer: FeedId, is_withheld: bool) -> None:
        """Set or clear an unpublished block, effective after ``update``. A published one stays."""
        if self.graph.value(author, peer) != BLOCK:
            self._note_block(author, peer, is_withheld, was_block=not is_withheld)

    def hide_members(self, peer: FeedId, *, hides: bool) -> Changes:
        """Withhold from a peer, or release, the feeds that would reveal members of groups.

        This takes effect at once, and must be repeated after each ``update``.
        """
        before = self.blocked_by.pop(peer, {})
        after = self._withheld_from(peer, hides=hides)
        after.pop(peer, None)  # its own feed reveals nothing to it
        if after:
            self.blocked_by[peer] = after
        refused = tuple((feed, peer) for feed in after if feed not in before)
        return Changes((), (), refused, tuple((feed, peer) for feed in before if feed not in after))

    def _withheld_from(self, peer: FeedId, *, hides: bool) -> dict[FeedId, None]:
        blockers = self._blockers.get(peer, {})
        hidden = self._hidden if hides else {}
        if peer == self.hosting.host:
            return {}
        if self._hosts:
            blockers = {feed: None for feed in blockers if self._hosts.get(feed) != peer}
        if self._minutes:
            blockers = {feed: None for feed in blockers if not self.last_despite_block(feed, peer)}
        if peer in self.hosting.running:
            return {feed: None for feed in blockers if feed != self.own}
        if hidden and (disclosed := self.hosting.disclosed_to(peer)):
            hidden = {feed: None for feed in hidden if feed not in disclosed}
        return blockers | hidden

    def _note_own_blocks(self, peers: Iterable[FeedId]) -> None:
        for peer in peers:
            is_out = self.is_shut_out(peer)
            self._note_block(self.own, peer, is_out, was_block=peer in self._shut_out)
            if is_out:
                self._shut_out.add(peer)
            else:
                self._shut_out.discard(peer)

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
        """Update the hops for one edge, or mark them as stale.

        A new edge that brings a feed nearer is propagated from there. One that does not changes
        nothing.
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
        refused = tuple(self._refused)
        allowed = tuple(self._allowed)
        for withheld in (self._blockers, self.blocked_by):
            for author, peer in refused:
                withheld.setdefault(peer, {})[author] = None
            for author, peer in allowed:
                withheld.get(peer, {}).pop(author, None)
        self._is_stale = False
        self._nearer = {}
        self._refused = {}
        self._allowed = {}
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
        self.extra = {
            feed: feed
            for feed in self._extra_feeds
            if feed not in wanted and not self.is_stopped_by_block(feed)
        }
        self._hidden = {f: None for f in (*members, *self.extra) if not self._extra_feeds.get(f)}
        wanted |= self.extra
        return wanted

    def is_friend(self, peer: FeedId) -> bool:
        """Return whether a peer's feed is replicated, and not only as an extra feed."""
        return peer in self.wanted and peer not in self.extra

    def is_wanted(self, feed: FeedId) -> bool:
        """Return whether a feed is replicated."""
        return feed in self.wanted

    def is_shared(self, feed: FeedId, peer: FeedId) -> bool:
        """Return whether a feed is exchanged with a peer: replicated, and not withheld from it."""
        if feed not in self.wanted:
            return False
        blockers = self.blocked_by.get(peer)
        return blockers is None or feed not in blockers

    def last_despite_block(self, feed: FeedId, peer: FeedId) -> int:
        """Return the last sequence that a peer gets of a feed whose author blocks it, or 0."""
        minutes = self._minutes.get(feed)
        if not minutes or feed == self.own or self.graph.value(feed, peer) != BLOCK:
            return 0
        last = max((shared.lasts[feed] for shared in minutes if peer in shared.readers), default=0)
        return min(last, self.graph.sequence(feed, peer) - 1)

    def limit(self, feed: FeedId, peer: FeedId) -> float:
        """Return the last sequence of a shared feed that a peer may get or learn of."""
        if feed not in self._minutes or peer == self.hosting.host or feed == self.own:
            return inf
        is_limited = feed in self._blockers.get(peer, ()) and self._hosts.get(feed) != peer
        return self.last_despite_block(feed, peer) if is_limited else inf

    def minute_takers(self) -> KeysView[FeedId]:
        """Return the only feeds that can have a ``limit``."""
        return self._minutes.keys()

    def is_member(self, feed: FeedId) -> bool:
        """Return whether a feed is in one of the owner's private groups, and not blocked."""
        return feed in self._members and not self.is_blocked(feed)

    def shares_group(self, peer: FeedId) -> bool:
        """Return whether a peer is in one of the owner's private groups, and not shut out."""
        return peer in self._members and not self.is_shut_out(peer)

    def is_fellow(self, peer: FeedId) -> bool:
        """Return whether a peer is in one of the owner's circles or a partner, and not shut out."""
        return peer in self.fellows and not self.is_shut_out(peer)

    def is_followed(self, peer: FeedId) -> bool:
        """Return whether the own feed itself follows a peer."""
        return self.graph.value(self.own, peer) == FOLLOW

    def is_publicly_followed(self, peer: FeedId) -> bool:
        """Return whether the own feed follows a peer, and everybody can know that."""
        return self._published.value(self.own, peer) == FOLLOW and self.is_followed(peer)

    def seems_followed(self, peer: FeedId) -> bool:
        """Return whether the own feed follows a peer, as far as others can tell.

        Unlike ``is_publicly_followed``, it stays true under a private block that keeps the
        connection.
        """
        is_kept = self.is_followed(peer) or (self.is_blocked(peer) and not self.is_shut_out(peer))
        return is_kept and self._published.value(self.own, peer) == FOLLOW

    def is_blocked(self, peer: FeedId) -> bool:
        """Return whether the own feed blocks a peer."""
        return self.graph.value(self.own, peer) == BLOCK

    def blocks_publicly(self, source: FeedId, target: FeedId) -> bool:
        """Return whether one feed blocks another, and everybody can know that."""
        is_public = source != self.own or self._published.value(source, target) == BLOCK
        return is_public and self.graph.value(source, target) == BLOCK

    def is_shut_out(self, peer: FeedId) -> bool:
        """Return whether the owner's block refuses a peer's connections."""
        if peer in self._circle_fellows or peer in self.hosting.contacts:
            return self.blocks_publicly(self.own, peer)
        return self.is_blocked(peer)

    def is_needed(self, feed: FeedId) -> bool:
        """Return whether the owner's circles need a feed, and the owner has not deleted it."""
        return feed in self._needed and feed not in self.removed

    def is_stopped_by_block(self, feed: FeedId) -> bool:
        """Return whether the owner's block keeps a feed from being fetched."""
        is_kept = self.is_needed(feed) or feed in self.hosting.carried
        return self.is_blocked(feed) and not is_kept
