"""The released grammar of dates: a whole day, a time, or a time with an end."""

import datetime as dt
import re
from contextlib import suppress

import msgspec

from lichen.node.times.moments import WeekdayOrMonthError, refuse_unless_english, weekday_or_month
from lichen.sdk import ApiError, Zone, parse_day, parse_time, parse_zone
from lichen.words import N_, moment_at

MINUTE_MS = 60_000
_AM = r"a\.? ?m\.?|ص|صباح\S*"
_PM = r"p\.? ?m\.?|م|مساء\S*"
_MIDDAY = r"noon|midday|mittag|mediod[ií]a|midi|meio-dia|الظهر"
_MIDNIGHT = r"midnight|mitternacht|medianoche|minuit|meia-noite|منتصف الليل"
_UNIT = r"hs?|uhr|horas|heures|o'clock"
_DIGITS = rf"(\d\d?)(?:(?:[:.h]| h )(\d\d))?(?: ?(?:({_AM})|({_PM})|{_UNIT}))?"
"""A time of day in digits. Its groups are the hour, the minute, "am" and "pm"."""
CLOCK = rf"{_DIGITS}|{_MIDDAY}|{_MIDNIGHT}"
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
_BARE_HOUR = re.compile(r"(?<= )(?:at|um|a las?|às?|الساعة) (\d\d?)$", re.IGNORECASE)
"""A number that is an hour because of the word before it, as in "11 Jan at 7"."""
_RANGE_OR_OFFSET = re.compile(r"(\d{4}-\d\d-\d\d) (\d\d:\d\d)-(\d\d:\d\d)", re.ASCII)
"""A day with a start and an end, or a time in ISO 8601 with an offset west of UTC."""
NOON = 12 * 60
DAWN = 6 * 60
"""Both 2-4 and "at 2", which would start before this, are in the afternoon; 02-04 is not."""


class Span(msgspec.Struct, frozen=True):
    """A date or a shift. A whole day starts with its first moment, and has no ``end_ms``."""

    start_ms: int
    end_ms: int | None = None
    is_day: bool = False


def parse_span(text: str, zone: Zone, now_ms: float) -> Span:
    """Parse a date, perhaps with a time, an end and another zone. Raises ApiError."""
    now = moment_in(now_ms, zone)
    try:
        return whole_day(parse_day(text, now.date()), zone)
    except ApiError as error:
        if found := _find_range(text, now.date()):
            return _parse_range(found, zone, now)
        return Span(_parse_moment(text, zone, now, error))


def find_offset_time(text: str, zone: Zone, now_ms: float) -> Span | None:
    """Read a text like 2031-01-09 14:00-05:00 as a time with an offset, as gatherings do.

    Return None for any other spelling, and for what ``parse_time`` takes for a start and an end.
    """
    if _RANGE_OR_OFFSET.fullmatch(text):
        with suppress(ApiError):
            return Span(_epoch_ms(parse_time(text, zone, moment_in(now_ms, zone))))
    return None


def as_range(text: str) -> str:
    """Write a text like 2031-01-09 14:00-05:00 so that it can only be a start and an end."""
    found = _RANGE_OR_OFFSET.fullmatch(text)
    return f"{found[1]} {found[2]} - {found[3]}" if found else text


def as_offset_time(text: str) -> str:
    """Write a text like 2031-01-09 14:00-05:00 so that it can only be a time with an offset."""
    found = _RANGE_OR_OFFSET.fullmatch(text)
    return f"{found[1]} {found[2]} UTC-{found[3]}" if found else text


def parse_deadline(text: str, zone: Zone, now_ms: float) -> int:
    """Parse a date with a time, or a date alone, which means its last minute. Raises ApiError."""
    now = moment_in(now_ms, zone)
    try:
        return last_minute(parse_day(text, now.date()), zone)
    except ApiError as error:
        return _parse_moment(text, zone, now, error)


def has_bare_hour(text: str, today: dt.date) -> bool:
    """Return whether a text ends like "at 7". The French "10 à 12" is a range instead."""
    return bool(_BARE_HOUR.search(text)) and not _find_range(text, today)


