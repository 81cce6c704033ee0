"""Whose answers a poll lacks through no choice of theirs, and whether that matters.

A poll ends when its *closer* publishes a close, which lists the counted answers for good. So the
closer's peer does not close by itself while people who could not answer, or whose answers may not
have arrived, could change the verdict. ``closes.py`` asks here for these reasons to wait, and pages
name the people. None of this plays a part in checking a close.

A *hosted* member uses Lichen on somebody else's computer, and cannot answer while that host is
away. A *continuation* is a new circle that carries on an old one, and asks its open polls again. A
*copy* is a poll that a wider circle has passed down; it has an ``origin``. A *feed* is the chain of
one key's messages. It is *forked* if two different messages have one position in it, and a peer
that holds one branch takes no messages of the other. The *minutes* are a circle's record of
members, and the *electors* are the members who may answer a poll.

All but ``unmet`` is thread-safe. See "Missing answers" in docs/reference/circle-rules.md.

``tally.count`` has the answers that a close would list, and ``count.verdict`` is what they give.
``tally.verdict`` is the decision, which a copy gets from the wider circle. ``is_after`` holds for a
message that is both dated and received after a time.
"""

from collections.abc import Collection, Mapping

from msgspec.structs import replace

from lichen.apps.circles import queries, rules
from lichen.apps.circles.api import Note
from lichen.apps.circles.content import DAY_MS, NUMBER_MAX, SignedAnswer, Vote, time_of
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
"""How long a closer waits for other computers.

It counts from the deadline, and begins again if the closer's own computer has had no connection for
more than a day.
"""


def missing(peer: Peer, tally: Tally, now_ms: float) -> list[Note]:
    """Return notes on who could not answer; none unless they could change the verdict.

    Each person is in one note, the first of these that applies:

        not-kept     answered in the old circle or with an old key, and has not repeated that
        unreached    has another branch of the closer's forked feed, and gets no new messages of it
        host-away    is hosted, and the host was away in the last days before the deadline
    """
    not_kept = moves.not_answered_again(peer, tally)
    unreached = sorted(_unreached(peer, tally).difference(not_kept))
    host_away = sorted(_with_absent_host(peer, tally, now_ms).difference(not_kept, unreached))
    if not could_change(tally, [*host_away, *unreached, *not_kept]):
        return []
    notes = Note("host-away", host_away), Note("unreached", unreached), Note("not-kept", not_kept)
    return [note for note in notes if note.people]


def unmet(peer: Peer, tally: Tally, now_ms: float) -> list[Note]:
    """Return a note on whose timely answer may still lie on their own computer, or none.

    Another peer's copy of a feed may be older than the answer, or than a change of it. So a private
    circle (one with a ``group``) waits after the deadline until each computer has itself connected,
    or for ``UNMET_WAIT_S``. There is no note if these people could not change the verdict. Call it
    in the event loop.
    """
    circle = tally.circle
    deadline_ms = tally.poll.deadline_ms
    if not (circle and circle.group and deadline_ms and queries.is_overdue(tally.poll, now_ms)):
        return []
    deadline_s = deadline_ms / 1000
    # The wait is over; see ``UNMET_WAIT_S``.
    if peer.replication.has_stayed_online(deadline_s, UNMET_WAIT_S):
        return []
    # ``computers`` groups the members by the computer that runs their key: their own, or a host's.
    unmet_members = peer.replication.unmet(peer.circles.computers([circle]), deadline_s)
    # Somebody who was admitted after the deadline cannot have answered in time.
    timely_entries = (
        entry for entry in circle.minutes if not is_after(entry.statement, deadline_ms)
    )
    could_answer = {member for entry in timely_entries for member in entry.state.members}
    # A feed arrives in order, so all answers before a notice of leaving are here.
    could_answer.difference_update(unrecorded_leaves(circle))
    people = sorted(could_answer.intersection(unmet_members, queries.electors(tally)))
    return [Note("unmet", people)] if could_change(tally, people) else []


