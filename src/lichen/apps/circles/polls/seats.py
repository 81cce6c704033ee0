"""How far a poll that counts people has got between a circle and its seats. Thread-safe."""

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
    """Return why the owner cannot answer a poll, considering its copies too."""
    if tally.circle is not None and is_excluded(peer, tally.circle):
        return "excluded"
    if queries.is_void(peer, tally):
        return "undone"
    refusal = queries.why_not_answer(tally, peer.id, now_ms)
    if refusal == "delegate" and tally.circle is not None:
        return _delegate_refusal(peer, tally, tally.circle, now_ms)
    if refusal == "not-a-member" and queries.asked_again(peer, tally):
        return "asked-again"
    return refusal or street_refusal(peer, tally) or queries.answered_elsewhere(peer, tally)


def street_refusal(peer: Peer, tally: Tally) -> Refusal | None:
    """Return why a continuation, or the circle of the owner's seat, rules out an answer."""
    if tally.circle is None:
        return None
    if is_undone(peer, tally.circle):
        return "undone"
    is_for_seat = rules.voter_of(tally.poll, tally.circle, peer.id) not in (None, peer.id)
    child = peer.circles.get(tally.circle.seats[peer.id]) if is_for_seat else None
    if child is not None and not peer.circles.community(child).is_here(peer.id):
        return "seat-left"
    if queries.asked_again(peer, tally):
        return "asked-again"
    return "closed-before" if queries.is_closed_before(peer, tally) else None


def unreachable(peer: Peer, parent: Circle) -> list[FeedId]:
    """Return the delegates of the public circles in a private one."""
    children = {feed: peer.circles.get(child) for feed, child in parent.seats.items()}
    return [feed for feed, child in children.items() if parent.group and child and not child.group]


def unreported(peer: Peer, tally: Tally, now_ms: float) -> list[FeedId]:
    """Return the delegates whose totals are missing, unless it is known that none will come."""
    if tally.circle is None or not tally.poll.counts_people:
        return []
    seats = tally.circle.seats
    reported = {child for feed, child in seats.items() if copies.has_reported(tally, feed, child)}
    asked = {each.poll.circle for each in queries.copies_of(peer, tally.poll)}
    return copies.unseated(tally) + [
        feed
        for feed, child in seats.items()
        if child not in reported and (child in asked or _may_be_asked(peer, tally, child, now_ms))
    ]


def _may_be_asked(peer: Peer, tally: Tally, key: MsgId, now_ms: float) -> bool:
    """Return whether a circle may have a copy that is not here, or may still get one."""
    child = peer.circles.get(key)
    if child is None:
        return True
    if bool(child.group) != bool(tally.poll.statement.readers):
        return False
    is_own = child.steward == peer.id
    known_to_ms = now_ms if is_own else last_written_ms(peer, child.steward)
    return not queries.is_overdue(tally.poll, known_to_ms + HEAD_START_MS)


def speaks_for(own: FeedId, child: Circle, parent: Circle) -> bool:
    """Return whether somebody reports for a circle: its steward, or else any of its delegates."""
    delegates = [feed for feed, seat in parent.seats.items() if seat == child.id]
    return own in delegates and (own == child.steward or child.steward not in delegates)


def is_left_out(peer: Peer, copy: Tally) -> bool:
    """Return whether a wider circle is known to have closed without the totals of a copy."""
    if copy.poll.origin is None or not copy.count.answers:
        return False
    above = queries.above(peer, copy)
    if above is not None and above.state == CHECKED and is_missing_in(above, copy):
        return True
    return copy.outcome is not None and copy.outcome.is_left_out


def is_missing_in(above: Tally, copy: Tally) -> bool:
    """Return whether the result of a poll lacks the totals of a copy."""
    is_lost = above.poll.origin is not None and above.outcome and above.outcome.is_left_out
    return bool(is_lost) or not copies.has_totals_of(above, copy.poll.circle)


def notes(peer: Peer, tally: Tally) -> Iterator[Note]:
    """Yield notes about totals that cannot reach the wider circle, or did not."""
    poll = tally.poll
    circle = tally.circle
    if circle is None or tally.withdrawal is not None:
        return
    if poll.counts_people and (delegates := unreachable(peer, circle)):
        yield Note("seat-public", delegates)
    if former := copies.unseated(tally):
        yield Note("seat-lost", former)
    if is_left_out(peer, tally):
        yield Note("left-out")
    if poll.origin is not None and tally.verdict is None and circle.steward == peer.id:
        above = queries.above(peer, tally)
        # Whoever holds another seat would lose it by asking.
        if above is None or above.circle is None or peer.id not in above.circle.seats:
            yield Note("no-seat")


def _delegate_refusal(peer: Peer, tally: Tally, parent: Circle, now_ms: float) -> Refusal:
    """Return "delegate" if the poll is in the owner's own circle or can go there, else why not."""
    child = peer.circles.get(parent.seats[peer.id])
    asked = {each.poll.circle for each in queries.copies_of(peer, tally.poll)}
    if child is not None and not peer.circles.community(child).is_here(peer.id):
        return "seat-left"
    if child is None or child.id in asked:
        return "delegate"
    if tally.state != OPEN:
        return "closed"
    if peer.id in unreachable(peer, parent):
        return "seat-public"
    if queries.is_overdue(tally.poll, now_ms + HEAD_START_MS):
        return "seat-late"
    return "delegate" if parent.seats.get(child.steward) == child.id else "seat-no-steward"
