"""The rules by which each person counts once in a poll and its passed-down copies. Pure functions.

A circle can have a *seat* in a wider circle. If that asks everybody, each seated circle answers a
*copy* of the poll. The copy's *close* lists the counted answers, and a *delegate*, who holds the
seat, *reports* the totals as an answer in the wider circle. Any other vote is a *personal* answer.

A report has totals and no names, so only the voter's peer can prevent a second count. It answers
another copy only when the first answer can never be listed in a close. A withdrawal does not prove
that, since whoever closes the copy may not have it. Their ``poll-omit`` does: it promises to list
no answer of some people up to given sequences of their feeds.

``queries.py`` asks ``may_count`` before the owner answers, and ``polls/duties.py`` publishes the
omissions and reports.
"""

from itertools import pairwise

from lichen.apps.circles import rules
from lichen.apps.circles.content import SignedAnswer, mark_of
from lichen.apps.circles.rules import INVALID, Tally
from lichen.feed.message import FeedId, MsgId


def may_count(tally: Tally, feed: FeedId) -> bool:
    """Return whether the close of a poll lists a personal answer of somebody, or still might."""
    if tally.close is not None:
        marks = {
            mark_of(answer.statement.key) for answer in _personal(tally) if answer.author == feed
        }
        return tally.state != INVALID and not marks.isdisjoint(tally.close.marks)
    # The closer knows of their own withdrawal, so they need no omission.
    if tally.closer == feed:
        return is_counted(tally, feed)
    # A steward's close will follow the entry of the minutes that removed the person, and so cannot
    # list them. That must be enough, because stewards with Lichen 0.2 publish no omissions.
    circle = tally.circle
    is_gone = circle is not None and feed not in circle.members and not circle.has_joined(feed)
    if is_gone and rules.is_closed_by_steward(tally.poll):
        return False
    return feed in _listable(tally)


def is_counted(tally: Tally, feed: FeedId) -> bool:
    """Return whether the count of a poll has a personal answer of somebody."""
    return any(answer.author == feed and answer.is_personal for answer in tally.count.answers)


def to_omit(tally: Tally) -> dict[FeedId, int]:
    """Return the answers that the closer of an open poll should promise not to list.

    These are of present or former members who have a timely answer that is neither counted nor
    omitted: they have withdrawn, or lost their vote. Each comes with the sequence of their last
    such answer.
    """
    counted = {answer.author for answer in tally.count.answers if answer.is_personal}
    members = tally.circle.ever_members if tally.circle else frozenset()
    listable = _listable(tally).items()
    return {
        feed: sequence for feed, sequence in listable if feed in members and feed not in counted
    }


def has_reported(tally: Tally, delegate: FeedId, child_id: MsgId) -> bool:
    """Return whether a delegate has reported or contested the totals of a seated circle.

    Saying that nobody answered there counts too. That is a withdrawn answer with ``unanswered``,
    since a closer with Lichen 0.2 would count an empty report towards the quorum.
    """
    answers = (answer for answer in tally.messages.answers if answer.author == delegate)
    return any(
        child_id
        == (answer.report.circle if answer.report else answer.statement.content.get("unanswered"))
        for answer in answers
    )


def unseated_delegates(tally: Tally) -> list[FeedId]:
    """Return the last delegate of each circle that has lost its seat while a poll was open.

    The totals of such a circle do not count, so the poll is not closed automatically. A seat that
    has moved to the circle's continuation is not lost.
    """
    poll = tally.poll
    electorate = tally.electorate
    if tally.circle is None or electorate is None or not poll.counts_people:
        return []
    delegates: dict[MsgId, FeedId] = {}
    for before, entry in pairwise(tally.circle.minutes):
        # The electorate of a closed poll is the state at its close. Later entries do not matter.
        if before.state is electorate:
            break
        if entry.statement.claimed_ms >= poll.statement.claimed_ms:
            delegates |= {child_id: feed for feed, child_id in before.state.seats.items()}
    seated = {*electorate.seats.values(), *tally.circle.moved_seats}
    return sorted({feed for child_id, feed in delegates.items() if child_id not in seated})


def has_totals_of(tally: Tally, child_id: MsgId | None) -> bool:
    """Return whether the count of a poll has the report of a circle."""
    return any(answer.report and answer.report.circle == child_id for answer in tally.count.answers)


def _personal(tally: Tally) -> list[SignedAnswer]:
    return [answer for answer in tally.messages.answers if answer.is_personal]


def _listable(tally: Tally) -> dict[FeedId, int]:
    """Return each person's last timely answer that is not omitted, as its sequence."""
    return {
        answer.author: answer.statement.sequence
        for answer in _personal(tally)
        if rules.is_timely(answer, tally.poll.deadline_ms) and not tally.is_omitted(answer)
    }
