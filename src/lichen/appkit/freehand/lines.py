r"""Reads one typed or pasted line: a day, a time, a name and a number of people, in any order.

Such a line is a date of a poll or a gathering, or a *slot* of a sign-up. A slot with a date is a
*shift*, as in "Bar 9 Jul 10-12 = 2". ``reader.py`` and the circles app use these steps:

1. ``tidied``, ``as_row`` and ``with_range`` clean up a line from a list or a spreadsheet.
2. ``split_count`` takes off the number of people.
3. ``find_parts`` finds the day with ``days.py``, and then the time with ``clocks.py``. What is left
   is the name.
4. ``span_of`` turns the parts into a start and an end.

Patterns match the ``folded`` line, which has the same length, so that positions also hold in the
typed one. What has been found is *masked*: overwritten with ``DAY`` or ``_TIME``. In the patterns,
``[^\W\d]`` is a letter. A *form* is the name of a pattern of ``days.py``, such as "weekday" (Sat),
"numbered" (Sat 16) or "decimal" (16.01).

This module guesses, so the writer should see a preview; ``doubts.py`` has the notices for it. What
it does not read is left to the *released grammar* of ``spans.py``, which commands use, and which
cannot change because scripts rely on it.
"""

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
"""Masks the characters of a time, as ``DAY`` does those of a day."""
_SIGNS = str.maketrans("\u2010\u2012\u2013\u2014\u2212\u060c\u061b\u2019\u00d7", "-----,;'x")
"""Replaces typographic dashes and signs, and the Arabic comma and semicolon, with ASCII."""
_VOWEL_MARKS = "[\u064b-\u0652]"
"""The optional vowel marks of Arabic."""
_SEPARATORS = " ,;:|/-\u2013\u2014\u060c\u061b·"
_BULLET = re.compile(
    r"^(?:(?:[•‣\u2043·\u2219→\u25a0-\u25ff☐-☒✅✓✔➔-➿🔸🔹👉📅📆🗓]\ufe0f?"
    r"|\[[ xX]?\]|\d\ufe0f?\u20e3"
    r"|[-*+>\u2013\u2014](?= )|[-\u2013\u2014](?=[^\W\d])|\(?(?:\d\d?|[a-z])\)(?= )) ?)+"
)
_EMPHASIS = re.compile(r"(?<![\w*])\*+([^*\s][^*]*)\*+")
"""Text between stars, as Markdown and chat programs mark it."""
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
"""The ways to write a number of people: "Bar = 2", "Bar (2)", "2 people, Bar", "2x Bar", "Bar 2x".
"""
_COUNTS_OF_SHIFTS = (
    rf",? \(?\d\d?-{_NUMBER} ?{_PEOPLE}\)?$",
    rf"(?:^| )(?:(?:for|fur|para|pour) )?{_NUMBER} ?{_PEOPLE}(?!\w)",
    rf",{_NUMBER}$",
    rf"^{_NUMBER}(?=,\D| ?[;|])",
    rf"[,;|] ?{_NUMBER}(?= ?[,;|])",
)
"""Further ways, which count only in a line with a date.

Without one, these numbers are part of the name: "Table for 2 people", "Milk 1,5".
"""
_GERMAN_COUNTS = {"zweit": "2", "dritt": "3", "viert": "4", "funft": "5", "sechst": "6"}
_GERMAN_COUNT = re.compile(rf"(?:^|,? )\(?zu ({'|'.join(_GERMAN_COUNTS)})\b\)?")
_ZONE = re.compile(r" \(?((?i:utc|gmt) ?[+-][\d:]+|[A-Z]{3,4}|[A-Z]\w+/[\w/]+)\)?(?=$|[ ,])")
_LEFT_OVER = re.compile(rf"^[\d.]+(?: (?:{spans.TO}|&|or|oder|ou?))?$|\d[:/-]\d|^\+\d")
"""Finds in a name what looks like the rest of a date or a time, as the "9" of "9-11 Jan" does."""
_ALL_DAY = re.compile(
    r"(?i),? \(?(?:all[- ]day|ganzt[aä]gig|todo el d[ií]a|toute la journ[eé]e|o dia todo"
    r"|طوال اليوم)\)?$"
)
_NAME_BESIDE_TIME = re.compile(r"(?<=[a-z] )A(?= (?!las? ))|(?<=[\dhmr] )[A-Z]\w+")
"""The capitalised words that ``_disguised`` examines."""
_AT_ONLY = ("a la", "a las", "الساعة")
"""Between a bare number and a time, these words mean "at"."""
AT_OR_TO = ("a", "as", "ao")
"""These mean "at" in "samedi 16 à 18h", and "to" in "samedi 10 à 12h"."""
_OFFSET = re.compile(r":\d\d -0\d")
"""A time with an offset from UTC, such as "18:00 -05:00", which must not be read as a range."""


