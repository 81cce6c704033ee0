"""The owner's choices, and pure rules for what fits into the quotas."""

from collections.abc import Callable, Mapping

import msgspec

from lichen.feed.message import BlobId, FeedId

FEEDS_MAX = 5_000
"""The number of feeds in a list or a mirror. Each is announced to every peer that connects."""
LISTS_MAX = 50
"""The number of followed lists. All are read again when one changes."""
BYTES_MAX = 10**13
"""The largest quota, the same as for all blobs of a peer."""
EXCESS_BYTES = 32 * 1024
"""The last message may exceed a quota by its own size. That must not displace a blob."""
BLOBS_SHARE = 0.9
"""Blobs are fetched up to this fraction of a quota, which leaves space for new messages."""
LISTS_SHARE = 0.02
"""The fraction of the total reserved for authors of followed lists, so that changes arrive."""


class Quota(msgspec.Struct, frozen=True, rename="camel"):
    """The bytes of messages and blobs, in total and per feed, and the number of feeds."""

    total: int = 2_000_000_000
    per_feed: int = 200_000_000
    feeds: int = 500


class Choices(msgspec.Struct, frozen=True):
    """The owner's list, the followed lists, the quota, and whether to publish daily."""

    feeds: tuple[FeedId, ...] = ()
    lists: tuple[FeedId, ...] = ()
    quota: Quota = Quota()
    is_daily: bool = False


class Tally(msgspec.Struct):
    """The size of a feed up to a message, and the blobs that it mentions, oldest first."""

    has_blobs: bool
    """False for a feed that is no longer mirrored."""
    sequence: int = 0
    key: bytes = b""
    size: int = 0
    blobs: dict[BlobId, None] = {}
    has_more_blobs: bool = False


class BlobUsage(msgspec.Struct):
    """The blob usage of one feed. ``size`` excludes blobs charged to another feed."""

    size: int = 0
    count: int = 0
    missing: list[BlobId] = []
    space: float = 0
    """The bytes left for more blobs."""


class BlobBudget:
    """Decides which blobs are pinned. ``space`` is the total of bytes left for more."""

    def __init__(self, quota: Quota, tallies: Mapping[FeedId, Tally], used: int) -> None:
        """Start without blobs. ``used`` is the size of all messages that count."""
        self._quota = quota
        self._tallies = tallies
        self._used = used
        self.usages = {feed: BlobUsage() for feed in tallies}
        self.held: set[BlobId] = set()
        self.space = 0.0

    def hold(self, size_of: Callable[[BlobId], int | None]) -> None:
        """Pin the stored blobs until a quota is reached."""
        for feed, usage in self.usages.items():
            for blob in self._tallies[feed].blobs:
                size = size_of(blob)
                if size is not None and (blob in self.held or self._space(feed, 1) > -EXCESS_BYTES):
                    self._take(usage, blob, size)
                else:
                    usage.missing.append(blob)
        self.space = self._quota.total * BLOBS_SHARE - self._used
        for feed, usage in self.usages.items():
            usage.space = self._space(feed, BLOBS_SHARE)

    def _space(self, feed: FeedId, part: float) -> float:
        own = self._tallies[feed].size + self.usages[feed].size
        return min(self._quota.per_feed * part - own, self._quota.total * part - self._used)

    def _take(self, usage: BlobUsage, blob: BlobId, size: int) -> None:
        usage.count += 1
        if blob not in self.held:
            self.held.add(blob)
            usage.size += size
            self._used += size
