"""Finds the time of day in a line, or a start and an end."""

import re
from functools import cache

from msgspec.structs import replace

from lichen.appkit.spans import DAWN, NOON, Clock, with_halves
from lichen.sdk import ApiError
from lichen.words import N_

DAY = "\ue000"
"""Stands for each character of a day that has been found in the line."""

_MORNING = r"morning|morgens?|vormittags?|fruh|manana|madrugada|matin|manha|(?:ال)?صباحا?|فجرا"
_LATER = (
    r"afternoon|evening|(?:nach)?mittags|nachmittag|abends?|tarde|apres[- ]midi|soir"
    r"|(?:ال)?مساءا?|ظهرا|عصرا|بعد الظهر"
)
_NIGHT = r"(?:to)?night|nachts?|noche|nuit|noite|ليلا|الليلة"
_PERIOD = (
    rf"(?:(?:in the|at|am|(?:de|por) la|d[aeu]|a|في) |(?:de )?l')?(?:{_MORNING}|{_LATER}|{_NIGHT})"
)
_AM = rf"a\.? ?m\.?|ص|{_MORNING}"
_PM = rf"p\.? ?m\.?|م|{_LATER}"
_MIDDAY = r"noon|midday|mittags?|mediodia|(?<!apres.)midi|meio[- ]dia|(?<!بعد )الظهر|ظهرا"
_MIDNIGHT = r"midnight|mitternacht|medianoche|minuit|meia[- ]noite|منتصف الليل"
_UNIT = r"h(?:r?s)?|uhr|horas?|heures?|o'? ?clock|-?ish"
_UNIT_OF_24_HOURS = r"\d ?(?:h|uhr)"
"""Who writes 5h or 5 Uhr counts the hours from midnight."""
_MINUTES_BEFORE = {
    "half(?: past)?": 30,
    "quarter past|viertel nach": 15,
    "quarter to|viertel vor|dreiviertel": -15,
    "halb": -30,
}
_MINUTES_AFTER = {
    "y media|et demie?|e meia|و ?(?:ال)?نصف": 30,
    "y cuarto|et quart|e um quarto|و ?(?:ال)?ربع": 15,
    "menos cuarto|moins le quart|الا (?:ال)?ربعا?": -15,
}
_DIGITS = r"(\d\d?)(?:(?:[:.h]| h | uhr )(\d\d)(?::00)?|(\d\d)(?= ?(?:[ap]m|hrs)))?"
_CLOCK = (
    rf"(?:12 ?)?(?:{_MIDDAY}|{_MIDNIGHT})"
    rf"|(?:(?:{'|'.join(_MINUTES_BEFORE)}) )?{_DIGITS}(?: ?(?:{_UNIT}))?"
    rf"(?: (?:{'|'.join(_MINUTES_AFTER)}))?(?: ?(?:{_PERIOD}|[ap]\.? ?m\.?|[صم]))?"
)
_AT = (
    r"(?:(?:at|around|about|from|between|um|ab|gegen|von|zwischen|a partir d(?:e|as)|a[slo]?"
    r"|de|des|desde|sobre|entre|vers|d[ao]s?|pelas|las?|في|عند|من|بين|الساعة) |@ ?){1,3}"
)
_TO = (
    r" ?(?:->|--?|[~→]) ?"
    r"| (?:(?:to|'?till?|until|and|bis|und|hasta|y|jusqu'a|et?|ate|a[slo]?|las?"
    r"|الى|حتى|الساعة) ){1,3}"
    r"| و ?"
)


@cache
def _pattern() -> re.Pattern[str]:
    return re.compile(
        rf"(?<![\w/+])(?<!\d[.:])(?:(?<![^\W\d] )(?P<period>{_PERIOD}),? )?(?P<at>{_AT})?"
        rf"(?P<start>{_CLOCK})"
        rf"(?:(?P<to>{_TO})(?P<last_day>{DAY}+,? (?:{_AT})?)?(?P<end>{_CLOCK}))?(?![\w/]|[.:]\d)"
    )


def find_times(text: str) -> list[re.Match[str]]:
    """Return the times in a text. A bare number is none, nor is that of "at 12 Mill Lane"."""
    found = []
    for each in _pattern().finditer(text):
        is_announced = each["at"] or each["period"]
        is_last = not re.match(r" [^\W\d]", text[each.end() :])
        if each["start"].isdecimal():
            is_time = bool(is_announced and is_last and int(each["start"]) <= 24)
        else:  # "Midnight mass" is a name
            is_time = bool(is_announced or is_last or re.search(r"\d", each["start"]))
        if is_time or each["end"]:
            found.append(each)
    return [each for each in found if re.search(r"\d", each[0])] or found


