"""The answers to a date poll as a table of people by dates."""

from collections.abc import Mapping, Sequence

import msgspec

from lichen.apps.circles import api, rules
from lichen.apps.circles.dates import is_local, moment_in, starts_day, zone_of
from lichen.feed.message import FeedId
from lichen.words import Words

YES = "yes"
MAYBE = "maybe"
NO = "no"
UNSEEN = "unseen"


class Column(msgspec.Struct, frozen=True):
    """The lines of a date's heading. The times may be empty."""

    month: str
    day: str
    weekday: str
    start: str
    end: str


class Row(msgspec.Struct, frozen=True):
    """An answer with a mark for each date. A withdrawal and the report of a seat have none."""

    answer: api.AnswerRow
    marks: list[str]

    @property
    def reported(self) -> list[tuple[int, int]]:
        """A seat's totals of "yes" and of "if need be" for each date."""
        totals = self.answer.totals or []
        count = len(totals) // 2
        return [*zip(totals[:count], totals[count:], strict=True)]


class Grid(msgspec.Struct, frozen=True):
    """What ``grid.html`` shows."""

    columns: list[Column]
    rows: list[Row]
    best: Sequence[int]
    is_chosen: bool
    """The best dates were named after the close, and need not have the highest count."""
    zone: str
    """The city of the time zone, if the reader's clock shows others."""
    own_marks: list[str]
    own_reason: str


def grid_of(
    poll: api.PollDetails,
    answers: Sequence[api.AnswerRow],
    own: FeedId,
    typed: Mapping[str, str],
    words: Words,
) -> Grid:
    """Return the table for some answers, the owner's first. ``typed`` is a refused form."""
    count = len(poll.options)
    rows = [Row(each, _marks(each, count)) for each in answers]
    rows.sort(key=lambda row: row.answer.author != own)
    mine = next((r for r in rows if r.answer.author == own and r.answer.is_latest), None)
    marks = mine.marks if mine and mine.marks else [UNSEEN] * count
    chosen = _chosen(poll)
    return Grid(
        columns=[_column(each, poll.zone, words) for each in poll.options],
        rows=rows,
        best=chosen or _best(poll),
        is_chosen=bool(chosen),
        zone=_foreign_zone(poll),
        own_marks=[typed.get(f"date-{index}", mark) for index, mark in enumerate(marks)],
        own_reason=typed.get("reason", mine.answer.reason if mine else ""),
    )


def _marks(answer: api.AnswerRow, count: int) -> list[str]:
    if answer.is_withdrawn or answer.report is not None:
        return []
    given = {UNSEEN: answer.unseen, MAYBE: answer.maybe, YES: answer.choices}
    marks = {index: mark for mark, indexes in given.items() for index in indexes}
    return [marks.get(index, NO) for index in range(count)]


def _chosen(poll: api.PollDetails) -> Sequence[int]:
    if poll.settled is not None:
        return [poll.settled]
    return poll.outcome.choices if poll.outcome else []


def _best(poll: api.PollDetails) -> Sequence[int]:
    """Return the dates that the close has given, or that it would give."""
    verdict = poll.so_far if poll.state == rules.OPEN else poll.verdict
    return verdict.choices if verdict and not poll.is_withdrawn else ()


def _column(option: api.Option, zone_name: str, words: Words) -> Column:
    zone = zone_of(zone_name)
    start = moment_in(option.start_ms or 0, zone)
    month, day, weekday = (words.date_part(start.date(), each) for each in ("MMM", "d", "E"))
    first = last = ""
    if _has_time(option, zone_name):
        first = words.clock(start.time())
    if option.end_ms:
        end = moment_in(option.end_ms, zone)
        last = words.clock(end.time())
        if (end - start).days:
            last = f"{words.date_part(end.date(), 'MMMd')}, {last}"
    return Column(month, day, weekday, first, last)


def _has_time(option: api.Option, zone_name: str) -> bool:
    is_day = option.is_day
    if is_day is None:
        is_day = starts_day(option.start_ms or 0, zone_of(zone_name))
    return bool(option.end_ms) or not is_day


def _foreign_zone(poll: api.PollDetails) -> str:
    zone = zone_of(poll.zone)
    times = [each.start_ms or 0 for each in poll.options if _has_time(each, poll.zone)]
    if all(is_local(each, zone) for each in times):
        return ""
    if zone.name.startswith("Etc/GMT"):  # its sign is the opposite of the usual one
        return zone.name
    return zone.name.rpartition("/")[2].replace("_", " ")
