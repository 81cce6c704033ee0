"""Finds the time of day in a typed line, or a start and an end, in any of Lichen's languages.

``lines.py`` passes a text in lower case and without accents, in which it has overwritten the days
with ``DAY``. ``find_times`` returns matches, and ``clocks_of`` turns one into times. A match has
these groups, of which only ``start`` is always set:

    period     a word for a part of the day before the time, such as "evening" or "abends"
    at         words that announce a time, such as "at", "from" or "um"
    start      the time, with any words after it, such as "Uhr" or "pm"
    to, end    the dash or word between the two times of a range, and the second time
    last_day   the day of the end, if it has its own

An hour up to 12 is *open* (``Clock.is_open``) if it can be in either half of the day, as 3 can and
03 cannot. Unless the other time of a range decides, an open time before ``DAWN``, which is 06:00,
is read as one in the afternoon. The writer checks such guesses in a preview, and ``doubts.py``
points out the risky ones.
"""

import re
from functools import cache

from msgspec.structs import replace

from lichen.appkit.spans import DAWN, NOON, Clock, with_halves
from lichen.sdk import ApiError
from lichen.words import N_

DAY = "\ue000"
"""Stands for each character of a day that was found in the line, so that it is read as no time.

It is a character for private use, and keeps the positions of the rest.
"""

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
"""Somebody who writes "5h" or "5 Uhr" counts the hours from midnight."""
_MINUTES_BEFORE = {
    "half(?: past)?": 30,
    "quarter past|viertel nach": 15,
    "quarter to|viertel vor|dreiviertel": -15,
    "halb": -30,
}
"""Words before an hour, and the minutes that they add. German "halb 8" is 7:30."""
_MINUTES_AFTER = {
    "y media|et demie?|e meia|و ?(?:ال)?نصف": 30,
    "y cuarto|et quart|e um quarto|و ?(?:ال)?ربع": 15,
    "menos cuarto|moins le quart|الا (?:ال)?ربعا?": -15,
}
"""Words after an hour, and the minutes that they add."""
_DIGITS = r"(\d\d?)(?:(?:[:.h]| h | uhr )(\d\d)(?::00)?|(\d\d)(?= ?(?:[ap]m|hrs)))?"
"""The hour, and the minutes either after a separator or without one, as in "730pm"."""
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
    # A time does not begin or end inside a word, a date or a longer number. A part of the day that
    # follows another word belongs to a name, as in "Early morning 9-11".
    return re.compile(
        rf"(?<![\w/+])(?<!\d[.:])(?:(?<![^\W\d] )(?P<period>{_PERIOD}),? )?(?P<at>{_AT})?"
        rf"(?P<start>{_CLOCK})"
        rf"(?:(?P<to>{_TO})(?P<last_day>{DAY}+,? (?:{_AT})?)?(?P<end>{_CLOCK}))?(?![\w/]|[.:]\d)"
    )


def find_times(text: str) -> list[re.Match[str]]:
    """Return the times in a text.

    A number alone is a time only if a word announces it and no word follows: "at 12", but not "at
    12 Mill Lane". A word such as "noon" counts only if the text has no time in digits.
    """
    times = []
    for match in _pattern().finditer(text):
        is_announced = match["at"] or match["period"]
        has_next_word = re.match(r" [^\W\d]", text[match.end() :]) is not None
        if match["start"].isdecimal():
            is_time = bool(is_announced and not has_next_word and int(match["start"]) <= 24)
        else:  # "Midnight mass" is a name
            is_time = bool(is_announced or not has_next_word or re.search(r"\d", match["start"]))
        if is_time or match["end"]:
            times.append(match)
    return [time for time in times if re.search(r"\d", time[0])] or times


def is_period(word: str) -> bool:
    """Return whether a word is the noun for a part of the day, which can begin a shift's name.

    An adverb such as the German "abends" is no such noun.
    """
    return re.fullmatch(_PERIOD, word) is not None and not word.endswith("s")


def begins_bare(time: re.Match[str]) -> bool:
    """Return whether a time begins with a number that may be a day: "16", "16 por la tarde"."""
    return re.fullmatch(r"\d\d?(?: (?:por la|am?) \D+)?", time["start"]) is not None


def may_be_two(time: re.Match[str]) -> bool:
    """Return whether a range may not be one, since it has "and" without "between".

    "10 and 14" may be two times, and "a las 5 y 20" may be 5:20.
    """
    has_and = re.fullmatch(r"(?:and|und|y|et?|و)(?: .*)?", (time["to"] or "").strip())
    return bool(has_and) and not re.search("between|zwischen|entre|بين", time["at"] or "")


