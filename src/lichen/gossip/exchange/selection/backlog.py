"""Backlog balancing: feeds that their source has not started move to idle neighbours.

A source sends feeds in the order of request. Those at the front of its queue may be in transit and
would arrive twice, so feeds are taken from the end. A long feed at the front moves only to a much
faster peer.
"""

from collections.abc import Mapping

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.exchange.sources import Sources

SHARE_S = 0.5
"""The interval of rebalancing while messages arrive; a shorter sync uses one link."""

UNDER_WAY_MESSAGES = 400
"""The front of a source's queue, which is not moved: about one send buffer and one run."""

STORE_BUSY_MESSAGES = 2_000
"""With more messages pending, the store is the bottleneck and more links gain nothing."""

QUICKER_MIN = 3.0
"""An idle peer that is this many times faster takes over a long feed already started."""

TRIAL_S = 1.5
"""A source's rate counts against it only after this time."""

PACE_S = 10.0
"""The approximate window over which a peer's rate is measured."""


class _Pace(msgspec.Struct, eq=False):
    """The rate at which a peer sent while it had a backlog."""

    count: float = 0.0
    seconds: float = 0.0
    since: float | None = None
    """When the peer was last seen with a backlog; None if it had none in the last round."""

    @property
    def per_s(self) -> float:
        return self.count / max(self.seconds, SHARE_S)

    def add(self, count: int, now: float) -> None:
        if self.since is None:
            return
        self.count += count
        self.seconds += now - self.since
        if self.seconds > PACE_S:
            self.count = self.per_s * PACE_S
            self.seconds = PACE_S


class BacklogBalancer:
    """Moves feeds from peers with a large backlog to idle ones."""

    __slots__ = ("_paces", "_sessions", "_sources")

    def __init__(self, sources: Sources, sessions: Mapping[ConnectionId, EbtSession]) -> None:
        self._sources = sources
        self._sessions = sessions
        self._paces: dict[ConnectionId, _Pace] = {}

    def rebalance(self, now: float) -> None:
        """Even out the backlogs of the peers."""
        self._paces = {
            connection: self._paces.get(connection) or _Pace() for connection in self._sessions
        }
        loads = dict.fromkeys(self._sessions.values(), 0)
        queue: list[tuple[FeedId, EbtSession, int, bool]] = []
        for feed, source, count in self._sources.promised():
            slot = source.slots[feed]
            # A fast link has more in transit: add what it delivered since the last round.
            front = UNDER_WAY_MESSAGES + source.recent_count
            is_waiting = loads[source] >= front and slot.heard_at <= slot.asked_at
            loads[source] += count
            if loads[source] > front:
                queue.append((feed, source, count, is_waiting))
        for session in loads:
            self._paces[session.connection].add(session.recent_count, now)
            session.recent_count = 0
        idle = [session for session, load in loads.items() if not (load or session.is_doubted)]
        moves: list[tuple[EbtSession, FeedId]] = []
        for feed, source, count, is_waiting in reversed(queue if idle else ()):
            able = (
                session
                for session in idle
                if session.can_send(feed, source.claims[feed])
                and self._is_sooner(
                    session, loads[session] + count, source, loads[source], is_waiting
                )
            )
            taker = min(able, key=loads.__getitem__, default=None)
            if taker is not None:
                loads[taker] += count
                loads[source] -= count
                moves.append((taker, feed))
        for taker, feed in reversed(moves):
            self._sources.ask(taker, feed, now)
        for session, load in loads.items():
            self._paces[session.connection].since = now if load else None

    def _is_sooner(
        self, taker: EbtSession, share: int, source: EbtSession, load: int, is_waiting: bool
    ) -> bool:
        """Return whether ``taker`` would send ``share`` sooner than ``source`` sends ``load``."""
        new = self._paces[taker.connection]
        old = self._paces[source.connection]
        is_ahead = share * old.per_s < load * new.per_s
        if old.seconds >= TRIAL_S and new.per_s > QUICKER_MIN * old.per_s:
            return is_ahead
        return is_waiting and share < load and (is_ahead or new.seconds < TRIAL_S)
