r"""Notices about what was guessed in a typed date or shift, and about what was left unused.

``lines.py`` reads a line into ``Parts``, and guesses where a text has two meanings. A *notice* is a
sentence that tells the writer of such a guess, in the preview of a form or beside the result of a
command. It changes no reading. The rule is that every typed number is used or reported.

``Parts.form`` says how the day is written: "weekday" (Sat), "numbered" (Sat 16), "near" (tomorrow),
or another form of ``days.py``. ``Parts.days`` and ``Parts.time`` are matches in the line in lower
case; the time has the groups ``start``, ``to`` and ``end``. In the patterns here, ``[^\W\d]`` is a
letter.
"""

import datetime as dt
import re
from collections.abc import Iterator
from contextlib import suppress

from lichen.appkit import spans
from lichen.appkit.freehand import clocks, days, lines
from lichen.appkit.freehand.lines import Parts
from lichen.appkit.spans import NOON, Span
from lichen.sdk import ApiError, Zone
from lichen.words import N_

_HALF_DAY_MS = NOON * spans.MINUTE_MS


def about_date(
    text: str, parts: Parts, zone: Zone, now_ms: float, order: days.Order
) -> Iterator[str]:
    """Yield a notice for each part of a date that may be meant otherwise. Raises ApiError.

    ``parts`` were found in ``text``. ``order`` says whether 3/4 has the day or the month first.
    """
    today = spans.moment_in(now_ms, zone).date()
    span = lines.span_of(parts, zone, now_ms, order)
    if number := _guessed_day(parts):
        yield N_("In “{text}”, {number} is read as the day of the month.", text=text, number=number)
    if number := _guessed_time(parts, today):
        yield N_("In “{text}”, {number} is read as part of the time.", text=text, number=number)
    if parts.time and clocks.may_be_two(parts.time):
        yield N_("The times in “{text}” are read as a start and an end.", text=text)
    reading = spans.encode_span(span, zone)
    if word := next(filter(None, map(days.weekday_or_month, parts.days)), ""):
        yield N_(
            "In “{text}”, “{word}” is read as a month. If it is a weekday, add the month.",
            text=text,
            word=word,
        )
    # At most one other reading is offered, and none that is itself invalid.
    with suppress(ApiError):
        # "2-4 Uhr" is read as at night, but would be in the afternoon without its unit.
        without_unit = lines.span_of(parts, zone, now_ms, order, ignores_unit=True)
        if without_unit != span:
            yield read_otherwise(text, reading, spans.encode_span(without_unit, zone))
        elif until_noon := _until_noon(parts, span):
            yield read_otherwise(text, reading, spans.encode_span(until_noon, zone))
        elif _may_be_next_day(parts):
            yield read_otherwise(text, reading, spans.encode_span(_a_day_later(span), zone))
        elif _may_be_evening(parts):
            yield read_otherwise(text, reading, spans.encode_span(_half_a_day_later(span), zone))


def about_name(text: str, name: str, span: Span, zone: Zone) -> Iterator[str]:
    """Yield notices if a shift's name has a number or a word for people, or a wrong weekday.

    ``name`` is what is left of the line ``text`` without its date, which is ``span``.
    """
    day = spans.moment_in(span.start_ms, zone).date()
    if days.weekdays_in(lines.folded(name)) - {day.weekday()}:
        yield N_("The weekday in “{text}” is not that of {day}.", text=text, day=day)
    pieces = name.split(", ")
    if unused := [
        piece for piece in pieces if re.search(r"\d", piece) or lines.names_people(piece)
    ]:
        yield N_(
            "In “{text}”, “{part}” is read as a name, not as a time or a number of people.",
            text=text,
            part=", ".join(unused),
        )


def read_otherwise(text: str, reading: str, other: str) -> str:
    """Return the notice for a text that has a second reading."""
    return N_(
        "“{text}” is read as “{read}”. If you mean “{other}”, write that.",
        text=text,
        read=reading,
        other=other,
    )


