"""Timely answers that stop counting because their author is no longer a member. Pure functions.

A close may list only those who are members when it is written. So the steward records a leave after
the closes that were due before it, and an answer that drops out all the same stays in sight.
"""

from collections.abc import Mapping, Sequence
from itertools import pairwise

from msgspec.structs import replace

from lichen.apps.circles import rules
from lichen.apps.circles.content import SignedAnswer
from lichen.apps.circles.departures import cause_of, is_after, unrecorded_leaves
from lichen.apps.circles.rules import OPEN, Count, Tally
from lichen.feed.circles import Circle, feeds_in
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement

Departures = Mapping[FeedId, tuple[Statement, MsgId | None]]
"""Former members, each with the message that ended their membership and the seat that they had."""


def dropped_answers(tally: Tally) -> list[SignedAnswer]:
    """Return the answers that would count if their authors were still members."""
    gone = _departures(tally)
    restored = _count_with(tally, gone, tally.count).answers if gone else ()
    return [each for each in restored if each.author in gone]


def would_change(tally: Tally) -> bool:
    """Return whether the dropped answers give another verdict, alone or with the late ones."""
    gone = _departures(tally)
    counts = (_count_with(tally, gone, each) for each in (tally.count, tally.latest))
    return any(each.verdict != tally.count.verdict for each in counts)


def is_decided_by_departure(tally: Tally) -> bool:
    """Return whether replaced keys and departures after the deadline have altered the verdict."""
    circle = tally.circle
    if circle is None:
        return False
    gone = {
        feed: (entry, seat)
        for feed, (entry, seat) in _departures(tally).items()
        if feed in circle.replaced
        or is_after(cause_of(circle, feed, entry), tally.poll.deadline_ms)
    }
    return bool(gone) and _count_with(tally, gone, tally.count).verdict != tally.count.verdict


def must_close_before(tally: Tally, leave: Statement) -> bool:
    """Return whether recording a leave would alter a poll whose deadline had passed by then."""
    poll = tally.poll
    if tally.state != OPEN or tally.closer is None or not is_after(leave, poll.deadline_ms):
        return False
    has_quorum = poll.kind.traits.has_pass_rule and rules.rules_of(poll, tally.electorate)[1] > 0
    return has_quorum or any(each.author == leave.author for each in tally.count.answers)


def lacks_quorum_by_leave(tally: Tally) -> bool:
    """Return whether an open proposal lacks its quorum only because a leave is not recorded yet."""
    circle = tally.circle
    count = tally.count
    if circle is None or tally.state != OPEN or count.verdict != rules.Verdict(rules.NO_QUORUM):
        return False
    leaves = unrecorded_leaves(circle, tally.poll.deadline_ms)
    staying = replace(circle, members=tuple(f for f in circle.members if f not in leaves))
    return rules.count_of(tally.poll, staying, [*count.answers]).verdict != count.verdict


def _departures(tally: Tally) -> Departures:
    """Return who was a member while a poll was open, but no longer counts in it."""
    circle = tally.circle
    electorate = tally.electorate
    if circle is None or electorate is None or tally.poll.kind.traits.closer is None:
        return {}
    leaves = unrecorded_leaves(circle, tally.poll.deadline_ms) if tally.state == OPEN else {}
    found = {feed: (leave, circle.seats.get(feed)) for feed, leave in leaves.items()}
    if not tally.state.has_all_answers or len(circle.ever_members) == len(electorate.members):
        return found
    last = tally.close.statement.content.get("after") if tally.close else None
    # Answers that were carried over are older than their poll.
    answered_ms = (each.statement.claimed_ms for each in tally.messages.answers)
    begun_ms = min([tally.poll.statement.claimed_ms, *answered_ms])
    for before, entry in pairwise(circle.minutes):
        if before.statement.key == last:
            break
        if entry.statement.claimed_ms < begun_ms:
            continue
        for feed in feeds_in(entry.statement.content.get("remove")):
            if feed in before.state.members and feed not in electorate.members:
                found[feed] = entry.statement, before.state.seats.get(feed)
    return found


def _count_with(tally: Tally, gone: Departures, count: Count) -> Count:
    """Repeat a count as if some people had stayed. Each person has one key in it."""
    circle = tally.circle
    electorate = tally.electorate
    if circle is None or electorate is None:
        return count
    answers = _answers_of(tally, circle, gone, count.answers)
    keys = (*gone, *electorate.members, *(each.author for each in answers))
    members = {circle.newest_key(feed): feed for feed in keys}.values()
    voters = dict.fromkeys((*members, *(each.author for each in count.answers)))
    seats = {feed: seat for feed, (_, seat) in gone.items() if seat}
    restored = replace(electorate, members=tuple(voters), seats={**electorate.seats, **seats})
    return rules.count_of(tally.poll, restored, [*count.answers, *answers])


def _answers_of(
    tally: Tally, circle: Circle, gone: Departures, counted: Sequence[SignedAnswer]
) -> list[SignedAnswer]:
    """Return what some people had answered as members, unless a later key has answered since."""
    timely = [e for e in tally.messages.answers if rules.is_timely(e, tally.poll.deadline_ms)]
    authors = {each.author for each in (*timely, *counted)}
    skipped = {old for feed in authors for old in circle.earlier_keys(feed)}
    skipped.update(each.author for each in counted)
    given = (
        each
        for each in timely
        if each.author in gone
        and each.author not in skipped
        and each.statement.claimed_ms <= gone[each.author][0].claimed_ms
    )
    return [each for each in rules.latest_answers(given) if not tally.is_omitted(each)]
