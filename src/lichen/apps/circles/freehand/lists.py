"""Reads a list of dates or slots for a preview, and names what is doubtful without one."""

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
_LIKE_DAY = re.compile(r"\d/\d\d?/\d|\b(?:1[3-9]|[23]\d)[./](?:0?[1-9]|1[0-2])\b(?! [^\W\d])")
_HEADING = re.compile(r"\D+:|(?=.*[,;|])\D*\b(?:date|datum|fecha|data|التاريخ)\b\D*")


class Reading(Hidden, frozen=True):
    """Options in the released grammar, and what their writer should check."""

    options: list[str]
    notices: list[str]


class Reader(Hidden, frozen=True):
    """Reads the lines of a date poll or a sign-up."""

    zone: Zone
    now_ms: float
    order: Order = ""
    """That of the writer's region. It applies unless the list shows another."""
    is_weekly: bool = False

    def read_dates(self, typed: Sequence[str]) -> Reading:
        """Return the options of a date poll. Raises ApiError."""
        texts = [each for line in _items(typed) for each in _dates_in(line)]
        found = [reader.date_parts(each, self.zone, self.now_ms) for each in texts]
        order, notices = self._order_in(found)
        unread = [text for text, parts in zip(texts, found, strict=True) if not parts]
        hint = N_("Write one date in each line: a day with its month, and a time like 15:00.")
        reader.refuse_unread(unread, self.zone, self.now_ms, hint)
        options = []
        for text, parts in zip(texts, found, strict=True):
            if parts is None:
                options.append(reader.by_day(text))
                continue
            options.append(dates.encode_span(self._span(text, parts, order), self.zone))
            notices += doubts.about_date(text, parts, self.zone, self.now_ms, order)
        return Reading(options, notices)

    def read_slots(self, typed: Sequence[str], *, needs_dates: bool = False) -> Reading:
        """Return shifts if every line has a date, and else the lines as jobs. Raises ApiError."""
        items = _items(typed)
        slots = [*map(_slot_in, items)]
        found = [self._shift_parts(text) for text, _needed in slots]
        order, notices = self._order_in(found)
        options = []
        undated = []
        guessed_counts = []
        is_last_cell_a_count = _may_end_with_count(typed)
        for item, (text, needed), parts in zip(items, slots, found, strict=True):
            if (shift := self._shift(text, parts, order)) is None:
                undated.append(text)
                continue
            if parts:
                notices += doubts.about_date(item, parts, self.zone, self.now_ms, order)
            shift, guesses = _with_count(item, shift, needed, parts.needed if parts else "")
            notices += guesses
            if needed and not _is_surely_count(item, needed, ends_with_count=is_last_cell_a_count):
                guessed_counts.append(_as_count(item, needed))
            if not _is_exact(item):
                notices += doubts.about_name(item, shift.name, shift.span, self.zone)
            options.append(f"{shifts.label_of(shift, self.zone)} = {shift.needed}")
        if not undated:
            return Reading(options, [*notices, *guessed_counts[:1]])  # all rows are alike
        if self.is_weekly or needs_dates:  # the first line without a date is refused
            return Reading([*options, *undated], [])
        doubtful = undated if options else filter(_looks_dated, undated)
        notices = [*map(_undated, doubtful)][:1]
        return Reading(jobs_in(typed), notices or [*filter(None, map(_count_doubt, items))])

    def doubts(self, kind: Kind, typed: Sequence[str]) -> list[str]:
        """Return a notice for each line that the released grammar may misread."""
        notices: list[str] = []
        with suppress(ApiError):  # the caller refuses such a list
            texts = [*filter(None, map(parse_line, typed[:OPTIONS_MAX]))]
            match kind:
                case Kind.DATE:
                    notices += (each for text in texts for each in self._date_doubts(text))
                case Kind.SIGN_UP:
                    notices += self._slot_doubts(texts)
                case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.TASK:
                    pass
                case _:
                    assert_never(kind)
        return notices

    def _date_doubts(self, text: str) -> list[str]:
        """Name another reading than the released one, or else the guesses of both."""
        with suppress(ApiError):
            (span,) = parse_dates([text], self.zone, self.now_ms)
            try:
                reading = self.read_dates([text])
            except ApiError as refusal:
                return [refusal.message]
            (meant,) = parse_dates(reading.options, self.zone, self.now_ms)
            if meant == span:
                return reading.notices
            read, other = (dates.encode_span(each, self.zone) for each in (span, meant))
            return [doubts.read_otherwise(text, read, other)]
        return []

    def _slot_doubts(self, texts: Sequence[str]) -> Iterator[str]:
        slots = [*map(parse_slot, texts)]
        found = [self._shift(name, None, "") for name, _needed in slots]
        for text, shift, (name, needed) in zip(texts, found, slots, strict=True):
            is_undated = not shift and (any(found) or _looks_dated(name))
            if is_undated:
                yield _undated(text)
            try:
                reading = self.read_slots([text])
            except ApiError as refusal:
                yield from [refusal.message] if shift else []
                continue
            read = f"{shifts.label_of(shift, self.zone) if shift else name} = {needed}"
            others = [each for each in reading.options if each not in (read, text)]
            yield from (doubts.read_otherwise(text, read, each) for each in others)
            if not (others or is_undated):
                yield from reading.notices

    def _span(self, text: str, parts: Parts, order: Order) -> dates.Span:
        span = lines.span_of(parts, self.zone, self.now_ms, order)
        if self.is_weekly and parts.form == "weekday" and span.start_ms <= self.now_ms:
            span = dates.weeks_later(span, 1, self.zone)
        check_coming(text, span, self.zone, self.now_ms)
        return span

    def _shift(self, text: str, parts: Parts | None, order: Order) -> shifts.Shift | None:
        """Return the shift of a slot, or None. Without a time, a wrong date may be a name."""
        if parts is None:
            return coming_shift(text, self.zone, self.now_ms, is_weekly=self.is_weekly)
        try:
            span = self._span(text, parts, order)
        except ApiError:
            if parts.time or any(map(days.weekday_or_month, parts.days)):
                raise
            return None
        return shifts.Shift(parts.name or parts.period, span)

    def _shift_parts(self, text: str) -> Parts | None:
        """Return the parts of a slot, unless its day may be any Saturday, or "1/2 cake"."""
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
        is_fraction = re.match(r" [^\W\d]", day.string[day.end() :]) and not days.order_of(day)
        return None if is_fraction and not (day["year"] or day["weekday"]) else parts

    def _order_in(self, found: Sequence[Parts | None]) -> tuple[Order, list[str]]:
        """Return the one order of a list's dates, with a notice if it is not the region's."""
        slashed = (day for each in found if each and each.form == "slashed" for day in each.days)
        shown = {days.order_of(day): f"{day['first']}/{day['second']}" for day in slashed}
        if shown.pop("", None) is None or {*shown} <= {self.order}:
            return self.order, []
        if len(shown) > 1:
            words = N_(
                "“{day}” has the day first, but “{month}” the month.",
                day=shown["day"],
                month=shown["month"],
            )
            raise ApiError("usage", words, N_("Write all dates in one order."))
        ((order, text),) = shown.items()
        if order == "day":
            return order, [N_("All dates are read with the day first, like “{text}”.", text=text)]
        return order, [N_("All dates are read with the month first, like “{text}”.", text=text)]