class Parts(Hidden, frozen=True):
    """What has been found in a line. The base class keeps the fields out of logs."""

    form: str
    """The name of the pattern in ``days.patterns`` that has matched."""
    days: list[re.Match[str]]
    """The match of the day, or those of the first and the last day of a range."""
    time: re.Match[str] | None
    """A match of ``clocks.find_times``; None for a whole day."""
    name: str
    """The rest of the line, with ", " between its pieces."""
    zone: Zone | None
    """The time zone that the line names after its time, if any."""
    needed: str = ""
    """A number after the time at the end of the line, which may be that of the people needed."""
    period: str = ""
    """A word before the time, such as "Morning". It names a shift that has no other name."""
    typed_date: str = ""
    """The days and the time as they were typed, with capitals and accents."""


def tidied(line: str) -> str:
    """Return a pasted line without its bullet and its emphasis. Cells are joined by commas."""
    bare = _BULLET.sub("", line.replace("\t", " \t").strip())
    cells = filter(None, map(str.strip, bare.split("\t")))
    # The line is cut well beyond the limit, so that one that is too long stays too long.
    text = clean_line(unicodedata.normalize("NFC", ", ".join(cells)), 2 * LINE_CHARACTERS_MAX)
    if text.startswith('"') and text.count('"') > 2:  # quoted cells
        text = re.sub(r'(^|[,;] ?)"([^"]*)"(?=$|[,;])', r"\1\2", text)
    return _EMPHASIS.sub(r"\1", _BULLET.sub("", text)).strip(" ,;|\u060c")


def as_row(line: str) -> str:
    """Return a dated row of a table with ", " between its cells, and any other line unchanged."""
    for separator in "[;|\u061b]", "[,\u060c](?! )":  # "1,5 l milk, 9 Jul" is no row
        cells = [cell.strip() for cell in re.split(separator, line)]
        if len(cells) > 2 and any(map(find_parts, cells)):
            return ", ".join(filter(None, cells))
    return line


def with_range(line: str) -> str:
    """Join a start and an end that stand in two cells: "10:00, 12:00" becomes "10:00 - 12:00"."""
    plain = folded(line)
    pattern = next(
        (candidate for candidate in days.patterns().values() if candidate.search(plain)), None
    )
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
    bases = (unicodedata.normalize("NFKD", character)[0].lower()[0] for character in text)
    return "".join(str(unicodedata.decimal(base, base)) for base in bases).translate(_SIGNS)


def split_count(line: str) -> tuple[str, str]:
    """Return a slot without its number of people, and that number; empty if it has none.

    A number is not taken off if nothing else would be left.
    """
    plain = folded(line).rstrip(".")
    for pattern in (*_COUNTS, *_COUNTS_OF_SHIFTS):
        if match := re.search(pattern, plain):
            rest = _without(line, match)
            if rest and (pattern in _COUNTS or find_parts(rest)):
                return rest, match[1]
    if (match := _GERMAN_COUNT.search(plain)) and (rest := _without(line, match)):
        return rest, _GERMAN_COUNTS[match[1]]
    return line, ""


def _without(line: str, count: re.Match[str]) -> str:
    """Return a line without what ``count`` has matched in its folded form."""
    return (line[: count.start()] + line[count.end() : len(count.string)]).strip(" ,;|:\u060c")


