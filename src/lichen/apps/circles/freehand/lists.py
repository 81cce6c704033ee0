"""Reads a typed or pasted list of the dates of a date poll, or of the slots of a sign-up.

A *slot* is something to sign up for, with the number of people that it needs. It is a *shift* if it
has a date, and a *job* if not. A sign-up has shifts only if every line has a date.

There are two ways to read a line. The *released grammar* (``input``, ``dates``, ``shifts``) is that
of commands and methods, and cannot change because scripts rely on it. The *freehand* one
(``appkit.freehand``) takes the parts of a line in any order and in several languages, and guesses.

- The web forms call ``read_dates`` and ``read_slots``, which read freehand. They return options in
  the released grammar, and a *notice* for each guess, which the writer checks in a preview.
- Commands and methods call ``doubts``, which changes no reading, but names the lines that the
  two ways read differently.

``appkit.freehand`` finds the ``Parts`` of one line; this module adds what only a whole list shows:
a heading, numbering, columns, and whether 3/4 has the day first. ``Parts.form`` names how the day
is written: "slashed" (3/4), "weekday" (Sat), "numbered" (Sat 16), "near" (tomorrow), "decimal"
(16.01), and others. ``lines.folded`` gives lower case without accents, at the same length.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import assert_never

from msgspec.structs import replace

from lichen.appkit.freehand import clocks, days, doubts, lines, reader
from lichen.appkit.freehand.days import Order
from lichen.appkit.freehand.lines import Parts
from lichen.apps.circles import dates, shifts
from lichen.apps.circles.content import OPTIONS_MAX
from lichen.apps.circles.input import (
    check_coming,
    coming_shift,
    parse_dates,
    parse_line,
    parse_slot,
    wrong_count,
)
from lichen.apps.circles.kinds import Kind
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Zone
from lichen.words import N_

_LIKE_COUNT = re.compile(r"(?:^|, | (?=\())\(?(?P<words>(?P<number>\d{1,3}) [^\W\d]{3,})\)?(?=$|,)")
"""A number and one word, apart from the rest of a shift's name: "4 vagas"."""
_JOB_WITH_COUNT = re.compile(r"(\D.*?)(?<! for)[ ,:(-]+(\d{1,3}) [^\W\d]{3,}\)?")
"""A job that ends in a number and one word, "Bar, 4 vagas", but not "Table for 2 people"."""
_LIKE_DAY = re.compile(r"\d/\d\d?/\d|\b(?:1[3-9]|[23]\d)[./](?:0?[1-9]|1[0-2])\b(?! [^\W\d])")
"""Digits that are probably a day: "3/4/27", or a day from 13 on as in "16.1" or "16/1".

The second form does not count before a word.
"""
_HEADING = re.compile(r"\D+:|(?=.*[,;|])\D*\b(?:date|datum|fecha|data|التاريخ)\b\D*")
"""A line without digits that ends in a colon, or that has several cells and a word for "date"."""


class Reading(Hidden, frozen=True):
    """Options in the released grammar, and what their writer should check.

    The base class, here and in ``Reader``, keeps the fields out of logs and tracebacks.
    """

    options: list[str]
    notices: list[str]


