"""Parses dates, durations, a date with a time and an optional zone, and times in the past.

The texts are typed by people, into commands and forms, in any of Lichen's languages. An ambiguous
one is refused with an ApiError rather than guessed. The named patterns match text after ``plain``,
so in lower case, without accents and with ASCII digits. docs/reference/input.md has examples.

With dots the day comes first, as everywhere that format is used. With slashes or hyphens the order
differs between countries, so such a date is accepted only if it is unambiguous. A ``direction`` of
1 or -1 says whether a date without a year, or a weekday, means the future or the past.
"""

import datetime as dt
import re
from contextlib import suppress
from typing import NamedTuple

from lichen.node.errors import ApiError
from lichen.node.times.spelling import months, plain, shown, weekdays
from lichen.node.times.zones import Zone, parse_zone
from lichen.words import N_, moment_at, seconds_at
from lichen.words.words import DAY_S

DAYS = (dt.date(1970, 1, 2), dt.date(2999, 12, 30))
"""The first and the last day that ``parse_time`` accepts."""
RANGE_HOUR_MIN = 3
"""Before this hour, 01:30-05:00 is read as an offset, which disambiguates when clocks go back."""
LATE_END = [2, 30]
"""Up to this hour and minute, 22:00-02:00 is read as a range: few people live at these offsets."""

_RANGE = (
    r"(?:^| )(\d\d?)(?=[:.h]| ?[apu])(?:[:.h](\d\d))? ?([ap]\.?m\.?|h|uhr)?"
    r" ?- ?(\d\d?)(?:[:.h](\d\d))? ?(?:[ap]\.?m\.?|h|uhr)?$"
)
"""Two times around a dash, at the end of a text.

The groups are the start's hour, minute and suffix (such as pm), and the end's hour and minute.
"""
_CLOCK = (
    r"(?:(?P<day>.*?)(?:,? (?:at |um |a las? |as |a |- )?|(?<=\d)[t_,]))??"
    r"(?P<hour>\d\d?)(?:[:.h](?P<minute>\d\d)(?::(?P<second>\d\d(?:\.\d+)?))?)?"
    r" ?(?:(?:(?P<half>[ap])\.? ?m\.?|(?P<unit>h|uhr))(?![a-z]))?"
    r"(?(minute)|(?(half)|(?(unit)|(?!))))"  # a bare number is not a time
    r" ?(?P<zone>[a-z(].*|[+-][\d:]+)?"
)
"""An optional day, a time of day, and an optional zone. ``half`` is the a or p of am and pm."""
_COMPACT = r"^([\dw-]+)[t ](\d\d)(\d\d)?(\d\d)?(?=z?$|[+-][\d:]+$)"
"""ISO 8601 without colons, or with the hour alone."""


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
"""The words for yesterday, today and tomorrow, with their distance in days."""
_SPAN = r"(\d{1,9}(?:\.\d+)?) *([a-z]+) *"
"""One part of a duration: a number and its unit."""
_YEAR_FIRST = r"(\d{4}) ?[-/.年] ?(\d\d?) ?[-/.月] ?(\d\d?)[.日]?"
_DOTTED = r"(\d\d?)\. ?(\d\d?)\. ?(\d{4}|\d\d)?"
_SLASHED = r"(\d\d?)/(\d\d?)(?:/(\d{4}|\d\d))?"
_HYPHENATED = r"(\d\d?)-(\d\d?)-(\d{4})"
_FILLERS = r"(?<=\d)(?:st|nd|rd|th|er|o)\b|\b(?:de|del|of|the|on|le|el|am|den|feira)\b"
"""Endings of ordinals, and small words, that a date with a month's name may contain."""
_LEAP_YEARS_APART_MAX = 8
"""How far to search for a 29 February without a year: 2096 is followed by 2104."""
DATE_HINT = N_("Write year, month and day like this: 2031-05-17")
_Parts = tuple[int | None, int, int]
"""Year, month and day; no year if none was typed."""


class _TypedTime(NamedTuple):
    """A parsed time of day. ``day`` and ``zone`` are None if the text names none."""

    day: dt.date | None
    clock: dt.timedelta
    """The time since midnight. It is no ``time``, because 24:00 is allowed."""
    zone: Zone | None

    def on(self, day: dt.date) -> dt.datetime:
        """Return this time on a day, without a zone."""
        return dt.datetime.combine(day, dt.time()) + self.clock


