"""Quotas for the extra feeds and blobs of a holder, such as an app, and the eviction of blobs.

Messages are counted before they reach the store. The message that exhausts a quota is still
accepted; otherwise the remainder would be granted again and again, and the same message fetched and
dropped each time.

A blob is fetched only if its announced size fits. The download is cut off at that size, so a peer
gains nothing by understating it.
"""

from collections.abc import Iterable, Mapping

import msgspec

from lichen.feed.message import BlobId, FeedId, RawMessage
from lichen.gossip.events import BlobsSought, FeedsSought
from lichen.gossip.exchange.suppliers import Download
from lichen.gossip.limits import BLOB_AHEAD_S_MAX, BLOB_BYTES_MAX, BLOB_FRESH_S


class _Grant(msgspec.Struct):
    quotas: dict[FeedId, float]
    quota_bytes: float
    stopped: tuple[FeedId, ...]
    is_private: bool


class Quotas:
    """The remaining feed quotas of each holder."""

    __slots__ = ("_grants",)

    def __init__(self) -> None:
        self._grants: dict[str, _Grant] = {}

    def grant(self, event: FeedsSought, pending_bytes: int) -> None:
        """Replace a holder's quotas, less the pending bytes that it could not count."""
        quotas = {feed: quota - pending_bytes for feed, quota in event.quotas.items()}
        quota_bytes = event.quota_bytes - pending_bytes
        self._grants[event.holder] = _Grant(quotas, quota_bytes, event.stopped, event.is_private)

    def feeds(self) -> dict[FeedId, bool]:
        """Return the feeds of all holders, and for each whether any holder has it publicly."""
        feeds: dict[FeedId, bool] = {}
        for grant in self._grants.values():
            feeds |= {feed: feeds.get(feed) or not grant.is_private for feed in grant.quotas}
        return feeds

    def holder_count(self, feed: FeedId) -> int:
        """Return how many holders want a feed."""
        return sum(feed in grant.quotas for grant in self._grants.values())

    def stopped(self) -> dict[FeedId, None]:
        """Return the feeds that are not fetched any further."""
        return {feed: None for grant in self._grants.values() for feed in grant.stopped}

    def has_quota(self, feed: FeedId) -> bool:
        """Return whether any holder has quota left for a feed."""
        return self._grant_for(feed) is not None

    def take(self, raw: RawMessage) -> bool:
        """Charge a message to a quota; return False if none is left."""
        grant = self._grant_for(raw.author)
        if grant is not None:
            grant.quotas[raw.author] -= len(raw.data)
            grant.quota_bytes -= len(raw.data)
        return grant is not None

    def _grant_for(self, feed: FeedId) -> _Grant | None:
        for grant in self._grants.values():
            if grant.quota_bytes > 0 and grant.quotas.get(feed, 0) > 0:
                return grant
        return None


class BlobQuota:
    """The missing blobs of one holder, and the remaining quota for them."""

    __slots__ = ("_largest", "_quota_bytes", "_quotas", "blobs")

    def __init__(self, event: BlobsSought, largest: int = BLOB_BYTES_MAX) -> None:
        self._largest = largest
        self.blobs = dict(event.blobs)
        self._quotas = dict(event.quotas)
        self._quota_bytes = event.quota_bytes

    def fits(self, blob: BlobId, size: int | None, downloads: Mapping[BlobId, Download]) -> bool:
        """Return whether a blob fits besides running downloads. An unknown size is the maximum."""
        feed = self.blobs.get(blob)
        size = size or self._largest
        if feed is None or size > min(self._quotas.get(feed, 0), self._quota_bytes):
            return False
        coming = {
            other: max(copy.expected or self._largest for copy in download.with_rival())
            for other, download in downloads.items()
            if other in self.blobs
        }
        coming[blob] = size
        of_feed = sum(expected for other, expected in coming.items() if self.blobs[other] == feed)
        return of_feed <= self._quotas.get(feed, 0) and sum(coming.values()) <= self._quota_bytes

    def stored(self, blob: BlobId, size: int) -> None:
        """Charge a stored blob to the quota."""
        if feed := self.blobs.pop(blob, None):
            self._quotas[feed] = self._quotas.get(feed, 0) - size
            self._quota_bytes -= size


class HeldBlob(msgspec.Struct, frozen=True):
    """An evictable blob. ``hops`` is the distance of the nearest feed that links it, or None."""

    blob: BlobId
    size: int
    arrived_s: float
    hops: float | None
    is_linked: bool = True
    """Whether any stored message links the blob, even one from outside the follow graph."""


def choose_evicted(held: Iterable[HeldBlob], excess: int, now_s: float) -> list[BlobId]:
    """Return the blobs to evict to free ``excess`` bytes, or all if they do not suffice.

    Blobs of the most distant feeds go first, and of those the oldest. Recent blobs go last, because
    the user is probably looking at them. The very last are those whose message may be on its way.
    """
    chosen: list[BlobId] = []
    for candidate in sorted(held, key=lambda candidate: _rank(candidate, now_s)):
        if excess <= 0:
            break
        chosen.append(candidate.blob)
        excess -= candidate.size
    return chosen


def _rank(held: HeldBlob, now_s: float) -> tuple[bool, bool, float, float]:
    age_s = now_s - held.arrived_s
    is_fresh = 0 <= age_s < BLOB_FRESH_S
    # A pushed blob can overtake its message. Its sender counts us as a holder, and may go offline.
    awaits_message = not held.is_linked and 0 <= age_s < BLOB_AHEAD_S_MAX
    distance = float("inf") if held.hops is None or held.hops < 0 else held.hops
    return awaits_message, is_fresh, -distance, held.arrived_s
