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
    for each in read:
        newest = clock.get(each.feed, 0)
        if each.first <= newest:
            last = each.last if each.first <= each.last <= newest else newest
            yield Unaudited(each.feed, max(each.first, 1), last, each.source)


def with_stretches(
    held: Mapping[FeedId, Stretches], added: Iterable[Unaudited]
) -> dict[FeedId, Stretches]:
    """Return the new ranges of the feeds to which ranges are added."""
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
    for each in stretches:
        if each.last < first or last < each.first:
            left.append(each)
            continue
        if each.first < first:
            left.append(Unaudited(each.feed, each.first, first - 1, each.source))
        if last < each.last:
            left.append(Unaudited(each.feed, last + 1, each.last, each.source))
    return tuple(left)


def count(stretches: Iterable[Stretches]) -> int:
    """Return how many messages the stretches of several feeds hold."""
    return sum(each.last - each.first + 1 for some in stretches for each in some)
