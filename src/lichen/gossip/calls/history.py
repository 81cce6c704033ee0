"""createHistoryStream in both directions: the calls behind ``exchange.history``.

A peer without EBT is asked for each feed separately, and any peer may ask us the same way.
"""

from collections.abc import Iterable

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.history import (
    HistoryCaller,
    HistoryRequest,
    ServedStream,
    parse_request,
)
from lichen.gossip.exchange.notes import encode_note
from lichen.gossip.exchange.replication import Changes
from lichen.gossip.state import CoreState
from lichen.wire.events import CallEnded, CallKind, CallReceived, ItemsReceived
from lichen.wire.packets import missing_method

HISTORY = ("createHistoryStream",)


def request_own(
    state: CoreState, session: Session, first: int, listener: Listener, *, only_one: bool = False
) -> int:
    """Ask a peer for own messages from a sequence on, to learn what it has; return the call."""
    session.is_asked_for_receipt = True
    extent = b'"limit":1' if only_one else b'"live":false'
    args = b'[{"id":"%s","seq":%d,%s,"keys":false}]' % (state.own.encode(), first, extent)
    return session.open_call(state.out, HISTORY, args, CallKind.SOURCE, listener)


class HistoryCalls(CallPart):
    """Replicates feeds with one createHistoryStream call each."""

    __slots__ = ("_asked", "_asking_back", "_served")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._asked = Listener(items=self._receive, end=self._ended)
        self._served = Listener(end=self._served_ended)
        self._asking_back: set[ConnectionId] = set()
        self.methods = {HISTORY: Method(CallKind.SOURCE, self._serve)}
        self.timers = {
            "history": lambda connection, now: self._pump(state.sessions[connection], now)
        }

    # Incoming calls

    def _serve(self, session: Session, event: CallReceived, now: float) -> None:
        state = self._state
        if session.ebt is None:
            self.start(session, now)
        request = parse_request(event.args)
        if isinstance(request, str):
            session.end_call(state.out, event.call, request)
            return
        feed = request.feed
        if feed == state.own and request.is_live and request.with_old:
            session.own_claim = request.first - 1
        is_withheld = feed != state.own and not state.replication.is_shared(feed, session.peer)
        if is_withheld or (request.is_live and self._leave_to_ebt(session, request, now)):
            session.end_call(state.out, event.call)
            return
        if session.caller is not None and session.caller.hint(feed):
            self._pump(session, now)
        session.server.set_friend(is_friend=state.replication.is_wanted(session.peer))
        if session.server.add(ServedStream(event.call, request, state.log.audited(feed))):
            session.calls[event.call] = self._served
            state.mark_dirty(session)
        else:
            session.end_call(state.out, event.call, "too many streams")

    def _leave_to_ebt(self, session: Session, request: HistoryRequest, now: float) -> bool:
        """Return whether to serve a feed by EBT only, because the peer would take it twice.

        Once asked for a receipt, ssb-replicate (npm) requests every feed in addition to EBT. It is
        recognised by a call for a feed that it has noted. It notes a feed that it had declined only
        after the first message, so its call counts as that note.
        """
        ebt = session.ebt
        if not session.is_asked_for_receipt or ebt is None or not ebt.has_heard:
            return False
        if ebt.claims.get(request.feed, -1) >= 0:
            self._asking_back.add(session.connection)
        elif session.connection in self._asking_back:
            note = encode_note(request.first - 1, receives=False)
            self._state.ebt.receive_notes(ebt, {request.feed: note}, now)
        return session.connection in self._asking_back

    def disconnected(self, session: Session, _now: float) -> None:
        """Forget a connection."""
        self._asking_back.discard(session.connection)

    def _served_ended(self, session: Session, event: CallEnded, _now: float) -> None:
        session.server.remove(event.call)
        self._state.mark_dirty(session)

    # Outgoing calls

    def start(self, session: Session, now: float) -> None:
        """Request each feed separately from a peer without EBT."""
        if session.caller is not None or session.refuses_history:
            return
        replication = self._state.replication
        session.caller = HistoryCaller()
        for feed in replication.wanted:
            if replication.is_shared(feed, session.peer):
                session.caller.want(feed)
        self._pump(session, now)

    def stop(self, session: Session) -> None:
        """Stop the per-feed requests, because EBT has started or the peer refuses them."""
        if session.caller is not None:
            for call in session.caller.by_call:
                session.end_call(self._state.out, call)
            session.caller = None
            self._state.timers.cancel("history", session.connection)

    def ask_again(self, session: Session, feeds: Iterable[FeedId], at: float, now: float) -> None:
        """Restart the open streams of these feeds."""
        caller = session.caller
        again = [feed for feed in feeds if caller is not None and feed in caller.by_feed]
        if caller is None or not again:
            return
        for feed in again:
            self._end(session, caller.drop(feed))
            caller.want(feed, at)
        self._pump(session, now)

    def reject(self, session: Session, feed: FeedId) -> None:
        """Stop accepting a feed on this connection."""
        if session.caller is not None:
            self._end(session, session.caller.reject(feed))

    def leave(self, session: Session, feed: FeedId) -> None:
        """Stop exchanging a feed with a peer, in both directions."""
        for call in session.server.streams_of(feed):
            session.end_history(self._state.out, call)
        if session.caller is not None:
            self._end(session, session.caller.drop(feed))

    def allow(self, session: Session, feed: FeedId, now: float) -> None:
        """Ask a peer for a feed that was withheld from it."""
        if session.caller is not None and self._state.replication.is_shared(feed, session.peer):
            session.caller.want(feed)
            self._pump(session, now)

    def update(self, changes: Changes, now: float) -> None:
        """Apply changes of the replication set."""
        for session in self._state.sessions.values():
            if session.server.streams or session.caller is not None:
                for feed in changes.removed:
                    self.leave(session, feed)
            if session.caller is not None:
                for feed in changes.added:
                    if self._state.replication.is_shared(feed, session.peer):
                        session.caller.want(feed)
                self._pump(session, now)

    def _end(self, session: Session, call: int | None) -> None:
        if call is not None:
            session.end_call(self._state.out, call)

    def _pump(self, session: Session, now: float) -> None:
        """Open as many calls as are due."""
        state = self._state
        caller = session.caller
        if caller is None:
            return
        while (taken := caller.take_next(now)) is not None:
            feed, is_live = taken
            if feed in state.ebt.sources.frozen:
                continue
            args = b'[{"id":"%s","seq":%d,"live":%s,"keys":false}]' % (
                feed.encode(),
                state.log.received(feed) + 1,
                b"true" if is_live else b"false",
            )
            call = session.open_call(state.out, HISTORY, args, CallKind.SOURCE, self._asked)
            caller.opened(feed, call, is_live=is_live)
        at = caller.next_at()
        if at is not None:
            state.timers.set("history", at, session.connection)

    def _receive(self, session: Session, event: ItemsReceived, _now: float) -> None:
        state = self._state
        caller = session.caller
        assert caller is not None, "the call is one of the caller's"
        feed = caller.by_call[event.call]
        received = state.log.received(feed)
        batch = []
        for item in event.items:
            raw = state.parse(item)
            if not isinstance(raw, RawMessage):
                session.malformed_count += 1
            elif raw.author != feed or feed in state.ebt.sources.frozen:
                session.ignored_count += 1
            elif raw.sequence <= received:
                session.duplicate_count += 1
            else:
                batch.append(raw)
        caller.heard(feed)
        state.ingest(session, batch)

    def _ended(self, session: Session, event: CallEnded, now: float) -> None:
        caller = session.caller
        assert caller is not None, "the call is one of the caller's"
        caller.ended(event.call, now)
        if event.error == missing_method(HISTORY):
            session.refuses_history = True
            self.stop(session)
            return
        self._pump(session, now)
