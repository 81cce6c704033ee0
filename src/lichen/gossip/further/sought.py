
from collections.abc import Mapping

from lichen.feed.message import BlobId
from lichen.gossip.exchange.blob_peer import Download
from lichen.gossip.further.events import BlobsSought
from lichen.gossip.limits import BLOB_BYTES_MAX


class Sought:
    """The missing blobs of one holder, and the remaining quota for them."""

    __slots__ = ("_largest", "_room_bytes", "_rooms", "blobs")

    def __init__(self, event: BlobsSought, largest: int = BLOB_BYTES_MAX) -> None:
        self._largest = largest
        self.blobs = dict(event.blobs)
        self._rooms = dict(event.rooms)
        self._room_bytes = event.room_bytes

    def fits(self, blob: BlobId, size: int | None, downloads: Mapping[BlobId, Download]) -> bool:
        """Return whether a blob fits besides running downloads. An unknown size is the maximum."""
        feed = self.blobs.get(blob)
        if feed is None:
            return False
        sizes = {each: downloads[each].expected for each in downloads if each in self.blobs}
        coming = {each: said or self._largest for each, said in (sizes | {blob: size}).items()}
        of_feed = sum(said for each, said in coming.items() if self.blobs[each] == feed)
        return of_feed <= self._rooms.get(feed, 0) and sum(coming.values()) <= self._room_bytes

    def stored(self, blob: BlobId, size: int) -> None:
        """Charge a stored blob to the quota."""
        if feed := self.blobs.pop(blob, None):
            self._rooms[feed] = self._rooms.get(feed, 0) - size
            self._room_bytes -= size
