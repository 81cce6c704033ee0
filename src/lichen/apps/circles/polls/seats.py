"""How far a poll that counts people has got between a circle and its seats. Thread-safe.

A *child* circle has a *seat* in a wider one, the *parent*. Up to two *delegates* hold it, and
``parent.seats`` maps each delegate to their child's id. A parent's poll with ``counts_people`` asks
everybody in the children. The child's steward, who must be a delegate, passes down a *copy* (it has
an ``origin``), which ends ``HEAD_START_MS`` earlier. A delegate then *reports* the copy's totals to
the parent. Totals can give answers away, so no poll passes between a public circle and a private
one, which has a ``group``.

This module also has ``refusal_of``, the whole reason why the *owner* of this peer cannot answer any
poll. That involves *continuations*, the new circles with which a deputy carries on an old one and
asks its open polls again. Removing that deputy for good *undoes* a continuation.

``peer.circles.get`` returns None for a circle that is not stored here. ``is_overdue(poll, time)``
says whether the deadline is before that time, so with ``HEAD_START_MS`` added it says that it is
too late for a copy. A poll is ``OPEN`` until it has a *close*, which lists the counted answers, and
``CHECKED`` once these are here and give its totals.
"""

from collections.abc import Iterator

from lichen.apps.circles import copies, queries, rules
from lichen.apps.circles.api import Note
from lichen.apps.circles.codes import Refusal
from lichen.apps.circles.membership.access import is_excluded
from lichen.apps.circles.membership.stewardship import is_undone
from lichen.apps.circles.polls.deadlines import last_written_ms
from lichen.apps.circles.queries import HEAD_START_MS
from lichen.apps.circles.rules import CHECKED, OPEN, Tally
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Circle, Peer


def refusal_of(peer: Peer, tally: Tally, now_ms: float) -> Refusal | None:
    """Return why the owner cannot answer a poll; None if they can.

    ``queries.why_not_answer`` reads only the poll's own circle. This adds what follows from other
    circles and copies. "excluded" means that the owner was removed for good.
    """
    if tally.circle is not None and is_excluded(peer, tally.circle):
        return "excluded"
    # A void poll was still open when its circle, a continuation, was undone.
    if queries.is_void(peer, tally):
        return "undone"
    refusal = queries.why_not_answer(tally, peer.id, now_ms)
    # This code means that the poll counts people and the owner is a delegate, who only reports.
    if refusal == "delegate" and tally.circle is not None:
        return _delegate_refusal(peer, tally, tally.circle, now_ms)
    # A newcomer to a continuation is no member of the old circle, but can answer the new poll.
    if refusal == "not-a-member" and queries.asked_again(peer, tally):
        return "asked-again"
    # The last reason is that the owner's answer to another copy may count there.
    return refusal or street_refusal(peer, tally) or queries.answered_elsewhere(peer, tally)


def street_refusal(peer: Peer, tally: Tally) -> Refusal | None:
    """Return why a continuation, or the circle of the owner's seat, rules out an answer.

    "seat-left" means that the owner would answer for a child in which they no longer are.
    "closed-before" means that the poll repeats one of the old circle that has a verdict.

    A *street* is a circle together with its deputies' continuations. "asked-again" means that the
    poll is decided in a continuation, and "undone" that it belongs to one that does not hold.
    """
    if tally.circle is None:
        return None
    if is_undone(peer, tally.circle):
        return "undone"
    # ``voter_of`` gives the child's id if the owner answers for its seat, as a delegate does in a
    # proposal, a choice and a poll that counts people. Otherwise it gives the owner's id, or None
    # for a non-member.
    is_for_seat = rules.voter_of(tally.poll, tally.circle, peer.id) not in (None, peer.id)
    child = peer.circles.get(tally.circle.seats[peer.id]) if is_for_seat else None
    # ``is_here`` covers the child's whole street, and is False after a leave, a removal or the
    # replacement of the key.
    if child is not None and not peer.circles.community(child).is_here(peer.id):
        return "seat-left"
    if queries.asked_again(peer, tally):
        return "asked-again"
    return "closed-before" if queries.is_closed_before(peer, tally) else None


def unreachable(peer: Peer, parent: Circle) -> list[FeedId]:
    """Return the delegates of the public children of a private circle, who can get no copy."""
    children = {feed: peer.circles.get(child) for feed, child in parent.seats.items()}
    return [feed for feed, child in children.items() if parent.group and child and not child.group]


def unreported(peer: Peer, tally: Tally, now_ms: float) -> list[FeedId]:
    """Return the delegates whose totals are missing, unless it is known that none will come.

    The last delegate of a child that lost its seat while the poll was open is among them. The close
    then waits, so that there is time to seat another.
    """
    if tally.circle is None or not tally.poll.counts_people:
        return []
    seats = tally.circle.seats
    # Contesting the other delegate's totals, or saying that nobody answered, counts as a report.
    reported_ids = {
        child_id for feed, child_id in seats.items() if copies.has_reported(tally, feed, child_id)
    }
    # These are the circles that are known to have a copy.
    asked_ids = {copy.poll.circle for copy in queries.copies_of(peer, tally.poll)}
    return copies.unseated_delegates(tally) + [
        feed
        for feed, child_id in seats.items()
        if child_id not in reported_ids
        and (child_id in asked_ids or _may_have_copy(peer, tally, child_id, now_ms))
    ]


