"""Blob calls in both directions. Each peer calls createWants on the other.

``exchange.blobs`` makes the decisions; this module turns them into calls, answers and effects. A
peer that refuses createWants is asked with the legacy blobs.has and blobs.changes. Blobs are served
one at a time and in short runs, so that messages can pass in between.

ssb-blobs (npm) can stop answering wants after a reconnection. Its next announcement also goes to
the stream of the closed connection, whose clean-up unregisters the stream of the open one. From
then on it announces new wants and blobs, but drops its answers until createWants is called again.
So we *renew* that call, and repeat our wants, if a peer has announced something and leaves a want
unanswered. The earlier call stays open, since ending it would cause the same fault.

blobs.has would be answered too, but peers take it for a want of our own. They would pass on a
forwarded want beyond its hops.
"""

from collections.abc import Collection

import orjson

from lichen.feed.message import BlobId
from lichen.gossip.calls.blob_downloads import BLOBS_GET
from lichen.gossip.calls.part import CallPart, Method
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import DropBlob, SavePush
from lichen.gossip.events import (
    BlobPushed,
    BlobRead,
    BlobRemoved,
    BlobsNamed,
    BlobsOffered,
    BlobsSought,
    BlobWanted,
    ConnectionId,
)
from lichen.gossip.exchange.blob_peer import BlobPeer, ServedBlob
from lichen.gossip.exchange.blob_requests import (
    NOT_HERE,
    encode_wants,
    parse_change,
    parse_haves,
    parse_ids,
    parse_request,
    parse_wants,
)
from lichen.gossip.exchange.selection.mute import is_of_go_ssb
from lichen.gossip.limits import (
    BLOBS_PER_HAS_MAX,
    BLOBS_SERVED_FRIEND_MAX,
    BLOBS_SERVED_STRANGER_MAX,
    MALFORMED_MAX,
    WANT_ANSWER_S,
    WANT_CALLS_MAX,
    WANTS_PER_FRAME_MAX,
    WANTS_REMEMBERED_FRIEND_MAX,
    WANTS_REMEMBERED_STRANGER_MAX,
)
from lichen.gossip.state import CoreState
from lichen.wire.events import (
    AnswerReceived,
    BodyType,
    CallEnded,
    CallKind,
    CallReceived,
    ItemsReceived,
    SendItems,
)
from lichen.wire.packets import missing_method

_CREATE_WANTS = ("blobs", "createWants")
_CHANGES = ("blobs", "changes")
_HAS = ("blobs", "has")
_GET_SLICE = ("blobs", "getSlice")
OFFERED_BLOBS = ("lichen", "offeredBlobs")
"""Like blobs.has, but every caller gets the answer for a stranger, and nothing is fetched."""


