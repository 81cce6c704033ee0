"""Finds the days in a line."""

import datetime as dt
import re
from collections.abc import Iterable, Mapping
from functools import cache
from typing import Literal

from lichen.appkit.calendar_names import months, weekdays
from lichen.node.times import moments
from lichen.sdk import ApiError, parse_day
from lichen.words import N_

Order = Literal["day", "month", ""]
"""Which comes first in 3/4; empty if that is unknown."""

_BEGIN = r"(?<![\w/])(?<!\d[.:-])"
_END = r"(?![\w/]|[.:]\d)"
SLASHED = r"(?P<first>\d\d?)(?: ?/ ?|-(?=\d\d?-\d\d))(?P<second>\d\d?)(?:[/-](?P<year>\d{4}|\d\d))?"
_ORDINAL = r"(?:st|nd|rd|th|er|\.?[o°]|\.)?"
_GERMAN_AM = r"(?<!\d )am|am(?= (?:\d\d?\.|\w+tag|mittwoch))"
"""In "7 am 9 Jul" it belongs to the time."""
_ARTICLE = (
    rf"(?:(?:on|the|every|{_GERMAN_AM}|de[nm]|jeden|d?el|cada|le|chaque|n[oa]|em|dia|في|يوم|كل) )"
    r"{0,2}"
)
_THIS = r"this|diese[nr]|est[ea]|ce|nest[ea]|هذا"
_NEXT = r"next|(?:nachste|kommende)[nr]|proxim[oa]|prochain|que viene|que vem|القادمة?|المقبلة?"
_NEAR = {
    2: r"day after tomorrow|ubermorgen|pasado manana|apres[- ]demain|depois de amanha|بعد غد",
    1: r"tomorrow|tmrw?|(?<!tag )(?<!woch )(?<!heute )morgen"
    r"|(?<!la )manana|demain|amanha|غدا|بكر[ةا]",
    0: r"today|heute|hoy|aujourd'hui|hoje|اليوم",
}
_TODAY = r"(?=tonight|الليلة)|(?:this|cet?|esta) (?=evening|afternoon|soir|apres|no[ci]|tarde)"
_MORE_WEEKDAYS = {"tues": 1, "weds": 2, "thur": 3, "thurs": 3, "sonnabend": 5}
_MORE_MONTHS = {"janner": 1, "mrz": 3, "maerz": 3, "setiembre": 9, "juill": 7}
_LEVANTINE_MONTHS = (
    "كانون الثاني,شباط,اذار,نيسان,ايار,حزيران,تموز,اب,ايلول,تشرين الاول,تشرين الثاني,كانون الاول"
)
_ENGLISH_WORDS = {"set", "out", "ago"}
"""Abbreviated months of languages in which the day comes first. "Set 1" is no date."""


@cache
def patterns() -> dict[str, re.Pattern[str]]:
    """Return the ways to write a day, the least doubtful first."""
    weekday = _any_of(_weekdays())
    lone_weekday = _any_of(_weekdays().keys() - _months().keys())  # "Mar" is a Tuesday too
    month = _any_of(_months())
    leading_month = _any_of(_months().keys() - _ENGLISH_WORDS)
    year = r"(?:(?:,? '?|[/-]| del? )(?P<year>2\d{3}|(?:(?<=')|(?<=[a-z][/-]))\d\d))?"
    before = rf"(?:(?P<weekday>{weekday})(?:[- ]feira)?\.?,? {_ARTICLE})?"
    after = rf"(?:(?: \(|,? (?=\w{{6}}))(?P<weekday_after>{weekday})(?:\.?\)|(?=$|,| \d| at )))?"

    def dated(date: str) -> str:
        return f"{before}{date}{after}{_END}"

    forms = {
        "iso": dated(r"(?P<year>\d{4})[-/.](?P<month>\d\d?)[-/.](?P<day>\d\d?)"),
        "day first": dated(
            rf"(?<!\bat )(?P<day>\d\d?){_ORDINAL}(?: of | de |[ /-])?(?P<month>{month})\.?{year}"
        ),
        "month first": dated(
            rf"(?P<month>{leading_month})\.? ?(?:the )?(?P<day>\d\d?){_ORDINAL}{year}"
        ),
        "dotted": dated(r"(?P<day>\d\d?)\. ?(?P<month>\d\d?)\.(?P<year> ?2\d{3}|\d\d)?"),
        "slashed": dated(SLASHED),
        "numbered": (
            rf"(?:(?:{_THIS}|{_NEXT}) )?(?P<weekday>{lone_weekday})(?:[- ]feira)?\.?"
            rf"(?: (?:{_NEXT}))?,? (?P<article>{_ARTICLE})"
            rf"(?P<day>\d\d?)(?P<ordinal>{_ORDINAL}){_END}"
        ),
        "near": rf"(?P<near>(?:{'|'.join(_NEAR.values())}){_END}|{_TODAY})",
        "weekday": (
            rf"(?:(?:{_THIS}|{_NEXT}) )?(?P<weekday>{lone_weekday})(?:(?<=\w{{5}})s)?"
            rf"(?:[- ]feiras?)?\.?(?: (?:{_NEXT}))?{_END}"
        ),
        "span": rf"in (?P<span>\d{{1,3}} (?:days?|weeks?)){_END}",
        "decimal": dated(r"(?P<day>\d\d?)\.(?P<month>0?[1-9]|1[0-2])"),
    }
    return {name: re.compile(_BEGIN + _ARTICLE + form) for name, form in forms.items()}


