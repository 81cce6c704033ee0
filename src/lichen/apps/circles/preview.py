"""The dates of a poll as they were understood, to be confirmed before they are signed.

"Tomorrow" means another day after midnight. So what is confirmed is not the typed text, but an
exact one, together with a fingerprint of the times that were shown.
"""

import datetime as dt
from collections.abc import Sequence

from lichen.apps.circles import dates
from lichen.apps.circles.content import Poll
from lichen.apps.circles.dates import Span
from lichen.apps.circles.input import typed_options, with_slots
from lichen.apps.circles.shifts import slot_name
from lichen.apps.circles.wording import DATES_CHANGED
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, Zone
from lichen.words import N_, N_many, Words, moment_at


class Line(Hidden, frozen=True):
    """An option in words. Each part may be empty."""

    name: str = ""
    day: str = ""
    time: str = ""
    needed: str = ""

    @property
    def slot(self) -> tuple[str, str, str]:
        """Return what stays the same when a slot needs another number of people."""
        return self.name, self.day, self.time

    def __str__(self) -> str:
        return ", ".join(filter(None, [self.name, self.day, self.time, self.needed]))


def lines_of(poll: Poll, words: Words) -> list[Line]:
    """Return the dates of a date poll, or the slots of a sign-up."""
    zone = dates.zone_of(poll.zone)
    lines = [date_line(each, zone, words) for each in dates.spans_of(poll)]
    if not poll.kind.traits.has_slots:
        return lines
    needs = [words.translate(N_many("{n} person", "{n} people", each)) for each in poll.numbers]
    if not lines:
        return [Line(label, needed=n) for label, n in zip(poll.options, needs, strict=True)]
    shifts = zip(poll.options, lines, needs, strict=True)
    return [Line(slot_name(label), line.day, line.time, n) for label, line, n in shifts]


def date_line(span: Span, zone: Zone, words: Words) -> Line:
    """Return a date with its year, and before noon with words such as "in the morning"."""
    from babel.dates import format_time  # noqa: PLC0415 (slow to import)

    start = dates.moment_in(span.start_ms, zone)
    day = words.date(start.date())
    if span.is_day:
        return Line(day=day)
    time = words.clock(start.time())
    if start.time() < dt.time(12):
        time += f" ({format_time(start.time(), 'BBBB', locale=words.locale)})"
    if span.end_ms:
        end = dates.moment_in(span.end_ms, zone)
        last_day = "" if end.date() == start.date() else f"{words.date(end.date(), start.date())}, "
        time += f" \N{EN DASH} {last_day}{words.clock(end.time())}"
    if not dates.is_local(span.start_ms, zone):
        time += f", {words.isolate(zone.name)}"
    return Line(day=day, time=time)


def deadline_line(poll: Poll, words: Words) -> str:
    """Return until when a poll is open, or nothing."""
    if poll.deadline_ms is None:
        return ""
    return words.translate(N_("Open until {time}", time=words.moment(poll.deadline_ms / 1000)))


def exact_options(poll: Poll) -> list[str]:
    """Return texts that give the options of a poll on any day and in any region."""
    if poll.kind.traits.has_slots:
        return [f"{slot} = {n}" for slot, n in zip(poll.options, poll.numbers, strict=True)]
    return typed_options(poll)


def exact_slots(poll: Poll, typed: Sequence[str], now_ms: float) -> list[str]:
    """Return such texts for the slots that are added to a sign-up. Raises ApiError."""
    return exact_options(with_slots(poll, typed, range(len(poll.options)), now_ms))


def exact_deadline(poll: Poll) -> str:
    """Return a text that gives the deadline of a poll on any day and in any zone."""
    if poll.deadline_ms is None:
        return ""
    return f"{moment_at(poll.deadline_ms / 1000, dt.UTC):%Y-%m-%d %H:%M:%S} UTC"


def fingerprint(poll: Poll) -> str:
    """Return a text that changes with the dates and the deadline of a poll."""
    return " ".join(map(str, [poll.deadline_ms, *poll.times, *poll.ends]))


def check_unchanged(poll: Poll, seen: str) -> None:
    """Raise ApiError unless a poll has the fingerprint of its preview."""
    if fingerprint(poll) != seen:
        raise ApiError("refused", DATES_CHANGED)
