"""How many blobs a peer is asked for at once.

Harvester ants leave the nest at the rate at which others return with seeds. Likewise, a peer is
asked for another blob while it owes no more bytes than it delivers in ``ASK_AHEAD_S``. A fast line
then stays full despite its round trip, and on a slow line messages do not wait behind many blobs.

Sizes and speed are under the peer's control, so the number of requests is limited too. It starts
at one, grows only with blobs whose hash was right, and returns to one after any other outcome.
"""

import msgspec

from lichen.feed.message import BlobId
from lichen.gossip.events import ConnectionId
from lichen.gossip.limits import (
    ASK_AHEAD_S,
    ASK_BYTES_MIN,
    BLOB_BYTES_MAX,
    REQUESTS_PER_DELIVERY,
    REQUESTS_PER_PEER_MAX,
)


class Download(msgspec.Struct, eq=False):
    """Our blobs.get call. ``expected`` is the size that the peer announced, if any."""

    blob: BlobId
    connection: ConnectionId
    call: int
    expected: int | None
    since: float
    heard_at: float
    received: int = 0
    is_finishing: bool = False
    """All bytes have arrived, and the store is checking the hash."""
    rival: Download | None = None
    """A second download of the blob, from a peer that may be faster (``rivals.py``)."""
    rival_count: int = 0
    """The number of rivals so far."""

    @property
    def owed_bytes(self) -> int:
        """The bytes that are still to come. A blob of unknown size counts as a large one."""
        if self.is_finishing:
            return 0
        return BLOB_BYTES_MAX if self.expected is None else self.expected - self.received

    def with_rival(self) -> tuple[Download, ...]:
        """Return this download, and its rival if it has one."""
        return (self,) if self.rival is None else (self, self.rival)


class Supplier(msgspec.Struct, eq=False):
    """Our downloads on one connection, and the rate at which they arrive."""

    downloads: dict[int, Download] = {}
    """The downloads by call, in order of request. Each stays until its blob is on disk."""
    allowed_count: int = 1
    has_failed: bool = False
    """The latest download that ended did not give us its blob."""
    _recent_bytes: float = 0.0
    """A moving average of the bytes that arrive in ``ASK_AHEAD_S``, as of ``_counted_at``."""
    _counted_at: float = 0.0

    @property
    def owed_bytes(self) -> int:
        """The bytes that were requested and have not arrived."""
        return sum(download.owed_bytes for download in self.downloads.values())

    @property
    def has_room(self) -> bool:
        """Whether the peer may be asked for another blob."""
        if len(self.downloads) >= self.allowed_count:
            return False
        owed = self.owed_bytes
        requested = owed + sum(download.received for download in self.downloads.values())
        return requested < ASK_BYTES_MIN or (
            owed <= self._recent_bytes and requested < BLOB_BYTES_MAX
        )

    def running(self) -> list[Download]:
        """Return the downloads whose calls are open, in order of request."""
        return [download for download in self.downloads.values() if not download.is_finishing]

    def begin(self, download: Download) -> None:
        """Record a request."""
        if not self.owed_bytes:
            self._counted_at = download.since  # a time without requests says nothing of the rate
        self.downloads[download.call] = download

    def receive(self, download: Download, size: int, now: float) -> None:
        """Record that bytes have arrived."""
        download.received += size
        self._recent_bytes = (self._recent_bytes + size) * self._decay(now)
        self._counted_at = now

    def hear(self, call: int, now: float) -> None:
        """Record progress of a call, and so of the later ones, which wait behind it."""
        for download in self.downloads.values():
            if download.call >= call:
                download.heard_at = now

    def end(self, download: Download, *, is_delivered: bool) -> None:
        """Record the outcome of a request."""
        del self.downloads[download.call]
        self.has_failed = not is_delivered
        grown = min(self.allowed_count + REQUESTS_PER_DELIVERY, REQUESTS_PER_PEER_MAX)
        self.allowed_count = grown if is_delivered else 1

    def seconds_for(self, size: int, now: float) -> float:
        """Estimate how long this many bytes take. Without a measured rate, that is very long."""
        recent = self._recent_bytes * (self._decay(now) if self.owed_bytes else 1)
        return ASK_AHEAD_S * size / max(recent, 1)

    def seconds_left(self, download: Download, now: float) -> float:
        """Estimate when a download ends. A silence is expected to last as long again."""
        ahead = (other for other in self.downloads.values() if other.call <= download.call)
        silent_s = now - download.heard_at
        return silent_s + self.seconds_for(sum(other.owed_bytes for other in ahead), now)

    def _decay(self, now: float) -> float:
        # With this weight, a steady rate gives the same average for frames of any size.
        return ASK_AHEAD_S / (ASK_AHEAD_S + now - self._counted_at)
