"""The disk space used by a person's messages and by the files that they link to.

There is no view for this. A feed is read on demand, and afterwards only its new messages.
"""

import re
from weakref import WeakKeyDictionary

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.sdk import Peer

RUN_BYTES = 1024 * 1024
"""How much of a feed is read at once."""
QUICK_MESSAGES_MAX = 1_500
"""The most messages that a profile measures automatically: a few milliseconds' work."""

_blobs_in = re.compile(rb"&[A-Za-z0-9+/]{43}=\.sha256").findall


class Storage(msgspec.Struct, frozen=True):
    """The bytes of a feed's signed messages, and of the stored files that public ones link to."""

    message_bytes: int
    file_bytes: int

    @property
    def total_bytes(self) -> int:
        """Return the sum of both."""
        return self.message_bytes + self.file_bytes


class _Totals(msgspec.Struct, frozen=True):
    """The totals of a feed up to a sequence, valid while the log's ``cuts`` is unchanged."""

    cuts: int
    sequence: int = 0
    size: int = 0
    blobs: frozenset[BlobId] = frozenset()


_cache: WeakKeyDictionary[Peer, dict[FeedId, _Totals]] = WeakKeyDictionary()


def is_quick(peer: Peer, feed: FeedId) -> bool:
    """Return whether few of a feed's messages remain to be measured."""
    return peer.log.received(feed) - _cached_totals(peer, feed).sequence <= QUICK_MESSAGES_MAX


def storage_of(peer: Peer, feed: FeedId) -> Storage:
    """Measure a feed. Thread-safe."""
    read, last = _cached_totals(peer, feed), peer.log.received(feed)
    sequence, size, blobs = read.sequence, read.size, set(read.blobs)
    while sequence < last and (run := peer.log.run_texts(feed, sequence + 1, last, RUN_BYTES)):
        data = b"".join(text for _key, text in run)
        sequence, size = sequence + len(run), size + len(data)
        blobs.update(BlobId(blob.decode()) for blob in _blobs_in(data))
    if sequence > read.sequence:
        _cache.setdefault(peer, {})[feed] = _Totals(read.cuts, sequence, size, frozenset(blobs))
    return Storage(size, sum(peer.blobs.size(blob) or 0 for blob in blobs))


def largest_first(peer: Peer) -> dict[FeedId, Storage]:
    """Measure every feed with stored messages."""
    found = {feed: storage_of(peer, feed) for feed, last in dict(peer.log.clock()).items() if last}
    return dict(sorted(found.items(), key=lambda each: (-each[1].total_bytes, each[0])))


def _cached_totals(peer: Peer, feed: FeedId) -> _Totals:
    read, cuts = _cache.get(peer, {}).get(feed), peer.log.cuts
    return read if read is not None and read.cuts == cuts else _Totals(cuts)
