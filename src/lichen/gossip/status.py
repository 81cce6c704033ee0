"""Reports of the core: its status, why each link exists, and why other peers are not dialled."""

from collections.abc import Container
from typing import Literal

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.connections.coverage import Cover
from lichen.gossip.connections.neighbours import NOT_NEEDED, Neighbours
from lichen.gossip.connections.schedule import AddressStatus, Entry
from lichen.gossip.connections.session import PeerStatus, Session
from lichen.gossip.connections.staging import StagedPeer
from lichen.gossip.events import FROM_FRIEND, FROM_SITE
from lichen.gossip.limits import CANDIDATES_SHOWN_MAX
from lichen.gossip.state import CoreState


class NodeStatus(msgspec.Struct, frozen=True):
    """A snapshot of the core."""

    peers: tuple[PeerStatus, ...]
    staged: tuple[StagedPeer, ...]
    """Peers seen nearby that are not connected."""
    addresses: tuple[AddressStatus, ...]
    """Every address that is dialled, or was and will be again."""
    hops_max: int
    feeds_wanted: int
    feeds_behind: int
    """Wanted feeds of which a connected peer claims more than we have."""
    messages_behind: int
    """The number of messages missing in those feeds."""
    feeds_forked: int
    is_guarded: bool
    asked_peers: tuple[FeedId, ...]
    close_reasons: dict[str, int]
    """How often connections ended for each reason, in this run."""
    distrusted: tuple[FeedId, ...] = ()
    """Peers that once sent a message that failed its audit."""
    blobs_wanted: int = 0
    blobs_fetching: int = 0
    blob_faults: int = 0
    """Blobs with wrong bytes that peers sent, in this run."""


Why = Literal[
    # Of links.
    "room",  # a joined room
    "introducer",  # a friend who serves us tunnels
    "site",  # a circle names its site
    "asked",  # the user asked for it, in this or an earlier run
    "friend",  # the only link to somebody whom we follow
    "new",  # the new neighbour of the day
    "covers",  # it carries scarce feeds
    "spare",  # there was a free slot
    "called-us",
    # Of candidates.
    "dialling",
    "failed",  # it waits because the last dial or connection failed
    "nothing-new",  # it waits because the last connection brought nothing
    "due",  # it is dialled as soon as it is its turn
    "not-needed",  # all slots are taken
    "dismissed",
    "blocked",
]


class Choice(msgspec.Struct, frozen=True):
    """A link or a candidate. ``next_at`` is on the clock passed to ``Node.handle``."""

    peer: FeedId
    address: str
    source: str
    """How we met: ``CALLED_US`` or one of the ``FROM_`` constants of ``gossip.events``."""
    why: Why
    is_friend: bool
    carries: int
    """The number of wanted feeds that the peer carries."""
    scarce: int
    """How many of the feeds in ``carries`` are carried by fewer than two other neighbours."""
    is_estimate: bool
    """The peer has sent no notes yet, so ``carries`` and ``scarce`` come from the follow graph."""
    brought: int
    """New messages on this link; for a candidate, on its last one."""
    misses: int = 0
    """Consecutive attempts that brought nothing."""
    next_at: float | None = None
    last_error: str | None = None
    is_stranger: bool = False
    """The peer called us and its feed is not wanted.

    The feeds that it carries do not count in the figures of other peers.
    """


class Choices(msgspec.Struct, frozen=True):
    """A snapshot of the links and candidates."""

    links: tuple[Choice, ...] = ()
    candidates: tuple[Choice, ...] = ()
    """The best peers that are not connected, best first, each at its best address."""
    addresses: int = 0
    """All known addresses, listed or not."""
    dialled: int = 0
    """Links that count against ``dialled_max``."""
    dialled_max: int = 0
    is_metered: bool = False
    feeds_wanted: int = 0
    feeds_uncovered: int = 0
    """Wanted feeds that no neighbour carries."""
    feeds_single: int = 0
    """Wanted feeds that exactly one neighbour carries."""


