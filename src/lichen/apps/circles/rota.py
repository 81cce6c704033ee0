"""Rotas: sign-ups whose slots are shifts. Pure functions.

A shift locks at its start. One without a time locks at the end of its day, in the poll's zone.
"""

from collections.abc import Iterable, Iterator, Sequence

from msgspec.structs import replace

from lichen.apps.circles import dates
from lichen.apps.circles.board import DAY_MS, time_of
from lichen.apps.circles.content import Poll, SignedAnswer, Vote
from lichen.apps.circles.departures import (
    all_departures,
    cause_of,
    last_ends,
)
from lichen.apps.circles.rules import Count, Tally, add_up, latest_answers
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.feed.statements import Statement


def begun(poll: Poll, at_ms: float) -> set[int]:
    """Return the shifts that are locked at a time."""
    return _reached(_lock_times(poll), at_ms)


def last_deadline(poll: Poll) -> int:
    """Return the deadline that leaves every shift open: a start, or the last minute of a day."""
    day_ends = dates.day_ends(poll)
    return max([*poll.starts, *(each - dates.MINUTE_MS for each in day_ends.values())])


def ended(poll: Poll, now_ms: float) -> set[int]:
    """Return the shifts that have ended. One with a time but no end lasts for 24 hours."""
    day_ends = dates.day_ends(poll) if poll.starts else {}
    ends = [
        day_ends.get(slot) or poll.end_of(slot) or start_ms + DAY_MS
        for slot, start_ms in enumerate(poll.starts)
    ]
    return _reached(ends, now_ms)


def slots_of(answer: SignedAnswer | None) -> set[int]:
    """Return the slots that an answer takes."""
    return {*answer.vote.choices} if answer and answer.vote else set()


def vote_for(
    poll: Poll, wanted: Iterable[int], last: SignedAnswer | None, at_ms: float
) -> Vote | None:
    """Return a vote for some slots, in which the locked shifts stay as in ``last``."""
    return _vote_keeping(begun(poll, at_ms), wanted, last)


def locked(poll: Poll, answers: Iterable[SignedAnswer]) -> tuple[SignedAnswer, ...]:
    """Return the answers without what they change about shifts that were locked by their date."""
    if not poll.starts:
        return tuple(answers)
    last: dict[tuple[FeedId, str], SignedAnswer] = {}
    lock_times = _lock_times(poll)
    found = []
    for each in answers:
        person = each.author, each.guest.casefold()
        fixed = _reached(lock_times, each.statement.claimed_ms)
        vote = _vote_keeping(fixed, slots_of(each), last.get(person))
        last[person] = replace(each, vote=vote)
        found.append(last[person])
    return tuple(found)


def lapsed(
    poll: Poll, answers: Iterable[SignedAnswer], circle: Circle | None
) -> Iterator[SignedAnswer]:
    """Yield the answers to a sign-up without the slots that a member lost by leaving.

    The member is back, or the leave is not recorded yet. Others were offered the slots.
    No verdict rests on a sign-up, so the dates of messages can decide.
    """
    departures = last_ends(circle) if circle and poll.kind.traits.has_slots else {}
    for each in answers:
        entry = departures.get(each.author) if circle and each.author in circle.members else None
        left_ms = min(entry.claimed_ms, entry.received_ms) if entry else 0
        if entry is None or each.statement.claimed_ms > left_ms:
            yield each
            continue
        kept = begun(poll, left_ms)
        vote = _vote_keeping(kept, (), each)
        yield replace(each, vote=vote, lapsed=tuple(sorted(slots_of(each) - kept)))


def with_former_members(tally: Tally) -> Tally:
    """Return a rota's tally with the shifts that had begun when their holders left the circle."""
    poll = tally.poll
    if not poll.starts or poll.origin or tally.circle is None:
        return tally
    past = latest_answers(_past_shifts(poll, tally.messages.answers, tally.circle))
    if not past:
        return tally
    answers = (*tally.count.answers, *past)
    count = Count(answers, add_up(poll, answers), None)
    return replace(tally, count=count, latest=count)


def next_shift(tally: Tally, own: FeedId, now_ms: float) -> int | None:
    """Return the first shift of a person or their guests that is not over."""
    poll = tally.poll
    if not poll.starts or tally.withdrawal or (tally.circle and own in tally.circle.leavers()):
        return None
    taken = {slot for each in tally.latest.answers if each.author == own for slot in slots_of(each)}
    ahead = sorted(taken - ended(poll, now_ms))
    return min(ahead, key=poll.starts.__getitem__, default=None)


def holders(tally: Tally, now_ms: float) -> set[FeedId]:
    """Return who has a shift that has not begun, or a slot in a sign-up without dates."""
    if not tally.poll.kind.traits.has_slots or tally.withdrawal:
        return set()
    past = begun(tally.poll, now_ms)
    return {each.author for each in tally.latest.answers if slots_of(each) - past}


def releases(tally: Tally) -> Iterator[tuple[Statement, set[int]]]:
    """Yield each message that has freed shifts, with these: an answer, a leave or a removal.

    The shifts of a replaced key are not offered, since the new key can keep them.
    """
    circle = tally.circle
    held: dict[FeedId, dict[str, set[int]]] = {}
    lapses: dict[FeedId, set[int]] = {}
    for each in tally.messages.answers:
        by_guest = held.setdefault(each.author, {})
        guest = each.guest.casefold()
        freed = by_guest.get(guest, set()) - slots_of(each)
        by_guest[guest] = slots_of(each)
        lapses.setdefault(each.author, set()).update(each.lapsed)
        if freed and (circle is None or each.author in circle.members):
            yield each.statement, freed
    if circle is None:
        return
    for feed, entry in last_ends(circle).items():
        if feed in held and feed not in circle.replaced:
            is_listed = feed in circle.members
            if freed := lapses[feed] if is_listed else set[int]().union(*held[feed].values()):
                yield cause_of(circle, feed, entry), freed  # the same before and after the entry


def _past_shifts(
    poll: Poll, answers: Iterable[SignedAnswer], circle: Circle
) -> Iterator[SignedAnswer]:
    """Yield the answers of former members, each with the shifts up to their next departure."""
    departures: dict[FeedId, list[float]] = {}
    for feed, entry in all_departures(circle):
        if feed not in circle.members and feed not in circle.replaced:
            left_ms = min(time_of(entry), time_of(cause_of(circle, feed, entry)))
            departures.setdefault(feed, []).append(left_ms)
    for each in answers:
        times = departures.get(each.author, ())
        if later := [at_ms for at_ms in times if at_ms >= each.statement.claimed_ms]:
            yield replace(each, vote=_vote_keeping(begun(poll, later[0]), (), each), reason="")


def _lock_times(poll: Poll) -> list[int]:
    day_ends = dates.day_ends(poll) if poll.starts else {}
    return [day_ends.get(slot, start_ms) for slot, start_ms in enumerate(poll.starts)]


def _reached(times: Sequence[int], at_ms: float) -> set[int]:
    return {slot for slot, time_ms in enumerate(times) if time_ms <= at_ms}


def _vote_keeping(fixed: set[int], wanted: Iterable[int], last: SignedAnswer | None) -> Vote | None:
    slots = ({*wanted} - fixed) | (slots_of(last) & fixed)
    return Vote(tuple(sorted(slots))) if slots else None
