"""Asks peers for the newest own message while the publishing guard is up.

Some peers send no notes, none notes what it gets later from a third, and a sequence does not
identify a branch. So each is asked for two messages with ``createHistoryStream``, from the newest
one here. If only that comes, the peer has nothing newer. The store compares it with the log.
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
_LIMIT = 2


class _Request(msgspec.Struct):
    """The last request to one peer."""

    first: int = 0
    count: int = 0
    """How many messages came, in order from ``first``."""
    is_open: bool = False
    is_final: bool = False
    """Asking again for the same sequence would add nothing."""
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
        state, request = self._state, self._requests[connection]
        session, first = state.sessions[connection], max(1, state.log.received(state.own))
        is_futile = session.is_own_refuted or state.own in state.ebt.sources.frozen
        if not state.own_feed.is_guarded or session.refuses_history or is_futile:
            return
        if request.is_final and request.first == first:
            return
        # A peer that declines the feed (-1) has none, and one that notes more sends it by EBT.
        is_useful = 0 <= (session.noted(state.own) or 0) <= state.log.received(state.own)
        if session.has_begun and is_useful and not request.is_open:
            request.first, request.count, request.is_open, request.is_final = first, 0, True, False
            request_own(state, session, first, _LIMIT, self._listener)
        request.wait_s = min(request.wait_s * 1.5, ASK_S_MAX)
        state.timers.set("newest-own", now + request.wait_s, connection)

    def _receive(self, session: Session, event: ItemsReceived, _now: float) -> None:
        state, request = self._state, self._requests[session.connection]
        for item in event.items[: _LIMIT - request.count]:
            raw, due = state.parse(item), (state.own, request.first + request.count)
            if isinstance(raw, RawMessage) and (raw.author, raw.sequence) == due:
                request.count += 1
                session.ingest(state.out, [raw], session.peer, verifies_all=True)

    def _ended(self, session: Session, event: CallEnded, now: float) -> None:
        state, request = self._state, self._requests[session.connection]
        request.is_open = False
        if event.error is not None:
            return
        request.is_final = request.count == 1
        # After two messages a third may exist, which is assumed until the next answer.
        claim = (0, request.first, request.first + _LIMIT)[request.count]
        state.record_own_claim(session, max(claim, session.noted(state.own) or 0), now)