class Reader(Hidden, frozen=True):
    """Reads the lines of a date poll or a sign-up."""

    zone: Zone
    now_ms: float
    order: Order = ""
    """Whether the writer's region has the day or the month first in 3/4; empty if unknown.

    It applies unless the list shows another order.
    """
    is_weekly: bool = False
    """The shifts repeat for several weeks. A weekday alone is then a date: its next occurrence."""

    def read_dates(self, typed: Sequence[str]) -> Reading:
        """Return the options of a date poll. Raises ApiError."""
        texts = [text for line in _list_entries(typed) for text in _dates_in(line)]
        all_parts = [reader.date_parts(text, self.zone, self.now_ms) for text in texts]
        order, notices = self._order_in(all_parts)
        unread = [text for text, parts in zip(texts, all_parts, strict=True) if not parts]
        hint = N_("Write one date in each line: a day with its month, and a time like 15:00.")
        # This raises only if the released grammar cannot read such a line either.
        reader.refuse_unread(unread, self.zone, self.now_ms, hint)
        options = []
        for text, parts in zip(texts, all_parts, strict=True):
            # The line is left to the released grammar, with a lone time such as "7pm" in 24 hours.
            if parts is None:
                options.append(reader.time_in_24_hours(text))
                continue
            options.append(dates.encode_span(self._span(text, parts, order), self.zone))
            notices += doubts.about_date(text, parts, self.zone, self.now_ms, order)
        return Reading(options, notices)

    def read_slots(self, typed: Sequence[str], *, needs_dates: bool = False) -> Reading:
        """Return shifts if every line has a date, and else the lines as jobs. Raises ApiError.

        ``needs_dates`` is for lines that are added to existing shifts, and so cannot be jobs.
        """
        entries = _list_entries(typed)
        slots = [*map(_split_slot, entries)]
        all_parts = [self._shift_parts(text) for text, _needed in slots]
        order, notices = self._order_in(all_parts)
        options = []
        undated = []
        guessed_counts = []
        is_last_cell_a_count = _may_end_with_count(typed)
        for entry, (text, needed), parts in zip(entries, slots, all_parts, strict=True):
            if (shift := self._shift(text, parts, order)) is None:
                undated.append(text)
                continue
            if parts:
                notices += doubts.about_date(entry, parts, self.zone, self.now_ms, order)
            shift, guesses = _with_count(entry, shift, needed, parts.needed if parts else "")
            notices += guesses
            if needed and not _is_surely_count(entry, needed, ends_with_count=is_last_cell_a_count):
                guessed_counts.append(_count_notice(entry, needed))
            if not _is_exact(entry):
                notices += doubts.about_name(entry, shift.name, shift.span, self.zone)
            options.append(f"{shifts.label_of(shift, self.zone)} = {shift.needed}")
        if not undated:
            # The rows of a table are alike, so one notice about a guessed number is enough.
            return Reading(options, [*notices, *guessed_counts[:1]])
        if self.is_weekly or needs_dates:
            # Parsing these options refuses the first line without a date, and names it.
            return Reading([*options, *undated], [])
        # All lines become jobs. If some had dates, or look as if they had, one notice says why.
        doubtful = undated if options else filter(_looks_dated, undated)
        notices = [*map(_undated_notice, doubtful)][:1]
        return Reading(jobs_in(typed), notices or [*filter(None, map(_count_doubt, entries))])

    def doubts(self, kind: Kind, typed: Sequence[str]) -> list[str]:
        """Return a notice for each line that the released grammar may misread."""
        notices: list[str] = []
        with suppress(ApiError):  # the caller refuses such a list
            texts = [*filter(None, map(parse_line, typed[:OPTIONS_MAX]))]
            match kind:
                case Kind.DATE:
                    notices += (notice for text in texts for notice in self._date_doubts(text))
                case Kind.SIGN_UP:
                    notices += self._slot_doubts(texts)
                case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.TASK:
                    pass
                case _:
                    assert_never(kind)
        return notices

    def _date_doubts(self, text: str) -> list[str]:
        """Return the notices for one date that the released grammar reads; none if it refuses it.

        If the freehand reading differs, the notice names both. If they agree, its guesses are
        named.
        """
        with suppress(ApiError):
            (released,) = parse_dates([text], self.zone, self.now_ms)
            try:
                reading = self.read_dates([text])
            except ApiError as refusal:
                return [refusal.message]
            (freehand,) = parse_dates(reading.options, self.zone, self.now_ms)
            if freehand == released:
                return reading.notices
            read, other = (dates.encode_span(span, self.zone) for span in (released, freehand))
            return [doubts.read_otherwise(text, read, other)]
        return []

    def _slot_doubts(self, texts: Sequence[str]) -> Iterator[str]:
        """Yield a notice for each slot that loses its date, or that freehand reads otherwise."""
        slots = [*map(parse_slot, texts)]
        released_shifts = [self._shift(name, None, "") for name, _needed in slots]
        for text, shift, (name, needed) in zip(texts, released_shifts, slots, strict=True):
            is_undated = not shift and (any(released_shifts) or _looks_dated(name))
            if is_undated:
                yield _undated_notice(text)
            try:
                reading = self.read_slots([text])
            except ApiError as refusal:
                if shift:  # otherwise the slot is read as a job, which keeps its text
                    yield refusal.message
                continue
            read = f"{shifts.label_of(shift, self.zone) if shift else name} = {needed}"
            others = [option for option in reading.options if option not in (read, text)]
            yield from (doubts.read_otherwise(text, read, other) for other in others)
            if not (others or is_undated):
                yield from reading.notices

    def _span(self, text: str, parts: Parts, order: Order) -> dates.Span:
        """Return the date of a line. Raises ApiError if it has passed, or is too far away."""
        span = lines.span_of(parts, self.zone, self.now_ms, order)
        # Today's weekday would begin in the past, so weekly shifts start next week.
        if self.is_weekly and parts.form == "weekday" and span.start_ms <= self.now_ms:
            span = dates.weeks_later(span, 1, self.zone)
        check_coming(text, span, self.zone, self.now_ms)
        return span

    def _shift(self, text: str, parts: Parts | None, order: Order) -> shifts.Shift | None:
        """Return the shift of a slot, or None if it is a job. Raises ApiError for a wrong date.

        Without ``parts``, the released grammar reads the text.
        """
        if parts is None:
            return coming_shift(text, self.zone, self.now_ms, is_weekly=self.is_weekly)
        try:
            span = self._span(text, parts, order)
        except ApiError:
            # Without a time, a wrong date may be part of a name. But "mar. 13" is refused, since it
            # may be a Tuesday or March.
            if parts.time or any(map(days.weekday_or_month, parts.days)):
                raise
            return None
        return shifts.Shift(parts.name or parts.period, span)

    def _shift_parts(self, text: str) -> Parts | None:
        """Return the parts of a slot that has a date, or None to leave it to the released grammar.

        That is so for an exact date, and for what may be no date: any "Saturday", or "1/2 cake".
        """
        today = dates.moment_in(self.now_ms, self.zone).date()
        parts = None if reader.EXACT.search(text) else lines.find_parts(text, today)
        if parts is None or parts.form == "weekday":
            return parts if self.is_weekly else None
        if parts.time or lines.has_day(text):
            return parts
        day = parts.days[0]
        if parts.form == "numbered":  # "Do 3 loads" is a job
            return parts if day.end() == len(day.string) else None
        if parts.form != "slashed":
            return None
        is_before_word = re.match(r" [^\W\d]", day.string[day.end() :])
        # Numbers that can be a date in only one order, such as 13/4, are not taken for a fraction.
        is_fraction = is_before_word and not days.order_of(day)
        return None if is_fraction and not (day["year"] or day["weekday"]) else parts

    def _order_in(self, all_parts: Sequence[Parts | None]) -> tuple[Order, list[str]]:
        """Return the order of dates like 3/4, with a notice if it is not the region's.

        A date such as 3/15 exists in only one order, and so decides for the whole list. Raises
        ApiError if such dates disagree while another date depends on them.
        """
        slashed = (
            day for parts in all_parts if parts and parts.form == "slashed" for day in parts.days
        )
        examples = {days.order_of(day): f"{day['first']}/{day['second']}" for day in slashed}
        has_ambiguous_date = examples.pop("", None) is not None
        if not has_ambiguous_date or {*examples} <= {self.order}:
            return self.order, []
        if len(examples) > 1:
            message = N_(
                "“{day}” has the day first, but “{month}” the month.",
                day=examples["day"],
                month=examples["month"],
            )
            raise ApiError("usage", message, N_("Write all dates in one order."))
        ((order, text),) = examples.items()
        if order == "day":
            return order, [N_("All dates are read with the day first, like “{text}”.", text=text)]
        return order, [N_("All dates are read with the month first, like “{text}”.", text=text)]


