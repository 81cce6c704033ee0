"""Finds the days in a typed line, in any of Lichen's languages, and works out their dates.

``lines.py`` tries the ``patterns`` in their order, on a text in lower case and without accents.
``day_of`` turns a match into a date, which is the next such day from today on unless it has a year.
Each pattern has the name of a *form*:

    iso           2031-07-09
    day first     9 Jul, 9th of July 2031
    month first   Jul 9
    dotted        9.7. or 9.7.2031
    slashed       9/7, in which the day or the month may come first
    numbered      Sat 16, a weekday with a day of the month
    near          today, tomorrow, tonight
    weekday       Sat, next Friday
    span          in 3 days
    decimal       16.01, which may also be a time or an amount

A date may have a weekday beside it. If that is not the date's weekday, the text is refused, since
one of the two is a mistake. Functions that take a ``match`` tell its form by its groups.
"""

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

# A day does not begin or end inside a word, another date or a time.
_BEGIN = r"(?<![\w/])(?<!\d[.:-])"
_END = r"(?![\w/]|[.:]\d)"
SLASHED = r"(?P<first>\d\d?)(?: ?/ ?|-(?=\d\d?-\d\d))(?P<second>\d\d?)(?:[/-](?P<year>\d{4}|\d\d))?"
_ORDINAL = r"(?:st|nd|rd|th|er|\.?[o°]|\.)?"
_GERMAN_AM = r"(?<!\d )am|am(?= (?:\d\d?\.|\w+tag|mittwoch))"
"""The German "am" ("on") before a day. In "7 am 9 Jul" the word belongs to the time."""
_ARTICLE = (
    rf"(?:(?:on|the|every|{_GERMAN_AM}|de[nm]|jeden|d?el|cada|le|chaque|n[oa]|em|dia|في|يوم|كل) )"
    r"{0,2}"
)
"""Up to two words such as "on the" before a day. They are matched so that no name keeps them."""
_THIS = r"this|diese[nr]|est[ea]|ce|nest[ea]|هذا"
_NEXT = r"next|(?:nachste|kommende)[nr]|proxim[oa]|prochain|que viene|que vem|القادمة?|المقبلة?"
_NEAR = {
    2: r"day after tomorrow|ubermorgen|pasado manana|apres[- ]demain|depois de amanha|بعد غد",
    1: r"tomorrow|tmrw?|(?<!tag )(?<!woch )(?<!heute )morgen"
    r"|(?<!la )manana|demain|amanha|غدا|بكر[ةا]",
    0: r"today|heute|hoy|aujourd'hui|hoje|اليوم",
}
"""The words for a near day, by how many days ahead it is.

"morgen" and "manana" also mean "morning", as in "Samstag morgen" and "por la manana".
"""
_TODAY = r"(?=tonight|الليلة)|(?:this|cet?|esta) (?=evening|afternoon|soir|apres|no[ci]|tarde)"
"""Matches before "tonight" or "this evening", but leaves that word for the time to use."""
# Spellings that people type besides those of ``calendar_names``. Monday is 0, and January 1.
_MORE_WEEKDAYS = {"tues": 1, "weds": 2, "thur": 3, "thurs": 3, "sonnabend": 5}
_MORE_MONTHS = {"janner": 1, "mrz": 3, "maerz": 3, "setiembre": 9, "juill": 7}
_LEVANTINE_MONTHS = (
    "كانون الثاني,شباط,اذار,نيسان,ايار,حزيران,تموز,اب,ايلول,تشرين الاول,تشرين الثاني,كانون الاول"
)
_ENGLISH_WORDS = {"set", "out", "ago"}
"""Abbreviated months of languages in which the day comes first. "Set 1" is no date."""


