"""Sorted, merged intervals of ``received_no``, which record what a view has folded."""

Interval = tuple[int, int]
"""The first and the last number, inclusive."""


def with_interval(intervals: tuple[Interval, ...], added: Interval) -> tuple[Interval, ...]:
    """Add an interval, merging it with those that it overlaps or touches."""
    first, last = added
    apart: list[Interval] = []
    for other_first, other_last in intervals:
        if other_last + 1 < first or last + 1 < other_first:
            apart.append((other_first, other_last))
        else:
            first, last = min(first, other_first), max(last, other_last)
    return tuple(sorted([*apart, (first, last)]))


def without_interval(intervals: tuple[Interval, ...], taken: Interval) -> tuple[Interval, ...]:
    """Return what is left of intervals without one."""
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
    start = first_no
    end = last_no
    for first, last in intervals:
        if last < start:
            continue
        if start < first:
            end = min(first - 1, last_no)
            break
        start = last + 1
    return (start, end) if start <= end else None


def last_gap(intervals: tuple[Interval, ...], last_no: int, first_no: int = 1) -> Interval | None:
    """Return the newest run of numbers from ``first_no`` to ``last_no`` that is not folded."""
    start = first_no
    end = last_no
    for first, last in reversed(intervals):
        if end < first:
            continue
        if last < end:
            start = max(last + 1, first_no)
            break
        end = first - 1
    return (start, end) if start <= end else None


def count(intervals: tuple[Interval, ...]) -> int:
    """Return how many messages are folded."""
    return sum(last - first + 1 for first, last in intervals)
