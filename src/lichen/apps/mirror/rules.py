"""The choices of a mirror's owner, and pure rules for which blobs fit into the quotas.

A mirror stores and serves feeds, and the blobs (files) that they name, without following them. The
owner lists feeds, and can *follow* other people's published lists. Messages and blobs share one
quota for each feed, and one in total.

On each refresh that finds a change, ``replicator`` builds a new ``BlobBudget`` from the size of
each feed's messages. The budget says which stored blobs to *pin*, that is, to protect from eviction
and serve to anybody, and how much space is left for missing ones.
"""

from collections.abc import Callable, Mapping

import msgspec

from lichen.feed.message import BlobId, FeedId

FEEDS_MAX = 5_000
"""The most feeds in a list or a mirror. Each is announced to every peer that connects."""
LISTS_MAX = 50
"""The most lists that can be followed. All are read again when one changes."""
BYTES_MAX = 10**13
"""The largest quota, the same as for all blobs of a peer."""
EXCESS_BYTES = 32 * 1024
"""How far beyond a quota stored blobs stay pinned.

The last message may exceed a quota by its own size. That must not displace a blob.
"""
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
    """What the owner has chosen. It is stored on this machine."""

    feeds: tuple[FeedId, ...] = ()
    """The owner's own list."""
    lists: tuple[FeedId, ...] = ()
    """The people whose published lists are followed."""
    quota: Quota = Quota()
    is_daily: bool = False
    """Changes of the owner's list are published automatically."""


class Tally(msgspec.Struct):
    """The size of a feed up to a message, and the blobs that it mentions, oldest first."""

    has_blobs: bool
    """Whether blobs are tracked. False for a feed that is no longer mirrored."""
    sequence: int = 0
    """The last message that was counted."""
    key: bytes = b""
    """That message's id in bytes, to check that the log still has the same message."""
    size: int = 0
    blobs: dict[BlobId, None] = {}
    """Used as an ordered set."""
    has_more_blobs: bool = False
    """The feed names further blobs, which a limit has kept out of ``blobs``."""


class BlobUsage(msgspec.Struct):
    """The blob usage of one feed."""

    size: int = 0
    """The bytes of its pinned blobs. A blob that several feeds name is charged to the first."""
    count: int = 0
    """How many of its blobs are pinned, including those charged to another feed."""
    missing: list[BlobId] = []
    """The blobs that are not stored, or not pinned for lack of space, oldest first."""
    space: float = 0
    """The bytes left for more blobs. It can be negative."""


class BlobBudget:
    """Decides which blobs are pinned, by one call of ``hold``.

    Afterwards ``held`` has the pinned blobs, and ``space`` the total of bytes left for more.
    """

    def __init__(self, quota: Quota, tallies: Mapping[FeedId, Tally], used: int) -> None:
        """Start without blobs. ``used`` is the size of all messages that count."""
        self._quota = quota
        self._tallies = tallies
        self._used = used
        self.usages = {feed: BlobUsage() for feed in tallies}
        self.held: set[BlobId] = set()
        self.space = 0.0

    def hold(self, size_of: Callable[[BlobId], int | None]) -> None:
        """Pin the stored blobs until a quota is reached, feed by feed in the order of the tallies.

        ``size_of`` returns None for a blob that is not stored.
        """
        for feed, usage in self.usages.items():
            for blob in self._tallies[feed].blobs:
                size = size_of(blob)
                # A stored blob may use the whole quota: ``BLOBS_SHARE`` limits only the fetching.
                # One that is pinned for another feed costs nothing more.
                if size is not None and (blob in self.held or self._space(feed, 1) > -EXCESS_BYTES):
                    self._take(usage, blob, size)
                else:
                    usage.missing.append(blob)
        self.space = self._quota.total * BLOBS_SHARE - self._used
        for feed, usage in self.usages.items():
            usage.space = self._space(feed, BLOBS_SHARE)

    def _space(self, feed: FeedId, share: float) -> float:
        """Return the bytes left for a feed within a fraction of its own quota and of the total."""
        feed_bytes = self._tallies[feed].size + self.usages[feed].size
        return min(
            self._quota.per_feed * share - feed_bytes, self._quota.total * share - self._used
        )

    def _take(self, usage: BlobUsage, blob: BlobId, size: int) -> None:
        usage.count += 1
        if blob not in self.held:
            self.held.add(blob)
            usage.size += size
            self._used += size
