"""Which poll in a continuation repeats one of the circle that it continues. Pure functions.

A repetition names its original in ``repeats``, which no count uses. Lichen 0.3.0 writes no such
field, so a poll without one is recognised by its kind and title.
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
    title: str
    shifts_ms: tuple[int, int]


def read_headings(_circle: str, statements: Sequence[Statement]) -> list[Heading]:
    """Return the headings of the polls among some messages."""
    polls = filter(None, (parse_poll(each) for each in statements if each.type == POLL))
    return [Heading(each.key, each.repeats, each.title, _shifts_ms(each)) for each in polls]


def similar(tally: Tally, headings: Iterable[Heading]) -> Iterator[MsgId]:
    """Yield the polls that name a poll, are named by it, or have its title and overlap in time."""
    first_ms, last_ms = _shifts_ms(tally.poll)
    titles = tally.poll.title, tally.title
    original = original_key(tally)
    for each in headings:
        is_named = each.key == original or each.original in tally.versions
        overlaps = each.shifts_ms[0] <= last_ms and first_ms <= each.shifts_ms[1]
        if is_named or (overlaps and each.title in titles):
            yield each.key


def _shifts_ms(poll: Poll) -> tuple[int, int]:
    return min(poll.starts, default=0), max(poll.starts, default=0)


def original_key(tally: Tally) -> MsgId | None:
    """Return the poll that a poll claims to repeat."""
    return tally.versions.get(tally.first_key, tally.poll).repeats


def repetition(old: Tally, others: Iterable[Tally]) -> Tally | None:
    """Return the poll among others that names one as its original, or else is most like it."""
    alike = []
    for each in others:
        named = original_key(each)
        if named in old.versions and each.poll.kind == old.poll.kind:
            return each
        if named is None and is_alike(old, each.poll):
            alike.append(each)
    return min(alike, key=lambda each: distance(old, each.poll), default=None)


def is_alike(old: Tally, new: Poll) -> bool:
    """Return whether a poll has the kind and title of another, and is not a rota's next round."""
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
    """Return each slot as it is signed, and then as it is shown: either may have been repeated."""
    return [
        (index, (label, poll.starts[index] if poll.starts else None))
        for labels in (signed_labels(poll), poll.options)
        for index, label in enumerate(labels)
    ]