def jobs_in(typed: Sequence[str]) -> list[str]:
    """Return slots whose texts stay as typed, apart from bullets and numbers of people."""
    return [
        f"{text} = {needed or 1}" for text, needed in map(lines.split_count, _list_entries(typed))
    ]


def _list_entries(typed: Sequence[str]) -> list[str]:
    """Return the lines of a list without its heading, bullets or numbers. Raises ApiError.

    The list is numbered if its lines count up from 1, and no number belongs to a date as in
    "1. May". Otherwise each line is judged by itself.
    """
    entries = [*filter(None, map(lines.tidied, typed))]
    if len(entries) > 2 * OPTIONS_MAX:  # some may repeat
        raise wrong_count(1, OPTIONS_MAX)
    if _has_heading(entries):
        del entries[0]
    bulleted = {lines.tidied(line) for line in typed if lines.has_bullet(line)}
    unbulleted = [entry for entry in entries if entry not in bulleted] or entries
    without_numbers = {}
    for number, entry in enumerate(unbulleted, 1):
        position = entries.index(entry) + 1  # the numbers may count the lines with bullets, or not
        numbering = re.match(rf"(?:{number}|{position})(?:\.-?|-| -),? ", lines.folded(entry))
        rest = entry[numbering.end() :] if numbering else ""
        if not rest or _starts_with_day(entry, rest):
            return [_without_number(line, index) for index, line in enumerate(entries, 1)]
        without_numbers[entry] = rest
    return [without_numbers.get(entry, entry) for entry in entries]


