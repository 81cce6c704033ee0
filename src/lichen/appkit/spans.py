"""The released grammar of dates: a whole day, a time, or a time with an end.

Commands and API methods read the dates of polls with it. *Released* means that scripts rely on it,
so what a text means here must not change. ``appkit.freehand`` reads more spellings for forms, and
writes its results in this grammar with ``encode_span``.

``parse_day`` and ``parse_time`` of the SDK read single days and moments. This module adds ranges,
such as "9 Jan 10-12" or "9 Jan 18:00 - 11 Jan 12:00", in all of Lichen's languages. In a range, an
hour up to 12 without a leading zero, "am" or "pm" is *open*: it can be in either half of the day,
and the other time decides. A name that ends in ``_ms`` is a Unix time in milliseconds.

``docs/reference/input.md`` lists the spellings.
"""

import datetime as dt
import re
from contextlib import suppress

import msgspec

from lichen.node.times.moments import WeekdayOrMonthError, refuse_unless_english, weekday_or_month
from lichen.sdk import ApiError, Zone, parse_day, parse_time, parse_zone
from lichen.words import N_, Words, moment_at

MINUTE_MS = 60_000
_AM = r"a\.? ?m\.?|ص|صباح\S*"
_PM = r"p\.? ?m\.?|م|مساء\S*"
_MIDDAY = r"noon|midday|mittag|mediod[ií]a|midi|meio-dia|الظهر"
_MIDNIGHT = r"midnight|mitternacht|medianoche|minuit|meia-noite|منتصف الليل"
_UNIT = r"hs?|uhr|horas|heures|o'clock"
_DIGITS = rf"(\d\d?)(?:(?:[:.h]| h )(\d\d))?(?: ?(?:({_AM})|({_PM})|{_UNIT}))?"
"""A time of day in digits. Its groups are the hour, the minute, "am" and "pm"."""
CLOCK = rf"{_DIGITS}|{_MIDDAY}|{_MIDNIGHT}"
"""A time of day, in digits or as a word for noon or midnight."""
_DASH = r"[-~\u2010-\u2015\u2212]"
_FROM = rf"{_DASH}|from|at|between|von|um|zwischen|(?:de|desde|entre)(?: las?| as)?|das?|من|بين"
TO = r"to|till?|until|and|bis|und|(?:a|hasta|y)(?: las?)?|jusqu.[aà]|et?|(?:at[eé] )?[aà]s?|at[eé]"
_RANGE = re.compile(
    rf"(?P<day>.+?)(?:[,:\u060c]? |,)(?:(?:{_FROM}) )?(?:الساعة )?"
    rf"(?P<start>{_DIGITS}|{_MIDDAY})"
    r"(?! -0\d)"  # 18:00 -05:00 has an offset
    rf"(?: ?{_DASH} ?| (?:{TO}|إلى|الى|حتى|و) )(?:الساعة )?"
    rf"(?:(?P<last_day>.+?),? )??(?P<end>{CLOCK})"
    r"(?: \(?(?P<zone>[^\d()]+|(?:utc|gmt)? ?[+-][\d:]+)\)?)?",
    re.IGNORECASE,
)
"""A day, a start and an end. The end may have its own ``last_day``, and a zone may follow."""
_BARE_HOUR = re.compile(r"(?<= )(?:at|um|a las?|às?|الساعة) (\d\d?)$", re.IGNORECASE)
"""A number that is an hour because of the word before it, as in "11 Jan at 7"."""
_RANGE_OR_OFFSET = re.compile(r"(\d{4}-\d\d-\d\d) (\d\d:\d\d)-(\d\d:\d\d)", re.ASCII)
"""A day with a start and an end, or a time in ISO 8601 with an offset west of UTC."""
NOON = 12 * 60
"""Noon in minutes after midnight, and so also the length of half a day."""
DAWN = 6 * 60
"""Both "2-4" and "at 2", which would start before this, are in the afternoon; "02-04" is not."""


class Span(msgspec.Struct, frozen=True):
    """A date or a shift: a moment, a start with an end, or with ``is_day`` a whole day.

    A whole day starts with its first moment, and has no ``end_ms``.
    """

    start_ms: int
    end_ms: int | None = None
    is_day: bool = False


def parse_span(text: str, zone: Zone, now_ms: float) -> Span:
    """Parse a day, a range or a moment, in ``zone`` unless the text names one. Raises ApiError."""
    now = moment_in(now_ms, zone)
    try:
        return whole_day(parse_day(text, now.date()), zone)
    except ApiError as error:
        if match := _find_range(text, now.date()):
            return _parse_range(match, zone, now)
        return Span(_parse_moment(text, zone, now, error))


