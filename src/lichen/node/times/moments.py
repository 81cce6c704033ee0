"""Parses points in time: a date with a time and an optional zone, or a time in the past."""

import datetime as dt
import re
from contextlib import suppress
from typing import NamedTuple

from lichen.node.errors import ApiError
from lichen.node.times.days import find_day, span_s
from lichen.node.times.spelling import plain, shown
from lichen.node.times.zones import Zone, parse_zone
from lichen.words import N_

DAYS = (dt.date(1970, 1, 2), dt.date(2999, 12, 30))
"""The first and the last accepted day."""
RANGE_HOUR_MIN = 3
"""Before this hour, 01:30-05:00 is read as an offset, which disambiguates when clocks go back."""
LATE_END = [2, 30]
"""Up to this time, 22:00-02:00 is read as a range: few people live at these offsets."""

_RANGE = (
    r"(?:^| )(\d\d?)(?=[:.h]| ?[apu])(?:[:.h](\d\d))? ?([ap]\.?m\.?|h|uhr)?"
    r" ?- ?(\d\d?)(?:[:.h](\d\d))? ?(?:[ap]\.?m\.?|h|uhr)?$"
)
_CLOCK = (
    r"(?:(?P<day>.*?)(?:,? (?:at |um |a las? |as |a |- )?|(?<=\d)[t_,]))??"
    r"(?P<hour>\d\d?)(?:[:.h](?P<minute>\d\d)(?::(?P<second>\d\d(?:\.\d+)?))?)?"
    r" ?(?:(?:(?P<half>[ap])\.? ?m\.?|(?P<unit>h|uhr))(?![a-z]))?"
    r"(?(minute)|(?(half)|(?(unit)|(?!))))"  # a bare number is not a time
    r" ?(?P<zone>[a-z(].*|[+-][\d:]+)?"
)
_COMPACT = r"^([\dw-]+)[t ](\d\d)(\d\d)?(\d\d)?(?=z?$|[+-][\d:]+$)"
"""ISO 8601 without colons, or with the hour alone."""


class _Typed(NamedTuple):
    day: dt.date | None
    clock: dt.timedelta
    zone: Zone | None

    def on(self, day: dt.date) -> dt.datetime:
        return dt.datetime.combine(day, dt.time()) + self.clock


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
    typed = _read(text, now.astimezone(zone.rules).date(), 1)
    zone = (typed and typed.zone) or zone
    day = (typed and typed.day) or (after and after.astimezone(zone.rules).date())
    if typed is None or day is None or not DAYS[0] <= day <= DAYS[1]:
        raise ApiError(
            "usage",
            N_("“{text}” is not a date with a time of day.", text=shown(text)),
            N_("Write year, month, day and time like this: 2031-05-17 18:30"),
        )
    earliest_s = after.timestamp() if after else 0
    if not typed.day and typed.on(day).replace(tzinfo=zone.rules, fold=1).timestamp() < earliest_s:
        day += dt.timedelta(days=1)
    moments = _occurrences(text, typed.on(day), zone)
    return next((each for each in moments if each.timestamp() >= earliest_s), moments[0])


def parse_past(text: str, now: dt.datetime) -> dt.datetime | None:
    """Parse a time in the past: a duration ago, a timestamp, a time, or a year, month or day.

    A year, month or day means its start. The result is in the zone of ``now`` unless the text names
    one, and None if the text is none of these. Raises ApiError.
    """
    typed = plain(text)
    with suppress(ValueError, OverflowError, OSError):
        if (seconds := span_s(re.sub(r"(?i)ago$", "", text.strip()))) is not None:
            return dt.datetime.fromtimestamp(max(0, now.timestamp() - seconds), now.tzinfo)
        if stamp := re.fullmatch(r"@?((\d{10}|\d{13})(?:\.\d+)?)", typed):
            seconds = float(stamp[1]) / (1 if len(stamp[2]) == 10 else 1000)
            return dt.datetime.fromtimestamp(seconds, now.tzinfo)
        if month := re.fullmatch(r"((?!9999)\d{4})(?:[-/](\d\d?))?", typed):
            return dt.datetime(int(month[1]), int(month[2] or 1), 1, tzinfo=now.tzinfo)
        if found := _read(text, now.date(), -1):
            moment = found.on(found.day or now.date())
            if found.zone is not None:
                return _occurrences(text, moment, found.zone)[0]
            return moment.replace(tzinfo=now.tzinfo)
        if day := find_day(text, now.date(), -1):
            return dt.datetime.combine(day, dt.time(), now.tzinfo)
    return None


def _is_range(text: str) -> bool:
    """Return whether a text ends like 9:00-11:00, which ISO 8601 reads as a time in UTC-11."""
    found = re.search(_RANGE, plain(text))
    if found is None:
        return False
    start, end = ([int(found[n]), int(found[n + 1] or 0)] for n in (1, 4))
    is_like_offset = len(found[4]) == 2 and found[2] and not found[3] and end > LATE_END
    return not is_like_offset or [RANGE_HOUR_MIN] < start < end


def _read(text: str, today: dt.date, direction: int) -> _Typed | None:
    """Parse a text that has a time of day. Raises ApiError."""
    typed = re.sub(_COMPACT, lambda iso: "{} {}:{}:{}".format(*iso.groups("00")), plain(text))
    found = re.fullmatch(_CLOCK, typed)
    if found is None:
        return None
    day = find_day(found["day"], today, direction) if found["day"] else None
    if found["day"] and day is None:
        return None
    hour, minute, second = (float(found[part] or 0) for part in ("hour", "minute", "second"))
    if max(minute, second) >= 60 or (hour, minute, second) > (
        (13,) if found["half"] else (24, 0, 0)
    ):
        raise ApiError("usage", N_("In “{text}” the time of day does not exist.", text=shown(text)))
    if found["half"]:
        hour = hour % 12 + (12 if found["half"] == "p" else 0)
    clock = dt.timedelta(hours=hour, minutes=minute, seconds=second)
    return _Typed(day, clock, parse_zone(found["zone"]) if found["zone"] else None)


def _occurrences(text: str, wall: dt.datetime, zone: Zone) -> list[dt.datetime]:
    """Return the first and the last moment at which the clocks of a zone show a time."""
    moments = [wall.replace(tzinfo=zone.rules, fold=fold) for fold in (0, 1)]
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
    fitting = [each for each in moments if zone.season in {"", each.tzname()}]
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