def _has_heading(entries: Sequence[str]) -> bool:
    """Return whether the first line is a heading. In "Cake:" and "Salad:", both are jobs."""
    if len(entries) < 2 or not _HEADING.fullmatch(lines.folded(entries[0])):
        return False
    has_colon = [entry.endswith(":") for entry in entries]
    return (has_colon[0] and not any(has_colon[1:])) or all(map(_looks_dated, entries[1:]))


def _without_number(entry: str, position: int) -> str:
    """Drop the number before a whole date, in a list of which only some lines are numbered.

    ``position`` is that of the line, from 1. A higher number cannot be the list's numbering.
    """
    numbered = re.fullmatch(r"(\d\d?)\. (\w.*)", entry)
    if numbered is None or int(numbered[1]) > position or _starts_with_day(entry, numbered[2]):
        return entry
    parts = lines.find_parts(lines.split_count(numbered[2])[0])
    return numbered[2] if parts and parts.days[0].start() == 0 else entry


def _starts_with_day(entry: str, rest: str) -> bool:
    """Return whether the number before the rest of a line belongs to its date."""
    parts = lines.find_parts(entry)
    if parts is None or parts.days[0].start() > 0:
        return False
    # If that reading leaves text over, and the rest has a date by itself, the number is the list's.
    return not (parts.name and lines.find_parts(rest))


def _is_exact(slot: str) -> bool:
    """Return whether a slot is written as Lichen writes it, so that its name is surely one."""
    label, sign, _needed = slot.rpartition(" = ")
    return bool(sign and reader.EXACT.search(label))


def _split_slot(line: str) -> tuple[str, str]:
    """Return a line or a table row without its number of people, and that number or ""."""
    return lines.split_count(line if _is_exact(line) else lines.with_range(lines.as_row(line)))