class WeekdayOrMonthError(ApiError):
    """A word before a day's number can be a weekday or a month, as ``mar`` in "mar. 13" can."""

    def __init__(self, text: str, word: str) -> None:
        super().__init__(
            "usage",
            N_("In “{text}”, “{word}” can be a weekday or a month.", text=shown(text), word=word),
            N_("Write the day first, and then its month."),
        )


def parse_time(
    text: str, zone: Zone, now: dt.datetime, after: dt.datetime | None = None
) -> dt.datetime:
    """Parse a date with a time, in ``zone`` unless the text names another. Raises ApiError.

    With ``after``, a time alone is enough and means its next occurrence. A time that occurs twice,
    because the clocks go back, means the first occurrence that is not before ``after``.
    """
    if _is_range(text):
        raise ApiError(
            "usage",
            N_("“{text}” looks like a start and an end.", text=shown(text)),
            N_("Give them separately. Write a time zone like this: UTC-11"),
        )
    typed = _parse_with_clock(text, now.astimezone(zone.rules).date(), direction=1)
    zone = (typed and typed.zone) or zone
    day = (typed and typed.day) or (after and after.astimezone(zone.rules).date())
    if typed is None or day is None or not DAYS[0] <= day <= DAYS[1]:
        raise ApiError(
            "usage",
            N_("“{text}” is not a date with a time of day.", text=shown(text)),
            N_("Write year, month, day and time like this: 2031-05-17 18:30"),
        )
    earliest_s = after.timestamp() if after else 0
    # A time alone means the next day if it has passed. ``fold=1`` is its second occurrence, in case
    # the clocks go back.
    if not typed.day and typed.on(day).replace(tzinfo=zone.rules, fold=1).timestamp() < earliest_s:
        day += dt.timedelta(days=1)
    moments = _occurrences(text, typed.on(day), zone)
    return next((moment for moment in moments if moment.timestamp() >= earliest_s), moments[0])


def parse_past(text: str, now: dt.datetime) -> dt.datetime | None:
    """Parse a time in the past: a duration ago, a timestamp, a time, or a year, month or day.

    A year, month or day means its start. The result is in the zone of ``now`` unless the text names
    one, and None if the text is none of these. Raises ApiError.
    """
    typed = plain(text)
    with suppress(ValueError, OverflowError, OSError):
        if (seconds := span_s(re.sub(r"(?i)ago$", "", text.strip()))) is not None:
            return _in_zone_of(now, max(0, seconds_at(now) - seconds))
        # A Unix time has 10 digits in seconds, and 13 in milliseconds.
        if stamp := re.fullmatch(r"@?((\d{10}|\d{13})(?:\.\d+)?)", typed):
            seconds = float(stamp[1]) / (1 if len(stamp[2]) == 10 else 1000)
            return _in_zone_of(now, seconds)
        if month := re.fullmatch(r"((?!9999)\d{4})(?:[-/](\d\d?))?", typed):
            return dt.datetime(int(month[1]), int(month[2] or 1), 1, tzinfo=now.tzinfo)
        if typed_time := _parse_with_clock(text, now.date(), direction=-1):
            moment = typed_time.on(typed_time.day or now.date())
            if typed_time.zone is not None:
                return _occurrences(text, moment, typed_time.zone)[0]
            return moment.replace(tzinfo=now.tzinfo)
        if day := find_day(text, now.date(), direction=-1):
            return dt.datetime.combine(day, dt.time(), now.tzinfo)
    return None


def _is_range(text: str) -> bool:
    """Return whether a text ends like 9:00-11:00, which ISO 8601 reads as a time in UTC-11."""
    match = re.search(_RANGE, plain(text))
    if match is None:
        return False
    start_hour, start_minute, start_suffix, end_hour, end_minute = match.groups()
    start = [int(start_hour), int(start_minute or 0)]
    end = [int(end_hour), int(end_minute or 0)]
    is_like_offset = len(end_hour) == 2 and start_minute and not start_suffix and end > LATE_END
    # Even in the form of an offset, a later second time is taken for an end, as in 09:00-11:00.
    return not is_like_offset or [RANGE_HOUR_MIN] < start < end


