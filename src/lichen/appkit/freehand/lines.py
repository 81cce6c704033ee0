"""Reads one line: a day, a time, a name and a number of people, in any order."""

import datetime as dt
import re
import unicodedata
from contextlib import suppress

from lichen.appkit import spans
from lichen.appkit.freehand import clocks, days
from lichen.appkit.freehand.clocks import DAY
from lichen.appkit.spans import Span
from lichen.feed.boxes.hidden import Hidden
from lichen.node.times.moments import refuse_unless_english
from lichen.sdk import ApiError, Zone, clean_line, parse_zone

LINE_CHARACTERS_MAX = 200
"""No option of a poll and no line of a gathering is longer."""
_TIME = "\ue001"
_SIGNS = str.maketrans("\u2010\u2012\u2013\u2014\u2212\u060c\u061b\u2019\u00d7", "-----,;'x")
_VOWEL_MARKS = "[\u064b-\u0652]"
_SEPARATORS = " ,;:|/-\u2013\u2014\u060c\u061b·"
_BULLET = re.compile(
    r"^(?:(?:[•‣\u2043·\u2219→\u25a0-\u25ff☐-☒✅✓✔➔-➿🔸🔹👉📅📆🗓]\ufe0f?"
    r"|\[[ xX]?\]|\d\ufe0f?\u20e3"
    r"|[-*+>\u2013\u2014](?= )|[-\u2013\u2014](?=[^\W\d])|\(?(?:\d\d?|[a-z])\)(?= )) ?)+"
)
_EMPHASIS = re.compile(r"(?<![\w*])\*+([^*\s][^*]*)\*+")
_PEOPLE = (
    r"(?:people|ppl|pers(?:\.|ons?|onen|onas?|onnes?)?|volunteers?|helpers?|leute|helfer(?:innen)?"
    r"|freiwillige|voluntari[oa]s?|benevoles?|pessoas?|اشخاص|شخصا?|متطوعين|needed)(?: needed)?"
)
_NUMBER = r"(\d{1,3})"
_BEFORE_COUNT = r" ?= ?| ?: |(?<!\d):| x ?|[,;|] |(?<!\d),|[;|]|,? needs? "
_COUNTS = (
    rf"(?:{_BEFORE_COUNT}){_NUMBER}(?: ?{_PEOPLE})?$",
    rf" ?[(\[]x?{_NUMBER}(?: ?(?:{_PEOPLE}|x))?[)\]]$",
    rf"(?:^|[,;|] ?| - ){_NUMBER} ?{_PEOPLE}(?=$|[,;:]| [|-] )",
    rf"^{_NUMBER} ?x (?!\d)",
    rf" {_NUMBER} ?x$",
)
_COUNTS_OF_SHIFTS = (
    rf",? \(?\d\d?-{_NUMBER} ?{_PEOPLE}\)?$",
    rf"(?:^| )(?:(?:for|fur|para|pour) )?{_NUMBER} ?{_PEOPLE}(?!\w)",
    rf",{_NUMBER}$",
    rf"^{_NUMBER}(?=,\D| ?[;|])",
    rf"[,;|] ?{_NUMBER}(?= ?[,;|])",
)
"""Without a date, these are part of the name: "Table for 2 people", "Milk 1,5"."""
_GERMAN_COUNTS = {"zweit": "2", "dritt": "3", "viert": "4", "funft": "5", "sechst": "6"}
_GERMAN_COUNT = re.compile(rf"(?:^|,? )\(?zu ({'|'.join(_GERMAN_COUNTS)})\b\)?")
_ZONE = re.compile(r" \(?((?i:utc|gmt) ?[+-][\d:]+|[A-Z]{3,4}|[A-Z]\w+/[\w/]+)\)?(?=$|[ ,])")
_LEFT_OVER = re.compile(rf"^[\d.]+(?: (?:{spans.TO}|&|or|oder|ou?))?$|\d[:/-]\d|^\+\d")
_ALL_DAY = re.compile(
    r"(?i),? \(?(?:all[- ]day|ganzt[aä]gig|todo el d[ií]a|toute la journ[eé]e|o dia todo"
    r"|طوال اليوم)\)?$"
)
_NAME_BESIDE_TIME = re.compile(r"(?<=[a-z] )A(?= (?!las? ))|(?<=[\dhmr] )[A-Z]\w+")
_AT_ONLY = ("a la", "a las", "الساعة")
"""Between a bare number and a time, these words mean "at"."""
AT_OR_TO = ("a", "as", "ao")
"""These mean "at" in "samedi 16 à 18h", and "to" in "samedi 10 à 12h"."""
_OFFSET = re.compile(r":\d\d -0\d")


class Parts(Hidden, frozen=True):
    """What has been found in a line."""

    form: str
    """The name of the pattern of its days."""
    days: list[re.Match[str]]
    """One, or the first and the last."""
    time: re.Match[str] | None
    name: str
    zone: Zone | None
    needed: str = ""
    """A number that follows the time at the end of the line."""
    period: str = ""
    """A word before the time, such as "Morning". It names a shift that has no other name."""
    typed_date: str = ""
    """The days and the time as they were typed, with capitals and accents."""


