"""Blob eviction: blobs of the most distant feeds go first, and of those the oldest.

Recent blobs are evicted last, because the user is probably looking at them.
"""

from collections.abc import Iterable

import msgspec

from lichen.feed.message import BlobId
from lichen.gossip.limits import BLOB_FRESH_S


class HeldBlob(msgspec.Struct, frozen=True):
    """An evictable blob. ``hops`` is the distance of the nearest feed that links it, or None."""

    blob: BlobId
    size: int
    arrived_s: float
    hops: float | None


def choose_evicted(held: Iterable[HeldBlob], excess: int, now_s: float) -> list[BlobId]:
    """Return the blobs to evict to free ``excess`` bytes, or all if they do not suffice."""
    chosen: list[BlobId] = []
    for each in sorted(held, key=lambda each: _rank(each, now_s)):
        if excess <= 0:
            break
        chosen.append(each.blob)
        excess -= each.size
    return chosen


def _rank(held: HeldBlob, now_s: float) -> tuple[bool, float, float]:
    is_fresh = now_s - BLOB_FRESH_S < held.arrived_s <= now_s
    distance = float("inf") if held.hops is None or held.hops < 0 else held.hops
    return is_fresh, -distance, held.arrived_s
