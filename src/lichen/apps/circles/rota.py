"""Rotas: sign-ups whose slots are shifts, each of which locks at its start. Pure functions."""

from collections.abc import Iterable, Iterator
from itertools import pairwise

from msgspec.structs import replace

from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import Poll, SignedAnswer, Vote
from lichen.apps.circles.rules import Tally
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement


def begun(poll: Poll, at_ms: float) -> set[int]:
    """Return the shifts that have begun at a time."""
    return {index for index, start_ms in enumerate(poll.starts) if start_ms <= at_ms}


def is_over(poll: Poll, slot: int, now_ms: float) -> bool:
    """Return whether an option is a shift that has ended. One without an end lasts for a day."""
    return bool(poll.starts) and now_ms >= (poll.end_of(slot) or poll.starts[slot] + DAY_MS)


def slots_of(answer: SignedAnswer | None) -> set[int]:
    """Return the slots that an answer takes."""
    return {*answer.vote.choices} if answer and answer.vote else set()


def vote_for(
    poll: Poll, wanted: Iterable[int], last: SignedAnswer | None, at_ms: float
) -> Vote | None:
    """Return a vote for some slots, in which the shifts that have begun stay as in ``last``."""
    fixed = begun(poll, at_ms)
    slots = ({*wanted} - fixed) | (slots_of(last) & fixed)
    return Vote(tuple(sorted(slots))) if slots else None


def locked(poll: Poll, answers: Iterable[SignedAnswer]) -> tuple[SignedAnswer, ...]:
    """Return the answers without what they change about shifts that had begun by their date."""
    if not poll.starts:
        return tuple(answers)
    last: dict[tuple[FeedId, str], SignedAnswer] = {}
    found = []
    for each in answers:
        person = each.author, each.guest.casefold()
        vote = vote_for(poll, slots_of(each), last.get(person), each.statement.claimed_ms)
        last[person] = replace(each, vote=vote)
        found.append(last[person])
    return tuple(found)


def next_shift(tally: Tally, own: FeedId, now_ms: float) -> int | None:
    """Return the first shift of a person or their guests that is not over."""
    poll = tally.poll
    if not poll.starts or tally.withdrawal or (tally.circle and own in tally.circle.leavers()):
        return None
    taken = {slot for each in tally.latest.answers if each.author == own for slot in slots_of(each)}
    ahead = [slot for slot in taken if not is_over(poll, slot, now_ms)]
    return min(ahead, key=poll.starts.__getitem__, default=None)


def releases(tally: Tally) -> Iterator[tuple[Statement, set[int]]]:
    """Yield each message that has freed shifts, with these: an answer, or a member's removal."""
    circle = tally.circle
    held: dict[FeedId, dict[str, set[int]]] = {}
    for each in tally.messages.answers:
        by_guest, guest = held.setdefault(each.author, {}), each.guest.casefold()
        freed = by_guest.get(guest, set()) - slots_of(each)
        by_guest[guest] = slots_of(each)
        if freed and (circle is None or each.author in circle.members):
            yield each.statement, freed
    if circle is None:
        return
    gone = (held.keys() & circle.ever_members) - {*circle.members}
    for entry, before in pairwise(reversed(circle.minutes)):
        for feed in gone.intersection(before.state.members) if gone else ():
            gone.remove(feed)
            yield entry.statement, set[int]().union(*held[feed].values())
