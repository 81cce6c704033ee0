"""Sorted, merged intervals of message numbers, such as those that a view has folded.

There is nearly always just one, and each message asks about every view, so that case comes first.
"""

from bisect import bisect_left, bisect_right
from operator import itemgetter

Interval = tuple[int, int]
"""The first and the last number, inclusive."""
_first = itemgetter(0)
_last = itemgetter(1)


def with_interval(intervals: tuple[Interval, ...], added: Interval) -> tuple[Interval, ...]:
    """Add an interval, merging it with those that it overlaps or touches."""
    first, last = added
    if len(intervals) == 1 and intervals[0][1] == first - 1:
        return ((intervals[0][0], last),)
    start = bisect_left(intervals, first - 1, key=_last)
    end = bisect_right(intervals, last + 1, key=_first)
    if start < end:
        first, last = min(first, intervals[start][0]), max(last, intervals[end - 1][1])
    return (*intervals[:start], (first, last), *intervals[end:])


def without_interval(intervals: tuple[Interval, ...], taken: Interval) -> tuple[Interval, ...]:
    """Return the intervals without the numbers in ``taken``."""
    first, last = taken
    left: list[Interval] = []
    for other_first, other_last in intervals:
        parts = (
            (other_first, min(other_last, first - 1)),
            (max(other_first, last + 1), other_last),
        )
        left += [part for part in parts if part[0] <= part[1]]
    return tuple(left)


def first_gap(intervals: tuple[Interval, ...], last_no: int, first_no: int = 1) -> Interval | None:
    """Return the oldest run of numbers from ``first_no`` to ``last_no`` that is not folded."""
    if len(intervals) == 1 and intervals[0][0] <= first_no <= (after := intervals[0][1] + 1):
        return (after, last_no) if after <= last_no else None
    start = first_no
    end = last_no
    for first, last in intervals[bisect_left(intervals, start, key=_last) :]:
        if start < first:
            end = min(first - 1, last_no)
            break
        start = last + 1
    return (start, end) if start <= end else None


def last_gap(intervals: tuple[Interval, ...], last_no: int, first_no: int = 1) -> Interval | None:
    """Return the newest run of numbers from ``first_no`` to ``last_no`` that is not folded."""
    start = first_no
    end = last_no
    for first, last in reversed(intervals[: bisect_right(intervals, end, key=_first)]):
        if last < end:
            start = max(last + 1, first_no)
            break
        end = first - 1
    return (start, end) if start <= end else None


def count(intervals: tuple[Interval, ...]) -> int:
    """Return how many messages are folded."""
    if len(intervals) == 1:
        return intervals[0][1] - intervals[0][0] + 1
    total: int = sum(map(_last, intervals)) - sum(map(_first, intervals))
    return total + len(intervals)
