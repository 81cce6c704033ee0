"""The dates of date polls, and the shifts of rotas, as ``Span`` objects.

A *rota* is a sign-up whose slots have dates. A ``Span`` is a start with an optional end, or a whole
day. A poll stores these in separate fields, with the name of the time zone in which they were
typed, and this module converts both ways.

It also re-exports ``appkit.spans``, which parses and writes typed dates, so that the app's modules
reach both as ``dates``.
"""

from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache

from msgspec.structs import replace

from lichen.appkit.spans import (
    CLOCK,
    DAWN,
    MINUTE_MS,
    NOON,
    TO,
    Clock,
    Span,
    as_offset_time,
    as_range,
    encode_span,
    end_of_day,
    find_day,
    find_offset_time,
    has_bare_hour,
    last_minute,
    moment_in,
    parse_deadline,
    parse_span,
    timed_span,
    weeks_later,
    whole_day,
    with_halves,
)
from lichen.apps.circles.content import DAY_MS, Poll, encode_time
from lichen.sdk import ApiError, Zone, local_zone, parse_zone

__all__ = [
    "CLOCK",
    "DAWN",
    "MINUTE_MS",
    "NOON",
    "TO",
    "Clock",
    "Span",
    "as_offset_time",
    "as_range",
    "day_ends",
    "encode_span",
    "end_of_day",
    "find_day",
    "find_offset_time",
    "has_bare_hour",
    "is_local",
    "last_minute",
    "moment_in",
    "parse_deadline",
    "parse_span",
    "spans_of",
    "starts_day",
    "timed_span",
    "weeks_later",
    "whole_day",
    "with_halves",
    "with_spans",
    "zone_of",
]


def spans_of(poll: Poll) -> list[Span]:
    """Return the dates of a date poll or the shifts of a rota; nothing for other polls."""
    zone = zone_of(poll.zone)
    days = set(poll.days or ())
    spans = []
    for index, start_ms in enumerate(poll.times):
        end_ms = poll.end_of(index)
        is_day = index in days
        # In a poll without ``days``, a time at the very start of a day stands for that whole day.
        if poll.days is None:
            is_day = starts_day(start_ms, zone)
        spans.append(Span(start_ms, end_ms, is_day and end_ms is None))
    return spans


def with_spans(poll: Poll, spans: Sequence[Span]) -> Poll:
    """Return a date poll with these dates, or a sign-up with these times for its slots."""
    starts = tuple(span.start_ms for span in spans)
    ends = tuple(span.end_ms for span in spans)
    days = tuple(index for index, span in enumerate(spans) if span.is_day)
    poll = replace(poll, ends=ends if any(ends) else (), days=days)
    if poll.kind.traits.has_dates:
        return replace(poll, numbers=starts, options=tuple(map(encode_time, starts)))
    return replace(poll, starts=starts)


def starts_day(epoch_ms: int, zone: Zone) -> bool:
    """Return whether a time is the first moment of a day."""
    return whole_day(moment_in(epoch_ms, zone).date(), zone).start_ms == epoch_ms


def day_ends(poll: Poll) -> dict[int, int]:
    """Return when each whole day of a poll ends, in epoch milliseconds, by the option's index.

    If the poll's zone is unknown, a day has 24 hours. The local zone is not used, so that readers
    in different zones agree.
    """
    zone = _named_zone(poll.zone)
    if zone is None:
        days = (index for index in poll.days or () if poll.end_of(index) is None)
        return {index: poll.times[index] + DAY_MS for index in days}
    return {
        index: end_of_day(moment_in(span.start_ms, zone).date(), zone)
        for index, span in enumerate(spans_of(poll))
        if span.is_day
    }


def is_local(epoch_ms: int, zone: Zone) -> bool:
    """Return whether a zone has the same offset from UTC as this computer's at a time."""
    return moment_in(epoch_ms, zone).utcoffset() == moment_in(epoch_ms, local_zone()).utcoffset()


def zone_of(name: str) -> Zone:
    """Return the zone that a poll names, or the local zone if the name is empty or unknown."""
    return _named_zone(name) or local_zone()


@lru_cache(maxsize=4096)  # parsing is slow for an unknown name, which is compared with every city
def _named_zone(name: str) -> Zone | None:
    with suppress(ApiError):
        return parse_zone(name) if name else None
    return None
