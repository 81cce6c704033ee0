"""Reads a list of dates or slots for a preview, and names what is doubtful without one."""

import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import assert_never

from msgspec.structs import replace

from lichen.appkit.freehand import clocks, days, lines
from lichen.appkit.freehand.days import Order
from lichen.appkit.freehand.lines import Parts
from lichen.apps.circles import dates, shifts
from lichen.apps.circles.content import OPTIONS_MAX
from lichen.apps.circles.input import (
    check_coming,
    coming_shift,
    parse_line,
    parse_slot,
    wrong_count,
)
from lichen.apps.circles.kinds import Kind
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Zone, parse_zone
from lichen.words import N_

_EXACT = re.compile(r"(?:^|, )\d{4}-\d\d-\d\d(?: \d\d:\d\d(?:-\d\d:\d\d)?)?$")
"""What the calendar of the form writes, and what a poll that is asked again has."""
_TWO_CELLS = re.compile(r"(?i)(:\d\d|\d ?[ap]m) ?[,;|] ?(\d\d?(?::\d\d| ?[ap]m))")
"""A start and an end in two columns of a table."""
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
        found = [*map(_date_parts, texts)]
        order, notices = self._order_in(found)
        self._refuse_unread([text for text, parts in zip(texts, found, strict=True) if not parts])
        options = [
            dates.encode_span(self._span(text, parts, order), self.zone) if parts else _by_day(text)
            for text, parts in zip(texts, found, strict=True)
        ]
        return Reading(options, notices)

    def read_slots(self, typed: Sequence[str], *, needs_dates: bool = False) -> Reading:
        """Return shifts if every line has a date, and else the lines as jobs. Raises ApiError."""
        slots = [*map(lines.split_count, _items(typed))]
        found = [self._shift_parts(text) for text, _needed in slots]
        order, notices = self._order_in(found)
        options = []
        undated = []
        for (text, needed), parts in zip(slots, found, strict=True):
            if label := self._label(text, parts, order):
                options.append(f"{label} = {needed or (parts and parts.needed) or 1}")
            else:
                undated.append(text)
        if not undated:
            return Reading(options, notices)
        if self.is_weekly or needs_dates:  # the first line without a date is refused
            return Reading([*options, *undated], [])
        doubtful = undated if options else filter(_looks_dated, undated)
        return Reading(jobs_in(typed), [*map(_undated, doubtful)][:1])

    def doubts(self, kind: Kind, typed: Sequence[str]) -> list[str]:
        """Return a notice for each line that the released grammar may misread."""
        notices: list[str] = []
        with suppress(ApiError):  # the caller refuses such a list
            texts = [*filter(None, map(parse_line, typed[:OPTIONS_MAX]))]
            match kind:
                case Kind.DATE:
                    notices += filter(None, map(self._date_doubt, texts))
                case Kind.SIGN_UP:
                    notices += self._slot_doubts(texts)
                case Kind.PROPOSAL | Kind.CHOICE | Kind.PLEDGE | Kind.TASK:
                    pass
                case _:
                    assert_never(kind)
        return notices

    def _refuse_unread(self, texts: Sequence[str]) -> None:
        """Raise ApiError with the words beside a day that the released grammar refuses too."""
        unread = []
        for text in texts:
            try:
                dates.parse_span(text, self.zone, self.now_ms)
            except ApiError:
                if (parts := lines.find_parts(text)) and parts.name:
                    unread.append(parts.name)
        if unread:
            words = N_("This part of a date is not understood: {text}", text="; ".join(unread))
            raise ApiError("usage", words, N_("Write a day with its month, and a time like 15:00."))

    def _date_doubt(self, text: str) -> str:
        with suppress(ApiError):
            read = dates.encode_span(dates.parse_span(text, self.zone, self.now_ms), self.zone)
            meant = self.read_dates([text]).options[0]
            other = dates.encode_span(dates.parse_span(meant, self.zone, self.now_ms), self.zone)
            if other != read:
                return _read_otherwise(text, read, other)
        return ""

    def _slot_doubts(self, texts: Sequence[str]) -> Iterator[str]:
        slots = [*map(parse_slot, texts)]
        labels = [self._label(name, None, "") for name, _needed in slots]
        for text, label, (name, needed) in zip(texts, labels, slots, strict=True):
            if not label and (any(labels) or _looks_dated(name)):
                yield _undated(text)
            with suppress(ApiError):
                read = f"{label or name} = {needed}"
                for other in self.read_slots([text]).options:
                    if other not in (read, text):
                        yield _read_otherwise(text, read, other)

    def _span(self, text: str, parts: Parts, order: Order) -> dates.Span:
        span = lines.span_of(parts, self.zone, self.now_ms, order)
        if self.is_weekly and parts.form == "weekday" and span.start_ms <= self.now_ms:
            span = dates.weeks_later(span, 1, self.zone)
        check_coming(text, span, self.zone, self.now_ms)
        return span

    def _label(self, text: str, parts: Parts | None, order: Order) -> str:
        """Return the label of a shift, or nothing. Without a time, a wrong date may be a name."""
        if parts is None:
            shift = coming_shift(text, self.zone, self.now_ms, is_weekly=self.is_weekly)
            return shifts.label_of(shift, self.zone) if shift else ""
        try:
            span = self._span(text, parts, order)
        except ApiError:
            if parts.time:
                raise
            return ""
        return shifts.label_of(shifts.Shift(parts.name or parts.period, span), self.zone)

    def _shift_parts(self, text: str) -> Parts | None:
        """Return the parts of a slot, unless its day may be any Saturday, or "1/2 cake"."""
        parts = None if _EXACT.search(text) else lines.find_parts(_TWO_CELLS.sub(r"\1-\2", text))
        if parts is None or parts.form == "weekday":
            return parts if self.is_weekly else None
        if parts.time or lines.has_day(text):
            return parts
        if parts.form != "slashed":
            return None
        day = parts.days[0]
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
    if (
        items[1:]
        and _HEADING.fullmatch(lines.folded(items[0]))
        and all(map(_looks_dated, items[1:]))
    ):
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