def _parse_with_clock(text: str, today: dt.date, direction: int) -> _TypedTime | None:
    """Parse a text that has a time of day; return None for any other. Raises ApiError."""
    typed = plain(with_english_march(text))
    typed = re.sub(_COMPACT, lambda iso: "{} {}:{}:{}".format(*iso.groups("00")), typed)
    match = re.fullmatch(_CLOCK, typed)
    if match is None:
        return None
    day = find_day(match["day"], today, direction) if match["day"] else None
    if match["day"] and day is None:
        return None
    hour, minute, second = (float(match[part] or 0) for part in ("hour", "minute", "second"))
    # With am or pm, everything from 13:00 on compares as greater than ``(13,)``.
    latest = (13,) if match["half"] else (24, 0, 0)
    if max(minute, second) >= 60 or (hour, minute, second) > latest:
        raise ApiError("usage", N_("In “{text}” the time of day does not exist.", text=shown(text)))
    if match["half"]:
        hour = hour % 12 + (12 if match["half"] == "p" else 0)
    clock = dt.timedelta(hours=hour, minutes=minute, seconds=second)
    return _TypedTime(day, clock, parse_zone(match["zone"]) if match["zone"] else None)


def _occurrences(text: str, wall: dt.datetime, zone: Zone) -> list[dt.datetime]:
    """Return the first and the last moment at which the clocks of a zone show a time.

    They differ only when the clocks go back. A typed abbreviation such as EST keeps those in its
    season. Raises ApiError if none is left, or the clocks skip the time.
    """
    moments = [wall.replace(tzinfo=zone.rules, fold=fold) for fold in (0, 1)]
    # Python gives a skipped time its two readings in reverse order.
    if moments[0].timestamp() > moments[1].timestamp():
        raise ApiError(
            "usage",
            N_(
                "{text} does not exist in {zone}: the clocks skip it.",
                text=shown(text),
                zone=zone.name,
            ),
            N_("Choose an earlier or later time."),
        )
    fitting = [moment for moment in moments if zone.season in {"", moment.tzname()}]
    if not fitting:
        raise ApiError(
            "usage",
            N_(
                "On {day} the clocks in {zone} show {shown}, not {typed}.",
                day=wall.date(),
                zone=zone.name,
                shown=moments[0].tzname(),
                typed=zone.season,
            ),
            N_("Use a name such as {zone}, or an offset such as UTC+2.", zone=zone.name),
        )
    return fitting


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
        raise ApiError("usage", N_("“{text}” is not a date.", text=shown(text)), DATE_HINT)
    return day


def find_day(text: str, today: dt.date, direction: int = 1) -> dt.date | None:
    """Parse a date; return None if the text does not look like one.

    Raises ApiError if it looks like one, but is ambiguous or impossible. A weekday, a duration or a
    date without a year means the future, or the past if ``direction`` is -1. That day can be today.
    """
    typed = plain(text)
    if typed in _NEAR_DAYS:
        return today + dt.timedelta(days=_NEAR_DAYS[typed])
    seconds = span_s(typed.removeprefix("in "))
    with suppress(OverflowError):
        # Only a duration of whole days is a date.
        if seconds is not None and not seconds % DAY_S:
            return today + direction * dt.timedelta(seconds=seconds)
    with suppress(ValueError):
        if (day := dt.date.fromisoformat(typed.upper())).year <= YEAR_MAX:
            return day
    if word := weekday_or_month(with_english_march(text)):
        raise WeekdayOrMonthError(text, word)
    if parts := _numeric_date(typed) or _worded_date(typed):
        return _resolve_date(text, parts, today, direction)
    return _with_weekday(text, today, direction)


def with_english_march(text: str) -> str:
    """Replace "Mar" by "March" where it is written as in English: "Mar 13 18:00".

    The word also abbreviates Tuesday in French and Spanish, and would be refused as ambiguous. But
    the program ``date`` writes March so, and scripts rely on that reading. French and Spanish write
    their Tuesday in lower case, or give it away by how they write the time.
    """
    if re.search(r"(?i)\b(?:[àa]|las?|de) \d|\dh", text):
        return text
    return re.sub(r"\b(?:Mar|MAR)\b", "March", text)


def refuse_unless_english(text: str, word: str) -> None:
    """Raise ApiError for a date whose ``word`` can be a weekday, unless it is English for March."""
    if with_english_march(text) == text:
        raise WeekdayOrMonthError(text, word)


