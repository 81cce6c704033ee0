"""Rotas: sign-ups whose slots are shifts with dates. Pure functions.

A *slot* is an option of a sign-up, given here by its index. ``poll.starts`` is empty unless the
sign-up is a rota. Each answer lists all the slots of its author, or of one of their named guests,
and replaces the previous answer for that person.

A shift *locks* at its start, so that nobody can take it or give it up afterwards. One without a
time locks at the end of its day, in the poll's zone. Somebody who leaves the circle keeps the
shifts that were locked by then, and their other slots are offered to others. A leave counts from
the member's own notice, even before the steward records it in the *minutes*, the circle's record of
members. A *replaced* key is an identity in whose place the steward has admitted the same person's
new one.

A sign-up is never closed and has no verdict, so the dates of messages can decide here.
``corrections.tally`` applies these rules to the answers.
"""

from collections.abc import Iterable, Iterator, Sequence

from msgspec.structs import replace

from lichen.apps.circles import dates
from lichen.apps.circles.content import DAY_MS, Poll, SignedAnswer, Vote, time_of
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
    """Return the shifts that are locked at a time. A whole day is not, until it has ended."""
    return _reached(_lock_times(poll), at_ms)


def last_deadline(poll: Poll) -> int:
    """Return the earliest deadline that leaves every shift of a rota open until it locks.

    That is the start of the last shift, or the last minute of a whole day.
    """
    day_ends = dates.day_ends(poll)
    return max([*poll.starts, *(end_ms - dates.MINUTE_MS for end_ms in day_ends.values())])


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
    """Return a vote for the wanted slots, in which the locked shifts stay as in ``last``.

    ``last`` is the same person's previous answer. None means no slots, which withdraws that answer.
    """
    return _vote_keeping(begun(poll, at_ms), wanted, last)


def without_locked_changes(poll: Poll, answers: Iterable[SignedAnswer]) -> tuple[SignedAnswer, ...]:
    """Return the answers without what they change about shifts that were locked at their date.

    Each feed's answers must be in order.
    """
    if not poll.starts:
        return tuple(answers)
    last: dict[tuple[FeedId, str], SignedAnswer] = {}
    lock_times = _lock_times(poll)
    corrected = []
    for answer in answers:
        person = answer.author, answer.guest.casefold()
        locked_slots = _reached(lock_times, answer.statement.claimed_ms)
        vote = _vote_keeping(locked_slots, slots_of(answer), last.get(person))
        last[person] = replace(answer, vote=vote)
        corrected.append(last[person])
    return tuple(corrected)


def without_lapsed_slots(
    poll: Poll, answers: Iterable[SignedAnswer], circle: Circle | None
) -> Iterator[SignedAnswer]:
    """Yield the answers to a sign-up without the slots that a member lost by leaving.

    This is for those whom the minutes list: the member is back, or the leave is not recorded yet.
    The slots were offered to others, so they do not return with their holder. For people who are
    not listed, see ``with_former_members``.
    """
    departures = last_ends(circle) if circle and poll.kind.traits.has_slots else {}
    for answer in answers:
        departure = (
            departures.get(answer.author) if circle and answer.author in circle.members else None
        )
        left_ms = min(departure.claimed_ms, departure.received_ms) if departure else 0
        if departure is None or answer.statement.claimed_ms > left_ms:
            yield answer
            continue
        locked_slots = begun(poll, left_ms)
        vote = _vote_keeping(locked_slots, (), answer)
        yield replace(answer, vote=vote, lapsed=tuple(sorted(slots_of(answer) - locked_slots)))


def with_former_members(tally: Tally) -> Tally:
    """Return a rota's tally with the shifts that had begun when their holders left the circle.

    ``rules.tally`` counts only present members, which would empty shifts that are already done.
    """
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
    """Return the earliest shift of a person or their guests that is not over.

    None also if the poll is no rota or was withdrawn, or the person has announced that they leave.
    """
    poll = tally.poll
    if not poll.starts or tally.withdrawal or (tally.circle and own in tally.circle.leavers()):
        return None
    taken = {
        slot for answer in tally.latest.answers if answer.author == own for slot in slots_of(answer)
    }
    ahead = sorted(taken - ended(poll, now_ms))
    return min(ahead, key=poll.starts.__getitem__, default=None)


def holders(tally: Tally, now_ms: float) -> set[FeedId]:
    """Return who has a shift that has not begun, or a slot in a sign-up without dates."""
    if not tally.poll.kind.traits.has_slots or tally.withdrawal:
        return set()
    past = begun(tally.poll, now_ms)
    return {answer.author for answer in tally.latest.answers if slots_of(answer) - past}


def releases(tally: Tally) -> Iterator[tuple[Statement, set[int]]]:
    """Yield each message that has freed slots, with these: an answer, a leave or a removal.

    The slots of a replaced key are not offered, since the new key can keep them. The caller has to
    leave out the slots that are locked, or were taken again.
    """
    circle = tally.circle
    held: dict[FeedId, dict[str, set[int]]] = {}
    lapses: dict[FeedId, set[int]] = {}
    for answer in tally.messages.answers:
        by_guest = held.setdefault(answer.author, {})
        guest = answer.guest.casefold()
        freed = by_guest.get(guest, set()) - slots_of(answer)
        by_guest[guest] = slots_of(answer)
        lapses.setdefault(answer.author, set()).update(answer.lapsed)
        if freed and (circle is None or answer.author in circle.members):
            yield answer.statement, freed
    if circle is None:
        return
    for feed, departure in last_ends(circle).items():
        if feed in held and feed not in circle.replaced:
            if feed in circle.members:  # the person is back, or the leave is not recorded yet
                freed = lapses[feed]
            else:
                freed = set[int]().union(*held[feed].values())
            if freed:
                # The cause of a leave is the member's notice, before and after it is recorded.
                yield cause_of(circle, feed, departure), freed


def _past_shifts(
    poll: Poll, answers: Iterable[SignedAnswer], circle: Circle
) -> Iterator[SignedAnswer]:
    """Yield the answers of former members, each cut to the shifts locked at their next departure.

    An answer that is dated after the last departure is left out, and so is one of a replaced key.
    """
    departures: dict[FeedId, list[float]] = {}
    for feed, entry in all_departures(circle):
        if feed not in circle.members and feed not in circle.replaced:
            left_ms = min(time_of(entry), time_of(cause_of(circle, feed, entry)))
            departures.setdefault(feed, []).append(left_ms)
    for answer in answers:
        times = departures.get(answer.author, ())
        if later := [at_ms for at_ms in times if at_ms >= answer.statement.claimed_ms]:
            yield replace(answer, vote=_vote_keeping(begun(poll, later[0]), (), answer), reason="")


def _lock_times(poll: Poll) -> list[int]:
    day_ends = dates.day_ends(poll) if poll.starts else {}
    return [day_ends.get(slot, start_ms) for slot, start_ms in enumerate(poll.starts)]


def _reached(times: Sequence[int], at_ms: float) -> set[int]:
    return {slot for slot, time_ms in enumerate(times) if time_ms <= at_ms}


def _vote_keeping(
    locked_slots: set[int], wanted: Iterable[int], last: SignedAnswer | None
) -> Vote | None:
    """Return a vote with the locked slots of ``last`` and the other wanted ones, or None."""
    slots = ({*wanted} - locked_slots) | (slots_of(last) & locked_slots)
    return Vote(tuple(sorted(slots))) if slots else None
