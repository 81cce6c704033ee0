"""Timely answers that stop counting because their author is no longer a member. Pure functions.

A poll's *close* may list only the answers of those who are members when it is written: the
*electorate*. Membership is recorded in the *minutes*, which the circle's steward writes. It ends by
a *leave*, which the member announces and the steward records later, by a removal, or because a key
is *replaced* by the same person's new one. Any of these after a deadline could overturn a vote
without a trace.

So the steward records a leave after the closes that were due before it (``must_close_before``). An
answer that drops out all the same is shown as not counted (``dropped_answers``). And if that alters
the verdict, the poll is not closed automatically. To find out, the count is repeated as if these
people had stayed.

``tally.count`` has the answers that a close lists or would list; ``tally.latest`` has late ones
too.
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
"""Former members, each with the message that ended their membership and the seat that they had.

A seat is the id of the circle that somebody represented as a delegate; None for other members.
"""


def dropped_answers(tally: Tally) -> list[SignedAnswer]:
    """Return the answers that would count if their authors were still members."""
    gone = _departures(tally)
    restored = _count_with(tally, gone, tally.count).answers if gone else ()
    return [answer for answer in restored if answer.author in gone]


def would_change(tally: Tally) -> bool:
    """Return whether the dropped answers give another verdict, alone or with the late ones."""
    gone = _departures(tally)
    counts = (_count_with(tally, gone, count) for count in (tally.count, tally.latest))
    return any(count.verdict != tally.count.verdict for count in counts)


def is_decided_by_departure(tally: Tally) -> bool:
    """Return whether replaced keys and departures after the deadline have altered the verdict.

    Leaving or being removed before the deadline is an ordinary way to lose one's vote, and is not
    considered.
    """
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
    """Return whether recording a leave would alter a poll whose deadline had passed by then.

    It would if the leaver's answer counts, or if there is a quorum, which is a share of the
    recorded members.
    """
    poll = tally.poll
    if tally.state != OPEN or tally.closer is None or not is_after(leave, poll.deadline_ms):
        return False
    has_quorum = poll.kind.traits.has_pass_rule and rules.rules_of(poll, tally.electorate)[1] > 0
    return has_quorum or any(answer.author == leave.author for answer in tally.count.answers)


def lacks_quorum_by_leave(tally: Tally) -> bool:
    """Return whether an open proposal lacks its quorum only because a leave is not recorded yet.

    The leaver's answer is left out at once, but the quorum is a share of the recorded members.
    """
    circle = tally.circle
    count = tally.count
    if circle is None or tally.state != OPEN or count.verdict != rules.Verdict(rules.NO_QUORUM):
        return False
    leaves = unrecorded_leaves(circle, tally.poll.deadline_ms)
    staying = replace(circle, members=tuple(feed for feed in circle.members if feed not in leaves))
    return rules.count_of(tally.poll, staying, [*count.answers]).verdict != count.verdict


def _departures(tally: Tally) -> Departures:
    """Return who was a member while a poll was open, but no longer counts in it.

    Empty outside circles, and for sign-ups and tasks, which are never closed.
    """
    circle = tally.circle
    electorate = tally.electorate
    if circle is None or electorate is None or tally.poll.kind.traits.closer is None:
        return {}
    leaves = unrecorded_leaves(circle, tally.poll.deadline_ms) if tally.state == OPEN else {}
    departures = {feed: (leave, circle.seats.get(feed)) for feed, leave in leaves.items()}
    # Without all the answers, the count cannot be repeated. And if everybody who ever was a member
    # is in the electorate, the minutes need not be searched.
    if not tally.state.has_all_answers or len(circle.ever_members) == len(electorate.members):
        return departures
    last_entry_id = tally.close.statement.content.get("after") if tally.close else None
    # Answers that were carried over from an earlier version are older than their poll.
    answered_ms = (answer.statement.claimed_ms for answer in tally.messages.answers)
    begun_ms = min([tally.poll.statement.claimed_ms, *answered_ms])
    for before, entry in pairwise(circle.minutes):
        # The close names the entry that gives its electorate. Later entries do not matter.
        if before.statement.key == last_entry_id:
            break
        if entry.statement.claimed_ms < begun_ms:
            continue
        for feed in feeds_in(entry.statement.content.get("remove")):
            if feed in before.state.members and feed not in electorate.members:
                departures[feed] = entry.statement, before.state.seats.get(feed)
    return departures


def _count_with(tally: Tally, gone: Departures, count: Count) -> Count:
    """Repeat a count as if some people had stayed. Each person has one key in it."""
    circle = tally.circle
    electorate = tally.electorate
    if circle is None or electorate is None:
        return count
    answers = _answers_of(tally, circle, gone, count.answers)
    keys = (*gone, *electorate.members, *(answer.author for answer in answers))
    # Of one person's keys, the last in ``keys`` stays: one that has answered, if there is any. So
    # the quorum counts the person once.
    members = {circle.newest_key(feed): feed for feed in keys}.values()
    voters = dict.fromkeys((*members, *(answer.author for answer in count.answers)))
    seats = {feed: seat for feed, (_, seat) in gone.items() if seat}
    restored = replace(electorate, members=tuple(voters), seats={**electorate.seats, **seats})
    return rules.count_of(tally.poll, restored, [*count.answers, *answers])


def _answers_of(
    tally: Tally, circle: Circle, gone: Departures, counted: Sequence[SignedAnswer]
) -> list[SignedAnswer]:
    """Return the last timely answer that each person in ``gone`` gave as a member.

    Left out are the people in ``counted``, keys whose successor has answered, and answers that the
    closer has promised not to count.
    """
    timely = [
        answer
        for answer in tally.messages.answers
        if rules.is_timely(answer, tally.poll.deadline_ms)
    ]
    authors = {answer.author for answer in (*timely, *counted)}
    skipped = {old for feed in authors for old in circle.earlier_keys(feed)}
    skipped.update(answer.author for answer in counted)
    as_members = (
        answer
        for answer in timely
        if answer.author in gone
        and answer.author not in skipped
        and answer.statement.claimed_ms <= gone[answer.author][0].claimed_ms
    )
    return [answer for answer in rules.latest_answers(as_members) if not tally.is_omitted(answer)]