def find_offset_time(text: str, zone: Zone, now_ms: float) -> Span | None:
    """Read a text like 2031-01-09 14:00-05:00 as a time with an offset, as gatherings do.

    ``parse_span`` reads that spelling as a range, so callers who want the offset ask here first.
    Returns None for any other spelling, and for what ``parse_time`` refuses as a start and an end,
    such as 10:00-12:00.
    """
    if _RANGE_OR_OFFSET.fullmatch(text):
        with suppress(ApiError):
            return Span(_epoch_ms(parse_time(text, zone, moment_in(now_ms, zone))))
    return None


def as_range(text: str) -> str:
    """Write a text like 2031-01-09 14:00-05:00 so that it can only be a start and an end."""
    match = _RANGE_OR_OFFSET.fullmatch(text)
    return f"{match[1]} {match[2]} - {match[3]}" if match else text


def as_offset_time(text: str) -> str:
    """Write a text like 2031-01-09 14:00-05:00 so that it can only be a time with an offset."""
    match = _RANGE_OR_OFFSET.fullmatch(text)
    return f"{match[1]} {match[2]} UTC-{match[3]}" if match else text


def parse_deadline(text: str, zone: Zone, now_ms: float) -> int:
    """Parse a date with a time, or a date alone, which means its last minute. Raises ApiError."""
    now = moment_in(now_ms, zone)
    try:
        return last_minute(parse_day(text, now.date()), zone)
    except ApiError as error:
        return _parse_moment(text, zone, now, error)


def has_bare_hour(text: str, today: dt.date) -> bool:
    """Return whether a text ends like "at 7". The French "10 à 12" is a range instead.

    Where nobody checks a preview, such a number may be that of a house.
    """
    return bool(_BARE_HOUR.search(text)) and not _find_range(text, today)


def encode_span(span: Span, zone: Zone) -> str:
    """Return a text that reads the same in all languages, and that ``parse_span`` reads back."""
    start = moment_in(span.start_ms, zone)
    end = moment_in(span.end_ms or span.start_ms, zone)
    if span.is_day:
        return f"{start:%Y-%m-%d}"
    if start.fold or end.fold:  # the clocks show this time twice, and it would be read as the first
        return f"{encode_span(span, parse_zone('UTC'))} UTC"
    if span.end_ms is None:
        return f"{start:%Y-%m-%d %H:%M}"
    if end.date() == start.date():
        return f"{start:%Y-%m-%d %H:%M}-{end:%H:%M}"
    return f"{start:%Y-%m-%d %H:%M} - {end:%Y-%m-%d %H:%M}"


def weeks_later(span: Span, weeks: int, zone: Zone) -> Span:
    """Return a span at the same time of day in a later week, even if the clocks change.

    A time that the clocks skip moves forward.
    """
    apart = dt.timedelta(weeks=weeks)
    start = moment_in(span.start_ms, zone) + apart
    if span.is_day:
        return whole_day(start.date(), zone)
    start_ms = _epoch_ms(start)
    if span.end_ms is None:
        return Span(start_ms)
    end_ms = _epoch_ms(moment_in(span.end_ms, zone) + apart)
    # A skipped start can have moved up to the end, or past it. The span then keeps its length.
    if end_ms <= start_ms:
        end_ms = start_ms + span.end_ms - span.start_ms
    return Span(start_ms, end_ms)


def whole_day(day: dt.date, zone: Zone) -> Span:
    """Return a day. Where the clocks skip midnight, it starts when they have changed."""
    return Span(_epoch_ms(dt.datetime.combine(day, dt.time(), zone.rules)), is_day=True)


def end_of_day(day: dt.date, zone: Zone) -> int:
    """Return the first moment of the next day."""
    return whole_day(day + dt.timedelta(days=1), zone).start_ms


def clock_in_full(time: dt.time, words: Words) -> str:
    """Return a time of day, before noon with words such as "in the morning".

    In a preview, these reveal a "7" that was meant for the evening.
    """
    from babel.dates import format_time  # noqa: PLC0415 (slow to import)

    clock = words.clock(time)
    if time >= dt.time(12):
        return clock
    return f"{clock} ({format_time(time, 'BBBB', locale=words.locale)})"


def last_minute(day: dt.date, zone: Zone) -> int:
    """Return the start of a day's last minute, which is what a day means as a deadline."""
    return end_of_day(day, zone) - MINUTE_MS


def find_day(text: str, today: dt.date) -> dt.date | None:
    """Return the day that a text names, or None."""
    with suppress(ApiError):
        return parse_day(text, today)
    return None


def moment_in(epoch_ms: float, zone: Zone) -> dt.datetime:
    """Return what the clocks of a zone show at a time."""
    return moment_at(epoch_ms / 1000, zone.rules)


def _epoch_ms(moment: dt.datetime) -> int:
    return int(moment.timestamp()) * 1000


def _parse_moment(text: str, zone: Zone, now: dt.datetime, not_a_day: ApiError) -> int:
    """Parse a date with a time, after the text was refused as a day with the error ``not_a_day``.

    If this fails too, it raises the error that is more likely to help: ``not_a_day``, unless the
    text has a colon, or a word that can be a weekday or a month.
    """
    if re.fullmatch(r"\d\d?\.\d\d", text.strip()):  # 17.05 may be a day, or a time of day
        raise not_a_day
    try:
        return _epoch_ms(parse_time(_BARE_HOUR.sub(_with_minutes, text), zone, now, now))
    except ApiError as error:
        if ":" in text or isinstance(error, WeekdayOrMonthError):
            raise
        raise not_a_day from None


