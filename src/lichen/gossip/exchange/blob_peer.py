"""The blob state of one connection: wants, haves and transfers."""

from lichen.feed.message import BlobId, FeedId
from lichen.gossip.effects import ReadBlob
from lichen.gossip.events import ConnectionId
from lichen.gossip.limits import BLOB_RUN_BYTES


class ServedBlob:
    """A blobs.get or blobs.getSlice that we answer."""

    __slots__ = ("at", "blob", "call", "end")

    def __init__(self, call: int, blob: BlobId, start: int, end: int) -> None:
        self.call = call
        self.blob = blob
        self.at = start
        self.end = end


class Download:
    """Our blobs.get call. ``expected`` is the size that the peer announced, if any."""

    __slots__ = (
        "blob",
        "call",
        "connection",
        "expected",
        "heard_at",
        "is_finishing",
        "received",
        "since",
    )

    def __init__(
        self, blob: BlobId, connection: ConnectionId, call: int, expected: int | None, now: float
    ) -> None:
        self.blob = blob
        self.connection = connection
        self.call = call
        self.expected = expected
        self.since = self.heard_at = now
        self.received = 0
        self.is_finishing = False
        """All bytes have arrived, and the store is checking the hash."""


class BlobPeer:
    """The blob state of one connection."""

    __slots__ = (
        "asked",
        "changes_call",
        "connection",
        "download",
        "failed",
        "has_calls",
        "has_heard",
        "in_flight",
        "is_confidant",
        "is_helped",
        "is_legacy",
        "lies",
        "must_send",
        "news",
        "peer",
        "served",
        "their_call",
        "want_calls",
        "wants",
    )

    def __init__(self, connection: ConnectionId, peer: FeedId) -> None:
        self.connection = connection
        self.peer = peer
        self.is_confidant = False
        """Whether it was a confidant when its wants were last reviewed."""
        self.is_helped = False
        """We fetch blobs on its behalf."""
        self.has_heard = False
        """The peer has sent its wants and haves."""
        self.their_call = 0
        """The peer's createWants call, on which we send ours; 0 for none yet."""
        self.want_calls = 0
        self.news: dict[BlobId, int] = {}
        """Wants and sizes to send, merged while the buffer is full."""
        self.must_send = False
        """The first object goes out even if it is empty."""
        self.wants: dict[BlobId, int] = {}
        """The peer's wants that we could not serve, with their hops; answered once we can."""
        self.asked: dict[BlobId, None] = {}
        """The blobs that we want on the peer's behalf."""
        self.is_legacy = False
        """The peer lacks createWants, so blobs.has and blobs.changes are used."""
        self.has_calls: dict[int, tuple[BlobId, ...]] = {}
        self.changes_call = 0
        """The peer's blobs.changes call."""
        self.served: dict[int, ServedBlob] = {}
        """The blobs being served, in order of request."""
        self.in_flight: ReadBlob | None = None
        self.download: Download | None = None
        self.failed: dict[BlobId, None] = {}
        """Blobs that the peer announced and did not deliver."""
        self.lies = 0
        """The number of blobs for which it sent wrong bytes."""

    def take_run(self) -> ReadBlob | None:
        """Return the next range to read and send, or None."""
        if self.in_flight is not None:
            return None
        for served in self.served.values():
            end = min(served.at + BLOB_RUN_BYTES, served.end)
            self.in_flight = ReadBlob(self.connection, served.call, served.blob, served.at, end)
            return self.in_flight
        return None