def tidied(line: str) -> str:
    """Return a pasted line without its bullet and its emphasis. Cells are joined by commas."""
    bare = _BULLET.sub("", line.replace("\t", " \t").strip())
    cells = filter(None, map(str.strip, bare.split("\t")))
    text = clean_line(unicodedata.normalize("NFC", ", ".join(cells)), 2 * LINE_CHARACTERS_MAX)
    if text.startswith('"') and text.count('"') > 2:  # quoted cells
        text = re.sub(r'(^|[,;] ?)"([^"]*)"(?=$|[,;])', r"\1\2", text)
    return _EMPHASIS.sub(r"\1", _BULLET.sub("", text)).strip(" ,;|\u060c")


def as_row(line: str) -> str:
    """Return a dated row of a table with ", " between its cells, and any other line unchanged."""
    for separator in "[;|\u061b]", "[,\u060c](?! )":  # "1,5 l milk, 9 Jul" is no row
        cells = [each.strip() for each in re.split(separator, line)]
        if len(cells) > 2 and any(map(find_parts, cells)):
            return ", ".join(filter(None, cells))
    return line


def with_range(line: str) -> str:
    """Join a start and an end that stand in two cells of a row."""
    plain = folded(line)
    pattern = next((each for each in days.patterns().values() if each.search(plain)), None)
    masked = _masked(pattern, plain) if pattern else plain
    match clocks.find_times(masked):
        case [start, end] if not (start["end"] or end["end"]):
            between = masked[start.end() : end.start()]
            if gap := re.fullmatch(rf"( ?[,;|] ?)(?:{DAY}+,? )?", between):
                return f"{line[: start.end()]} - {line[start.end() + len(gap[1]) :]}"
    return line


def has_bullet(line: str) -> bool:
    """Return whether a pasted line begins with a mark that ``tidied`` removes."""
    return _BULLET.match(line.replace("\t", " ").strip()) is not None


def folded(text: str) -> str:
    """Return a text of the same length in lower case, without accents and with ASCII digits."""
    bases = (unicodedata.normalize("NFKD", each)[0].lower()[0] for each in text)
    return "".join(str(unicodedata.decimal(each, each)) for each in bases).translate(_SIGNS)


def split_count(line: str) -> tuple[str, str]:
    """Return a slot without the number of people, and that number, which may be empty."""
    plain = folded(line).rstrip(".")
    for pattern in (*_COUNTS, *_COUNTS_OF_SHIFTS):
        if found := re.search(pattern, plain):
            rest = _without(line, found)
            if rest and (pattern in _COUNTS or find_parts(rest)):
                return rest, found[1]
    if (found := _GERMAN_COUNT.search(plain)) and (rest := _without(line, found)):
        return rest, _GERMAN_COUNTS[found[1]]
    return line, ""


def _without(line: str, count: re.Match[str]) -> str:
    return (line[: count.start()] + line[count.end() : len(count.string)]).strip(" ,;|:\u060c")


def names_people(text: str) -> bool:
    """Return whether a text has a word for people, as "two helpers" has."""
    return re.search(rf"\b{_PEOPLE}(?:ان|ين)?\b", folded(text)) is not None


def find_parts(line: str, today: dt.date | None = None) -> Parts | None:
    """Return the parts of a line; None unless it has one date, and nothing of another.

    With ``today``, the calendar decides whether a number after a weekday is a day or a time.
    """
    text = re.sub(_VOWEL_MARKS, "", line).removeprefix("-").removeprefix("*")
    text, zone = _split_zone(_ALL_DAY.sub("", text))
    plain = folded(_NAME_BESIDE_TIME.sub(_disguised, text))
    if _OFFSET.search(plain) or len(text) > LINE_CHARACTERS_MAX:
        return None
    for form, pattern in days.patterns().items():
        found = list(pattern.finditer(plain))
        if not found or not _is_likeliest(form, found[0], today):
            continue
        masked = _masked(pattern, plain)
        times = clocks.find_times(masked)
        time = times[0] if times else None
        if len(times) > 1 or len(found) != (2 if time and time["last_day"] else 1):
            continue
        needed = ""
        if time:
            count = re.fullmatch(r" (?:- )?(\d\d?)", masked[time.end() :])
            needed = count[1] if count else ""
            rest = "" if count else masked[time.end() :]
            masked = masked[: time.start()] + _TIME * len(time[0]) + rest
        period = text[slice(*time.span("period"))] if time else ""
        names = _names(text, masked)
        if not any(_LEFT_OVER.search(folded(each)) or has_day(each) for each in names):
            matches = [*found, *times]
            typed_date = text[min(map(re.Match.start, matches)) : max(map(re.Match.end, matches))]
            return Parts(form, found, time, ", ".join(names), zone, needed, period, typed_date)
    return None


