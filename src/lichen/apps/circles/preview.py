"""The dates of a poll as they were understood, to be confirmed before they are signed.

Typed dates are easily misread, and a signed poll cannot be altered. So the forms and the
terminal first show the dates of a date poll, or the slots of a sign-up, as ``Line``s in the
reader's language. ``words`` is the translator for that language.

"Tomorrow" means another day after midnight. So what is confirmed is not the typed text, but an
exact one (``exact_options``, ``exact_deadline``), together with a fingerprint of the times that
were shown. The caller parses the exact texts again, and ``check_unchanged`` refuses the poll if its
times differ from those in the preview.
"""

import datetime as dt
from collections.abc import Sequence

from lichen.appkit.spans import clock_in_full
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
    """How many people a slot needs, such as "2 people"."""

    @property
    def slot(self) -> tuple[str, str, str]:
        """Return what stays the same when a slot needs another number of people.

        The preview of a change compares it, to show such a slot as changed instead of removed.
        """
        return self.name, self.day, self.time

    def __str__(self) -> str:
        return ", ".join(filter(None, [self.name, self.day, self.time, self.needed]))


def lines_of(poll: Poll, words: Words) -> list[Line]:
    """Return the dates of a date poll, or the slots of a sign-up."""
    zone = dates.zone_of(poll.zone)
    lines = [date_line(span, zone, words) for span in dates.spans_of(poll)]
    if not poll.kind.traits.has_slots:
        return lines
    needs = [words.translate(N_many("{n} person", "{n} people", count)) for count in poll.numbers]
    # The slots of this sign-up have no dates.
    if not lines:
        return [
            Line(label, needed=needed) for label, needed in zip(poll.options, needs, strict=True)
        ]
    shifts = zip(poll.options, lines, needs, strict=True)
    return [Line(slot_name(label), line.day, line.time, needed) for label, line, needed in shifts]


def date_line(span: Span, zone: Zone, words: Words) -> Line:
    """Return a date with its year. The zone is named if its clocks differ from this computer's."""
    start = dates.moment_in(span.start_ms, zone)
    day = words.date(start.date())
    if span.is_day:
        return Line(day=day)
    time = clock_in_full(start.time(), words)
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
        return [
            f"{slot} = {needed}" for slot, needed in zip(poll.options, poll.numbers, strict=True)
        ]
    return typed_options(poll)


def exact_slots(poll: Poll, typed: Sequence[str], now_ms: float) -> list[str]:
    """Return ``exact_options`` for the typed slots that are added to a sign-up. Raises ApiError."""
    # Removing all present slots leaves just the added ones, parsed as this poll would parse them.
    return exact_options(with_slots(poll, typed, range(len(poll.options)), now_ms))


def exact_deadline(poll: Poll) -> str:
    """Return a text that gives the deadline of a poll on any day and in any zone."""
    if poll.deadline_ms is None:
        return ""
    return f"{moment_at(poll.deadline_ms / 1000, dt.UTC):%Y-%m-%d %H:%M:%S} UTC"


def fingerprint(poll: Poll) -> str:
    """Return a text that changes with the dates and the deadline of a poll."""
    return " ".join(map(str, [poll.deadline_ms, *poll.times, *poll.ends]))


def check_unchanged(poll: Poll, previewed: str) -> None:
    """Raise ApiError unless a poll has the fingerprint of its preview."""
    if fingerprint(poll) != previewed:
        raise ApiError("refused", DATES_CHANGED)
