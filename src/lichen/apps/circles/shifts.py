"""The shifts of a rota: finding the date in a typed slot, labelling shifts, and repeating them.

A *sign-up* is a poll whose options, the *slots*, are typed as free text: "Cakes", or "Bar, 16 Jan
10-12". If all have a date, ``input.py`` makes it a *rota*, and its slots *shifts*. Names can look
like dates ("Set 1", "Van for 2 days"), so a slot whose date is in doubt stays plain text.
``dates.py`` parses the date itself into a ``Span``: a start with an optional end, or a whole day.

The *label* of a shift is the text that is signed as the poll's option. It has the shift's name and
its date, because Lichen 0.2.0 shows nothing else of a slot.
"""

import datetime as dt
import math
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress

from msgspec.structs import replace

from lichen.apps.circles import dates
from lichen.apps.circles.content import DAY_MS, Poll
from lichen.apps.circles.dates import Span
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Zone, span_s

DATE_WORDS_MAX = 16
"""No date with its times is longer, so the rest of a slot is its name."""
_PUNCTUATION = " ,;:-\u2013\u2014\u060c"
"""What may stand between a name and a date, including dashes and the Arabic comma."""
_LABEL_DATE = re.compile(r"(?:^|, )\d{4}-\d\d-\d\d[\d :-]*(?:UTC)?$")
"""The date at the end of a label, as ``label_of`` writes it."""
_TIME_AT_END = re.compile(rf"(?i:{dates.CLOCK})(?:Z| [A-Z]{{3,4}}| \w+/[\w/]+)?$")
"""After a time, WEST and Europe/Lisbon are zones, but West and Lisbon are names."""
_PIECE_OF_DATE = re.compile(
    rf"\d[:/h\u2013-]\d|\d ?(?:[ap]m|uhr)\b|\d h \d|^(?:at )?[\d.]+(?: (?:{dates.TO}))?$",
    re.IGNORECASE,
)
"""Something in a name that looks like a time or a date, such as "10:30", "7 pm" or "at 7"."""
_NUMBERED = re.compile(r"(?i)set \d\d?(?: |$)")
"""Set 1 is not the first of September, although Portuguese abbreviates that month so."""


class Shift(Hidden, frozen=True):
    """A slot with a date. The base class keeps its fields out of logs and tracebacks."""

    name: str
    span: Span
    needed: int = 1
    """How many people the shift needs."""


def find_shift(text: str, zone: Zone, now_ms: float, *, takes_weekday: bool) -> Shift | None:
    """Return the name and the date in a slot; None unless it clearly has one date.

    Without ``takes_weekday`` it needs a day and a month: "Saturday" may be any Saturday. The flag
    is set for a rota that repeats weekly. The date may have passed.
    """
    today = dates.moment_in(now_ms, zone).date()
    for name, date in _splits(text.split(), today):
        span = _find_span(date, zone, now_ms)
        if span is None:
            continue
        is_fixed = _has_fixed_day(date, today)
        # Only the longest date is considered. A shorter one would leave a part of it in the name.
        if _is_doubtful(name, text, today) or not (is_fixed or takes_weekday):
            return None
        # Today's weekday means next week if the shift has begun.
        if not is_fixed and span.start_ms <= now_ms:
            span = dates.weeks_later(span, 1, zone)
        return Shift(name, span)
    return None


def is_mistyped(text: str, zone: Zone, now_ms: float) -> bool:
    """Return whether a slot has the shape of "16 Jan 10-12", but no valid date.

    Beside real shifts, the caller refuses it instead of making a sign-up without dates.
    """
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
        dates.with_spans(poll, [shift.span for shift in shifts]),
        options=tuple(label_of(shift, zone) for shift in shifts),
        numbers=tuple(shift.needed for shift in shifts),
        zone=zone.name,
    )


def weekly(shifts: Sequence[Shift], weeks: int, zone: Zone) -> list[Shift]:
    """Return shifts with their repetitions for so many weeks in all, earliest first."""
    later = [shift for week in range(1, weeks) for shift in _weeks_later(shifts, week, zone)]
    return sorted([*shifts, *later], key=lambda shift: shift.span.start_ms)


def next_round(shifts: Sequence[Shift], zone: Zone, now_ms: float) -> list[Shift]:
    """Return a rota's shifts, moved by whole weeks to its next round that is wholly in the future.

    It keeps the weekdays, the times of day, and an interval such as every second week.
    """
    days = sorted(dates.moment_in(shift.span.start_ms, zone).date() for shift in shifts)
    week_numbers = [(day - days[0]).days // 7 for day in days]
    # Weeks 0, 2 and 4 give an interval of 2. Within one week, ``gcd`` gives 0.
    interval = math.gcd(*week_numbers) or 1
    first = min((shift.span for shift in shifts), key=lambda span: span.start_ms)
    weeks_passed = int(now_ms - first.start_ms) // (7 * DAY_MS)
    # Move past the rota's last week, and skip the whole intervals that have passed already.
    weeks = max(week_numbers[-1] + interval, weeks_passed - weeks_passed % interval)
    while dates.weeks_later(first, weeks, zone).start_ms <= now_ms:
        weeks += interval
    return _weeks_later(shifts, weeks, zone)


def _weeks_later(shifts: Sequence[Shift], weeks: int, zone: Zone) -> list[Shift]:
    return [replace(shift, span=dates.weeks_later(shift.span, weeks, zone)) for shift in shifts]


def _splits(words: Sequence[str], today: dt.date) -> Iterator[tuple[str, str]]:
    """Yield the ways to read some words as a name and a date, the longest date first.

    The name stands before the date, after it, or between the day and the time. It may be empty.
    """
    for date_word_count in range(min(len(words), DATE_WORDS_MAX), 0, -1):
        for start in range(date_word_count + 1):
            end = start + len(words) - date_word_count
            pieces = words[:start], words[start:end], words[end:]
            before, name, after = (" ".join(piece).strip(_PUNCTUATION) for piece in pieces)
            # A name may split the date only after a whole day, as in "Sat Bar 10-12".
            if not (before and after) or dates.find_day(before, today):
                yield name, f"{before} {after}".strip("() ")


def _find_span(text: str, zone: Zone, now_ms: float) -> Span | None:
    """Return the date that the whole of a text is, or None.

    It must begin with a day, and either be just that day or end with a time.
    """
    today = dates.moment_in(now_ms, zone).date()
    if dates.has_bare_hour(text, today):  # the 7 in "at 7" may be the number of a house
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
    """Return whether a text begins with a day that has a digit, unlike "Saturday" or "tomorrow"."""
    return any(re.search(r"\d", day_text) for day_text in _leading_days(text, today))


def _is_doubtful(name: str, text: str, today: dt.date) -> bool:
    """Return whether a name has part of the date: a wrong weekday or time, or a second day.

    ``text`` is the whole slot, from which the name was split.
    """
    # A slot that is written like a label has an exact date, so any name is accepted.
    if not name or name == slot_name(text):
        return False
    # The name ends with a day that does not fit the date after it, such as a wrong weekday.
    if text.startswith(name) and dates.find_day(name.rpartition(" ")[2], today):
        return True
    return bool(_PIECE_OF_DATE.search(name)) or _has_fixed_day(name, today)