def time_after(weekday: re.Match[str]) -> re.Match[str] | None:
    """Return the time that the number after a weekday would begin, if it were no day."""
    position = weekday.start("day") if "day" in weekday.groupdict() else weekday.end() + 1
    times = clocks.find_times(DAY * (position - 1) + weekday.string[position - 1 :])
    return next((each for each in times if each.start("start") == position), None)


def _is_likeliest(form: str, found: re.Match[str], today: dt.date | None) -> bool:
    """Return whether a pattern rightly takes the number after a weekday for a day, or leaves it."""
    if form not in ("numbered", "weekday"):
        return True
    if (time := time_after(found)) is None:
        if today and form == "numbered" and _may_count(found):
            return days.is_on_its_weekday(found, today)
        return True
    if form == "weekday":  # "Sa 16.01" is a day, but "Sa 16.30" a time
        day = days.patterns()["decimal"].match(found.string, found.start())
        is_bare = day is not None and day.end() == time.end()
        return not (day and is_bare and today and days.is_on_its_weekday(day, today))
    if not clocks.begins_bare(time):
        return False
    to = (time["to"] or "").strip()
    if found["article"] not in ("", "في ") or (to in _AT_ONLY and time["start"].isdecimal()):
        return True
    may_be_at = to in (*_AT_ONLY, *AT_OR_TO) and not (to == "a" and time["end"].isdecimal())
    return may_be_at and (today is None or days.is_on_its_weekday(found, today))


def _may_count(found: re.Match[str]) -> bool:
    """Return whether the number after a weekday may belong to the next word: "Sat 4 vagas"."""
    rest = found.string[found.end() :]
    has_time_next = any(each.start() == 1 for each in clocks.find_times(rest))
    is_bare = not (found["article"] or found["ordinal"])
    return is_bare and not has_time_next and re.match(r" [^\W\d]", rest) is not None


def _masked(pattern: re.Pattern[str], plain: str) -> str:
    return pattern.sub(lambda each: DAY * len(each[0]), plain)


def has_day(text: str) -> bool:
    """Return whether a text has a day with its month, which cannot be a fraction or an amount."""
    plain = re.sub(r"\b\d\d?-(?=\d\d?\.? [^\W\d])", "", folded(text))  # as in 9-11 Jan
    forms = "iso", "day first", "month first", "dotted"
    return any(days.patterns()[form].search(plain) for form in forms)


def span_of(
    parts: Parts, zone: Zone, now_ms: float, order: days.Order = "", *, ignores_unit: bool = False
) -> Span:
    """Return the date of a line. Raises ApiError."""
    for word in filter(None, map(days.weekday_or_month, parts.days)):
        refuse_unless_english(parts.typed_date, word)
    now = spans.moment_in(now_ms, zone)
    day = days.day_of(parts.days[0], now.date(), order)
    if parts.time is None:
        return spans.parse_span(str(day), zone, now_ms)
    start, end = clocks.clocks_of(parts.time, ignores_unit=ignores_unit)
    last_day = days.day_of(parts.days[1], day, order) if parts.days[1:] else None
    zone = parts.zone or zone
    span = spans.timed_span(day, start, last_day, end, zone, now)
    has_passed = parts.form == "weekday" and span.start_ms <= now_ms
    return spans.weeks_later(span, 1, zone) if has_passed else span


def is_date(parts: Parts) -> bool:
    """Return whether a line has nothing besides its date."""
    return not parts.needed and not any(map(str.isalnum, parts.name))


def find_date(text: str, zone: Zone, now_ms: float) -> Span | None:
    """Return the date that is the whole of a text, unless it needs a preview."""
    parts = find_parts(tidied(text), spans.moment_in(now_ms, zone).date())
    if parts is None or parts.form == "decimal" or any(map(days.weekday_or_month, parts.days)):
        return None
    with suppress(ApiError):
        return span_of(parts, zone, now_ms) if is_date(parts) else None
    return None


def _disguised(word: re.Match[str]) -> str:
    """Keep a name from being read as part of a time: "Team A 10-12", "11-1 Morning shift"."""
    times = clocks.find_times(folded(word.string[: word.start() - 1]))
    follows_time = any(each.end() == word.start() - 1 for each in times)
    is_name = word[0] == "A" or (follows_time and clocks.is_period(folded(word[0])))
    return "_" * len(word[0]) if is_name else word[0]


def _split_zone(text: str) -> tuple[str, Zone | None]:
    """Return a text without the zone that follows its time, and that zone."""
    for found in _ZONE.finditer(text):
        before = text[: found.start()]
        if any(each.end() == len(before) for each in clocks.find_times(folded(before))):
            with suppress(ApiError):
                return before + text[found.end() :], parse_zone(found[1])
    return text, None


def _names(text: str, masked: str) -> list[str]:
    """Return the pieces of a text that are not masked, without the punctuation around them."""
    masked = re.sub(rf"\([{DAY}{_TIME} ,]+\)", lambda each: DAY * len(each[0]), masked)
    gaps = re.finditer(f"[^{DAY}{_TIME}]+", masked)
    pieces = (text[each.start() : each.end()].lstrip(".").strip(_SEPARATORS) for each in gaps)
    return [each for each in pieces if each.strip(".?!\"'")]