def jobs_in(typed: Sequence[str]) -> list[str]:
    """Return slots whose texts stay as typed, apart from bullets and numbers of people."""
    return [f"{text} = {needed or 1}" for text, needed in map(lines.split_count, _items(typed))]


def _items(typed: Sequence[str]) -> list[str]:
    """Return the lines of a list without its heading, bullets or numbers. "1. May" is a date."""
    items = [*filter(None, map(lines.tidied, typed))]
    if len(items) > 2 * OPTIONS_MAX:  # some may repeat
        raise wrong_count(1, OPTIONS_MAX)
    if _has_heading(items):
        del items[0]
    bulleted = {lines.tidied(each) for each in typed if lines.has_bullet(each)}
    unmarked = [each for each in items if each not in bulleted] or items
    rests = {}
    for number, item in enumerate(unmarked, 1):
        position = items.index(item) + 1  # the numbers may count the lines with bullets, or not
        found = re.match(rf"(?:{number}|{position})(?:\.-?|-| -),? ", lines.folded(item))
        rest = item[found.end() :] if found else ""
        if not rest or _starts_with_day(item, rest):
            return [_without_number(each, place) for place, each in enumerate(items, 1)]
        rests[item] = rest
    return [rests.get(each, each) for each in items]


def _has_heading(items: Sequence[str]) -> bool:
    """Return whether the first line is a heading. In "Cake:" and "Salad:", both are jobs."""
    if len(items) < 2 or not _HEADING.fullmatch(lines.folded(items[0])):
        return False
    has_colon = [each.endswith(":") for each in items]
    return (has_colon[0] and not any(has_colon[1:])) or all(map(_looks_dated, items[1:]))


