"""The shifts of a rota: finding the date in a typed slot, labelling shifts, and repeating them.

A label has the shift's name and its date, because version 0.2.0 shows nothing else of a slot.
"""

import datetime as dt
import math
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from msgspec.structs import replace

from lichen.apps.circles import dates
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import Poll
from lichen.apps.circles.dates import Span
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Zone, span_s

DATE_WORDS_MAX = 16
"""No date with its times is longer, so the rest of a slot is its name."""
_PUNCTUATION = " ,;:-\u2013\u2014\u060c"
_LABEL_DATE = re.compile(r"(?:^|, )\d{4}-\d\d-\d\d[\d :-]*(?:UTC)?$")
_TIME_AT_END = re.compile(rf"(?i:{dates.CLOCK})(?:Z| [A-Z]{{3,4}}| \w+/[\w/]+)?$")
"""After a time, WEST and Europe/Lisbon are zones, but West and Lisbon are names."""
_PIECE_OF_DATE = re.compile(
    rf"\d[:/h\u2013-]\d|\d ?(?:[ap]m|uhr)\b|\d h \d|^(?:at )?[\d.]+(?: (?:{dates.TO}))?$",
    re.IGNORECASE,
)
_NUMBERED = re.compile(r"(?i)set \d\d?(?: |$)")
"""Set 1 is not the first of September, although Portuguese abbreviates that month so."""


class Shift(Hidden, frozen=True):
    """A slot with a date."""

    name: str
    span: Span
    needed: int = 1


def find_shift(text: str, zone: Zone, now_ms: float, *, takes_weekday: bool) -> Shift | None:
    """Return the name and the date in a slot; None unless it clearly has one date.

    Without ``takes_weekday`` it needs a day and a month: "Saturday" may be any Saturday.
    """
    today = dates.moment_in(now_ms, zone).date()
    for name, date in _splits(text.split(), today):
        span = _find_span(date, zone, now_ms)
        if span is None:
            continue
        is_fixed = _has_fixed_day(date, today)
        if _is_doubtful(name, text, today) or not (is_fixed or takes_weekday):
            return None
        if not is_fixed and span.start_ms <= now_ms:
            span = dates.weeks_later(span, 1, zone)
        return Shift(name, span)
    return None


def is_mistyped(text: str, zone: Zone, now_ms: float) -> bool:
    """Return whether a slot has the shape of "16 Jan 10-12", but no date."""
    has_shape = re.match(r"\d\d?\.? [^\W\d]{3}\.? [\d:.]+ ?[-\u2013] ?\d", text) is not None
    return has_shape and find_shift(text, zone, now_ms, takes_weekday=False) is None


def label_of(shift: Shift, zone: Zone) -> str:
    """Return the label of a shift: its name, if it has one, and its date."""
    date = dates.encode_span(shift.span, zone)
    return f"{shift.name}, {date}" if shift.name else date


def slot_name(label: str) -> str:
    """Return the label of a shift without its date; it may be empty."""
    return _LABEL_DATE.sub("", label)


def shifts_of(poll: Poll) -> list[Shift]:
    """Return the shifts of a rota."""
    slots = zip(poll.options, dates.spans_of(poll), poll.numbers, strict=True)
    return [Shift(slot_name(label), span, needed) for label, span, needed in slots]


def with_shifts(poll: Poll, shifts: Sequence[Shift], zone: Zone) -> Poll:
    """Return a sign-up with these shifts as its slots."""
    return replace(
        dates.with_spans(poll, [each.span for each in shifts]),
        options=tuple(label_of(each, zone) for each in shifts),
        numbers=tuple(each.needed for each in shifts),
        zone=zone.name,
    )


def weekly(shifts: Sequence[Shift], weeks: int, zone: Zone) -> list[Shift]:
    """Return shifts with their repetitions for so many weeks in all, earliest first."""
    later = [each for week in range(1, weeks) for each in _moved(shifts, week, zone)]
    return sorted([*shifts, *later], key=lambda each: each.span.start_ms)


def continued(shifts: Sequence[Shift], zone: Zone, now_ms: float) -> list[Shift]:
    """Return the next round of a rota that is wholly in the future.

    It keeps the weekdays, the times of day, and an interval such as every second week.
    """
    days = sorted(dates.moment_in(each.span.start_ms, zone).date() for each in shifts)
    used = [(day - days[0]).days // 7 for day in days]
    interval = math.gcd(*used) or 1
    first = min((each.span for each in shifts), key=lambda span: span.start_ms)
    passed = int(now_ms - first.start_ms) // (7 * DAY_MS)
    weeks = max(used[-1] + interval, passed - passed % interval)
    while dates.weeks_later(first, weeks, zone).start_ms <= now_ms:
        weeks += interval
    return _moved(shifts, weeks, zone)


def _moved(shifts: Sequence[Shift], weeks: int, zone: Zone) -> list[Shift]:
    return [replace(each, span=dates.weeks_later(each.span, weeks, zone)) for each in shifts]


def _splits(words: Sequence[str], today: dt.date) -> Iterator[tuple[str, str]]:
    """Yield the ways to read words as a name and a date, the longest date first.

    The name stands before the date, after it, or between the day and the time.
    """
    for count in range(min(len(words), DATE_WORDS_MAX), 0, -1):
        for start in range(count + 1):
            end = start + len(words) - count
            pieces = words[:start], words[start:end], words[end:]
            before, name, after = (" ".join(each).strip(_PUNCTUATION) for each in pieces)
            if not (before and after) or dates.find_day(before, today):
                yield name, f"{before} {after}".strip("() ")


def _find_span(text: str, zone: Zone, now_ms: float) -> Span | None:
    today = dates.moment_in(now_ms, zone).date()
    if dates.has_bare_hour(text, today):  # it may be the number of a house
        return None
    is_whole = _TIME_AT_END.search(text) or dates.find_day(text, today)
    if is_whole and not _NUMBERED.match(text) and any(_leading_days(text, today)):
        with suppress(ApiError):
            return dates.parse_span(text, zone, now_ms)
    return None


def _leading_days(text: str, today: dt.date) -> Iterator[str]:
    """Yield the beginnings of a text that name a day. "2 days" is taken for a length."""
    for gap in re.finditer(r"[,:]? |,|(?<=\d)T|$", text):
        beginning = text[: gap.start()]
        if dates.find_day(beginning, today) and span_s(beginning) is None:
            yield beginning


def _has_fixed_day(text: str, today: dt.date) -> bool:
    return any(re.search(r"\d", each) for each in _leading_days(text, today))


def _is_doubtful(name: str, text: str, today: dt.date) -> bool:
    """Return whether a name has part of the date: a wrong weekday or time, or a second day."""
    if not name or name == slot_name(text):
        return False
    if text.startswith(name) and dates.find_day(name.rpartition(" ")[2], today):
        return True
    return bool(_PIECE_OF_DATE.search(name)) or _has_fixed_day(name, today)