def explain(
    state: CoreState, neighbours: Neighbours, dismissed: Container[FeedId], now: float
) -> Choices:
    """Report the links and candidates with the figures that ``Neighbours`` uses."""
    links = neighbours.links()
    cover = neighbours.cover(links)
    friends = [link for link in links if neighbours.is_friend(link.peer)]
    described = {
        link.peer: _link(neighbours, link, cover, _why(state, neighbours, link, friends, now))
        for link in state.sessions.values()
        if not link.is_to_member
    }
    entries = sorted(
        neighbours.schedule.entries(),
        key=lambda entry: (entry.is_dialling, not entry.is_offered, neighbours.rank(entry, cover)),
        reverse=True,
    )
    may_need = neighbours.needs()
    candidates: dict[FeedId, Choice] = {}
    for entry in entries:
        peer = entry.peer
        if peer in described or peer in candidates or len(candidates) >= CANDIDATES_SHOWN_MAX:
            continue
        why: Why = "due" if may_need(peer) else "not-needed"
        if state.replication.is_shut_out(peer):
            why = "blocked"
        elif peer in dismissed:
            why = "dismissed"
        elif entry.is_dialling:
            why = "dialling"
        elif entry.next_at > now and entry.last_error not in (None, NOT_NEEDED):
            why = "nothing-new" if entry.has_answered and entry.misses else "failed"
        candidates[peer] = _candidate(neighbours, entry, cover, why)
    wanted = len(state.replication.wanted)
    return Choices(
        links=tuple(described.values()),
        candidates=tuple(candidates.values()),
        addresses=len(entries) + neighbours.offers.unlisted,
        dialled=sum(map(neighbours.takes_place, links)),
        dialled_max=neighbours.dialled_max,
        is_metered=neighbours.is_metered,
        feeds_wanted=wanted,
        feeds_uncovered=wanted - cover.once.bit_count(),
        feeds_single=cover.scarce(cover.once),
    )


def _why(
    state: CoreState, neighbours: Neighbours, link: Session, friends: list[Session], now: float
) -> Why | None:
    """Return the reason for a link, or None if it depends on the feeds that the peer carries."""
    if link.peer in state.rooms:
        return "room"
    if link.peer in state.introducers:
        return "introducer"
    if not link.is_client:
        return "called-us"
    if link.source == FROM_SITE:
        return "site"
    entries = neighbours.schedule.of(link.peer)
    if link.is_pinned or any(
        entry.autoconnect and entry.source != FROM_FRIEND for entry in entries
    ):
        return "asked"
    if friends == [link]:
        return "friend"
    return "new" if link.trial == "new" and now < link.trial_ends_at else None


def _link(neighbours: Neighbours, link: Session, cover: Cover, why: Why | None) -> Choice:
    feeds = neighbours.coverage.of_link(link)
    scarce = (cover.minus(feeds) if neighbours.counts(link) else cover).scarce(feeds)
    return Choice(
        peer=link.peer,
        address=link.address,
        source=link.source,
        why=why or ("covers" if scarce else "spare"),
        is_friend=neighbours.is_friend(link.peer),
        carries=feeds.bit_count(),
        scarce=scarce,
        is_estimate=link.carried is None and not neighbours.coverage.is_met(link.peer),
        brought=link.brought,
        last_error=link.last_error,
        is_stranger=not (link.is_in_process or neighbours.counts(link)),
    )


def _candidate(neighbours: Neighbours, entry: Entry, cover: Cover, why: Why) -> Choice:
    feeds = neighbours.coverage.of(entry.peer)
    return Choice(
        peer=entry.peer,
        address=entry.address,
        source=entry.source,
        why=why,
        is_friend=neighbours.is_friend(entry.peer),
        carries=feeds.bit_count(),
        scarce=cover.scarce(feeds),
        is_estimate=not neighbours.coverage.is_met(entry.peer),
        brought=entry.brought,
        misses=entry.misses,
        next_at=entry.next_at if why in ("failed", "nothing-new", "due") else None,
        last_error=entry.last_error,
    )