def names_people(text: str) -> bool:
    """Return whether a text has a word for people, as "two helpers" has."""
    return re.search(rf"\b{_PEOPLE}(?:ان|ين)?\b", folded(text)) is not None


def find_parts(line: str, today: dt.date | None = None) -> Parts | None:
    """Return the parts of a line; None unless it has one date, and nothing of another.

    A number after a weekday can be a day, or belong to the time or the name. Where the wording
    leaves that open, as in "samedi 16 à 18h", ``today`` lets the calendar decide: the number is a
    day if the next day with that number is such a weekday.
    """
    text = re.sub(_VOWEL_MARKS, "", line).removeprefix("-").removeprefix("*")
    text, zone = _split_zone(_ALL_DAY.sub("", text))
    plain = folded(_NAME_BESIDE_TIME.sub(_disguised, text))
    if _OFFSET.search(plain) or len(text) > LINE_CHARACTERS_MAX:
        return None
    for form, pattern in days.patterns().items():
        day_matches = list(pattern.finditer(plain))
        if not day_matches or not _is_likeliest(form, day_matches[0], today):
            continue
        masked = _masked(pattern, plain)
        times = clocks.find_times(masked)
        time = times[0] if times else None
        # A second day is allowed only as that of the end: "9 Jul 18:00 - 11 Jul 12:00".
        expected_days = 2 if time and time["last_day"] else 1
        if len(times) > 1 or len(day_matches) != expected_days:
            continue
        needed = ""
        if time:
            count = re.fullmatch(r" (?:- )?(\d\d?)", masked[time.end() :])
            needed = count[1] if count else ""
            rest = "" if count else masked[time.end() :]
            masked = masked[: time.start()] + _TIME * len(time[0]) + rest
        period = text[slice(*time.span("period"))] if time else ""
        names = _names(text, masked)
        # If a piece of a date would end up in the name, this form has misread the line.
        if any(_LEFT_OVER.search(folded(name)) or has_day(name) for name in names):
            continue
        matches = [*day_matches, *times]
        typed_date = text[min(map(re.Match.start, matches)) : max(map(re.Match.end, matches))]
        return Parts(
            form=form,
            days=day_matches,
            time=time,
            name=", ".join(names),
            zone=zone,
            needed=needed,
            period=period,
            typed_date=typed_date,
        )
    return None


def time_after(weekday: re.Match[str]) -> re.Match[str] | None:
    """Return the time that the number after a weekday would begin if it were no day; or None.

    ``weekday`` is a match of the form "numbered" or "weekday".
    """
    position = weekday.start("day") if "day" in weekday.groupdict() else weekday.end() + 1
    times = clocks.find_times(DAY * (position - 1) + weekday.string[position - 1 :])
    return next((time for time in times if time.start("start") == position), None)


def _is_likeliest(form: str, day_match: re.Match[str], today: dt.date | None) -> bool:
    """Return whether a form gives the likeliest reading of the number after a weekday.

    The form "numbered" takes that number for a day. If it is rejected, "weekday" is tried, which
    leaves the number for the time or the name. If that is rejected too, "decimal" gets its turn.
    """
    if form not in ("numbered", "weekday"):
        return True
    if (time := time_after(day_match)) is None:
        if today and form == "numbered" and _may_count(day_match):
            return days.is_on_its_weekday(day_match, today)
        return True
    if form == "weekday":  # "Sa 16.01" is a day, but "Sa 16.30" a time
        decimal = days.patterns()["decimal"].match(day_match.string, day_match.start())
        is_whole_time = decimal is not None and decimal.end() == time.end()
        return not (decimal and is_whole_time and today and days.is_on_its_weekday(decimal, today))
    if not clocks.begins_bare(time):  # "Sat 10 am" has a time
        return False
    to = (time["to"] or "").strip()
    # "Sat the 16 - 18:00" and "sábado 16 a las 18:00" have a day. The Arabic article "في" decides
    # nothing, since it also announces a time.
    has_article = day_match["article"] not in ("", "في ")
    if has_article or (to in _AT_ONLY and time["start"].isdecimal()):
        return True
    # "Sat 16-18" and "sábado 10 a 12" are ranges. For "samedi 16 à 18h", the calendar decides.
    may_be_at = to in (*_AT_ONLY, *AT_OR_TO) and not (to == "a" and time["end"].isdecimal())
    return may_be_at and (today is None or days.is_on_its_weekday(day_match, today))