def _date_parts(text: str) -> Parts | None:
    parts = None if _EXACT.match(text) else lines.find_parts(text)
    if parts and parts.time and parts.name and text.endswith(f" {parts.name}"):
        with suppress(ApiError):  # a date has no name, so this may be a city
            return replace(parts, name="", zone=parse_zone(parts.name))
    return parts if parts and lines.is_date(parts) else None


def _by_day(text: str) -> str:
    """Write a time without a day in 24 hours, and leave any other text as it is."""
    for time in clocks.find_times(lines.folded(text)):
        if len(time[0]) == len(text) and not time["end"] and "." not in text:
            return str(clocks.clocks_of(time)[0])
    return text


def _dates_in(line: str) -> list[str]:
    """Split a line that lists several dates."""
    pieces = re.split("[,;\u060c] ?| (?:or|oder|ou?|أو) ", line)
    found = map(lines.find_parts, pieces)
    is_list = all(each and each.form not in ("weekday", "near", "decimal") for each in found)
    return pieces if is_list else [line]


def _looks_dated(text: str) -> bool:
    parts = lines.find_parts(lines.split_count(text)[0])
    has_numbers = re.search(r"\d.* \d[\d:.]* ?(?:- ?\d|:\d\d|[ap]m\b)", lines.folded(text))
    return lines.has_day(text) or bool(has_numbers or (parts and parts.time))


def _undated(text: str) -> str:
    return N_("“{text}” has no clear date, so this is a list of jobs without dates.", text=text)


def _read_otherwise(text: str, read: str, other: str) -> str:
    return N_(
        "“{text}” is read as “{read}”. If you mean “{other}”, write that.",
        text=text,
        read=read,
        other=other,
    )
