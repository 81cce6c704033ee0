"""The answers to a date poll as a table of people by dates, for ``grid.html`` on the poll's page.

Each cell has a *mark*: yes, maybe ("if need be"), no, or unseen for a date that was added after the
answer. In a circle of circles, a row can instead be a delegate's *report* of the totals of the
circle whose *seat* they hold. Dates are shown in the time zone of the poll.
"""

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
    """The lines of a date's heading.

    ``start`` is empty for a whole day, and ``end`` without an end.
    """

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
        """A seat's totals of "yes" and "if need be" for each date; empty for other answers."""
        totals = self.answer.totals or []
        # A report lists the totals of "yes" for all dates, and then those of "if need be".
        count = len(totals) // 2
        return [*zip(totals[:count], totals[count:], strict=True)]


class Grid(msgspec.Struct, frozen=True):
    """What ``grid.html`` shows."""

    columns: list[Column]
    rows: list[Row]
    best: Sequence[int]
    """The indexes of the dates to highlight; several after a tie."""
    is_chosen: bool
    """The ``best`` dates were named after the close, and need not have the highest count."""
    zone: str
    """The city of the poll's time zone; empty unless the reader's clock shows other times."""
    own_marks: list[str]
    """What the owner's form starts with for each date. Unseen selects nothing."""
    own_reason: str


def grid_of(
    poll: api.PollDetails,
    answers: Sequence[api.AnswerRow],
    own: FeedId,
    typed: Mapping[str, str],
    words: Words,
) -> Grid:
    """Return the table for some answers, with those of the owner (``own``) first.

    ``typed`` is a form that was refused, whose choices are shown again; otherwise it is empty.
    """
    count = len(poll.options)
    rows = [Row(answer, _marks(answer, count)) for answer in answers]
    rows.sort(key=lambda row: row.answer.author != own)
    # An answer that was changed after the close is listed too, but the form starts from the latest.
    own_row = next((row for row in rows if row.answer.author == own and row.answer.is_latest), None)
    marks = own_row.marks if own_row and own_row.marks else [UNSEEN] * count
    chosen = _chosen(poll)
    return Grid(
        columns=[_column(option, poll.zone, words) for option in poll.options],
        rows=rows,
        best=chosen or _best(poll),
        is_chosen=bool(chosen),
        zone=_foreign_zone(poll),
        own_marks=[typed.get(f"date-{index}", mark) for index, mark in enumerate(marks)],
        own_reason=typed.get("reason", own_row.answer.reason if own_row else ""),
    )


def _marks(answer: api.AnswerRow, count: int) -> list[str]:
    if answer.is_withdrawn or answer.report is not None:
        return []
    indexes_by_mark = {UNSEEN: answer.unseen, MAYBE: answer.maybe, YES: answer.choices}
    marks = {index: mark for mark, indexes in indexes_by_mark.items() for index in indexes}
    return [marks.get(index, NO) for index in range(count)]


def _chosen(poll: api.PollDetails) -> Sequence[int]:
    """Return the dates that the asker named after the close, to settle a tie or in the outcome."""
    if poll.settled is not None:
        return [poll.settled]
    return poll.outcome.choices if poll.outcome else []


def _best(poll: api.PollDetails) -> Sequence[int]:
    """Return the dates that the poll's close has given or, while it is open, would give."""
    verdict = poll.so_far if poll.state == rules.OPEN else poll.verdict
    return verdict.choices if verdict and not poll.is_withdrawn else ()


def _column(option: api.Option, zone_name: str, words: Words) -> Column:
    zone = zone_of(zone_name)
    start = moment_in(option.start_ms or 0, zone)
    month, day, weekday = (words.date_part(start.date(), pattern) for pattern in ("MMM", "d", "E"))
    start_text = end_text = ""
    if _has_time(option, zone_name):
        start_text = words.clock(start.time())
    if option.end_ms:
        end = moment_in(option.end_ms, zone)
        end_text = words.clock(end.time())
        # A night ends on the next day, but only a date of 24 hours or more names its last day.
        if (end - start).days:
            end_text = f"{words.date_part(end.date(), 'MMMd')}, {end_text}"
    return Column(month=month, day=day, weekday=weekday, start=start_text, end=end_text)


def _has_time(option: api.Option, zone_name: str) -> bool:
    """Return whether a date has a time of day, and is not just a whole day."""
    is_day = option.is_day
    # If the poll does not say which options are whole days, midnight stands for one.
    if is_day is None:
        is_day = starts_day(option.start_ms or 0, zone_of(zone_name))
    return bool(option.end_ms) or not is_day


def _foreign_zone(poll: api.PollDetails) -> str:
    """Return the city of a poll's zone, unless the reader's clock agrees at all its times."""
    zone = zone_of(poll.zone)
    times = [option.start_ms or 0 for option in poll.options if _has_time(option, poll.zone)]
    if all(is_local(start_ms, zone) for start_ms in times):
        return ""
    # The sign of such a zone is the opposite of the usual one, so "GMT+2" alone would mislead.
    if zone.name.startswith("Etc/GMT"):
        return zone.name
    return zone.name.rpartition("/")[2].replace("_", " ")