def is_period(word: str) -> bool:
    """Return whether a word is the noun for a part of the day. German "abends" is none."""
    return re.fullmatch(_PERIOD, word) is not None and not word.endswith("s")


def begins_bare(found: re.Match[str]) -> bool:
    """Return whether a time begins with a number that may be a day: "16", "16 por la tarde"."""
    return re.fullmatch(r"\d\d?(?: (?:por la|am?) \D+)?", found["start"]) is not None


def may_be_two(found: re.Match[str]) -> bool:
    """Return whether a range has "and" without "between": "10 and 14", "a las 5 y 20"."""
    has_and = re.fullmatch(r"(?:and|und|y|et?|و)(?: .*)?", (found["to"] or "").strip())
    return bool(has_and) and not re.search("between|zwischen|entre|بين", found["at"] or "")


def names_evening(text: str) -> bool:
    """Return whether a word begins like one for the afternoon or later, as "Abendschicht" does."""
    return re.search(rf"\b(?:{_LATER}|{_NIGHT})", text) is not None


def names_night(text: str) -> bool:
    """Return whether a text has a word for the night."""
    return re.search(rf"\b(?:{_NIGHT})\b", text) is not None


def clocks_of(found: re.Match[str], *, ignores_unit: bool = False) -> tuple[Clock, Clock | None]:
    """Return the start and the end of a time that was found. Raises ApiError.

    A time with a leading zero, "Uhr" or "h" moves to the afternoon only by a word such as "abends".
    """
    end = _clock(found["end"]) if found["end"] else None
    period = "" if end and end.has_half else found["period"] or ""
    start = _clock(found["start"], period)
    has_half = start.has_half or (end is not None and end.has_half)
    if re.search(_UNIT_OF_24_HOURS, found[0]) and not (has_half or ignores_unit):
        start = replace(start, is_open=False)
        end = end and replace(end, is_open=False)
    if end is not None and not found["last_day"]:
        return _range(found, start, end)
    if end is None and re.search(f"{_MIDNIGHT}|{_NIGHT}", found[0]) and not start.minutes:
        return Clock(2 * NOON), None
    return _by_day(start), end and _by_day(end)


def _range(found: re.Match[str], start: Clock, end: Clock) -> tuple[Clock, Clock]:
    """Choose the halves of the day. A word before or after a range applies to both its times."""
    if re.search(rf"\d.*{_PERIOD}$", found["end"]):
        start = _opened(start)
    if found["period"]:
        end = _opened(end)
    if end.is_open and not start.is_open and end.minutes < start.minutes < NOON:  # 09:00-5:00
        start = replace(start, has_half=True)
    return with_halves(start, end)


def _opened(clock: Clock) -> Clock:
    return clock if clock.has_half else replace(clock, is_open=0 < clock.minutes < NOON + 60)


def _by_day(clock: Clock) -> Clock:
    return Clock(clock.minutes + NOON) if clock.is_open and clock.minutes < DAWN else clock


def _clock(text: str, period: str = "") -> Clock:
    digits = re.search(rf"{_DIGITS}(?!\d)", text)
    if digits is None or re.search(_MIDNIGHT, text):
        return Clock(0 if re.search(_MIDNIGHT, text) else NOON, has_half=True)
    hour = int(digits[1])
    minute = int(digits[2] or digits[3] or 0)
    half = _half(text[digits.end() :], hour) or (_half(period, hour) if hour <= 12 else "")
    if minute >= 60 or (hour, minute) > (24, 0) or (hour > 12 and half == "am"):
        raise ApiError("usage", N_("In “{text}” the time of day does not exist.", text=text))
    spoken = _MINUTES_BEFORE | _MINUTES_AFTER
    minute += sum(minutes for words, minutes in spoken.items() if re.search(words, text))
    if half and 0 < hour <= 12:
        minutes = hour % 12 * 60 + minute + (NOON if half == "pm" else 0)
        return Clock(minutes % (2 * NOON), has_half=True)
    return Clock(max(0, hour * 60 + minute), is_open=hour <= 12 and digits[1][0] != "0")


def _half(words: str, hour: int) -> str:
    """Return "am" or "pm" if the words beside an hour end with the half of the day."""
    if re.search(rf"(?:{_NIGHT})$", words):
        return "am" if hour == 12 or hour * 60 < DAWN else "pm"
    if hour == 12 and re.search(r"(?:morning|morgens?|vormittags?|manana|manha)$", words):
        return "pm"  # 8-12 Uhr vormittags
    if re.search(rf"\b(?:{_AM})$", words) or (hour == 11 and re.search(_MIDDAY, words)):
        return "am"
    return "pm" if re.search(rf"\b(?:{_PM})$", words) else ""
