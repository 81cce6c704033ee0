"""The unaudited ranges of a feed, in order.

There are few: what one peer sends in one go is one range, even if some messages in it were verified
on receipt. Verifying those again costs less than tracking the pieces.
"""

from collections.abc import Iterable, Iterator, Mapping

from lichen.feed.message import FeedId
from lichen.store.ingest.values import Unaudited

JOIN_GAP_MAX = 64
"""Verified messages that may lie between two merged ranges; each batch's newest is verified."""

Stretches = tuple[Unaudited, ...]


def possible(read: Iterable[Unaudited], clock: Mapping[FeedId, int]) -> Iterator[Unaudited]:
    """Clamp stored ranges to their feeds; a corrupt range extends to the feed's end."""
    for stretch in read:
        newest = clock.get(stretch.feed, 0)
        if stretch.first <= newest:
            last = stretch.last if stretch.first <= stretch.last <= newest else newest
            yield Unaudited(stretch.feed, max(stretch.first, 1), last, stretch.source)


def with_stretches(
    held: Mapping[FeedId, Stretches], added: Iterable[Unaudited]
) -> dict[FeedId, Stretches]:
    """Return all ranges, ``held`` and ``added``, of each feed that occurs in ``added``."""
    changed: dict[FeedId, Stretches] = {}
    for new in added:
        feed = new.feed
        stretches = changed[feed] if feed in changed else held.get(feed, ())
        newest = stretches[-1] if stretches else None
        if (
            newest is not None
            and newest.source == new.source
            and new.first - newest.last <= JOIN_GAP_MAX + 1
        ):
            joined = Unaudited(feed, newest.first, max(newest.last, new.last), new.source)
            changed[feed] = (*stretches[:-1], joined)
        else:
            changed[feed] = (*stretches, new)
    return changed


def without(stretches: Stretches, first: int, last: int) -> Stretches:
    """Return the ranges without messages ``first`` to ``last``."""
    left: list[Unaudited] = []
    for stretch in stretches:
        if stretch.last < first or last < stretch.first:
            left.append(stretch)
            continue
        if stretch.first < first:
            left.append(Unaudited(stretch.feed, stretch.first, first - 1, stretch.source))
        if last < stretch.last:
            left.append(Unaudited(stretch.feed, last + 1, stretch.last, stretch.source))
    return tuple(left)


def count(stretches: Iterable[Stretches]) -> int:
    """Return how many messages the stretches of several feeds hold."""
    return sum(stretch.last - stretch.first + 1 for of_feed in stretches for stretch in of_feed)
