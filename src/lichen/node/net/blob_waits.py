"""How long a command waits for the transfer of blobs."""

from collections.abc import Callable, Collection, Iterable
from typing import Protocol

from lichen.feed.message import BlobId
from lichen.gossip.limits import BLOB_BYTES_MAX, DOWNLOAD_S_MAX


class _Blobs(Protocol):
    bytes_max: int
    moved_at: Callable[[Iterable[BlobId]], float]

    def size(self, blob: BlobId) -> int | None: ...


class TransferWait:
    """A wait that ends ``patience_s`` after the last byte of the awaited blobs.

    The bytes of a blob that they are queued behind count too. A time that the user has chosen,
    ``deadline_s``, counts from the start instead.
    """

    def __init__(
        self, blobs: _Blobs, now: Callable[[], float], patience_s: float, deadline_s: float | None
    ) -> None:
        self._blobs = blobs
        self._patience_s = patience_s
        self._deadline_s = deadline_s
        self._now = now
        self._began = self._now()
        self._moved_at = self._began

    @property
    def has_progressed(self) -> bool:
        """Whether bytes have prolonged the wait. Their sender may be back soon after a break."""
        return self._moved_at > self._began

    def left_s(self, awaited: Collection[BlobId]) -> float:
        """Return the remaining seconds, or 0 if the wait is over."""
        return max(0, self._ends_at(awaited) - self._now())

    def _ends_at(self, awaited: Collection[BlobId]) -> float:
        if self._deadline_s is not None:
            return self._began + self._deadline_s
        blobs = self._blobs
        self._moved_at = max(self._moved_at, blobs.moved_at(awaited))
        # Otherwise a peer that starts a transfer again and again could prolong the wait forever.
        size = blobs.bytes_max + sum(blobs.size(blob) or 0 for blob in awaited)
        latest = self._began + DOWNLOAD_S_MAX * size / BLOB_BYTES_MAX
        return min(self._moved_at, latest) + self._patience_s
