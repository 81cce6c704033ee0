"""Blob downloads: our blobs.get calls, each aborted at the first byte over the expected size.

Data is written to disk as it arrives, and the store checks the hash. If a peer stalls or sends
something other than it announced, another peer is asked. ``exchange/suppliers.py`` decides how much
is requested at once, and ``exchange/rivals.py`` when a faster peer takes over.
"""

from lichen.gossip.calls.part import CallPart
from lichen.gossip.connections.session import Listener, Session
from lichen.gossip.effects import DropBlob, FinishBlob, Notify, WriteBlob
from lichen.gossip.events import BlobFailed, BlobStored, ConnectionId
from lichen.gossip.exchange.blobs import Choice
from lichen.gossip.exchange.rivals import is_losing
from lichen.gossip.exchange.suppliers import Download, Supplier
from lichen.gossip.limits import (
    BLOB_BYTES_MAX,
    BLOB_RETRY_S,
    DOWNLOAD_CHECK_S,
    DOWNLOAD_S_MAX,
    DOWNLOAD_STALL_S,
)
from lichen.gossip.state import CoreState
from lichen.wire.events import (
    BodyType,
    CallEnded,
    CallKind,
    FrameArriving,
    ItemsReceived,
    SendItems,
)

BLOBS_GET = ("blobs", "get")


