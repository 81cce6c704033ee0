"""Which other computers have shown that they have no missing message of a feed that is signed here.

A *witness* has noted some of the feed, and no more than is here. A connection alone proves nothing,
and neither does a peer that had none of the feed until this one sent it. A witness that disconnects
still counts for a while, unless the feed grows. Nothing is saved, so a restore begins without any.
"""

from collections.abc import Mapping
from typing import NamedTuple

from lichen.feed.message import FeedId
from lichen.gossip.calls.part import CallPart
from lichen.gossip.connections.session import Session
from lichen.gossip.limits import GUARD_CLAIMS_MAX, WITNESS_S_MAX
from lichen.gossip.state import CoreState


class _Departure(NamedTuple):
    unix_s: float
    received: Mapping[FeedId, int]
    """The last sequence here of each feed for which the peer was a witness."""


class Witnesses(CallPart):
    """The witnesses for the own feed, and for those of hosted members."""

    __slots__ = ("_departures",)

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._departures: dict[FeedId, _Departure] = {}

    def of(self, feed: FeedId, now_s: float) -> set[FeedId]:
        """Return the witnesses for a feed at a Unix time."""
        state = self._state
        witnesses = {
            session.peer for session in state.sessions.values() if self._is_witness(session, feed)
        }
        for peer, departure in self._departures.items():
            is_recent = 0 <= now_s - departure.unix_s <= WITNESS_S_MAX
            if is_recent and departure.received.get(feed) == state.log.received(feed):
                witnesses.add(peer)
        return witnesses

    def disconnected(self, session: Session, now: float) -> None:
        """Remember for which feeds a peer was a witness."""
        state = self._state
        feeds = (
            feed for feed in (state.own, *state.hosting.members) if self._is_witness(session, feed)
        )
        received = {feed: state.log.received(feed) for feed in feeds}
        self._departures.pop(session.peer, None)
        if received:
            self._departures[session.peer] = _Departure(state.unix_s(now), received)
        if len(self._departures) > GUARD_CLAIMS_MAX:
            del self._departures[next(iter(self._departures))]

    def _is_witness(self, session: Session, feed: FeedId) -> bool:
        if session.is_in_process or session.ebt is None:
            return False
        if feed == self._state.own and session.is_own_refuted:
            return False
        claim = session.noted(feed) or 0
        return 0 < claim <= self._state.log.received(feed) and not session.ebt.slots[feed].had_none
