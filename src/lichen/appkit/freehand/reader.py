"""Reads a text that is one date, for the forms of polls and of gatherings."""

import re
from collections.abc import Sequence
from contextlib import suppress

from msgspec.structs import replace

from lichen.appkit import spans
from lichen.appkit.freehand import clocks, doubts, lines
from lichen.appkit.freehand.days import Order
from lichen.appkit.freehand.lines import Parts
from lichen.appkit.spans import Span
from lichen.node.times.moments import DATE_HINT
from lichen.sdk import ApiError, Zone, parse_zone
from lichen.words import N_

EXACT = re.compile(r"(?:^|, )\d{4}-\d\d-\d\d(?: \d\d:\d\d(?:-\d\d:\d\d)?)?$")
"""What the calendar of a form writes, and what a poll that is asked again has."""
_HINT = N_("Write a day with its month, and a time like 15:00.")


def read_date(text: str, zone: Zone, now_ms: float, order: Order) -> tuple[Span, list[str]]:
    """Return a date, and what its writer should check. Raises ApiError."""
    parts = date_parts(text, zone, now_ms)
    if parts is None:
        refuse_unread([text], zone, now_ms)
        return spans.parse_span(by_day(text), zone, now_ms), []
    span = lines.span_of(parts, zone, now_ms, order)
    return span, [*doubts.about_date(text, parts, zone, now_ms, order)]


def read_end(
    text: str, start_ms: int, zone: Zone, now_ms: float, order: Order
) -> tuple[int, list[str]]:
    """Return the end that belongs to a start, and what its writer should check. Raises ApiError.

    A time alone is read as in a range. A day alone lasts until its end.
    """
    start = spans.moment_in(start_ms, zone)
    if _is_time(text):
        half = "am" if start.hour < 12 else "pm"
        whole = f"{start:%Y-%m-%d %I:%M} {half} - {text}"
        if (parts := date_parts(whole, zone, now_ms)) and (
            end_ms := lines.span_of(parts, zone, now_ms).end_ms
        ):
            return end_ms, []
    span, notices = read_date(text, zone, now_ms, order)
    parts = date_parts(text, zone, now_ms)
    if parts and parts.form == "weekday":  # "Sunday" is the one after the start
        span, notices = read_date(text, zone, start_ms, order)
    if span.end_ms:
        raise ApiError("usage", N_("“{text}” looks like a start and an end.", text=text))
    return _end_of(span, zone), notices


def find_time(text: str, start_ms: int | None, zone: Zone, now_ms: float) -> int | None:
    """Return the one moment that a text names without a preview, or None. It may end a start."""
    span = lines.find_date(text, zone, now_ms)
    is_moment = span is not None and not (span.is_day or span.end_ms)
    if start_ms is None:
        return span.start_ms if span and is_moment else None
    if is_moment or (_is_time(text) and not re.fullmatch(r"[\d.]+", text)):
        with suppress(ApiError):
            return read_end(text, start_ms, zone, now_ms, "")[0]
    return None


def doubts_about(text: str, read_ms: float, zone: Zone, now_ms: float) -> list[str]:
    """Return notices for a moment that a method has read with the released grammar."""
    text = lines.tidied(text)
    if date_parts(text, zone, now_ms) is None:
        return []
    try:
        span, notices = read_date(text, zone, now_ms, "")
    except ApiError:  # such as 3/4, whose order a method does not know
        return []
    end_ms = _end_of(span, zone)
    is_whole_day = span.is_day and end_ms - spans.MINUTE_MS <= read_ms <= end_ms
    if read_ms == span.start_ms or is_whole_day:
        return notices
    read, other = (spans.encode_span(each, zone) for each in (Span(int(read_ms)), span))
    return [doubts.read_otherwise(text, read, other)]


def _is_time(text: str) -> bool:
    times = clocks.find_times(lines.folded(text))
    return text.isdecimal() or any(len(each[0]) == len(text) and not each["end"] for each in times)


def _end_of(span: Span, zone: Zone) -> int:
    day = spans.moment_in(span.start_ms, zone).date()
    return spans.end_of_day(day, zone) if span.is_day else span.start_ms


def date_parts(text: str, zone: Zone, now_ms: float) -> Parts | None:
    """Return the parts of a date; None for a text that is left to the released grammar."""
    today = spans.moment_in(now_ms, zone).date()
    parts = None if EXACT.match(text) else lines.find_parts(text, today)
    if parts and parts.time and parts.name and text.endswith(f" {parts.name}"):
        with suppress(ApiError):  # a date has no name, so this may be a city
            return replace(parts, name="", zone=parse_zone(parts.name))
    return parts if parts and lines.is_date(parts) else None


def refuse_unread(texts: Sequence[str], zone: Zone, now_ms: float, hint: str = _HINT) -> None:
    """Raise ApiError for texts that the released grammar refuses too, with the hint of a form.

    It names the words beside a day, if those are the reason.
    """
    unread = []
    refusals = []
    for text in texts:
        try:
            spans.parse_span(by_day(text), zone, now_ms)
        except ApiError as error:
            if (parts := lines.find_parts(text)) and (parts.name or parts.needed):
                unread.append(parts.name or parts.needed)
            elif error.hint == DATE_HINT:
                refusals.append(error.message)
    if unread:
        words = N_("This part of a date is not understood: “{text}”.", text="; ".join(unread))
        raise ApiError("usage", words, hint)
    if refusals:
        raise ApiError("usage", refusals[0], hint)


def by_day(text: str) -> str:
    """Write a time without a day in 24 hours, and leave any other text as it is."""
    for time in clocks.find_times(lines.folded(text)):
        if len(time[0]) == len(text) and not time["end"] and "." not in text:
            return str(clocks.clocks_of(time)[0])
    return text
