"""How much room the messages of a person take here, and the files that these link.

Nothing is folded for it. A feed is read when somebody asks, and later only what is new of it.
"""

import re
from weakref import WeakKeyDictionary

import msgspec

from lichen.feed.message import BlobId, FeedId
from lichen.node.peer import Peer

RUN_BYTES = 1024 * 1024
"""How much of a feed is read at once."""
QUICK_MESSAGES_MAX = 1_500
"""Messages that a profile reads for this unasked: a few milliseconds."""

_blobs_in = re.compile(rb"&[A-Za-z0-9+/]{43}=\.sha256").findall


class Storage(msgspec.Struct, frozen=True):
    """Bytes of a feed's signed messages, and of the stored files that its public ones link."""

    message_bytes: int
    file_bytes: int

    @property
    def total_bytes(self) -> int:
        """Return both together."""
        return self.message_bytes + self.file_bytes


class _Read(msgspec.Struct, frozen=True):
    """What was found in a feed up to a sequence; ``cuts`` as the log counted them then."""

    cuts: int
    sequence: int = 0
    size: int = 0
    blobs: frozenset[BlobId] = frozenset()


_kept: WeakKeyDictionary[Peer, dict[FeedId, _Read]] = WeakKeyDictionary()


def is_quick(peer: Peer, feed: FeedId) -> bool:
    """Tell whether little is left to read of a feed."""
    return peer.log.received(feed) - _so_far(peer, feed).sequence <= QUICK_MESSAGES_MAX


def storage_of(peer: Peer, feed: FeedId) -> Storage:
    """Measure a feed. From any thread."""
    read, last = _so_far(peer, feed), peer.log.received(feed)
    sequence, size, blobs = read.sequence, read.size, set(read.blobs)
    while sequence < last and (run := peer.log.run_texts(feed, sequence + 1, last, RUN_BYTES)):
        data = b"".join(text for _key, text in run)
        sequence, size = sequence + len(run), size + len(data)
        blobs.update(BlobId(blob.decode()) for blob in _blobs_in(data))
    if sequence > read.sequence:
        _kept.setdefault(peer, {})[feed] = _Read(read.cuts, sequence, size, frozenset(blobs))
    return Storage(size, sum(peer.blobs.size(blob) or 0 for blob in blobs))


def largest_first(peer: Peer) -> dict[FeedId, Storage]:
    """Measure every feed of which messages are kept."""
    found = {feed: storage_of(peer, feed) for feed, last in dict(peer.log.clock()).items() if last}
    return dict(sorted(found.items(), key=lambda each: (-each[1].total_bytes, each[0])))


def _so_far(peer: Peer, feed: FeedId) -> _Read:
    read, cuts = _kept.get(peer, {}).get(feed), peer.log.cuts
    return read if read is not None and read.cuts == cuts else _Read(cuts)
