"""The owner's choices, and what fits into the quotas."""

from collections.abc import Callable, Mapping

import msgspec

from lichen.feed.message import BlobId, FeedId

FEEDS_MAX = 5_000
"""Feeds of one list, and of a mirror: each is named to every peer that connects."""
LISTS_MAX = 50
"""Followed lists: all are read again when one changes."""
BYTES_MAX = 10**13
"""The largest quota, as for all blobs of a peer."""
EXCESS_BYTES = 32 * 1024
"""The last message may pass a quota by its own size. That must not displace a blob."""
BLOBS_SHARE = 0.9
"""Blobs are fetched up to this part of a quota, so that new messages still have room."""
LISTS_SHARE = 0.02
"""This part of the total is left to the authors of followed lists, so that changes still come."""


class Quota(msgspec.Struct, frozen=True, rename="camel"):
    """Bytes of messages and blobs, in all and for one feed, and the number of feeds."""

    total: int = 2_000_000_000
    per_feed: int = 200_000_000
    feeds: int = 500


class Choices(msgspec.Struct, frozen=True):
    """The own list, whose lists are followed, and whether the list is published daily."""

    feeds: tuple[FeedId, ...] = ()
    lists: tuple[FeedId, ...] = ()
    quota: Quota = Quota()
    is_daily: bool = False


class Tally(msgspec.Struct):
    """The size of a feed up to a message, and the blobs that it names, oldest first."""

    has_blobs: bool
    """False for a feed that is no longer mirrored."""
    sequence: int = 0
    key: bytes = b""
    size: int = 0
    blobs: dict[BlobId, None] = {}
    has_more_blobs: bool = False


class Share(msgspec.Struct):
    """The blobs of one feed. ``size`` leaves out those that count for another feed."""

    size: int = 0
    count: int = 0
    missing: list[BlobId] = []
    room: float = 0
    """Bytes that further blobs may take."""


class Fitting:
    """Which blobs are held. ``room``: the bytes that further ones may take in all."""

    def __init__(self, quota: Quota, tallies: Mapping[FeedId, Tally], used: int) -> None:
        """Begin without blobs; ``used`` is the size of all messages that count."""
        self._quota, self._tallies, self._used = quota, tallies, used
        self.shares = {feed: Share() for feed in tallies}
        self.held: set[BlobId] = set()
        self.room = 0.0

    def hold(self, size_of: Callable[[BlobId], int | None]) -> None:
        """Hold what is here, until a quota is reached."""
        for feed, share in self.shares.items():
            for blob in self._tallies[feed].blobs:
                size = size_of(blob)
                if size is not None and (blob in self.held or self._room(feed, 1) > -EXCESS_BYTES):
                    self._take(share, blob, size)
                else:
                    share.missing.append(blob)
        self.room = self._quota.total * BLOBS_SHARE - self._used
        for feed, share in self.shares.items():
            share.room = self._room(feed, BLOBS_SHARE)

    def _room(self, feed: FeedId, part: float) -> float:
        own = self._tallies[feed].size + self.shares[feed].size
        return min(self._quota.per_feed * part - own, self._quota.total * part - self._used)

    def _take(self, share: Share, blob: BlobId, size: int) -> None:
        share.count += 1
        if blob not in self.held:
            self.held.add(blob)
            share.size += size
            self._used += size