def _without_number(item: str, place: int) -> str:
    """Drop the number before a whole date, in a list of which only some lines are numbered."""
    found = re.fullmatch(r"(\d\d?)\. (\w.*)", item)
    if found is None or int(found[1]) > place or _starts_with_day(item, found[2]):
        return item
    parts = lines.find_parts(lines.split_count(found[2])[0])
    return found[2] if parts and parts.days[0].start() == 0 else item


def _starts_with_day(item: str, rest: str) -> bool:
    """Return whether the number before the rest of a line belongs to its date."""
    parts = lines.find_parts(item)
    if parts is None or parts.days[0].start() > 0:
        return False
    return not (parts.name and lines.find_parts(rest))


def _is_exact(slot: str) -> bool:
    """Return whether a slot is written as Lichen writes it, so that its name is surely one."""
    label, sign, _needed = slot.rpartition(" = ")
    return bool(sign and reader.EXACT.search(label))


def _slot_in(line: str) -> tuple[str, str]:
    """Return a line or a row without its number of people, and that number."""
    return lines.split_count(line if _is_exact(line) else lines.with_range(lines.as_row(line)))


def _with_count(
    text: str, shift: shifts.Shift, stated: str, bare: str
) -> tuple[shifts.Shift, list[str]]:
    """Return a shift with its number of people, and a notice if that is a guess.

    ``bare`` is a number after the time. One with two digits may be the minutes: 18h 30.
    """
    if stated:
        name = ", ".join(filter(None, [shift.name, bare]))
        return replace(shift, name=name, needed=int(stated)), []
    if bare:
        return replace(shift, needed=int(bare)), [_as_count(text, bare)] if bare[1:] else []
    found = _LIKE_COUNT.search(shift.name)
    if found is None or text.startswith(found["words"]):  # "3 cakes, 9 Jul"
        return shift, []
    name = (shift.name[: found.start()] + shift.name[found.end() :]).removeprefix(", ")
    name = name or found["words"].split()[1]  # "9 Jul, 3 cakes" keeps its only name
    return replace(shift, name=name, needed=int(found["number"])), [_as_count(text, found["words"])]


def _may_end_with_count(typed: Sequence[str]) -> bool:
    """Return whether a table has no heading, or one whose last column is about people."""
    first = next(filter(None, map(lines.tidied, typed)), "")
    is_heading = _HEADING.fullmatch(lines.folded(first)) and not _looks_dated(first)
    return not is_heading or lines.names_people(re.split("[,;|]", first)[-1])


def _is_surely_count(row: str, number: str, *, ends_with_count: bool) -> bool:
    """Return whether a number of people is no end of a range, nor a cell that may be a room."""
    plain = lines.folded(row)
    if re.search(rf"\d-{number} ?[^\W\d]+\)?$", plain) and lines.names_people(plain):
        return False
    cells = [each.strip() for each in re.split("[,;|]", plain)]
    return number not in cells or (ends_with_count and cells[-1] == number)


def _as_count(text: str, part: str) -> str:
    return N_("In “{text}”, “{part}” is read as the number of people.", text=text, part=part)


def _count_doubt(job: str) -> str:
    """Return a notice for a job that ends like "4 vagas", which may as well be "2 litres"."""
    found = None if lines.split_count(job)[1] else _JOB_WITH_COUNT.fullmatch(job)
    return doubts.read_otherwise(job, f"{job} = 1", f"{found[1]} = {found[2]}") if found else ""


def _dates_in(line: str) -> list[str]:
    """Split a line that lists several dates."""
    pieces = re.split("[,;\u060c] ?| (?:or|oder|ou?|أو) ", line)
    found = map(lines.find_parts, pieces)
    is_list = all(each and each.form not in ("weekday", "near", "decimal") for each in found)
    return pieces if is_list else [line]


def _looks_dated(text: str) -> bool:
    """Return whether a text has a day in digits or a time of day, even if it cannot be read."""
    plain = lines.folded(text)
    parts = lines.find_parts(lines.split_count(text)[0])
    has_time = any(re.search(r"\d", each[0]) for each in clocks.find_times(plain))
    has_numbers = re.search(r"\d.* \d[\d:.]* ?(?:- ?\d|:\d\d|[ap]m\b)", plain)
    has_parts = parts and (parts.time or parts.form == "numbered")
    return bool(
        lines.has_day(text) or has_time or has_numbers or has_parts or _LIKE_DAY.search(plain)
    )


def _undated(text: str) -> str:
    return N_("“{text}” has no clear date, so this is a list of jobs without dates.", text=text)