def _may_have_copy(peer: Peer, tally: Tally, child_id: MsgId, now_ms: float) -> bool:
    """Return whether a circle may have a copy that is not here, or may still get one."""
    child = peer.circles.get(child_id)
    # A child that is not stored here, such as a private one, may have a copy that this peer cannot
    # see.
    if child is None:
        return True
    # One is public and the other private, so no copy can be made.
    if bool(child.group) != bool(tally.poll.statement.readers):
        return False
    # A feed arrives in order. So there is no copy if the steward's stored messages reach beyond the
    # last moment for passing the poll down. If the steward is the owner, they reach up to now.
    is_own = child.steward == peer.id
    known_to_ms = now_ms if is_own else last_written_ms(peer, child.steward)
    return not queries.is_overdue(tally.poll, known_to_ms + HEAD_START_MS)


def speaks_for(own_id: FeedId, child: Circle, parent: Circle) -> bool:
    """Return whether ``own_id`` is the one to report a child's totals to its parent.

    That is the child's steward if they are a delegate, and otherwise each of its delegates.
    """
    delegates = [feed for feed, child_id in parent.seats.items() if child_id == child.id]
    return own_id in delegates and (own_id == child.steward or child.steward not in delegates)


def is_left_out(peer: Peer, copy: Tally) -> bool:
    """Return whether a wider circle is known to have closed without the totals of a copy.

    A copy without answers gives False, since nothing of it was lost.
    """
    if copy.poll.origin is None or not copy.count.answers:
        return False
    parent = queries.parent_poll(peer, copy)
    # Before the close is checked, the parent's count may lack a report that the close lists, but
    # that has not arrived here.
    if parent is not None and parent.state == CHECKED and is_missing_in(parent, copy):
        return True
    # The parent need not be stored here. The steward who relayed its verdict says so too.
    return copy.outcome is not None and copy.outcome.is_left_out


def is_missing_in(parent: Tally, copy: Tally) -> bool:
    """Return whether the result of ``parent`` lacks the totals of a copy.

    It also does if the parent is itself a copy, whose totals were left out further up.
    """
    # The *outcome* of a copy is the message in which its steward relays the wider circle's verdict.
    is_lost = parent.poll.origin is not None and parent.outcome and parent.outcome.is_left_out
    return bool(is_lost) or not copies.has_totals_of(parent, copy.poll.circle)


def notes(peer: Peer, tally: Tally) -> Iterator[Note]:
    """Yield notes about totals that cannot reach the wider circle, or did not.

    The codes mean:

        seat-public    these delegates' circles are public, so this private poll cannot reach them
        seat-lost      these delegates' circles lost their seats while the poll was open
        left-out       the wider circle has closed without the totals of this copy
        no-seat        the owner is this copy's steward, but has no known seat in the wider circle
    """
    poll = tally.poll
    circle = tally.circle
    if circle is None or tally.withdrawal is not None:
        return
    if poll.counts_people and (delegates := unreachable(peer, circle)):
        yield Note("seat-public", delegates)
    if former := copies.unseated_delegates(tally):
        yield Note("seat-lost", former)
    if is_left_out(peer, tally):
        yield Note("left-out")
    if poll.origin is not None and tally.verdict is None and circle.steward == peer.id:
        parent = queries.parent_poll(peer, tally)
        # The note advises the steward to ask for the seat. A person can hold only one in a circle,
        # so whoever holds another would lose it by asking.
        if parent is None or parent.circle is None or peer.id not in parent.circle.seats:
            yield Note("no-seat")


def _delegate_refusal(peer: Peer, tally: Tally, parent: Circle, now_ms: float) -> Refusal:
    """Return why a delegate cannot answer a parent's poll that counts people.

    "delegate" tells them to answer in their own circle, which has a copy or may get one. The other
    codes say why it will not: they have left it, the poll is closed, it is public and the parent
    private, too little time is left, or its steward is no delegate.
    """
    child = peer.circles.get(parent.seats[peer.id])
    asked_ids = {copy.poll.circle for copy in queries.copies_of(peer, tally.poll)}
    if child is not None and not peer.circles.community(child).is_here(peer.id):
        return "seat-left"
    # A child that is not stored here may have a copy, so nothing more exact can be said.
    if child is None or child.id in asked_ids:
        return "delegate"
    if tally.state != OPEN:
        return "closed"
    if peer.id in unreachable(peer, parent):
        return "seat-public"
    if queries.is_overdue(tally.poll, now_ms + HEAD_START_MS):
        return "seat-late"
    return "delegate" if parent.seats.get(child.steward) == child.id else "seat-no-steward"
