"""The owner's choices, and what fits into the quotas."""

from collections.abc import Callable, Collection, Mapping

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

    sequence: int = 0
    size: int = 0
    blobs: dict[BlobId, None] = {}
    has_more_blobs: bool = False


class Share(msgspec.Struct):
    """The blobs of one feed. ``size`` leaves out those that count for another feed."""

    size: int = 0
    count: int = 0
    missing: list[BlobId] = []
    is_full: bool = False


class Fitting:
    """Which blobs are held. Those that were here before come first, then the new ones."""

    def __init__(self, quota: Quota, tallies: Mapping[FeedId, Tally], used: int) -> None:
        """Begin without blobs; ``used`` is the size of all messages that count."""
        self._quota, self._tallies, self._used = quota, tallies, used
        self.shares = {feed: Share() for feed in tallies}
        self.held: set[BlobId] = set()

    def hold(self, size_of: Callable[[BlobId], int | None], sought: Collection[BlobId]) -> None:
        """Hold what is here and was not ``sought``, until a quota is reached."""
        for feed, share in self.shares.items():
            for blob in self._tallies[feed].blobs:
                size = None if blob in sought else size_of(blob)
                if size is not None and (blob in self.held or self._room(feed, 1) > -EXCESS_BYTES):
                    self._take(share, blob, size)
                else:
                    share.missing.append(blob)

    def add(self, arrived: Mapping[BlobId, int], refused: Mapping[BlobId, int]) -> None:
        """Hold new blobs that fit. A feed is full if a blob of known size does not."""
        for feed, share in self.shares.items():
            missing, share.missing = share.missing, []
            for blob in reversed(missing):
                size = arrived.get(blob) or refused.get(blob, 1)
                fits = size <= self._room(feed, BLOBS_SHARE)
                if blob in self.held or (fits and blob in arrived):
                    self._take(share, blob, size)
                else:
                    share.missing.append(blob)
                    share.is_full |= not fits

    def _room(self, feed: FeedId, part: float) -> float:
        own = self._tallies[feed].size + self.shares[feed].size
        return min(self._quota.per_feed * part - own, self._quota.total * part - self._used)

    def _take(self, share: Share, blob: BlobId, size: int) -> None:
        share.count += 1
        if blob not in self.held:
            self.held.add(blob)
            share.size += size
            self._used += size
