"""Reads a text that is one date, for polls and gatherings.

There are two grammars. The *released* one (``spans.py``) is that of commands and API methods, and
cannot change, since scripts rely on it. The *freehand* one (``lines.py``) takes more spellings, and
guesses. A *notice* is a sentence that asks the writer to check a guess.

- Web forms, which show a preview, read freehand and fall back on the released grammar. That of a
  gathering calls ``read_date`` and ``read_end``, and those of polls start from ``date_parts``.
- Methods read with the released grammar. What that refuses goes to ``find_time`` for a gathering,
  and to ``lines.find_date`` for a poll. ``doubts_about`` says where a form would have read the text
  otherwise.

``order`` says whether 3/4 has the day or the month first. If it is empty, such a date is refused.
"""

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
"""Finds a date like 2031-05-17 10:00-12:00 at the end of a text. That needs no guessing.

The calendar of a form writes dates so, and a poll that is asked again has them.
"""
_HINT = N_("Write a day with its month, and a time like 15:00.")


def read_date(text: str, zone: Zone, now_ms: float, order: Order) -> tuple[Span, list[str]]:
    """Return a date, and the notices about it. Raises ApiError."""
    parts = date_parts(text, zone, now_ms)
    if parts is None:
        refuse_unread([text], zone, now_ms)
        return spans.parse_span(time_in_24_hours(text), zone, now_ms), []
    span = lines.span_of(parts, zone, now_ms, order)
    return span, [*doubts.about_date(text, parts, zone, now_ms, order)]


def read_end(
    text: str, start_ms: int, zone: Zone, now_ms: float, order: Order
) -> tuple[int, list[str]]:
    """Return the end that a text names for a start, and the notices about it. Raises ApiError.

    A time alone is read as in a range, so "5" after a start at 09:00 is 17:00. A day alone lasts
    until its end.
    """
    start = spans.moment_in(start_ms, zone)
    if _is_time(text):
        # With "am" or "pm" the start is fixed, and the range decides only the half of the end.
        half = "am" if start.hour < 12 else "pm"
        as_range = f"{start:%Y-%m-%d %I:%M} {half} - {text}"
        parts = date_parts(as_range, zone, now_ms)
        if parts and (end_ms := lines.span_of(parts, zone, now_ms).end_ms):
            return end_ms, []
    span, notices = read_date(text, zone, now_ms, order)
    parts = date_parts(text, zone, now_ms)
    if parts and parts.form == "weekday":  # "Sunday" is the one after the start
        span, notices = read_date(text, zone, start_ms, order)
    if span.end_ms:
        raise ApiError("usage", N_("“{text}” looks like a start and an end.", text=text))
    return _end_of(span, zone), notices


def find_time(text: str, start_ms: int | None, zone: Zone, now_ms: float) -> int | None:
    """Return the moment that a text names, for a method that shows no preview; else None.

    A whole day or a range gives None. With ``start_ms``, the text is the end for that start, and
    may be a time alone, though not just digits and dots such as "5" or "5.30".
    """
    span = lines.find_date(text, zone, now_ms)
    is_moment = span is not None and not (span.is_day or span.end_ms)
    if start_ms is None:
        return span.start_ms if span and is_moment else None
    if is_moment or (_is_time(text) and not re.fullmatch(r"[\d.]+", text)):
        with suppress(ApiError):
            return read_end(text, start_ms, zone, now_ms, "")[0]
    return None


def doubts_about(text: str, read_ms: float, zone: Zone, now_ms: float) -> list[str]:
    """Return the notices about a text that a method has read as the moment ``read_ms``.

    If the freehand reading differs, the one notice gives both. Otherwise they name its guesses.
    """
    text = lines.tidied(text)
    if date_parts(text, zone, now_ms) is None:
        return []
    try:
        span, notices = read_date(text, zone, now_ms, "")
    except ApiError:  # such as 3/4, whose order a method does not know
        return []
    end_ms = _end_of(span, zone)
    # A method reads a day as its last minute or its end, which is no other reading.
    is_whole_day = span.is_day and end_ms - spans.MINUTE_MS <= read_ms <= end_ms
    if read_ms == span.start_ms or is_whole_day:
        return notices
    reading, other = (
        spans.encode_span(candidate, zone) for candidate in (Span(int(read_ms)), span)
    )
    return [doubts.read_otherwise(text, reading, other)]


def _is_time(text: str) -> bool:
    """Return whether a text is just a number or a single time of day."""
    times = clocks.find_times(lines.folded(text))
    return text.isdecimal() or any(len(time[0]) == len(text) and not time["end"] for time in times)


def _end_of(span: Span, zone: Zone) -> int:
    """Return the moment that a date means as an end: the end of a whole day, or else its time."""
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
    """Raise ApiError if the released grammar, too, takes one of some texts for no date.

    Call it for texts that have no ``date_parts``. The error names the words beside a day, if those
    are the reason, and has ``hint`` instead of the released grammar's hint about its own format.
    Any other error of that grammar is left for the caller to meet when it parses the text.
    """
    unread = []
    refusals = []
    for text in texts:
        try:
            spans.parse_span(time_in_24_hours(text), zone, now_ms)
        except ApiError as error:
            if (parts := lines.find_parts(text)) and (parts.name or parts.needed):
                unread.append(parts.name or parts.needed)
            elif error.hint == DATE_HINT:
                refusals.append(error.message)
    if unread:
        message = N_("This part of a date is not understood: “{text}”.", text="; ".join(unread))
        raise ApiError("usage", message, hint)
    if refusals:
        raise ApiError("usage", refusals[0], hint)


def time_in_24_hours(text: str) -> str:
    """Write a text that is only a time in 24 hours, so "7pm" as "19:00"; leave any other as it is.

    That prepares it for the released grammar. A text with a dot stays, since 17.05 may be a day.
    """
    for time in clocks.find_times(lines.folded(text)):
        if len(time[0]) == len(text) and not time["end"] and "." not in text:
            return str(clocks.clocks_of(time)[0])
    return text