def order_in(locale: str) -> Order:
    """Return how a region reads 3/4; unknown for plain English, and where the year is first."""
    from babel.dates import get_date_format  # noqa: PLC0415 (slow to import)

    first = re.findall("[yMd]", get_date_format("short", locale).pattern)[0]
    if locale == "en" or first == "y":
        return ""
    return "month" if first == "M" else "day"


def order_of(found: re.Match[str]) -> Order:
    """Return the only order in which a slashed date exists, if there is one."""
    first = int(found["first"])
    second = int(found["second"])
    if second <= 12 < first <= 31:
        return "day"
    return "month" if first <= 12 < second <= 31 else ""


def day_of(found: re.Match[str], today: dt.date, order: Order) -> dt.date:
    """Return the day that one of the patterns has matched. Raises ApiError."""
    parts = found.groupdict("")
    if "near" in parts:
        near = (days for days, words in _NEAR.items() if re.fullmatch(words, parts["near"]))
        return today + dt.timedelta(next(near, 0))
    if "span" in parts:
        return parse_day(parts["span"], today)
    weekday = _weekdays().get(parts["weekday"] or parts.get("weekday_after", ""))
    if weekday is not None and not parts.keys() & {"day", "first"}:
        ahead = (weekday - today.weekday()) % 7
        return today + dt.timedelta(ahead or (7 if re.search(_NEXT, found[0]) else 0))
    is_numbered = "ordinal" in parts
    day = next_numbered(int(parts["day"]), today) if is_numbered else None
    day = day or parse_day(found[0] if is_numbered else _in_digits(found, order), today)
    if weekday not in (None, day.weekday()):
        words = N_("The weekday in “{text}” is not that of {day}.", text=found[0], day=day)
        raise ApiError("usage", words, _hour_hint(parts) if is_numbered else "")
    return day


def _hour_hint(parts: Mapping[str, str]) -> str:
    """Return how to write the number after a weekday as a time, if it can be one."""
    number = int(parts["day"])
    if parts["article"] or parts["ordinal"] or number > 23:
        return ""
    return N_("If {number} is the time, write {time}.", number=str(number), time=f"{number}:00")


def is_on_its_weekday(found: re.Match[str], today: dt.date) -> bool:
    """Return whether a weekday and the numbers after it name the same day."""
    try:
        day_of(found, today, "")
    except ApiError:
        return False
    return True


def next_numbered(number: int, today: dt.date) -> dt.date | None:
    """Return the first day from today on that has a number in its month."""
    coming = (today + dt.timedelta(ahead) for ahead in range(2 * 31))
    return next((each for each in coming if each.day == number), None)


def weekday_or_month(found: re.Match[str]) -> str:
    """Return the name of a matched month if it may be a weekday instead, as in "mar. 13"."""
    parts = found.groupdict("")
    is_settled = parts.get("year") or parts.get("weekday") or parts.get("weekday_after")
    if is_settled or "month" not in parts or found.start("day") < found.start("month"):
        return ""
    return moments.weekday_or_month(found.string[found.start("month") : found.end()].rstrip("°"))


def weekdays_in(name: str) -> set[int]:
    """Return the weekdays in a name. A short one must come last: "Do the dishes" has none."""
    words = re.findall(r"[^\W\d]{5,}|[^\W\d]+(?=[.)]*(?:$|[,;|]))", name)
    # "Sonntagsdienst" has one, and "Montage" none.
    words += re.findall(r"\b(?:\w+?(?:tag|day)|mittwoch)(?!e)|\w{5,}(?=s\b)", name)
    return {_weekdays()[each] for each in words if each in _weekdays()}


def _in_digits(found: re.Match[str], order: Order) -> str:
    parts = found.groupdict("")
    year = parts.get("year", "")
    if "month" in parts:
        return f"{parts['day']}.{_months().get(parts['month'], parts['month'])}.{year}"
    spelling = {"day": "{first}.{second}.{year}", "month": "{second}.{first}.{year}"}
    either = "{first}/{second}/{year}"
    return spelling.get(order_of(found) or order, either).format_map(parts).rstrip("/")


@cache
def _months() -> dict[str, int]:
    levantine = {name: number for number, name in enumerate(_LEVANTINE_MONTHS.split(","), 1)}
    return {**months(), **_MORE_MONTHS, **levantine}


@cache
def _weekdays() -> dict[str, int]:
    return {**weekdays(), **_MORE_WEEKDAYS}


def _any_of(names: Iterable[str]) -> str:
    return "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
