"""The core's only inputs besides events: feed lengths, blob sizes and random numbers."""

from typing import Protocol

from lichen.feed.message import BlobId, FeedId


class Log(Protocol):
    """The log as the core sees it."""

    def received(self, feed: FeedId) -> int:
        """Return the sequence of the last message held of a feed, 0 for none. Never blocks."""

    def audited(self, feed: FeedId) -> int:
        """Return the last sequence up to which every signature is verified. Never blocks.

        It never decreases within a run. It equals ``received`` unless the feed has messages of
        which only the hash chain was checked.
        """


class Blobs(Protocol):
    """The blobs as the core sees them."""

    def size(self, blob: BlobId) -> int | None:
        """Return the size of a stored blob, or None. Never blocks."""


class Random(Protocol):
    """The part of ``random.Random`` the core draws from; the lab seeds one per peer."""

    def random(self) -> float:
        """Return a number in [0, 1)."""
