"""Connects the publishing guard to peers and the log.

The rule is in ``exchange.own_feed``. This module reports the claims of peers and new own messages
to it.
"""

from lichen.gossip.calls.history import HistoryCalls
from lichen.gossip.effects import Notify
from lichen.gossip.events import ConnectionId, GuardLifted
from lichen.gossip.limits import BROKEN_PROMISES_MAX
from lichen.gossip.state import CoreState


class Guard:
    """Raises and lifts the publishing guard of a node."""

    __slots__ = ("_history", "_state")

    def __init__(self, state: CoreState, history: HistoryCalls) -> None:
        self._state = state
        self._history = history

    def open(self, now: float) -> None:
        """Lift the guard if its time has come."""
        guard = self._state.own_feed
        opens_at = guard.opens_at
        if opens_at is not None and opens_at <= now:
            words = f"{len(guard.asked)} peers were asked for the own feed"
            if guard.unmet:
                words += f"; {len(guard.unmet)} that said to have more of it did not come back"
            self._lift(words)

    def on_lifted(self, _event: GuardLifted, _now: float) -> None:
        """Lift the guard at the user's request, and unfreeze the own feed after a fork."""
        self._state.ebt.sources.frozen.pop(self._state.own, None)
        if self._state.own_feed.is_guarded:
            self._lift("publishing was allowed by hand")

    def _lift(self, words: str) -> None:
        state = self._state
        state.own_feed.lift()
        state.out.append(Notify("guard-lifted", detail=words))
        state.sync_guard()

    def grew(self, last: int, connection: ConnectionId | None, now: float) -> None:
        """Handle growth of the own feed. Raise the guard if the messages came from a peer."""
        state = self._state
        guard = state.own_feed
        if guard.is_guarded:
            guard.grew(last, now)
            state.sync_guard()
        elif connection is not None:
            guard.raise_guard(now)
            self._ask(now)
            state.out.append(
                Notify("guard-set", detail="a peer had own messages that this log lacked")
            )
            state.sync_guard()

    def _ask(self, now: float) -> None:
        """Collect the claims of connected peers, which will not repeat them.

        EBT peers have sent their notes; the others answer by ending a new stream.
        """
        state = self._state
        for session in state.sessions.values():
            if session.ebt is not None and session.ebt.has_heard:
                state.record_own_claim(session, session.ebt.claims.get(state.own, -1), now)
            self._history.ask_again(session, (state.own,), now, now)

    def check_liars(self) -> None:
        """Disregard peers that repeatedly failed to send the own messages that they claimed."""
        state = self._state
        if not state.own_feed.is_guarded:
            return
        for session in state.ebt.sessions.values():
            slot = session.slots.get(state.own)
            if slot is not None and slot.broken >= BROKEN_PROMISES_MAX:
                state.own_feed.discredit(session.peer)
        state.sync_guard()
