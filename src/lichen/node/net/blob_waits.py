"""How long a command waits for the transfer of blobs (files).

A fixed timeout would fail on a large file or a slow line. So a wait normally lasts as long as bytes
keep moving. A caller, such as the git app, gets a ``TransferWait`` from ``PeerBlobs.begin_wait``,
and asks ``left_s`` again after each pause.
"""

from collections.abc import Callable, Collection, Iterable
from typing import Protocol

from lichen.feed.message import BlobId
from lichen.gossip.limits import BLOB_BYTES_MAX, DOWNLOAD_S_MAX


class _Blobs(Protocol):
    """What a wait needs of ``PeerBlobs``, whose module imports this one."""

    bytes_max: int
    """The size of the biggest blob that is fetched."""
    moved_at: Callable[[Iterable[BlobId]], float]
    """Returns when the transfer of any of these blobs last made progress, or ``-inf``."""

    def size(self, blob: BlobId) -> int | None: ...


class TransferWait:
    """A wait that ends ``patience_s`` after the last byte of the awaited blobs.

    The bytes of a blob that they are queued behind count too. If the user has chosen a time,
    ``deadline_s``, the wait ends that long after its start instead, whether or not bytes move.
    """

    def __init__(
        self, blobs: _Blobs, now: Callable[[], float], patience_s: float, deadline_s: float | None
    ) -> None:
        self._blobs = blobs
        self._patience_s = patience_s
        self._deadline_s = deadline_s
        self._now = now
        self._began_at = self._now()
        self._moved_at = self._began_at

    @property
    def has_progressed(self) -> bool:
        """Whether bytes have prolonged the wait. Their sender may be back soon after a break."""
        return self._moved_at > self._began_at

    def left_s(self, awaited: Collection[BlobId]) -> float:
        """Return the remaining seconds, or 0 if the wait is over."""
        return max(0, self._ends_at(awaited) - self._now())

    def _ends_at(self, awaited: Collection[BlobId]) -> float:
        if self._deadline_s is not None:
            return self._began_at + self._deadline_s
        blobs = self._blobs
        self._moved_at = max(self._moved_at, blobs.moved_at(awaited))
        # Progress counts only up to a limit, or a peer that starts a transfer again and again could
        # prolong the wait forever. The limit allows ``DOWNLOAD_S_MAX`` per ``BLOB_BYTES_MAX``. It
        # covers one blob of the biggest size, plus the awaited blobs that are stored here.
        total_bytes = blobs.bytes_max + sum(blobs.size(blob) or 0 for blob in awaited)
        progress_counts_until = self._began_at + DOWNLOAD_S_MAX * total_bytes / BLOB_BYTES_MAX
        return min(self._moved_at, progress_counts_until) + self._patience_s
