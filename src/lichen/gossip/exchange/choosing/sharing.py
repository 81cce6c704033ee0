"""Sharing out a backlog: feeds that their source has not begun move to idle neighbours.

A source sends feeds in the order in which they were asked for. What is at the front of that row
may be under way already and would come twice, so feeds are taken from its end. A long feed at
the front moves only to a much quicker peer.
"""

from collections.abc import Mapping

from lichen.feed.message import FeedId
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.exchange.sources import Sources

SHARE_S = 0.5
"""How often a backlog is shared out while messages come; a shorter sync is left to one link."""

UNDER_WAY_MESSAGES = 400
"""The front of a source's row, which stays with it: about what fills its queue, and one run."""

STORE_BUSY_MESSAGES = 2_000
"""While more wait for our store, it is slower than the links, and more links would gain nothing."""

QUICKER_MIN = 3.0
"""An idle peer that sent so many times as fast takes over a long feed, although it is begun."""

TRIAL_S = 1.5
"""The pace of a source is not held against it before it has had so long."""

PACE_S = 10.0
"""About how far back the pace of a peer is remembered."""


class _Pace:
    """How fast a peer sent while it had something to send."""

    __slots__ = ("count", "seconds", "since")

    def __init__(self) -> None:
        self.count = self.seconds = 0.0
        self.since: float | None = None
        """When it was last seen with a backlog; None if it had none."""

    @property
    def per_s(self) -> float:
        return self.count / max(self.seconds, SHARE_S)

    def add(self, count: int, now: float) -> None:
        if self.since is None:
            return
        self.count += count
        self.seconds += now - self.since
        if self.seconds > PACE_S:
            self.count, self.seconds = self.per_s * PACE_S, PACE_S


class Sharing:
    """Moves feeds from peers that have much to send to those that have nothing."""

    __slots__ = ("_paces", "_sessions", "_sources")

    def __init__(self, sources: Sources, sessions: Mapping[ConnectionId, EbtSession]) -> None:
        self._sources = sources
        self._sessions = sessions
        self._paces: dict[ConnectionId, _Pace] = {}

    def share_out(self, now: float) -> None:
        """Even out what the peers have still to send."""
        self._paces = {each: self._paces.get(each) or _Pace() for each in self._sessions}
        loads = dict.fromkeys(self._sessions.values(), 0)
        row: list[tuple[FeedId, EbtSession, int, bool]] = []
        for feed, source, count in self._sources.promised():
            slot = source.slots[feed]
            # A quick link has more under way: as much again as it brought since the last time.
            front = UNDER_WAY_MESSAGES + source.recent_count
            is_waiting = loads[source] >= front and slot.heard_at <= slot.asked_at
            loads[source] += count
            if loads[source] > front:
                row.append((feed, source, count, is_waiting))
        for session in loads:
            self._paces[session.connection].add(session.recent_count, now)
            session.recent_count = 0
        idle = [session for session, load in loads.items() if not (load or session.is_doubted)]
        moves: list[tuple[EbtSession, FeedId]] = []
        for feed, source, count, is_waiting in reversed(row if idle else ()):
            able = (
                each
                for each in idle
                if each.can_send(feed, source.claims[feed])
                and self._is_sooner(each, loads[each] + count, source, loads[source], is_waiting)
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
        """Tell whether a peer would be done with its share before the source with its load."""
        new, old = self._paces[taker.connection], self._paces[source.connection]
        is_ahead = share * old.per_s < load * new.per_s
        if old.seconds >= TRIAL_S and new.per_s > QUICKER_MIN * old.per_s:
            return is_ahead
        return is_waiting and share < load and (is_ahead or new.seconds < TRIAL_S)