def _may_count(day_match: re.Match[str]) -> bool:
    """Return whether the number after a weekday may count the next word: "Sat 4 places"."""
    rest = day_match.string[day_match.end() :]
    has_time_next = any(time.start() == 1 for time in clocks.find_times(rest))
    is_bare = not (day_match["article"] or day_match["ordinal"])
    return is_bare and not has_time_next and re.match(r" [^\W\d]", rest) is not None


def _masked(pattern: re.Pattern[str], plain: str) -> str:
    return pattern.sub(lambda match: DAY * len(match[0]), plain)


def has_day(text: str) -> bool:
    """Return whether a text has a day with its month, which cannot be a fraction or an amount."""
    plain = re.sub(r"\b\d\d?-(?=\d\d?\.? [^\W\d])", "", folded(text))  # as in 9-11 Jan
    forms = "iso", "day first", "month first", "dotted"
    return any(days.patterns()[form].search(plain) for form in forms)


def span_of(
    parts: Parts, zone: Zone, now_ms: float, order: days.Order = "", *, ignores_unit: bool = False
) -> Span:
    """Return the start and end, or the whole day, that some parts name. Raises ApiError.

    ``order`` says whether 3/4 has the day or the month first. For ``ignores_unit``, see
    ``clocks.clocks_of``.
    """
    # "mar. 13" may be March or a Tuesday.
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
    # "Friday 10:00", typed on a Friday afternoon, is in the next week.
    has_passed = parts.form == "weekday" and span.start_ms <= now_ms
    return spans.weeks_later(span, 1, zone) if has_passed else span


def is_date(parts: Parts) -> bool:
    """Return whether a line has nothing besides its date: no name, and no number of people."""
    return not parts.needed and not any(map(str.isalnum, parts.name))


def find_date(text: str, zone: Zone, now_ms: float) -> Span | None:
    """Return the date that is the whole of a text, for callers that show no preview.

    Returns None for any other text, and for a date that needs a preview: 3.4 may be a time or an
    amount, 3/4 may have the day or the month first, and "mar. 13" may name a weekday or a month.
    """
    parts = find_parts(tidied(text), spans.moment_in(now_ms, zone).date())
    if parts is None or parts.form == "decimal" or any(map(days.weekday_or_month, parts.days)):
        return None
    with suppress(ApiError):
        return span_of(parts, zone, now_ms) if is_date(parts) else None
    return None


def _disguised(word: re.Match[str]) -> str:
    """Return underscores for a word that is a name, but would be read as part of a time.

    That is the "A" of "Team A 10-12", which is "at" in other languages, and the "Morning" of "11-1
    Morning shift". Any other word is returned unchanged.
    """
    times = clocks.find_times(folded(word.string[: word.start() - 1]))
    follows_time = any(time.end() == word.start() - 1 for time in times)
    is_name = word[0] == "A" or (follows_time and clocks.is_period(folded(word[0])))
    return "_" * len(word[0]) if is_name else word[0]


def _split_zone(text: str) -> tuple[str, Zone | None]:
    """Return a text without the zone that follows its time, and that zone."""
    for match in _ZONE.finditer(text):
        before = text[: match.start()]
        if any(time.end() == len(before) for time in clocks.find_times(folded(before))):
            with suppress(ApiError):
                return before + text[match.end() :], parse_zone(match[1])
    return text, None


def _names(text: str, masked: str) -> list[str]:
    """Return the pieces of a text that are not masked, without the punctuation around them."""
    # Brackets that hold only the date are masked with it.
    masked = re.sub(rf"\([{DAY}{_TIME} ,]+\)", lambda match: DAY * len(match[0]), masked)
    gaps = re.finditer(f"[^{DAY}{_TIME}]+", masked)
    pieces = (text[gap.start() : gap.end()].lstrip(".").strip(_SEPARATORS) for gap in gaps)
    return [piece for piece in pieces if piece.strip(".?!\"'")]
