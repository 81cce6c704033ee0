"""Blob downloads: from one peer at a time, aborted at the first byte over the expected size.

Data is written to disk as it arrives, and the store checks the hash. If a peer stalls or sends
something other than it announced, another peer is asked.
"""

from lichen.gossip.calls.part import CallPart
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import DropBlob, FinishBlob, Notify, WriteBlob
from lichen.gossip.events import BlobFailed, BlobStored, ConnectionId
from lichen.gossip.exchange.blob_peer import Download
from lichen.gossip.limits import (
    BLOB_BYTES_MAX,
    BLOB_RETRY_S,
    DOWNLOAD_S_MAX,
    DOWNLOAD_STALL_S,
)
from lichen.gossip.state import CoreState
from lichen.wire.events import BodyType, CallEnded, CallKind, ItemsReceived, SendItems

BLOBS_GET = ("blobs", "get")


class BlobDownloads(CallPart):
    """Handles our blobs.get calls."""

    __slots__ = ("_blobs", "_listener")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._blobs = state.blobs
        self._listener = Listener(items=self.receive, end=self.receive_end)
        self.timers = {"blob": self.check_stall, "blobs": lambda _, _now: state.blobs.retry()}
        self.events = {BlobStored: self._on_stored, BlobFailed: self._on_failed}

    def start(self, now: float) -> None:
        """Request the wanted blobs that a peer has."""
        for peer, blob, size in self._blobs.choose():
            session = self._state.sessions[peer.connection]
            args = b'[{"key":"%s","max":%d}]' % (blob.encode(), self._blobs.limit)
            call = session.open_call(
                self._state.out, BLOBS_GET, args, CallKind.SOURCE, self._listener
            )
            self._blobs.begin(peer, Download(blob, peer.connection, call, size, now, heard_at=now))
            self._state.timers.set("blob", now + DOWNLOAD_STALL_S, peer.connection)

    def _find(self, session: Session) -> Download:
        download = self._blobs.peers[session.connection].download
        assert download is not None, "its call is open"
        return download

    def receive(self, session: Session, event: ItemsReceived, now: float) -> None:
        """Write received chunks. Excess or non-binary data counts as a lie."""
        download = self._find(session)
        download.received += sum(map(len, event.items))
        download.heard_at = now
        expected = self._blobs.limit - 1 if download.expected is None else download.expected
        if event.body_type is not BodyType.BINARY or download.received > expected:
            self._give_up(session, download, "not the blob", now, is_lie=True)
            return
        items = tuple(event.items)
        self._state.out.append(WriteBlob(session.connection, download.call, download.blob, items))

    def receive_end(self, session: Session, event: CallEnded, now: float) -> None:
        """Finish a download whose stream has ended, or abandon it if it is incomplete."""
        download = self._find(session)
        is_short = download.received < (download.expected or 1)
        if event.error is not None or is_short:
            self._give_up(session, download, None, now, is_lie=event.error is None)
            return
        download.is_finishing = True
        self._state.out.append(FinishBlob(session.connection, download.call, download.blob))

    def _give_up(
        self, session: Session, download: Download, reason: str | None, now: float, *, is_lie: bool
    ) -> None:
        """Abandon a download. With a ``reason``, also end its call."""
        state = self._state
        if reason is not None:
            session.end_call(state.out, download.call, reason)
        if download.received:
            state.out.append(DropBlob(session.connection, download.call))
        self._blobs.fail(download, is_lie=is_lie)
        state.timers.set_if_unset("blobs", now + BLOB_RETRY_S)

    def check_stall(self, connection: ConnectionId, now: float) -> None:
        """Abandon a download that has stalled or is taking too long."""
        session = self._state.sessions[connection]
        peer = self._blobs.peers.get(connection)
        download = None if peer is None else peer.download
        if download is None or download.is_finishing:
            return
        if session.is_paused:
            download.heard_at = now  # reading is paused, so silence means nothing
        allowed_s = DOWNLOAD_S_MAX * (1 + download.received // BLOB_BYTES_MAX)
        due_at = min(download.heard_at + DOWNLOAD_STALL_S, download.since + allowed_s)
        if due_at <= now:
            self._give_up(session, download, "stalled", now, is_lie=False)
        else:
            self._state.timers.set("blob", due_at, connection)

    def _on_stored(self, event: BlobStored, now: float) -> None:
        """Notify interested peers and the user that a blob is stored."""
        state = self._state
        download, is_wanted = self._blobs.stored(event.blob, event.size)
        if download is not None and not download.is_finishing:
            session = state.sessions[download.connection]
            session.end_call(state.out, download.call)
            state.out.append(DropBlob(download.connection, download.call))
        for peer in self._blobs.peers.values():
            if peer.changes_call and peer.is_confidant:
                item = SendItems(peer.changes_call, BodyType.TEXT, (event.blob.encode(),))
                state.sessions[peer.connection].send(state.out, item)
        if is_wanted:
            state.out.append(Notify("blob", detail=event.blob))

    def _on_failed(self, event: BlobFailed, now: float) -> None:
        """Try another peer, or wait for the disk."""
        state = self._state
        download = self._blobs.find(event.blob, event.connection, event.call)
        if download is None:
            return
        session = state.sessions.get(event.connection)
        if session is not None and not download.is_finishing:
            session.end_call(state.out, event.call, "not now")
            state.out.append(DropBlob(event.connection, event.call))
        if event.is_peers_fault:
            self._blobs.fail(download, is_lie=True)
        else:
            self._blobs.hold(download)
        state.timers.set_if_unset("blobs", now + BLOB_RETRY_S)
