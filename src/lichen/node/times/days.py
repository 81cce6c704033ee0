"""Parses dates and durations.

With dots the day comes first, as everywhere that format is used. With slashes or hyphens the order
differs between countries, so such a date is accepted only if it is unambiguous.
"""

import datetime as dt
import re
from contextlib import suppress

from lichen.node.errors import ApiError
from lichen.node.times.spelling import months, plain, shown, weekdays
from lichen.words import N_
from lichen.words.words import DAY_S

YEAR_MAX = 9998
"""Every day up to this year can be written in every time zone."""

_UNITS_S = {
    name: seconds
    for seconds, names in {
        1: "s sec second seconds",
        60: "m min minute minutes",
        3600: "h hour hours",
        DAY_S: "d day days",
        7 * DAY_S: "w week weeks",
        30 * DAY_S: "mo month months",
        365 * DAY_S: "y year years",
    }.items()
    for name in names.split()
}
_NEAR_DAYS = {
    name: days
    for days, names in {
        -1: "yesterday gestern ayer hier ontem امس",
        0: "today heute hoy aujourd'hui hoje اليوم",
        1: "tomorrow morgen manana demain amanha غدا",
    }.items()
    for name in names.split()
}
_SPAN = r"(\d{1,9}(?:\.\d+)?) *([a-z]+) *"
_YEAR_FIRST = r"(\d{4}) ?[-/.年] ?(\d\d?) ?[-/.月] ?(\d\d?)[.日]?"
_DOTTED = r"(\d\d?)\. ?(\d\d?)\. ?(\d{4}|\d\d)?"
_SLASHED = r"(\d\d?)/(\d\d?)(?:/(\d{4}|\d\d))?"
_HYPHENATED = r"(\d\d?)-(\d\d?)-(\d{4})"
_FILLERS = r"(?<=\d)(?:st|nd|rd|th|er|o)\b|\b(?:de|del|of|the|on|le|el|am|den|feira)\b"
_LEAP_YEARS_APART_MAX = 8

_Parts = tuple[int | None, int, int]
"""Year, month and day; no year if none was typed."""


def span_s(text: str) -> float | None:
    """Parse a duration such as ``1d 12h`` into seconds; return None for any other text."""
    if re.fullmatch(r"[\d.]+ *M *", text):
        return None  # months in some programs, minutes in others
    text = plain(text)
    spans = re.findall(_SPAN, text)
    if re.fullmatch(f"(?:{_SPAN})+", text) and all(unit in _UNITS_S for _count, unit in spans):
        return sum(float(count) * _UNITS_S[unit] for count, unit in spans)
    return None


def parse_day(text: str, today: dt.date) -> dt.date:
    """Parse a date; without a year it is the next such day from ``today`` on. Raises ApiError."""
    day = find_day(text, today)
    if day is None:
        raise ApiError(
            "usage",
            N_("“{text}” is not a date.", text=shown(text)),
            N_("Write year, month and day like this: 2031-05-17"),
        )
    return day


def find_day(text: str, today: dt.date, direction: int = 1) -> dt.date | None:
    """Parse a date; return None if the text does not look like one. Raises ApiError.

    A weekday, a duration or a date without a year means the future, or the past if ``direction`` is
    -1.
    """
    typed = plain(text)
    if typed in _NEAR_DAYS:
        return today + dt.timedelta(days=_NEAR_DAYS[typed])
    seconds = span_s(typed.removeprefix("in "))
    with suppress(OverflowError):
        if seconds is not None and not seconds % DAY_S:
            return today + direction * dt.timedelta(seconds=seconds)
    with suppress(ValueError):
        if (day := dt.date.fromisoformat(typed.upper())).year <= YEAR_MAX:
            return day
    if parts := _numeric(typed) or _worded(typed):
        return _date(text, parts, today, direction)
    return _with_weekday(text, today, direction)


def _with_weekday(text: str, today: dt.date, direction: int) -> dt.date | None:
    """Parse a weekday, alone or before a date."""
    found = re.fullmatch(r"([^\W\d]+)(?:-feira)?[., ]*(.*)", plain(text))
    if found is None or (weekday := weekdays().get(found[1])) is None:
        return None
    if not found[2]:
        return today + direction * dt.timedelta(days=direction * (weekday - today.weekday()) % 7)
    parts = _numeric(found[2]) or _worded(found[2])
    day = _date(text, parts, today, direction) if parts else None
    if day is not None and day.weekday() != weekday:
        raise ApiError(
            "usage",
            N_("The weekday in “{text}” is not that of {day}.", text=shown(text), day=day),
        )
    return day


def _numeric(typed: str) -> _Parts | None:
    if found := re.fullmatch(_YEAR_FIRST, typed):
        return int(found[1]), int(found[2]), int(found[3])
    if found := re.fullmatch(_DOTTED, typed):
        return _year(found[3]), int(found[2]), int(found[1])
    found = re.fullmatch(_SLASHED, typed) or re.fullmatch(_HYPHENATED, typed)
    if found is None:
        return None
    year, (month, day) = _year(found[3]), sorted((int(found[1]), int(found[2])))
    if 0 < month < day <= 12:
        raise ApiError(
            "usage",
            N_("In “{text}” it is not clear which is the day and which the month.", text=typed),
            N_("Write year, month and day like this: 2031-05-17"),
        )
    return year, month, day


def _worded(typed: str) -> _Parts | None:
    """Parse a date with the name of its month."""
    pieces = re.findall(r"\d+|[^\W\d]+|[^\w ,./-]", re.sub(_FILLERS, " ", typed))
    names = [piece for piece in pieces if not piece.isdecimal()]
    numbers = sorted((piece for piece in pieces if piece.isdecimal()), key=len)
    sizes = [max(2, len(number)) for number in numbers]
    if len(names) != 1 or sizes not in ([2], [2, 4]) or names[0] not in months():
        return None
    return _year("".join(numbers[1:])), months()[names[0]], int(numbers[0])


def _year(digits: str | None) -> int | None:
    return int(digits) + (2000 if len(digits) == 2 else 0) if digits else None


def _date(text: str, parts: _Parts, today: dt.date, direction: int) -> dt.date:
    year, month, day = parts
    near = (today.year + direction * step for step in range(_LEAP_YEARS_APART_MAX + 1))
    for each in near if year is None else [year]:
        with suppress(ValueError):
            date = dt.date(each, month, day)
            if each <= YEAR_MAX and (year or direction * (date - today).days >= 0):
                return date
    raise ApiError(
        "usage",
        N_("“{text}” is not a date: the calendar has no such day.", text=shown(text)),
        N_("Write year, month and day like this: 2031-05-17"),
    )
