"""Which poll in a continuation repeats one of the circle that it continues. Pure functions.

A *continuation* is a new circle that carries on an earlier one, as when a deputy takes the
steward's place. Open polls can be asked again there, without their answers. The question should
still get only one result, so ``queries.py`` and ``polls/moves.py`` have to match each *repetition*
with its *original*.

A repetition names its original in ``repeats``, which no count uses. Lichen 0.3.0 writes no such
field, so a poll without one is recognised by its kind and title. A *rota*, a sign-up for dated
shifts, has the same title in its next round. So any sign-up without that field must also share a
slot (one of its options) with its original.

Counting all polls of a circle would be slow. So ``similar`` first picks candidates by their
headings, and ``repetition`` then chooses among these. Either poll can have ``versions``, which
replace each other within one circle.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from lichen.apps.circles.content import POLL, Poll, parse_poll
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.slot_names import signed_labels
from lichen.feed.message import MsgId
from lichen.feed.statements import Statement


class Heading(NamedTuple):
    """Enough of a poll to rule out that it repeats another, without reading its answers."""

    key: MsgId
    original: MsgId | None
    """The poll that this one names in ``repeats``."""
    title: str
    shifts_ms: tuple[int, int]
    """The starts of its first and last shifts; (0, 0) unless it is a rota."""


def read_headings(_circle: str, statements: Sequence[Statement]) -> list[Heading]:
    """Return the headings of the polls among some messages."""
    polls = filter(
        None, (parse_poll(statement) for statement in statements if statement.type == POLL)
    )
    return [Heading(poll.key, poll.repeats, poll.title, _shifts_ms(poll)) for poll in polls]


def similar(tally: Tally, headings: Iterable[Heading]) -> Iterator[MsgId]:
    """Yield the ids of the polls that may be a poll's repetition or its original.

    They name the poll, are named by it, or have its original or corrected title and overlap in
    time. Two polls without shifts always overlap.
    """
    first_ms, last_ms = _shifts_ms(tally.poll)
    titles = tally.poll.title, tally.title
    original = original_key(tally)
    for heading in headings:
        is_named = heading.key == original or heading.original in tally.versions
        overlaps = heading.shifts_ms[0] <= last_ms and first_ms <= heading.shifts_ms[1]
        if is_named or (overlaps and heading.title in titles):
            yield heading.key


def _shifts_ms(poll: Poll) -> tuple[int, int]:
    return min(poll.starts, default=0), max(poll.starts, default=0)


def original_key(tally: Tally) -> MsgId | None:
    """Return the id of the poll that a poll claims to repeat. Its first version names that."""
    return tally.versions.get(tally.first_key, tally.poll).repeats


def repetition(old: Tally, others: Iterable[Tally]) -> Tally | None:
    """Return the poll among ``others`` that repeats ``old``, or None.

    One that names it wins. Otherwise it is the most alike of those that name no original.
    """
    alike = []
    for candidate in others:
        original_id = original_key(candidate)
        if original_id in old.versions and candidate.poll.kind == old.poll.kind:
            return candidate
        if original_id is None and is_alike(old, candidate.poll):
            alike.append(candidate)
    return min(alike, key=lambda candidate: distance(old, candidate.poll), default=None)


def is_alike(old: Tally, new: Poll) -> bool:
    """Return whether a poll has the kind and title of another, and is not a rota's next round.

    If one was passed down from a wider circle, both must have the same ``origin``.
    """
    poll = old.poll
    if (new.kind, new.origin) != (poll.kind, poll.origin):
        return False
    if poll.kind.traits.has_slots and not shared_slots(poll, new):
        return False
    return new.title in (poll.title, old.title)


def distance(old: Tally, new: Poll) -> tuple[bool, bool]:
    """Return a sort key that puts the polls with the same options and description first."""
    return new.options != old.poll.options, new.body != old.body


def shared_slots(old: Poll, new: Poll) -> dict[int, int]:
    """Return the position in a new sign-up of each slot of an old one that it has."""
    positions = {slot: index for index, slot in _slots(new)}
    return {index: positions[slot] for index, slot in _slots(old) if slot in positions}


def _slots(poll: Poll) -> list[tuple[int, tuple[str, int | None]]]:
    """Return the index of each slot with its label and start; twice, as signed and as shown.

    The shown label differs if the slot's name was corrected, and a repetition may have either.
    """
    return [
        (index, (label, poll.starts[index] if poll.starts else None))
        for labels in (signed_labels(poll), poll.options)
        for index, label in enumerate(labels)
    ]