def _guessed_day(parts: Parts) -> str:
    """Return the number in "Sat 16" if it may be wrong to read it as a day alone; else "".

    It may be an hour instead, or the next word may be a month that was not recognised.
    """
    if parts.form != "numbered":
        return ""
    day = parts.days[0]
    is_followed_by_time = parts.time and not day.string[day.end() : parts.time.start()].strip(" ,-")
    has_next_word = re.match(r" [^\W\d]", day.string[day.end() :]) and not is_followed_by_time
    time_from_number = lines.time_after(day)
    # In "samedi 16 à 18h" the number may begin a range, and in "Sat 16" be the only time.
    may_be_hour = _may_be_range(time_from_number) if time_from_number else not parts.time
    is_bare = not (day["article"] or day["ordinal"]) and int(day["day"]) <= 24
    return day["day"] if has_next_word or (is_bare and may_be_hour) else ""


def _may_be_range(time: re.Match[str]) -> bool:
    """Return whether a time that begins with a day's number is a plausible reading too."""
    return (time["to"] or "").strip() in lines.AT_OR_TO or not time["start"].isdecimal()


def _guessed_time(parts: Parts, today: dt.date) -> str:
    """Return a number of the time that may be a day, or belong to the next word; else ""."""
    time = parts.time
    if time is None:
        return ""
    minutes = re.search(r" (?:h|uhr) (\d\d)$", time[0])  # 18 Uhr 12 Plätze
    if minutes and re.match(r" [^\W\d]", time.string[time.end() :]):
        return minutes[1]
    day = parts.days[0]
    # The time's number can be a day only if it directly follows a day that has no number.
    if parts.form not in ("weekday", "near") or time.start("start") != day.end() + 1:
        return ""
    if re.fullmatch(r"\d\d?\.(?:0[1-9]|1[0-2])", time[0]):  # "Sa 17.01" may be 17 January
        return time[0]
    if not clocks.begins_bare(time):
        return ""
    number = time["start"].split()[0]
    named_day = days.day_of(day, today, "")
    numbered_day = days.next_numbered(int(number), today)
    fits_calendar = numbered_day == named_day or (
        parts.form == "weekday" and numbered_day and numbered_day.weekday() == named_day.weekday()
    )
    if time["to"] == "-":  # "Sat 9-11" is a range, unless 11 is the month
        fits_calendar = (
            fits_calendar and numbered_day and time["end"].lstrip("0") == str(numbered_day.month)
        )
    # The "à" of "samedi 10 à 12h" was read as "to", but can mean "at".
    may_be_at = parts.form == "weekday" and (time["to"] or "").strip() in lines.AT_OR_TO
    return number if fits_calendar or may_be_at else ""


def _until_noon(parts: Parts, span: Span) -> Span | None:
    """Return 09:00-12:00 for "9-12am", which many mean although it ends at midnight; else None."""
    time = parts.time
    if not (time and span.end_ms and re.fullmatch(r"12(?::00)? ?a\.? ?m\.?", time["end"] or "")):
        return None
    # A start that is plainly in the afternoon or evening does end at midnight.
    if re.search(r"p\.? ?m|^1[2-9]|^2\d", time["start"]):
        return None
    # "9-12am" was read as starting at 21:00, so both times move. "9am-12am" keeps its start.
    is_long = span.end_ms - span.start_ms > _HALF_DAY_MS
    return Span(span.start_ms - (0 if is_long else _HALF_DAY_MS), span.end_ms - _HALF_DAY_MS)


def _may_be_evening(parts: Parts) -> bool:
    """Return whether only the name says that a shift is late, as in "Evening bar 7-9"."""
    if parts.time is None or not clocks.names_evening(lines.folded(parts.name)):
        return False
    start, _end = clocks.clocks_of(parts.time)
    # A leading zero, "am" or "pm" says that the writer has chosen the half of the day.
    is_stated = start.has_half or re.search(r"^0|[ap]\.? ?m\.?$", parts.time[0])
    return start.minutes < NOON and not is_stated


def _may_be_next_day(parts: Parts) -> bool:
    """Return whether a time lies in the night after its day, as in "Friday night at 1"."""
    if parts.time is None or not clocks.names_night(parts.time[0]):
        return False
    return clocks.clocks_of(parts.time)[0].minutes < spans.DAWN


def _a_day_later(span: Span) -> Span:
    return _half_a_day_later(_half_a_day_later(span))


def _half_a_day_later(span: Span) -> Span:
    return Span(span.start_ms + _HALF_DAY_MS, span.end_ms and span.end_ms + _HALF_DAY_MS)
