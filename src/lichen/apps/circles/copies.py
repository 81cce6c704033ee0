"""The rules by which each person counts once in a poll and its passed-down copies. Pure functions.

A report has totals and no names, so only the voter's peer can prevent a second count. It answers
another copy only when the first answer can never be listed. A withdrawal does not prove that, since
the closer may not have it; the closer's ``poll-omit`` does.
"""

from itertools import pairwise

from lichen.apps.circles import rules
from lichen.apps.circles.content import SignedAnswer, mark_of
from lichen.apps.circles.rules import INVALID, Tally
from lichen.feed.message import FeedId, MsgId


def may_count(tally: Tally, feed: FeedId) -> bool:
    """Return whether the close of a poll lists a personal answer of somebody, or still might."""
    if tally.close is not None:
        given = {mark_of(e.statement.key) for e in _personal(tally) if e.author == feed}
        return tally.state != INVALID and not given.isdisjoint(tally.close.marks)
    if tally.closer == feed:
        return is_counted(tally, feed)
    # The close will follow the entry that removed them. Stewards with Lichen 0.2 omit nothing.
    circle = tally.circle
    is_gone = circle is not None and feed not in circle.members and not circle.has_joined(feed)
    if is_gone and rules.is_closed_by_steward(tally.poll):
        return False
    return feed in _listable(tally)


def is_counted(tally: Tally, feed: FeedId) -> bool:
    """Return whether the count of a poll has a personal answer of somebody."""
    return any(each.author == feed and each.is_personal for each in tally.count.answers)


def to_omit(tally: Tally) -> dict[FeedId, int]:
    """Return the last sequence of each person who has withdrawn, or lost the vote."""
    counted = {each.author for each in tally.count.answers if each.is_personal}
    members = tally.circle.ever_members if tally.circle else frozenset()
    listable = _listable(tally).items()
    return {feed: last for feed, last in listable if feed in members and feed not in counted}


def has_reported(tally: Tally, delegate: FeedId, child: MsgId) -> bool:
    """Return whether a delegate has reported or contested for a circle, or found it silent."""
    given = (each for each in tally.messages.answers if each.author == delegate)
    return any(
        child == (each.report.circle if each.report else each.statement.content.get("unanswered"))
        for each in given
    )


def unseated(tally: Tally) -> list[FeedId]:
    """Return the last delegate of each circle that has lost its seat while a poll was open."""
    poll = tally.poll
    electorate = tally.electorate
    if tally.circle is None or electorate is None or not poll.counts_people:
        return []
    lost: dict[MsgId, FeedId] = {}
    for before, entry in pairwise(tally.circle.minutes):
        if before.state is electorate:
            break
        if entry.statement.claimed_ms >= poll.statement.claimed_ms:
            lost |= {child: feed for feed, child in before.state.seats.items()}
    seated = {*electorate.seats.values(), *tally.circle.moved_seats}
    return sorted({feed for child, feed in lost.items() if child not in seated})


def has_totals_of(tally: Tally, child: MsgId | None) -> bool:
    """Return whether the count of a poll has the report of a circle."""
    return any(each.report and each.report.circle == child for each in tally.count.answers)


def _personal(tally: Tally) -> list[SignedAnswer]:
    return [each for each in tally.messages.answers if each.is_personal]


def _listable(tally: Tally) -> dict[FeedId, int]:
    """Return each person's last timely answer that is not omitted, as its sequence."""
    return {
        each.author: each.statement.sequence
        for each in _personal(tally)
        if rules.is_timely(each, tally.poll.deadline_ms) and not tally.is_omitted(each)
    }
