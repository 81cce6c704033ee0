"""Receipts that a host collects for its members, who are not connected to their readers.

They work like those for the own feed (``receipts``). A request shows for whom this peer acts, so
only a member's contacts are asked.
"""

import msgspec

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip.calls.history import HISTORY
from lichen.gossip.calls.part import CallPart
from lichen.gossip.calls.receipts import ASK_S_MAX, ASK_S_MIN
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import ReportReceipt
from lichen.gossip.events import ConnectionId, Ingested
from lichen.gossip.state import CoreState
from lichen.wire.events import CallEnded, CallKind, ItemsReceived

_TIMER = "member-receipts"


class _Requests(msgspec.Struct):
    """What one peer was asked, and has confirmed."""

    calls: dict[int, tuple[FeedId, int]] = {}
    """The member and the sequence of each open request. The sequence is 0 once it is answered."""
    confirmed: dict[FeedId, int] = {}
    wait_s: float = ASK_S_MIN


class MemberReceipts(CallPart):
    """Finds out who has the feeds of the members that run here."""

    __slots__ = ("_listener", "_requests")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._requests: dict[ConnectionId, _Requests] = {}
        self._listener = Listener(items=self._receive, end=self._ended, expects_error=True)
        self.timers = {_TIMER: self._check}

    def connected(self, session: Session, now: float) -> None:
        """Check a peer soon if it is a member's contact."""
        state = self._state
        if session.is_in_process or not state.hosting.known_to(session.peer):
            return
        requests = self._requests.setdefault(session.connection, _Requests())
        if requests.wait_s > ASK_S_MIN:
            state.timers.cancel(_TIMER, session.connection)
        requests.wait_s = ASK_S_MIN
        state.timers.set_if_unset(_TIMER, now + ASK_S_MIN, session.connection)

    def disconnected(self, session: Session, _now: float) -> None:
        """Forget a connection."""
        self._requests.pop(session.connection, None)

    def expect(self, now: float) -> None:
        """Check all peers soon, because members have new messages or contacts."""
        for session in self._state.sessions.values():
            self.connected(session, now)

    def ingested(self, session: Session | None, event: Ingested, now: float) -> None:
        """Report the answers that equal the log, and ask about members' new messages."""
        hosting = self._state.hosting
        if hosting.members and any(progress.feed in hosting.members for progress in event.progress):
            self.expect(now)
        if session is None or (requests := self._requests.get(session.connection)) is None:
            return
        for feed, sequence in event.duplicates:
            if feed in hosting.members and sequence > requests.confirmed.get(feed, 0):
                requests.confirmed[feed] = sequence
                self._state.out.append(ReportReceipt(feed, session.peer, sequence))

    def _check(self, connection: ConnectionId, now: float) -> None:
        state = self._state
        requests = self._requests[connection]
        session = state.sessions[connection]
        open_requests = dict(requests.calls.values())
        requests.wait_s = min(requests.wait_s * 1.5, ASK_S_MAX)
        for member in state.hosting.known_to(session.peer):
            newest = state.log.audited(member)
            if member not in state.hosting.running or requests.confirmed.get(member, 0) >= newest:
                continue
            state.timers.set(_TIMER, now + requests.wait_s, connection)
            if (
                member not in open_requests
                and session.ebt
                and session.ebt.claims.get(member, -1) >= 0
            ):
                args = b'[{"id":"%s","seq":%d,"limit":1,"keys":false}]' % (member.encode(), newest)
                session.is_asked_for_receipt = True
                call = session.open_call(state.out, HISTORY, args, CallKind.SOURCE, self._listener)
                requests.calls[call] = member, newest

    def _receive(self, session: Session, event: ItemsReceived, _now: float) -> None:
        """Pass the answer to the store, which compares it with the log."""
        calls = self._requests[session.connection].calls
        member, sequence = calls[event.call]
        calls[event.call] = member, 0
        raw = self._state.parse(event.items[0]) if event.items and sequence else None
        if isinstance(raw, RawMessage) and (raw.author, raw.sequence) == (member, sequence):
            session.ingest(self._state.out, [raw], session.peer, verifies_all=True)

    def _ended(self, session: Session, event: CallEnded, _now: float) -> None:
        del self._requests[session.connection].calls[event.call]
