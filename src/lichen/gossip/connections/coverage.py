"""Which of the wanted feeds each peer carries. A feed travels only between peers that carry it.

This is known from a peer's notes or its saved clock. A peer that never sent notes is assumed to
carry the feeds within two hops of it. A set of feeds is an integer with one bit per feed: 10,000
feeds take 1.3 kB, and two sets are compared in a microsecond.
"""

from collections.abc import Iterable, Mapping
from operator import countOf
from typing import NamedTuple

from lichen.feed.message import FeedId
from lichen.gossip.connections.session import Session
from lichen.gossip.exchange.replication import FOLLOW
from lichen.gossip.limits import CLOCKS_KEPT_MAX, ESTIMATE_FEEDS_MAX
from lichen.gossip.state import CoreState


class Cover(NamedTuple):
    """The feeds carried by at least one, two and three peers of a set."""

    once: int = 0
    twice: int = 0
    thrice: int = 0

    def plus(self, feeds: int) -> Cover:
        """Return the cover with one more peer."""
        once, twice, thrice = self
        return Cover(once | feeds, twice | once & feeds, thrice | twice & feeds)

    def minus(self, feeds: int) -> Cover:
        """Return ``once`` and ``twice`` without one of the peers."""
        once, twice, thrice = self
        return Cover(once & ~feeds | twice, twice & ~feeds | thrice)

    def scarce(self, feeds: int) -> int:
        """Count the given feeds that fewer than two of the peers carry."""
        return (feeds & ~self.twice).bit_count()


class Coverage:
    """Tracks the feeds that other peers carry. Sets are built on first use."""

    __slots__ = ("_bits", "_estimates", "_follows", "_reported", "_state", "_wanted", "_wanted_of")

    def __init__(self, state: CoreState) -> None:
        self._state = state
        self._bits: dict[FeedId, int] = {}
        self._reported: dict[FeedId, int] = {}
        self._estimates: dict[FeedId, int] = {}
        self._follows: dict[FeedId, int] = {}
        self._wanted = 0
        self._wanted_of: object = None

    def _set_of(self, feeds: Iterable[FeedId]) -> int:
        bits = self._bits
        positions = [bits.setdefault(feed, len(bits)) for feed in feeds]
        data = bytearray(len(bits) // 8 + 1)
        for bit in positions:
            data[bit >> 3] |= 1 << (bit & 7)
        return int.from_bytes(data, "little")

    def has(self, feeds: int, feed: FeedId) -> bool:
        """Return whether a feed is in a set."""
        return feed in self._bits and bool(feeds >> self._bits[feed] & 1)

    def in_clock(self, clock: Mapping[FeedId, int]) -> int:
        """Return the feeds that a peer with this clock carries."""
        return self._set_of(feed for feed, claim in clock.items() if claim >= 0)

    def remember(self, peer: FeedId, feeds: int) -> None:
        """Record the feeds that a peer has reported."""
        self._reported.pop(peer, None)
        self._reported[peer] = feeds
        if len(self._reported) > CLOCKS_KEPT_MAX:
            del self._reported[next(iter(self._reported))]

    def of_link(self, session: Session) -> int:
        """Return the wanted feeds that a connected peer carries."""
        if session.ebt is not None and session.ebt.has_heard:
            claims = session.ebt.claims
            counts = len(claims), countOf(claims.values(), -1)
            if session.carried is None or counts != session.claim_counts:
                session.claim_counts, session.carried = counts, self.in_clock(claims)
        if session.carried is None:
            return self.of(session.peer)
        return self._believed(session.peer, session.carried)

    def is_met(self, peer: FeedId) -> bool:
        """Return whether a peer reported its feeds on an earlier connection."""
        return peer in self._reported

    def forget_estimates(self) -> None:
        """Discard the estimates, after the follow graph has changed."""
        self._estimates.clear()
        self._follows.clear()

    def of(self, peer: FeedId) -> int:
        """Return the wanted feeds that a peer is expected to carry."""
        feeds = self._reported.get(peer, self._estimates.get(peer))
        if feeds is None:
            feeds = self._estimate(peer)
            if feeds:  # do not cache strangers, who come and go
                self._estimates[peer] = feeds
        return self._believed(peer, feeds)

    def _believed(self, peer: FeedId, feeds: int) -> int:
        wanted = self._state.replication.wanted
        if wanted is not self._wanted_of:
            self._wanted_of, self._wanted = wanted, self._set_of(wanted)
        return 0 if peer in self._state.distrusted else feeds & self._wanted

    def _estimate(self, peer: FeedId) -> int:
        replication = self._state.replication
        if peer not in replication.wanted:
            return 0
        is_small = len(replication.wanted) <= ESTIMATE_FEEDS_MAX
        feeds = self._within_one_hop(peer)
        for feed in self._followed_by(peer):
            if is_small or feed == replication.own or replication.is_followed(feed):
                feeds |= self._within_one_hop(feed)
        return feeds

    def _within_one_hop(self, peer: FeedId) -> int:
        if peer not in self._follows:
            self._follows[peer] = self._set_of((peer, *self._followed_by(peer)))
        return self._follows[peer]

    def _followed_by(self, peer: FeedId) -> list[FeedId]:
        replication = self._state.replication
        edges = replication.graph.edges(peer).items()
        return [feed for feed, value in edges if value == FOLLOW and feed in replication.wanted]