class BlobDownloads(CallPart):
    """Handles our blobs.get calls."""

    __slots__ = ("_blobs", "_listener")

    def __init__(self, state: CoreState) -> None:
        super().__init__(state)
        self._blobs = state.blobs
        self._listener = Listener(items=self.receive, end=self.receive_end)
        self.timers = {"downloads": self._check, "blobs": lambda _, _now: state.blobs.retry()}
        self.events = {BlobStored: self._on_stored, BlobFailed: self._on_failed}

    def start(self, now: float) -> None:
        """Request the wanted blobs that a peer has."""
        for choice in self._blobs.choose():
            self._request(choice, now)

    def _request(self, choice: Choice, now: float) -> None:
        peer, blob, size = choice
        session = self._state.sessions[peer.connection]
        args = b'[{"key":"%s","max":%d}]' % (blob.encode(), self._blobs.limit)
        call = session.open_call(self._state.out, BLOBS_GET, args, CallKind.SOURCE, self._listener)
        self._blobs.begin(peer, Download(blob, peer.connection, call, size, now, heard_at=now))
        self._state.timers.set_if_unset("downloads", now + DOWNLOAD_CHECK_S)

    def _supplier(self, connection: ConnectionId) -> Supplier:
        return self._blobs.peers[connection].supplier

    # Receiving

    def receive(self, session: Session, event: ItemsReceived, now: float) -> None:
        """Write received chunks. Excess or non-binary data counts as a lie."""
        supplier = self._supplier(session.connection)
        download = supplier.downloads[event.call]
        size = sum(map(len, event.items))
        expected = self._blobs.limit - 1 if download.expected is None else download.expected
        if event.body_type is not BodyType.BINARY or download.received + size > expected:
            self._give_up(download, "not the blob", now, is_lie=True)
        elif size:
            had_room = supplier.has_room
            supplier.receive(download, size, now)
            self._blobs.must_choose |= not had_room and supplier.has_room
            self._hear(download, now)
            items = tuple(event.items)
            self._state.out.append(WriteBlob(session.connection, event.call, download.blob, items))

    def on_frame_arriving(self, session: Session, event: FrameArriving, now: float) -> None:
        """Record that a part of a chunk has arrived; on a slow line a whole one takes long."""
        if session.calls.get(event.call) is self._listener:
            self._hear(self._supplier(session.connection).downloads[event.call], now)

    def _hear(self, download: Download, now: float) -> None:
        self._supplier(download.connection).hear(download.call, now)
        self._blobs.note_moved(download.blob, now)

    def receive_end(self, session: Session, event: CallEnded, now: float) -> None:
        """Finish a download whose stream has ended, or abandon it if it is incomplete."""
        download = self._supplier(session.connection).downloads[event.call]
        is_short = download.received < (download.expected or 1)
        if event.error is not None or is_short:
            self._give_up(download, None, now, is_lie=event.error is None)
            return
        download.is_finishing = True
        self._state.out.append(FinishBlob(session.connection, download.call, download.blob))

    # Abandoning

    def _cancel(self, download: Download, reason: str | None) -> None:
        """End a download's call if it is open, and discard what has arrived."""
        if download.is_finishing:
            return
        session = self._state.sessions[download.connection]
        if download.call in session.calls:
            session.end_call(self._state.out, download.call, reason)
        if download.received:
            self._state.out.append(DropBlob(download.connection, download.call))

    def _withdraw(self, downloads: list[Download]) -> None:
        for download in downloads:
            self._cancel(download, "not now")
            self._blobs.withdraw(download)

    def _give_up(self, download: Download, reason: str | None, now: float, *, is_lie: bool) -> None:
        """Abandon a download that has failed. A peer that lies loses its other ones too."""
        self._cancel(download, reason)
        self._blobs.fail(download, is_lie=is_lie)
        if is_lie and download.connection in self._blobs.peers:
            self._withdraw(self._supplier(download.connection).running())
        self._state.timers.set_if_unset("blobs", now + BLOB_RETRY_S)

    def _check(self, _connection: ConnectionId, now: float) -> None:
        """Abandon the downloads that have stalled, and start and end rivals."""
        for peer in self._blobs.peers.values():
            if running := peer.supplier.running():
                self._check_stall(running, now)
        self.start(now)  # blobs that nobody is asked for come before rivals
        for download in self._blobs.downloads.values():
            self._check_rival(download, now)
        if self._blobs.downloads:
            self._state.timers.set("downloads", now + DOWNLOAD_CHECK_S)

    def _check_stall(self, running: list[Download], now: float) -> None:
        first, *queued = running
        if self._state.sessions[first.connection].is_paused:  # so silence means nothing
            self._supplier(first.connection).hear(first.call, now)
        allowed_s = DOWNLOAD_S_MAX * (1 + first.received // BLOB_BYTES_MAX)
        if now >= min(first.heard_at + DOWNLOAD_STALL_S, first.since + allowed_s):
            self._give_up(first, "stalled", now, is_lie=False)
            self._withdraw(queued)
            # If only the line was down, the answer to this want shows that it is back.
            self._blobs.repeat(self._blobs.peers[first.connection], [first.blob])
        else:  # a peer that has slowed down holds only one blob for longer than a stall
            self._withdraw(
                [download for download in queued if now >= download.since + DOWNLOAD_STALL_S]
            )

    def _check_rival(self, download: Download, now: float) -> None:
        rival = download.rival
        if choice := self._blobs.choose_rival(download, now):
            self._request(choice, now)
        elif rival is not None and not (download.is_finishing or rival.is_finishing):
            left_s = self._supplier(download.connection).seconds_left(download, now)
            if is_losing(rival, self._supplier(rival.connection), left_s, now):
                self._withdraw([rival])

    # Results of the store

    def _on_stored(self, event: BlobStored, now: float) -> None:
        """Notify interested peers and the user that a blob is stored."""
        state = self._state
        running, is_wanted = self._blobs.stored(event)
        for download in running:
            self._cancel(download, None)
        for peer in self._blobs.peers.values():
            if peer.changes_call and peer.is_confidant:
                item = SendItems(peer.changes_call, BodyType.TEXT, (event.blob.encode(),))
                state.sessions[peer.connection].send(state.out, item)
        if is_wanted:
            state.out.append(Notify("blob", detail=event.blob))

    def _on_failed(self, event: BlobFailed, now: float) -> None:
        """Try another peer, or wait for the disk."""
        download = self._blobs.find(event.blob, event.connection, event.call)
        if download is None:
            return
        if event.is_peers_fault:
            self._give_up(download, "not now", now, is_lie=True)
            return
        self._cancel(download, "not now")
        self._blobs.hold(download)
        self._state.timers.set_if_unset("blobs", now + BLOB_RETRY_S)