def names_evening(text: str) -> bool:
    """Return whether a word begins like one for the afternoon or later, as "Abendschicht" does."""
    return re.search(rf"\b(?:{_LATER}|{_NIGHT})", text) is not None


def names_night(text: str) -> bool:
    """Return whether a text has a word for the night."""
    return re.search(rf"\b(?:{_NIGHT})\b", text) is not None


def clocks_of(time: re.Match[str], *, ignores_unit: bool = False) -> tuple[Clock, Clock | None]:
    """Return the start of a match of ``find_times``, and its end if any. Raises ApiError.

    A time with a leading zero, "Uhr" or "h" moves to the afternoon only by a word such as "abends".
    With ``ignores_unit``, "Uhr" and "h" do not keep it from moving, which gives the second reading
    for a notice.
    """
    end = _clock(time["end"]) if time["end"] else None
    # If the end names its half of the day, the start goes by that and not by the word before it.
    period = "" if end and end.has_half else time["period"] or ""
    start = _clock(time["start"], period)
    has_half = start.has_half or (end is not None and end.has_half)
    if re.search(_UNIT_OF_24_HOURS, time[0]) and not (has_half or ignores_unit):
        start = replace(start, is_open=False)
        end = end and replace(end, is_open=False)
    if end is not None and not time["last_day"]:
        return _range(time, start, end)
    # "9 Jul midnight" is at the end of that day, 24:00.
    if end is None and re.search(f"{_MIDNIGHT}|{_NIGHT}", time[0]) and not start.minutes:
        return Clock(2 * NOON), None
    return _in_daytime(start), end and _in_daytime(end)


def _range(time: re.Match[str], start: Clock, end: Clock) -> tuple[Clock, Clock]:
    """Choose the halves of the day for a range that has no second day.

    A word for a part of the day applies to both times, whether it stands before or after them.
    """
    if re.search(rf"\d.*{_PERIOD}$", time["end"]):
        start = _reopened(start)
    if time["period"]:
        end = _reopened(end)
    # In "09:00-5:00", the start is in the morning for certain, so the end is 17:00.
    if end.is_open and not start.is_open and end.minutes < start.minutes < NOON:
        start = replace(start, has_half=True)
    return with_halves(start, end)


def _reopened(clock: Clock) -> Clock:
    """Make a time up to 12:59 open despite its leading zero or unit, unless it names its half."""
    return clock if clock.has_half else replace(clock, is_open=0 < clock.minutes < NOON + 60)


def _in_daytime(clock: Clock) -> Clock:
    """Move an open time before ``DAWN`` to the afternoon."""
    return Clock(clock.minutes + NOON) if clock.is_open and clock.minutes < DAWN else clock


def _clock(text: str, period: str = "") -> Clock:
    """Parse one time. ``period`` is a word before it for a part of the day. Raises ApiError."""
    digits = re.search(rf"{_DIGITS}(?!\d)", text)
    if digits is None or re.search(_MIDNIGHT, text):  # "noon", "midnight" or "12 midnight"
        return Clock(0 if re.search(_MIDNIGHT, text) else NOON, has_half=True)
    hour = int(digits[1])
    minute = int(digits[2] or digits[3] or 0)
    half = _half(text[digits.end() :], hour) or (_half(period, hour) if hour <= 12 else "")
    if minute >= 60 or (hour, minute) > (24, 0) or (hour > 12 and half == "am"):
        raise ApiError("usage", N_("In “{text}” the time of day does not exist.", text=text))
    minutes_by_words = _MINUTES_BEFORE | _MINUTES_AFTER
    minute += sum(minutes for words, minutes in minutes_by_words.items() if re.search(words, text))
    if half and 0 < hour <= 12:
        minutes = hour % 12 * 60 + minute + (NOON if half == "pm" else 0)
        return Clock(minutes % (2 * NOON), has_half=True)
    return Clock(max(0, hour * 60 + minute), is_open=hour <= 12 and digits[1][0] != "0")


def _half(words: str, hour: int) -> str:
    """Return "am" or "pm" if the words beside an hour end with a part of the day; else ""."""
    # "11 at night" is 23:00, but "12 at night" and "2 at night" are after midnight.
    if re.search(rf"(?:{_NIGHT})$", words):
        return "am" if hour == 12 or hour * 60 < DAWN else "pm"
    if hour == 12 and re.search(r"(?:morning|morgens?|vormittags?|manana|manha)$", words):
        return "pm"  # 8-12 Uhr vormittags
    # "11 mittags" is just before noon, although "mittags" otherwise means the afternoon.
    if re.search(rf"\b(?:{_AM})$", words) or (hour == 11 and re.search(_MIDDAY, words)):
        return "am"
    return "pm" if re.search(rf"\b(?:{_PM})$", words) else ""