@cache
def patterns() -> dict[str, re.Pattern[str]]:
    """Return the pattern of each form of a day by its name, the least doubtful first."""
    weekday = _any_of(_weekdays())
    lone_weekday = _any_of(_weekdays().keys() - _months().keys())  # "Mar" is a Tuesday too
    month = _any_of(_months())
    leading_month = _any_of(_months().keys() - _ENGLISH_WORDS)
    year = r"(?:(?:,? '?|[/-]| del? )(?P<year>2\d{3}|(?:(?<=')|(?<=[a-z][/-]))\d\d))?"
    before = rf"(?:(?P<weekday>{weekday})(?:[- ]feira)?\.?,? {_ARTICLE})?"
    # A weekday after the date must be in brackets or written out: "9 Jul (Fri)", "9 Jul Friday".
    after = rf"(?:(?: \(|,? (?=\w{{6}}))(?P<weekday_after>{weekday})(?:\.?\)|(?=$|,| \d| at )))?"

    def dated(date: str) -> str:
        return f"{before}{date}{after}{_END}"

    forms = {
        "iso": dated(r"(?P<year>\d{4})[-/.](?P<month>\d\d?)[-/.](?P<day>\d\d?)"),
        # In "at 7 Jul 9", the 7 is the time.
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
    """Return the order in which a locale reads 3/4.

    It is unknown for English without a region, and where the year comes first.
    """
    from babel.dates import get_date_format  # noqa: PLC0415 (slow to import)

    first = re.findall("[yMd]", get_date_format("short", locale).pattern)[0]
    if locale == "en" or first == "y":
        return ""
    return "month" if first == "M" else "day"


def order_of(match: re.Match[str]) -> Order:
    """Return the only order in which a slashed date can exist, as for 15/3; else an empty one."""
    first = int(match["first"])
    second = int(match["second"])
    if second <= 12 < first <= 31:
        return "day"
    return "month" if first <= 12 < second <= 31 else ""


def day_of(match: re.Match[str], today: dt.date, order: Order) -> dt.date:
    """Return the day that one of the patterns has matched. Raises ApiError.

    ``order`` is for a slashed date that exists in both orders. If it is empty, that is refused.
    """
    groups = match.groupdict("")
    if "near" in groups:
        near = (days for days, words in _NEAR.items() if re.fullmatch(words, groups["near"]))
        return today + dt.timedelta(next(near, 0))  # ``_TODAY`` matches none of them
    if "span" in groups:
        return parse_day(groups["span"], today)
    weekday = _weekdays().get(groups["weekday"] or groups.get("weekday_after", ""))
    if weekday is not None and not groups.keys() & {"day", "first"}:
        ahead = (weekday - today.weekday()) % 7
        # On a Friday, "Friday" is today, and "next Friday" is in a week.
        if not ahead and re.search(_NEXT, match[0]):
            ahead = 7
        return today + dt.timedelta(ahead)
    is_numbered = "ordinal" in groups
    day = next_numbered(int(groups["day"]), today) if is_numbered else None
    # For a number that no month has, as in "Sat 45", ``parse_day`` raises the error.
    day = day or parse_day(match[0] if is_numbered else _in_digits(match, order), today)
    if weekday not in (None, day.weekday()):
        message = N_("The weekday in “{text}” is not that of {day}.", text=match[0], day=day)
        raise ApiError("usage", message, _hour_hint(groups) if is_numbered else "")
    return day


def _hour_hint(groups: Mapping[str, str]) -> str:
    """Return a hint on writing the number after a weekday as a time; empty if it can be none."""
    number = int(groups["day"])
    if groups["article"] or groups["ordinal"] or number > 23:
        return ""
    return N_("If {number} is the time, write {time}.", number=str(number), time=f"{number}:00")


def is_on_its_weekday(match: re.Match[str], today: dt.date) -> bool:
    """Return whether a weekday and the numbers after it name the same day."""
    try:
        day_of(match, today, "")
    except ApiError:
        return False
    return True


def next_numbered(number: int, today: dt.date) -> dt.date | None:
    """Return the next day, from today on, that is the ``number``-th of its month; or None."""
    # A month may lack the number, but then the next one has it.
    coming = (today + dt.timedelta(ahead) for ahead in range(2 * 31))
    return next((day for day in coming if day.day == number), None)


def weekday_or_month(match: re.Match[str]) -> str:
    """Return the name of a matched month if it may be a weekday instead; else an empty text.

    "mar. 13" is 13 March in English, and Tuesday the 13th in French and Spanish. A year, another
    weekday, or the number before the word settles it.
    """
    groups = match.groupdict("")
    is_settled = groups.get("year") or groups.get("weekday") or groups.get("weekday_after")
    if is_settled or "month" not in groups or match.start("day") < match.start("month"):
        return ""
    return moments.weekday_or_month(match.string[match.start("month") : match.end()].rstrip("°"))


def weekdays_in(name: str) -> set[int]:
    """Return the weekdays that the name of a shift mentions, with 0 for Monday.

    An abbreviation counts only at the end of a phrase, so "Do the dishes" has no German Thursday.
    """
    candidates = re.findall(r"[^\W\d]{5,}|[^\W\d]+(?=[.)]*(?:$|[,;|]))", name)
    # "Sonntagsdienst" has one, and "Montage" none.
    candidates += re.findall(r"\b(?:\w+?(?:tag|day)|mittwoch)(?!e)|\w{5,}(?=s\b)", name)
    return {_weekdays()[word] for word in candidates if word in _weekdays()}


def _in_digits(match: re.Match[str], order: Order) -> str:
    """Write a matched date as "DAY.MONTH.YEAR" for ``parse_day``; the year may be empty.

    A slashed date of unknown order keeps its slashes, so that it is refused if it is ambiguous.
    """
    groups = match.groupdict("")
    year = groups.get("year", "")
    if "month" in groups:
        return f"{groups['day']}.{_months().get(groups['month'], groups['month'])}.{year}"
    spelling = {"day": "{first}.{second}.{year}", "month": "{second}.{first}.{year}"}
    either = "{first}/{second}/{year}"
    return spelling.get(order_of(match) or order, either).format_map(groups).rstrip("/")


@cache
def _months() -> dict[str, int]:
    levantine = {name: number for number, name in enumerate(_LEVANTINE_MONTHS.split(","), 1)}
    return {**months(), **_MORE_MONTHS, **levantine}


@cache
def _weekdays() -> dict[str, int]:
    return {**weekdays(), **_MORE_WEEKDAYS}


def _any_of(names: Iterable[str]) -> str:
    """Return a pattern for any of the names, which tries "march" before "mar"."""
    return "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