def encode_span(span: Span, zone: Zone) -> str:
    """Return a text that reads the same in all languages, and that ``parse_span`` reads back."""
    start = moment_in(span.start_ms, zone)
    end = moment_in(span.end_ms or span.start_ms, zone)
    if span.is_day:
        return f"{start:%Y-%m-%d}"
    if start.fold or end.fold:  # the clocks show this time twice
        return f"{encode_span(span, parse_zone('UTC'))} UTC"
    if span.end_ms is None:
        return f"{start:%Y-%m-%d %H:%M}"
    if end.date() == start.date():
        return f"{start:%Y-%m-%d %H:%M}-{end:%H:%M}"
    return f"{start:%Y-%m-%d %H:%M} - {end:%Y-%m-%d %H:%M}"


def weeks_later(span: Span, weeks: int, zone: Zone) -> Span:
    """Return a span at the same time of day in a later week. A skipped time moves forward."""
    apart = dt.timedelta(weeks=weeks)
    start = moment_in(span.start_ms, zone) + apart
    if span.is_day:
        return whole_day(start.date(), zone)
    start_ms = _epoch_ms(start)
    if span.end_ms is None:
        return Span(start_ms)
    end_ms = _epoch_ms(moment_in(span.end_ms, zone) + apart)
    if end_ms <= start_ms:
        end_ms = start_ms + span.end_ms - span.start_ms
    return Span(start_ms, end_ms)


def whole_day(day: dt.date, zone: Zone) -> Span:
    """Return a day. Where the clocks skip midnight, it starts when they have changed."""
    return Span(_epoch_ms(dt.datetime.combine(day, dt.time(), zone.rules)), is_day=True)


def end_of_day(day: dt.date, zone: Zone) -> int:
    """Return when the day after this one starts."""
    return whole_day(day + dt.timedelta(days=1), zone).start_ms


def last_minute(day: dt.date, zone: Zone) -> int:
    """Return the deadline for answers on or before a day."""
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
    """Parse a date with a time. Raises ``not_a_day`` if the text was rather meant as a day."""
    if re.fullmatch(r"\d\d?\.\d\d", text.strip()):  # 17.05 may be a day, or a time of day
        raise not_a_day
    try:
        return _epoch_ms(parse_time(_BARE_HOUR.sub(_with_minutes, text), zone, now, now))
    except ApiError as error:
        if ":" in text or isinstance(error, WeekdayOrMonthError):
            raise
        raise not_a_day from None


def _with_minutes(hour: re.Match[str]) -> str:
    clock = _parse_clock(hour[1])
    is_afternoon = clock.is_open and clock.minutes < DAWN
    return str(Clock(clock.minutes + NOON) if is_afternoon else clock)


def _find_range(text: str, today: dt.date) -> re.Match[str] | None:
    """Match a start and an end, unless a number belongs to the date, as in "May 17 - 18:00"."""
    found = _RANGE.fullmatch(text)
    if found is None or re.search(r"\d", found["day"]):
        return found
    with_number = f"{found['day']} {found['start']}"
    if weekday_or_month(with_number) or find_day(with_number, today):
        return None
    return None if found["last_day"] and not find_day(found["last_day"], today) else found


def _parse_range(found: re.Match[str], zone: Zone, now: dt.datetime) -> Span:
    zone = parse_zone(found["zone"]) if found["zone"] else zone
    # The day alone does not show the language of "Mar. 13 de 18h à 20h".
    if word := weekday_or_month(found["day"]):
        refuse_unless_english(found.string, word)
    day = parse_day(found["day"], now.date())
    last_day = parse_day(found["last_day"], day) if found["last_day"] else None
    first = _parse_clock(found["start"])
    last = _parse_clock(found["end"])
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
    """Return a time on a day. An end without a day is the next such time. Raises ApiError."""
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
    has_half: bool = False
    """It says "am" or "pm"."""
    is_open: bool = False
    """It may be in either half of the day, as 2 may, unlike 02 and 14."""

    def __str__(self) -> str:
        return f"{self.minutes // 60:02}:{self.minutes % 60:02}"


def _parse_clock(text: str) -> Clock:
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
    """Choose the halves of the day that make a range shortest, as in 6-8pm, 6pm-8 and 9-5."""
    length = (end.minutes - start.minutes) % NOON
    if start.is_open and end.has_half:
        return Clock((end.minutes - (length or NOON)) % (2 * NOON)), end
    if start.is_open and end.is_open and start.minutes < DAWN:
        start = Clock(start.minutes + NOON, has_half=True)
    if end.is_open and (start.has_half or start.is_open):
        return start, Clock((start.minutes + length) % (2 * NOON))
    return start, end