def _with_minutes(hour: re.Match[str]) -> str:
    """Return the time for a match of ``_BARE_HOUR``: "07:00" for "at 7", and "14:00" for "at 2"."""
    clock = _parse_clock(hour[1])
    is_afternoon = clock.is_open and clock.minutes < DAWN
    return str(Clock(clock.minutes + NOON) if is_afternoon else clock)


def _find_range(text: str, today: dt.date) -> re.Match[str] | None:
    """Match a start and an end, unless a number belongs to the date, as in "May 17 - 18:00"."""
    match = _RANGE.fullmatch(text)
    if match is None or re.search(r"\d", match["day"]):
        return match
    # The day has no digit, so what was matched as the start may be the day of its month.
    with_number = f"{match['day']} {match['start']}"
    if weekday_or_month(with_number) or find_day(with_number, today):
        return None
    return None if match["last_day"] and not find_day(match["last_day"], today) else match


def _parse_range(match: re.Match[str], zone: Zone, now: dt.datetime) -> Span:
    zone = parse_zone(match["zone"]) if match["zone"] else zone
    # The day alone does not show the language of "Mar. 13 de 18h à 20h".
    if word := weekday_or_month(match["day"]):
        refuse_unless_english(match.string, word)
    day = parse_day(match["day"], now.date())
    last_day = parse_day(match["last_day"], day) if match["last_day"] else None
    first = _parse_clock(match["start"])
    last = _parse_clock(match["end"])
    if not last_day:
        first, last = with_halves(first, last)
    return timed_span(day, first, last_day, last, zone, now)


def timed_span(
    day: dt.date,
    first: Clock,
    last_day: dt.date | None,
    last: Clock | None,
    zone: Zone,
    now: dt.datetime,
) -> Span:
    """Return the span from ``first`` on ``day``, until ``last`` if that is given. Raises ApiError.

    Without ``last_day``, the end is the next such time, so 22:00-06:00 ends on the next morning.
    """
    start = parse_time(f"{day} {first}", zone, now, now)
    if last is None:
        return Span(_epoch_ms(start))
    end = parse_time(f"{last_day or ''} {last}", zone, now, start)
    if _epoch_ms(end) <= _epoch_ms(start):
        raise ApiError("usage", N_("The end must be after the start."))
    return Span(_epoch_ms(start), _epoch_ms(end))


class Clock(msgspec.Struct, frozen=True):
    """A typed time of day."""

    minutes: int
    """The minutes after midnight. An open time has them as it was typed, so 2 is 120."""
    has_half: bool = False
    """The text names the half of the day, with "am", "pm", or a word such as "noon"."""
    is_open: bool = False
    """The time may be in either half of the day, as 2 may, unlike 02 and 14."""

    def __str__(self) -> str:
        return f"{self.minutes // 60:02}:{self.minutes % 60:02}"


def _parse_clock(text: str) -> Clock:
    """Parse a text that matches ``CLOCK``. Raises ApiError."""
    if not text[0].isdecimal():
        return Clock(NOON if re.match(_MIDDAY, text, re.IGNORECASE) else 0, has_half=True)
    ((digits, minutes, am, pm),) = re.findall(f"^{_DIGITS}$", text, re.IGNORECASE)
    hour = int(digits)
    minute = int(minutes or 0)
    if minute >= 60 or (hour > 12 and (am or pm)):
        raise ApiError("usage", N_("In “{text}” the time of day does not exist.", text=text))
    if am or pm:
        return Clock(hour % 12 * 60 + minute + (NOON if pm else 0), has_half=True)
    return Clock(hour * 60 + minute, is_open=hour <= 12 and int(digits[0]) != 0)


def with_halves(start: Clock, end: Clock) -> tuple[Clock, Clock]:
    """Put the open times of a range into the halves of the day that make it shortest.

    So 6-8pm and 6pm-8 are 18:00-20:00, and 9-5 is 09:00-17:00. An open time stays as it is beside
    one in 24 hours, so 22-6 ends at 06:00.
    """
    length = (end.minutes - start.minutes) % NOON
    if start.is_open and end.has_half:
        # Equal hours, as in 8-8pm, are twelve hours apart.
        return Clock((end.minutes - (length or NOON)) % (2 * NOON)), end
    # If neither time decides, a start before dawn is taken for the afternoon: 2-4 is 14:00-16:00.
    if start.is_open and end.is_open and start.minutes < DAWN:
        start = Clock(start.minutes + NOON, has_half=True)
    if end.is_open and (start.has_half or start.is_open):
        return start, Clock((start.minutes + length) % (2 * NOON))
    return start, end