def _with_count(
    text: str, shift: shifts.Shift, stated: str, after_time: str
) -> tuple[shifts.Shift, list[str]]:
    """Return a shift with its number of people, and a notice if that is a guess.

    The first of these counts:

    - ``stated``, a number that is marked as one, such as "= 2", or has a cell of its own;
    - ``after_time``, a bare number after the time. With two digits it may be the minutes: 18h 30;
    - a number with one word in the shift's name, such as "4 vagas".
    """
    if stated:
        name = ", ".join(filter(None, [shift.name, after_time]))
        return replace(shift, name=name, needed=int(stated)), []
    if after_time:
        notices = [_count_notice(text, after_time)] if len(after_time) > 1 else []
        return replace(shift, needed=int(after_time)), notices
    count_in_name = _LIKE_COUNT.search(shift.name)
    # In "3 cakes, 9 Jul" the number begins the line, and is part of the name.
    if count_in_name is None or text.startswith(count_in_name["words"]):
        return shift, []
    start, end = count_in_name.span()
    name = (shift.name[:start] + shift.name[end:]).removeprefix(", ")
    name = name or count_in_name["words"].split()[1]  # "9 Jul, 3 cakes" keeps its only name
    notice = _count_notice(text, count_in_name["words"])
    return replace(shift, name=name, needed=int(count_in_name["number"])), [notice]


def _may_end_with_count(typed: Sequence[str]) -> bool:
    """Return whether a table has no heading, or one whose last column is about people."""
    first = next(filter(None, map(lines.tidied, typed)), "")
    is_heading = _HEADING.fullmatch(lines.folded(first)) and not _looks_dated(first)
    return not is_heading or lines.names_people(re.split("[,;|]", first)[-1])


def _is_surely_count(row: str, number: str, *, ends_with_count: bool) -> bool:
    """Return whether the number that was taken from a row needs no notice.

    It needs one if it ends a range, as in "2-3 people". It also does if it is a cell by itself,
    which may be a room or a week, unless it is the last cell and ``ends_with_count`` says that this
    column can be trusted.
    """
    plain = lines.folded(row)
    if re.search(rf"\d-{number} ?[^\W\d]+\)?$", plain) and lines.names_people(plain):
        return False
    cells = [cell.strip() for cell in re.split("[,;|]", plain)]
    return number not in cells or (ends_with_count and cells[-1] == number)


def _count_notice(text: str, part: str) -> str:
    return N_("In “{text}”, “{part}” is read as the number of people.", text=text, part=part)


def _count_doubt(job: str) -> str:
    """Return a notice for a job that ends like "4 vagas", which may as well be "2 litres".

    Such a job keeps its text, and needs one person. The result is empty for any other job.
    """
    match = None if lines.split_count(job)[1] else _JOB_WITH_COUNT.fullmatch(job)
    return doubts.read_otherwise(job, f"{job} = 1", f"{match[1]} = {match[2]}") if match else ""


def _dates_in(line: str) -> list[str]:
    """Split a line at commas and at words for "or", if each piece is a date by itself.

    A weekday, "tomorrow" or "16.30" is not enough, since it may be part of one date: "Sat, 9 Jul".
    """
    pieces = re.split("[,;\u060c] ?| (?:or|oder|ou?|أو) ", line)
    all_parts = map(lines.find_parts, pieces)
    is_list = all(parts and parts.form not in ("weekday", "near", "decimal") for parts in all_parts)
    return pieces if is_list else [line]


def _looks_dated(text: str) -> bool:
    """Return whether a text has a day in digits or a time of day, even if it cannot be read."""
    plain = lines.folded(text)
    parts = lines.find_parts(lines.split_count(text)[0])
    has_time = any(re.search(r"\d", time[0]) for time in clocks.find_times(plain))
    has_numbers = re.search(r"\d.* \d[\d:.]* ?(?:- ?\d|:\d\d|[ap]m\b)", plain)
    has_parts = parts and (parts.time or parts.form == "numbered")
    return bool(
        lines.has_day(text) or has_time or has_numbers or has_parts or _LIKE_DAY.search(plain)
    )


def _undated_notice(text: str) -> str:
    return N_("“{text}” has no clear date, so this is a list of jobs without dates.", text=text)
