"""Whose answers a poll lacks through no choice of theirs, and whether that matters.

This decides when a close is signed. It plays no part in checking one. All but ``unmet`` is
thread-safe.
"""

from collections.abc import Collection, Mapping

from msgspec.structs import replace

from lichen.apps.circles import board, queries, rules
from lichen.apps.circles.api import Note
from lichen.apps.circles.board import DAY_MS
from lichen.apps.circles.content import NUMBER_MAX, SignedAnswer, Vote
from lichen.apps.circles.departures import is_after, unrecorded_leaves
from lichen.apps.circles.polls import moves
from lichen.apps.circles.rules import Tally
from lichen.apps.circles.view import POLLS
from lichen.feed.circles import feeds_in
from lichen.feed.message import FeedId
from lichen.sdk import Peer

LAST_DAYS_MS = 2 * DAY_MS
"""The time before a deadline that people need to answer after their host has returned."""
UNMET_WAIT_S = 2 * DAY_MS / 1000
"""How long a closer waits for other computers, from the deadline or from its own return."""


def missing(peer: Peer, tally: Tally, now_ms: float) -> list[Note]:
    """Return who could not answer, or has not kept an answer, if they could change the result."""
    not_kept = moves.not_answered_again(peer, tally)
    unreached = sorted(_unreached(peer, tally).difference(not_kept))
    cut_off = sorted(_cut_off(peer, tally, now_ms).difference(not_kept, unreached))
    if not could_change(tally, [*cut_off, *unreached, *not_kept]):
        return []
    found = Note("host-away", cut_off), Note("unreached", unreached), Note("not-kept", not_kept)
    return [each for each in found if each.people]


def unmet(peer: Peer, tally: Tally, now_ms: float) -> list[Note]:
    """Return whose timely answer may still lie on their own computer, if it could matter.

    Another peer's copy of a feed may be older than the answer, or than a change of it. So a private
    circle waits until each computer has itself connected since the deadline, or for
    ``UNMET_WAIT_S``. Call it in the event loop.
    """
    circle = tally.circle
    deadline_ms = tally.poll.deadline_ms
    if not (circle and circle.group and deadline_ms and queries.is_overdue(tally.poll, now_ms)):
        return []
    deadline_s = deadline_ms / 1000
    if peer.replication.has_stayed_online(deadline_s, UNMET_WAIT_S):
        return []
    unmet_members = peer.replication.unmet(peer.circles.computers([circle]), deadline_s)
    # Somebody who was admitted after the deadline cannot have answered in time.
    timely_entries = (
        entry for entry in circle.minutes if not is_after(entry.statement, deadline_ms)
    )
    could_answer = {member for entry in timely_entries for member in entry.state.members}
    people = sorted(could_answer.intersection(unmet_members, queries.electors(tally)))
    return [Note("unmet", people)] if could_change(tally, people) else []


def could_change(tally: Tally, people: Collection[FeedId]) -> bool:
    """Return whether new answers of some people, in place of any they gave, could turn the verdict.

    They have the most effect if all choose the same option, so only those cases are counted.
    """
    poll = tally.poll
    if not people:
        return False
    if poll.origin is not None:
        # A wider circle adds up the totals, so any answer may matter until it has decided.
        return tally.verdict is None
    electorate = tally.electorate
    if electorate is not None:  # a continuation lists only those who are back
        members = dict.fromkeys((*electorate.members, *people))
        electorate = replace(electorate, members=tuple(members))
    statements = [replace(poll.statement, author=feed) for feed in people]
    others = [answer for answer in tally.count.answers if answer.author not in people]
    for option in range(len(poll.options)):
        vote = Vote((option,), amount=NUMBER_MAX if poll.unit else 1)
        answers = [*others, *(SignedAnswer(each, vote) for each in statements)]
        if rules.count_of(poll, electorate, answers).verdict != tally.count.verdict:
            return True
    return False


def _cut_off(peer: Peer, tally: Tally, now_ms: float) -> set[FeedId]:
    """Return who has not answered, and whose host was absent in a poll's last days."""
    if not peer.statements(POLLS).has_private():
        return set()  # who is hosted is private
    deadline_ms = tally.poll.deadline_ms
    to_ms = min(deadline_ms or now_ms, now_ms)
    # Whoever sets a deadline after the return may give people less time.
    set_ms = board.time_of(tally.extension or tally.poll.statement)
    from_ms = int(max(set_ms, to_ms - LAST_DAYS_MS))
    keys = peer.replication.cut_off(peer.hosts(), from_ms / 1000, to_ms / 1000)
    if not keys:
        return set()
    people = {person for key, person in _keys(peer, tally, from_ms).items() if key in keys}
    return _without_answer(tally, people)


def _unreached(peer: Peer, tally: Tally) -> set[FeedId]:
    """Return who has not answered, and has another branch of the closer's feed.

    Only the closer's peer knows that. A member can feign it, so a close by hand stays possible.
    """
    electors = queries.electors(tally) if tally.closer == peer.id else ()
    people = {*peer.replication.on_other_branch(electors)}
    return _without_answer(tally, people) if people else people


def _without_answer(tally: Tally, people: set[FeedId]) -> set[FeedId]:
    """Return those who have neither answered in time nor left."""
    deadline_ms = tally.poll.deadline_ms
    answered = {e.author for e in tally.messages.answers if rules.is_timely(e, deadline_ms)}
    return people.difference(answered, unrecorded_leaves(tally.circle, deadline_ms))


def _keys(peer: Peer, tally: Tally, since_ms: int) -> Mapping[FeedId, FeedId]:
    """Return the keys that a poll's people have had since a time, each with their present one."""
    people = [*queries.electors(tally), *moves.not_back(peer, tally)]
    keys = {feed: feed for feed in people}
    if (circle := tally.circle) is not None:
        for entry in circle.minutes:
            if is_after(entry.statement, since_ms):
                removed = feeds_in(entry.statement.content.get("remove"))
                keys |= {old: new for old in removed if (new := circle.newest_key(old)) in people}
    return keys