def weekday_or_month(date: str) -> str:
    """Return the word of a date that can be its weekday or its month; empty if there is none.

    Only a date of that word and then a day's number is ambiguous, such as "mar. 13". A year, a
    second name or an English ordinal settles it, and so does the number before the word. Today's
    date plays no part.
    """
    typed = plain(date)
    if re.search(r"\d(?:st|nd|rd|th)\b", typed):
        return ""
    match = re.fullmatch(r"[ ,./-]*([^\W\d]+)[ ,./-]*\d\d?[ ,./-]*", re.sub(_FILLERS, " ", typed))
    return match[1] if match and match[1] in months() and match[1] in weekdays() else ""


def _with_weekday(text: str, today: dt.date, direction: int) -> dt.date | None:
    """Parse a weekday, alone or before a date. Raises ApiError if the two disagree."""
    match = re.fullmatch(r"([^\W\d]+)(?:-feira)?[., ]*(.*)", plain(text))
    if match is None or (weekday := weekdays().get(match[1])) is None:
        return None
    if not match[2]:
        return today + direction * dt.timedelta(days=direction * (weekday - today.weekday()) % 7)
    parts = _numeric_date(match[2]) or _worded_date(match[2])
    day = _resolve_date(text, parts, today, direction) if parts else None
    if day is not None and day.weekday() != weekday:
        raise ApiError(
            "usage", N_("The weekday in “{text}” is not that of {day}.", text=shown(text), day=day)
        )
    return day


def _numeric_date(typed: str) -> _Parts | None:
    """Parse a date in digits, or return None. Raises ApiError if its order is unclear."""
    if match := re.fullmatch(_YEAR_FIRST, typed):
        return int(match[1]), int(match[2]), int(match[3])
    if match := re.fullmatch(_DOTTED, typed):
        return _year(match[3]), int(match[2]), int(match[1])
    match = re.fullmatch(_SLASHED, typed) or re.fullmatch(_HYPHENATED, typed)
    if match is None:
        return None
    year = _year(match[3])
    # The smaller number must be the month, unless both could be and they differ.
    (month, day) = sorted((int(match[1]), int(match[2])))
    if 0 < month < day <= 12:
        raise ApiError(
            "usage",
            N_("In “{text}” it is not clear which is the day and which the month.", text=typed),
            DATE_HINT,
        )
    return year, month, day


def _worded_date(typed: str) -> _Parts | None:
    """Parse a date with the name of its month, in any order, or return None."""
    pieces = re.findall(r"\d+|[^\W\d]+|[^\w ,./-]", re.sub(_FILLERS, " ", typed))
    names = [piece for piece in pieces if not piece.isdecimal()]
    numbers = sorted((piece for piece in pieces if piece.isdecimal()), key=len)
    # There must be one number of up to two digits, the day, and perhaps one of four, the year.
    sizes = [max(2, len(number)) for number in numbers]
    if len(names) != 1 or sizes not in ([2], [2, 4]) or names[0] not in months():
        return None
    return _year("".join(numbers[1:])), months()[names[0]], int(numbers[0])


def _year(digits: str | None) -> int | None:
    """Return a typed year, or None if none was typed. Two digits count from 2000."""
    if not digits:
        return None
    return int(digits) + (2000 if len(digits) == 2 else 0)


def _resolve_date(text: str, parts: _Parts, today: dt.date, direction: int) -> dt.date:
    """Return the date for some parts; without a year, the nearest in ``direction``.

    Raises ApiError, which quotes ``text``, if the calendar has no such day.
    """
    year, month, day = parts
    if year is None:
        years = [today.year + direction * step for step in range(_LEAP_YEARS_APART_MAX + 1)]
    else:
        years = [year]
    for candidate in years:
        with suppress(ValueError):
            date = dt.date(candidate, month, day)
            if candidate <= YEAR_MAX and (year or direction * (date - today).days >= 0):
                return date
    raise ApiError(
        "usage",
        N_("“{text}” is not a date: the calendar has no such day.", text=shown(text)),
        DATE_HINT,
    )


def _in_zone_of(now: dt.datetime, seconds: float) -> dt.datetime:
    """Return a Unix time in the zone of ``now``; without a zone if that has none."""
    return moment_at(seconds, now.tzinfo).replace(tzinfo=now.tzinfo)