def could_change(tally: Tally, people: Collection[FeedId]) -> bool:
    """Return whether new answers of ``people``, in place of any they gave, could turn the verdict.

    They have the most effect if all choose the same option, so only those cases are counted.
    """
    poll = tally.poll
    if not people:
        return False
    if poll.origin is not None:
        # A wider circle adds up the totals, so any answer may matter until it has decided.
        return tally.verdict is None
    # The electorate is the circle's members and rules; None outside circles.
    electorate = tally.electorate
    if electorate is not None:
        # Only members are counted, and a continuation lists only those who have joined it so far.
        members = dict.fromkeys((*electorate.members, *people))
        electorate = replace(electorate, members=tuple(members))
    # The imagined answers need a message each, whose author says who answers.
    statements = [replace(poll.statement, author=feed) for feed in people]
    others = [answer for answer in tally.count.answers if answer.author not in people]
    for option in range(len(poll.options)):
        # In a pledge of amounts, which has a ``unit`` such as "EUR", anybody could give enough
        # alone. Any other answer counts as 1.
        vote = Vote((option,), amount=NUMBER_MAX if poll.unit else 1)
        answers = [*others, *(SignedAnswer(statement, vote) for statement in statements)]
        if rules.count_of(poll, electorate, answers).verdict != tally.count.verdict:
            return True
    return False


def _with_absent_host(peer: Peer, tally: Tally, now_ms: float) -> set[FeedId]:
    """Return who has not answered, and whose host was absent in a poll's last days."""
    if not peer.statements(POLLS).has_private():
        return set()  # who is hosted is private, and this caller may not read private messages
    deadline_ms = tally.poll.deadline_ms
    # The period ends at the deadline, since a later absence has kept nobody from answering in time.
    to_ms = min(deadline_ms or now_ms, now_ms)
    # An absence that ended before the poll was asked or last extended does not count: whoever sets
    # a deadline after the host's return may give people less time.
    deadline_set_ms = time_of(tally.extension or tally.poll.statement)
    from_ms = int(max(deadline_set_ms, to_ms - LAST_DAYS_MS))
    # ``peer.hosts()`` has each hosted person's host. ``cut_off`` returns those people whose host
    # was absent at some time in the period.
    cut_off_keys = peer.replication.cut_off(peer.hosts(), from_ms / 1000, to_ms / 1000)
    if not cut_off_keys:
        return set()
    present_keys = _present_keys(peer, tally, from_ms)
    people = {present for key, present in present_keys.items() if key in cut_off_keys}
    return _without_answer(tally, people)


def _unreached(peer: Peer, tally: Tally) -> set[FeedId]:
    """Return who has not answered, and has another branch of the closer's forked feed.

    These people get none of the closer's new messages. Only the closer's peer knows who they are,
    so the result is empty on any other. A member can feign another branch, so a close by hand
    stays possible.
    """
    electors = queries.electors(tally) if tally.closer == peer.id else ()
    people = {*peer.replication.on_other_branch(electors)}
    return _without_answer(tally, people) if people else people


def _without_answer(tally: Tally, people: set[FeedId]) -> set[FeedId]:
    """Return ``people`` without those who answered in time or have left."""
    deadline_ms = tally.poll.deadline_ms
    answered = {
        answer.author for answer in tally.messages.answers if rules.is_timely(answer, deadline_ms)
    }
    # The minutes, and so ``people``, list a leaver until the steward has recorded the leave.
    return people.difference(answered, unrecorded_leaves(tally.circle))


def _present_keys(peer: Peer, tally: Tally, since_ms: int) -> Mapping[FeedId, FeedId]:
    """Map the keys that a poll's people have had since ``since_ms`` to their present keys.

    Somebody who lost their host may have come back with a new key, too late to answer. The host is
    then known by the old key. People who have yet to join a continuation are included.
    """
    people = [*queries.electors(tally), *moves.not_back(peer, tally)]
    present_keys = {feed: feed for feed in people}
    circle = tally.circle
    if circle is None:
        return present_keys
    for entry in circle.minutes:
        if is_after(entry.statement, since_ms):
            # The entry of the minutes that admits a new key lists the old one as removed.
            for old_key in feeds_in(entry.statement.content.get("remove")):
                if (new_key := circle.newest_key(old_key)) in people:
                    present_keys[old_key] = new_key
    return present_keys