class BlobCalls(CallPart):
    """Handles wants, haves and blob requests."""

    __slots__ = (
        "_blobs",
        "_changes",
        "_haves",
        "_served",
        "_their_changes",
        "_their_wants",
        "_wants",
    )

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._blobs = state.blobs
        self._wants = Listener(items=self._receive_wants, end=self._wants_ended)
        self._changes = Listener(items=self._receive_changes, end=self._legacy_ended)
        self._haves = Listener(answer=self._receive_haves, end=self._legacy_ended)
        self._their_wants = Listener(end=self._their_wants_ended)
        self._their_changes = Listener(end=self._their_changes_ended)
        self._served = Listener(end=self._served_ended)
        self.timers = {"want-answer": self._renew_wants}
        self.events = {
            BlobRead: self._on_read,
            BlobWanted: lambda event, _now: state.blobs.want(event.blob),
            BlobsSought: lambda event, _now: state.blobs.seek(event),
            BlobPushed: lambda event, _now: state.blobs.push(event.blob),
            BlobRemoved: lambda event, _now: state.blobs.end_push(event.blob),
            BlobsNamed: self._on_named,
            BlobsOffered: self._on_offered,
        }
        if self._blobs.store is not None:
            answer_ids = Method(CallKind.ASYNC, self._answer_ids)
            serve_blob = Method(CallKind.SOURCE, self._serve_blob)
            self.methods = {
                _HAS: answer_ids,
                OFFERED_BLOBS: answer_ids,
                ("blobs", "size"): answer_ids,
                BLOBS_GET: serve_blob,
                _GET_SLICE: serve_blob,
                _CHANGES: Method(CallKind.SOURCE, self._serve_changes),
                _CREATE_WANTS: Method(CallKind.SOURCE, self._serve_wants),
            }

    def connected(self, session: Session, now: float) -> None:
        """Ask a connected peer what it wants and has."""
        if self._blobs.store is not None:
            peer = self._blobs.open(session.connection, session.peer)
            peer.is_helped = self._state.fetches_for(session.peer)
            self._ask_for_wants(session)

    def _ask_for_wants(self, session: Session) -> None:
        session.open_call(self._state.out, _CREATE_WANTS, b"[]", CallKind.SOURCE, self._wants)

    def disconnected(self, session: Session, now: float) -> None:
        """Forget a peer's wants and haves, and discard its partial downloads."""
        for download in self._blobs.close(session.connection):
            if download.received:
                self._state.out.append(DropBlob(download.connection, download.call))

    def _is_friend(self, session: Session) -> bool:
        return session.is_in_process or self._state.replication.is_friend(session.peer)

    def _on_named(self, event: BlobsNamed, _now: float) -> None:
        self._blobs.disclosure.name(event)
        self._notify_strangers((*event.public, *event.private))

    def _on_offered(self, event: BlobsOffered, _now: float) -> None:
        self._blobs.disclosure.offer(event)
        self._notify_strangers(event.added)

    def _notify_strangers(self, blobs: Collection[BlobId]) -> None:
        for peer in self._blobs.peers.values():
            if not peer.is_confidant:
                self._blobs.repeat(peer, blobs)

    # Calls of the remote peer

    def _serve_wants(self, session: Session, event: CallReceived, _now: float) -> None:
        peer = self._blobs.peers[session.connection]
        peer.want_calls += 1
        if peer.want_calls > WANT_CALLS_MAX:
            self._state.close(session, "wants-flood")
            return
        if peer.their_call:
            session.end_call(self._state.out, peer.their_call)
        peer.their_call = event.call
        session.calls[event.call] = self._their_wants
        self._blobs.resend_all(peer)

    def _their_wants_ended(self, session: Session, _event: CallEnded, _now: float) -> None:
        peer = self._blobs.peers[session.connection]
        peer.their_call = 0
        peer.news.clear()

    def _serve_changes(self, session: Session, event: CallReceived, _now: float) -> None:
        peer = self._blobs.peers[session.connection]
        if not (peer.is_confidant and self._is_friend(session)):
            session.end_call(self._state.out, event.call, missing_method(event.name))
            return
        if peer.changes_call:
            session.end_call(self._state.out, peer.changes_call)
        peer.changes_call = event.call
        session.calls[event.call] = self._their_changes

    def _their_changes_ended(self, session: Session, _event: CallEnded, _now: float) -> None:
        self._blobs.peers[session.connection].changes_call = 0

    def _answer_ids(self, session: Session, event: CallReceived, _now: float) -> None:
        ids_or_error = parse_ids(event.args)
        if isinstance(ids_or_error, str):
            session.end_call(self._state.out, event.call, ids_or_error)
            return
        ids, is_list = ids_or_error
        peer = self._blobs.peers[session.connection]
        sizes = [self._blobs.size_for(peer, blob) for blob in ids]
        answers: list[object] = list(sizes)
        if event.name == _HAS:
            answers = [size is not None for size in sizes]
            for blob, size in zip(ids, sizes, strict=True):
                if size is None:
                    self._receive_want(session, peer, blob, 1)
        elif event.name == OFFERED_BLOBS:
            is_offered = self._blobs.disclosure.is_offered
            pairs = zip(ids, sizes, strict=True)
            answers = [size is not None and is_offered(blob) for blob, size in pairs]
        body = orjson.dumps(answers if is_list else answers[0])
        session.answer(self._state.out, event.call, body)

    def _serve_blob(self, session: Session, event: CallReceived, _now: float) -> None:
        out = self._state.out
        call = event.call
        peer = self._blobs.peers[session.connection]
        request = parse_request(event.args, is_slice=event.name == _GET_SLICE)
        if isinstance(request, str):
            session.end_call(out, call, request)
            return
        size = self._blobs.size_for(peer, request.blob)
        if size is None:
            session.end_call(out, call, NOT_HERE)
            self._receive_want(session, peer, request.blob, 1)
            return
        is_friend = self._is_friend(session)
        served_max = BLOBS_SERVED_FRIEND_MAX if is_friend else BLOBS_SERVED_STRANGER_MAX
        objection = request.find_objection(size)
        if objection is None and len(peer.served) >= served_max:
            objection = "too many blobs at once"
        end = size if request.end is None else min(request.end, size)
        if objection is not None or request.start >= end:
            session.end_call(out, call, objection)
            return
        peer.served[call] = ServedBlob(call, request.blob, request.start, end)
        session.calls[call] = self._served
        self._state.mark_dirty(session)

    def _served_ended(self, session: Session, event: CallEnded, _now: float) -> None:
        del self._blobs.peers[session.connection].served[event.call]
        self._state.mark_dirty(session)

    # Wants and haves

    def _receive_want(self, session: Session, peer: BlobPeer, blob: BlobId, hops: int) -> None:
        if session.is_to_member:
            self._blobs.relay(peer, blob)
        size = self._blobs.size_for(peer, blob)
        if size is not None:
            if size:
                self._blobs.queue_notice(peer, blob, size)
            return
        is_friend = self._is_friend(session)
        wants_max = WANTS_REMEMBERED_FRIEND_MAX if is_friend else WANTS_REMEMBERED_STRANGER_MAX
        if len(peer.wants) < wants_max or blob in peer.wants:
            peer.wants[blob] = hops
        if peer.is_helped:
            self._blobs.ask(peer, blob, hops)

    def _receive_wants(self, session: Session, event: ItemsReceived, now: float) -> None:
        peer = self._blobs.peers[session.connection]
        peer.has_heard = True
        for item in event.items:
            wants = parse_wants(item) if event.body_type is BodyType.JSON else None
            if wants is None:
                session.malformed_count += 1
                continue
            for blob, number in wants.items():
                if number < 0:
                    self._receive_want(session, peer, blob, -number)
                else:
                    # Its want is retained: the peer may be pushing the blob and counting holders.
                    self._receive_claim(session, peer, blob, number)
            is_announcement = any(
                number < 0 or blob in peer.haves for blob, number in wants.items()
            )
            if is_announcement and not (is_of_go_ssb(item) or session.is_in_process):
                peer.may_not_answer = True
        self._expect_answers(peer, now)
        if session.malformed_count > MALFORMED_MAX:
            self._state.close(session, "malformed-items")

    def _expect_answers(self, peer: BlobPeer, now: float) -> None:
        """Check soon whether a peer that may have stopped answering has answered our wants."""
        if peer.may_renew:
            self._state.timers.set_if_unset("want-answer", now + WANT_ANSWER_S, peer.connection)

    def _renew_wants(self, connection: ConnectionId, _now: float) -> None:
        """Call createWants again and repeat our wants, if the peer has left one unanswered."""
        peer = self._blobs.peers[connection]
        if not (peer.may_renew and self._blobs.awaits_answer(peer)):
            return
        peer.may_not_answer = False
        peer.renewals_left -= 1
        self._ask_for_wants(self._state.sessions[connection])
        self._blobs.repeat(peer, self._blobs.wants)

    def _receive_claim(
        self, session: Session, peer: BlobPeer, blob: BlobId, size: int | None
    ) -> None:
        is_copy = self._is_friend(session) and not session.is_in_process
        self._blobs.claim(peer, blob, size, is_friend=is_copy)

    def _wants_ended(self, session: Session, event: CallEnded, _now: float) -> None:
        """Fall back to the legacy calls if the peer refuses createWants."""
        peer = self._blobs.peers[session.connection]
        # ssb-blobs ends none of these calls, whereas Lichen ends the earlier one at a renewal.
        peer.renewals_left = 0
        if event.error is None or peer.has_heard:
            return
        peer.is_legacy = True
        session.open_call(self._state.out, _CHANGES, b"[]", CallKind.SOURCE, self._changes)
        for blob, want in self._blobs.wants.items():
            self._blobs.queue_notice(peer, blob, -want.hops)

    def _receive_changes(self, session: Session, event: ItemsReceived, _now: float) -> None:
        peer = self._blobs.peers[session.connection]
        for item in event.items:
            blob = parse_change(item)
            if blob is not None:
                self._receive_claim(session, peer, blob, None)

    def _receive_haves(self, session: Session, event: AnswerReceived, _now: float) -> None:
        peer = self._blobs.peers[session.connection]
        blobs = peer.has_calls.pop(event.call)
        for blob, has_it in zip(blobs, parse_haves(event.body, len(blobs)), strict=False):
            if has_it:
                self._receive_claim(session, peer, blob, None)

    def _legacy_ended(self, session: Session, event: CallEnded, _now: float) -> None:
        """Stop asking a peer that refuses the legacy calls too."""
        peer = self._blobs.peers[session.connection]
        peer.has_calls.pop(event.call, None)
        peer.is_legacy = False

    # Sending

    def _on_read(self, event: BlobRead, now: float) -> None:
        """Continue with the blob being served, or with the next one."""
        session = self._state.sessions.get(event.connection)
        peer = self._blobs.peers.get(event.connection)
        if session is None or peer is None:
            return
        run, peer.in_flight = peer.in_flight, None
        session.report_drained(event.queued_bytes, now)
        session.throttle(self._state.out, now)
        self._state.mark_dirty(session)
        served = peer.served.get(event.call)
        if served is None or run is None:
            return
        served.at = event.end
        self._blobs.note_moved(served.blob, now)
        is_gone = event.end < run.end
        if is_gone or served.at >= served.end:
            del peer.served[event.call]
            session.end_call(self._state.out, event.call, NOT_HERE if is_gone else None)

    def flush(self, session: Session, now: float) -> None:
        """Send pending wants, haves and blob data while the buffer has space."""
        peer = self._blobs.peers.get(session.connection)
        if peer is None:
            return
        while (peer.news or peer.must_send) and not session.awaits_drain:
            notices = dict(list(peer.news.items())[:WANTS_PER_FRAME_MAX])
            for blob in notices:
                del peer.news[blob]
            self._send_notices(session, peer, notices)
            if any(number < 0 for number in notices.values()):
                self._expect_answers(peer, now)
            session.throttle(self._state.out, now)
        if peer.served and not session.awaits_drain:
            run = peer.take_run()
            if run is not None:
                self._state.out.append(run)

    def _send_notices(self, session: Session, peer: BlobPeer, notices: dict[BlobId, int]) -> None:
        peer.must_send = False
        if peer.their_call:
            item = SendItems(peer.their_call, BodyType.JSON, (encode_wants(notices),))
            session.send(self._state.out, item)
        wanted = tuple(blob for blob, number in notices.items() if number < 0)
        for blob in wanted:
            if blob not in self._blobs.wants:  # a missing blob has no size to look up
                self._blobs.offer(peer, blob)
        if not peer.is_legacy:
            return
        for start in range(0, len(wanted), BLOBS_PER_HAS_MAX):
            batch = wanted[start : start + BLOBS_PER_HAS_MAX]
            args = orjson.dumps([batch])
            call = session.open_call(self._state.out, _HAS, args, CallKind.ASYNC, self._haves)
            peer.has_calls[call] = batch

    def save_pushes(self) -> None:
        """Save the pushes that have changed."""
        unsaved = self._blobs.unsaved
        while unsaved:
            blob, _ = unsaved.popitem()
            holders = self._blobs.pushes.get(blob)
            peers = None if holders is None else tuple(holders)
            self._state.out.append(SavePush(blob, peers))
