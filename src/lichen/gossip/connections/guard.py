"""Connects the publishing guard to peers and the log.

The rule is in ``exchange.own_feed``. This module reports the claims of peers and new own messages
to it.
"""

from lichen.gossip.calls.newest import NewestOwn
from lichen.gossip.connections.session import Session
from lichen.gossip.effects import Notify
from lichen.gossip.events import ConnectionId, GuardLifted, Ingested
from lichen.gossip.limits import BROKEN_PROMISES_MAX
from lichen.gossip.state import CoreState


class Guard:
    """Raises and lifts the publishing guard of a node."""

    __slots__ = ("_newest", "_state")

    def __init__(self, state: CoreState, newest: NewestOwn) -> None:
        self._state = state
        self._newest = newest

    def open(self, now: float) -> None:
        """Lift the guard if its time has come."""
        guard = self._state.own_feed
        opens_at = guard.opens_at
        if opens_at is not None and opens_at <= now:
            reason = f"{len(guard.holders)} peers have the newest own message"
            if guard.unmet:
                reason += f"; {len(guard.unmet)} that said to have more of it did not come back"
            self._lift(reason)

    def on_lifted(self, _event: GuardLifted, _now: float) -> None:
        """Lift the guard at the user's request, and unfreeze the own feed after a fork."""
        self._state.ebt.sources.frozen.pop(self._state.own, None)
        if self._state.own_feed.is_guarded:
            self._lift("publishing was allowed by hand")
        else:
            self._offer()

    def _lift(self, reason: str) -> None:
        state = self._state
        state.own_feed.lift()
        state.out.append(Notify("guard-lifted", detail=reason))
        state.sync_guard()
        self._offer()

    def _offer(self) -> None:
        """Send the own messages that were withheld."""
        state = self._state
        if last := state.log.audited(state.own):
            state.announce(state.own, last)

    def grew(self, connection: ConnectionId | None, now: float) -> None:
        """Handle growth of the own feed. Raise the guard if the messages came from a peer."""
        state = self._state
        guard = state.own_feed
        if not guard.is_guarded:
            if connection is None:
                return
            self._raise(now)
        guard.grew(state.log.received(state.own), now)
        for session in state.sessions.values():
            self._newest.ask_soon(session, now)
        state.sync_guard()

    def note_returned(self, sender: Session, event: Ingested) -> None:
        """Record the own messages of a batch that the store has accepted, or found in the log."""
        state = self._state
        guard = state.own_feed
        if not guard.is_guarded or sender.peer in guard.same_host:
            return
        sequences = [progress.last for progress in event.progress if progress.feed == state.own]
        sequences += (sequence for feed, sequence in event.duplicates if feed == state.own)
        if (last := max(sequences, default=0)) > guard.returned:
            guard.returned = last
            state.sync_guard()
            self._offer()

    def _raise(self, now: float) -> None:
        """Raise the guard, and collect the notes of connected peers, which will not repeat them."""
        state = self._state
        state.own_feed.raise_guard(now)
        for session in state.sessions.values():
            if (claim := session.noted(state.own)) is not None:
                state.record_own_claim(session, claim, now)
        state.out.append(Notify("guard-set", detail="a peer had own messages that this log lacked"))

    def refute(self, session: Session) -> None:
        """Disregard a peer that has sent an own message that cannot be part of the log."""
        session.is_own_refuted = True
        self._state.own_feed.discredit(session.peer)
        self._state.sync_guard()

    def check_liars(self) -> None:
        """Disregard peers that repeatedly failed to send the own messages that they claimed."""
        state = self._state
        if not state.own_feed.is_guarded:
            return
        for session in state.ebt.sessions.values():
            slot = session.slots.get(state.own)
            is_liar = slot is not None and slot.broken >= BROKEN_PROMISES_MAX
            if is_liar and session.peer in state.own_feed.unmet:
                state.own_feed.discredit(session.peer)
        state.sync_guard()
