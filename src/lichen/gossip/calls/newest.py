"""Asks peers for the newest own message while the publishing guard is up.

Some peers send no notes, none notes what it gets later from a third, and a sequence does not
identify a branch. ssb-server does not even send by EBT what it believes we once had. So each is
asked with ``createHistoryStream`` for all from the newest message here, which the store compares
with the log. The last message before the end of the stream is the peer's newest.
"""

import msgspec

from lichen.feed.message import RawMessage
from lichen.gossip.calls.history import request_own
from lichen.gossip.calls.part import CallPart
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.events import ConnectionId
from lichen.gossip.state import CoreState
from lichen.wire.events import CallEnded, ItemsReceived

ASK_S_MIN = 0.3
"""The pause after a connection or an own message; a burst of messages costs one request."""
ASK_S_MAX = 30.0
"""The longest interval between requests to a peer that lacks the newest message."""
EBT_WAIT_S = 1.0
"""A peer that notes more than is here is not asked until the request interval reaches this.

Until then it is left to send the messages by EBT.
"""
_MORE = 2**31
"""The claim of a peer that is sending newer messages, until its stream ends."""


class _Request(msgspec.Struct):
    """The last request to one peer."""

    last: int = 0
    """The sequence of the last message that came in order."""
    count: int = 0
    is_open: bool = False
    wait_s: float = ASK_S_MIN


class NewestOwn(CallPart):
    """Reports to the guard how much of the own feed each peer sends on request."""

    __slots__ = ("_listener", "_requests")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._requests: dict[ConnectionId, _Request] = {}
        self._listener = Listener(items=self._receive, end=self._ended, expects_error=True)
        self.timers = {"newest-own": self._check}

    def connected(self, session: Session, now: float) -> None:
        """Ask a new peer if the guard is up."""
        if self._state.own_feed.is_guarded:
            self.ask_soon(session, now)

    def disconnected(self, session: Session, _now: float) -> None:
        """Forget a connection."""
        self._requests.pop(session.connection, None)

    def ask_soon(self, session: Session, now: float) -> None:
        """Ask a peer once the own feed has stopped growing."""
        self._requests.setdefault(session.connection, _Request()).wait_s = ASK_S_MIN
        self._state.timers.set("newest-own", now + ASK_S_MIN, session.connection)

    def _check(self, connection: ConnectionId, now: float) -> None:
        state = self._state
        request = self._requests[connection]
        session = state.sessions[connection]
        first = max(1, state.log.received(state.own))
        is_futile = session.is_own_refuted or state.own in state.ebt.sources.frozen
        if not state.own_feed.is_guarded or session.refuses_history or is_futile:
            return
        if request.is_open:
            return  # its end sets the timer again
        if request.count and request.last == first:
            return
        noted = session.noted(state.own) or 0  # -1 if it declines the feed
        is_coming = noted > state.log.received(state.own) and request.wait_s < EBT_WAIT_S
        request.wait_s = min(request.wait_s * 1.5, ASK_S_MAX)
        if session.has_begun and noted >= 0 and not is_coming:
            request.last = first - 1
            request.count = 0
            request.is_open = True
            request_own(state, session, first, self._listener)
        else:
            state.timers.set("newest-own", now + request.wait_s, connection)

    def _receive(self, session: Session, event: ItemsReceived, now: float) -> None:
        state = self._state
        request = self._requests[session.connection]
        batch = []
        for raw in map(state.parse, () if session.is_own_refuted else event.items):
            due = state.own, request.last + 1
            if isinstance(raw, RawMessage) and (raw.author, raw.sequence) == due:
                request.last += 1
                batch.append(raw)
        request.count += len(batch)
        session.ingest(state.out, batch, session.peer, verifies_all=True)
        if request.last > state.log.received(state.own):
            self._record(session, _MORE, now)

    def _ended(self, session: Session, event: CallEnded, now: float) -> None:
        request = self._requests[session.connection]
        request.is_open = False
        if event.error is None:
            self._record(session, request.last if request.count else 0, now)
        else:
            request.count = 0
        self._state.timers.set("newest-own", now + request.wait_s, session.connection)

    def _record(self, session: Session, claim: int, now: float) -> None:
        state = self._state
        noted = session.noted(state.own) or 0
        if claim or noted >= 0:  # on a slow link, a refusal arrives after the request has left
            state.record_own_claim(session, max(claim, noted), now)
