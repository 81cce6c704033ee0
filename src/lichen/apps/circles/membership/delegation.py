"""The seats of a circle: who can have one, and how one moves to another circle. Thread-safe.

A *seat* is the vote of a *child* circle, such as a street, in a wider *parent* circle, such as a
village. It is named by the child's id. One or two *delegates* hold it: members of the child who are
also members of the parent. The parent's *minutes*, which only its steward writes, list them.

If a street's deputy *continues* it as a new circle, the street has a new id. Its delegate then asks
for the seat again, and names the old id in ``continues``. One entry of the minutes moves the
delegates, so that the street never has two votes. Nobody outside a private street can check the
claim, so the parent's steward confirms it by naming the applicant. If the continuation is *undone*,
by removing the deputy for good, the seat moves back in the same way.

This module checks, and builds entries and notes. ``actions.py`` publishes. ``peer.circles.get``
returns None for a circle whose minutes are not readable here, and a circle's ``community`` is that
circle together with its continuations.
"""

import time
from collections.abc import Collection, Mapping, Sequence

from lichen.apps.circles import queries, rules
from lichen.apps.circles.api import Note
from lichen.apps.circles.codes import CircleNote
from lichen.apps.circles.content import Content
from lichen.apps.circles.membership.finality import check_not_undone
from lichen.apps.circles.membership.stewardship import is_undone, may_ask_seat, superseded
from lichen.feed.circles import DELEGATES_MAX, feeds_in
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Peer
from lichen.words import N_

_FULL = N_("A seat has at most two delegates.")


def seat_candidates(peer: Peer, parent: Circle) -> list[Circle]:
    """Return the owner's circles for which they could ask for a seat in ``parent``.

    A private circle is not offered to a public parent, since its totals could reveal how its
    members vote.
    """
    parent_ids = {circle.id for circle in peer.circles.community(parent).line}
    return [
        child
        for child in peer.circles.current()
        if child.id not in parent_ids
        and peer.id in child.members
        and (parent.group or not child.group)
        if may_ask_seat(peer, parent, child) and not is_undone(peer, child)
    ]


def check_seat(
    peer: Peer,
    parent: Circle,
    child_id: MsgId,
    people: Sequence[FeedId],
    old_id: MsgId | None = None,
) -> None:
    """Raise ApiError unless people can be the delegates of a child, as far as is known here.

    ``old_id`` is the circle whose seat would move to the child, or None if no seat moves.
    """
    child = peer.circles.get(child_id)
    check_not_undone(peer, child)
    community = peer.circles.community(child) if child else None
    if community is not None and not all(map(community.is_here, people)):
        raise ApiError("refused", N_("Only a member of a circle can be its delegate."))
    if child_id in _ancestors(peer, parent) or parent.id in _descendants(peer, child_id):
        raise ApiError("refused", N_("A circle cannot have a seat in itself, or in its own parts."))
    later_ids = [later.id for later in community.after(child)] if community and child else []
    seated_ids = [later_id for later_id in later_ids if later_id in parent.seats.values()]
    holder_id = parent.moved_seats.get(child_id) or next(iter(seated_ids), None)
    # A seat beside that of its continuation would be a second vote. Moving it back is allowed.
    if holder_id is not None and holder_id != old_id:
        command = f"lichen circle join {parent.id[:9]} --seat {holder_id[:9]}"
        message = N_("The seat of this circle has moved to its continuation.")
        raise ApiError("refused", message, N_("Next: {command}", command=command))
    if len({*people, *_delegates(parent, child_id)}) > DELEGATES_MAX:
        raise ApiError("refused", _FULL)


def earlier_seat(peer: Peer, parent: Circle, child: Circle) -> MsgId | None:
    """Return the id of the circle whose seat should move to ``child``; None if there is none.

    That is a circle which ``child`` continues, or an undone continuation of ``child``.
    """
    return next(
        (old_id for old_id in superseded(peer, child) if old_id in parent.seats.values()), None
    )


def claimed_seat(peer: Peer, parent: Circle, feed: FeedId) -> MsgId | None:
    """Return the id of the circle whose seat would move if an applicant were admitted, or None."""
    request = parent.requests[feed]
    if request.seat is None:
        return None
    child = peer.circles.get(request.seat)
    if child is not None and (old_id := earlier_seat(peer, parent, child)):
        return old_id
    claimed_id = request.continues
    if claimed_id is None or claimed_id == request.seat or claimed_id not in parent.seats.values():
        return None
    # If both circles are readable here, their minutes have just refuted the applicant's claim.
    return None if child and peer.circles.get(claimed_id) else claimed_id


def check_moves_confirmed(peer: Peer, parent: Circle, people: Sequence[FeedId]) -> None:
    """Raise ApiError if admitting people would move a seat on an applicant's word alone.

    ``people`` are those whom the steward has not named, but admits with "everybody".
    """
    for feed in people:
        if claimed_seat(peer, parent, feed) and not _is_move_confirmed(peer, parent, feed):
            message = N_("Somebody asks to move a seat, and that cannot be checked from here.")
            command = f"lichen circle admit {parent.id[:9]} {feed[:9]}"
            raise ApiError("refused", message, N_("To confirm it: {command}", command=command))


def move_entries(
    peer: Peer, parent: Circle, seats: Mapping[FeedId, MsgId], reporters: Collection[FeedId]
) -> list[Content]:
    """Check the seats that applicants ask for, and return an entry for each seat that moves.

    ``seats`` has the child that each applicant asks to represent. ``reporters`` are the delegates
    who have reported their circle's totals in an open poll. Their seat cannot move, since those
    totals would be lost. Raises ApiError.
    """
    entries: list[Content] = []
    moving_ids: set[MsgId] = set()
    for child_id in dict.fromkeys(seats.values()):
        people = [feed for feed, seat in seats.items() if seat == child_id]
        old_id = next(filter(None, (claimed_seat(peer, parent, feed) for feed in people)), None)
        check_seat(peer, parent, child_id, people, old_id)
        if old_id is None:
            continue
        if old_id in moving_ids or old_id in seats.values():
            message = N_("Several circles ask for the same seat.")
            raise ApiError("refused", message, N_("Admit the delegates of one of them."))
        if any(feed in reporters for feed in _delegates(parent, old_id)):
            message = N_("An open question counts the totals that the old circle has reported.")
            raise ApiError("refused", message, N_("Move the seat once that question is closed."))
        moving_ids.add(old_id)
        entries.append(_move_entry(peer, parent, old_id, child_id, people))
    return entries


def _move_entry(
    peer: Peer, parent: Circle, old_id: MsgId, new_id: MsgId, people: Sequence[FeedId]
) -> Content:
    """Return the entry that admits ``people`` and moves a seat to their circle.

    It removes the old delegates who do not move along, since each would get a vote of their own.
    """
    staying, surplus = _staying_and_surplus(peer, parent, old_id, new_id, people)
    # The parent's steward cannot be removed while in office. So the move is refused if they belong
    # to the new circle but find no place. A steward who does not belong to it only loses the seat.
    if parent.steward in surplus and _may_stay(peer, parent, old_id, new_id, parent.steward):
        raise ApiError("refused", _FULL)
    seats: Content = dict.fromkeys((*people, *staying), new_id)
    entry: Content = {"add": [*people], "seats": seats, "moved": {old_id: new_id}}
    if parent.steward in surplus:
        surplus.remove(parent.steward)
        seats[parent.steward] = None
    return entry | ({"remove": [*surplus]} if surplus else {})


def _staying_and_surplus(
    peer: Peer, parent: Circle, old_id: MsgId, new_id: MsgId, people: Sequence[FeedId]
) -> tuple[list[FeedId], list[FeedId]]:
    """Return the old delegates who move with a seat, and those who do not.

    The applicants in ``people`` get their places first. A place that is left goes to the parent's
    steward, who cannot be removed, and then to whoever has an answer to lose.
    """
    holders = {*_delegates(parent, new_id), *people}
    others = [feed for feed in _delegates(parent, old_id) if feed not in holders]
    preferred = dict.fromkeys((parent.steward, *_voting_delegates(peer, parent), *others))
    eligible = [
        feed
        for feed in preferred
        if feed in others and _may_stay(peer, parent, old_id, new_id, feed)
    ]
    staying = eligible[: max(0, DELEGATES_MAX - len(holders))]
    return staying, [feed for feed in others if feed not in staying]


def _may_stay(peer: Peer, parent: Circle, old_id: MsgId, new_id: MsgId, feed: FeedId) -> bool:
    """Return whether a delegate belongs to the circle to which their seat moves."""
    if child := peer.circles.get(new_id):
        return peer.circles.community(child).is_here(feed)
    # That circle is not readable here. If the seat moves on to a continuation, all delegates are
    # assumed to belong to it.
    if parent.moved_seats.get(new_id) != old_id:
        return True
    # The seat moves back from an undone continuation. Whoever came with that continuation, or asked
    # for its seat, may have been shut out with it.
    request = parent.requests.get(feed)
    was_delegate = any(entry.state.seats.get(feed) == new_id for entry in parent.minutes)
    return was_delegate and not (request and request.seat == old_id)


def _voting_delegates(peer: Peer, parent: Circle) -> list[FeedId]:
    """Return the delegates whose answers count in open polls, first those who answer for a seat."""
    tallies = queries.in_circle(peer, parent, time.time() * 1000)
    # ``voter_of`` returns the seat or the author. So the first part is False for a seat's vote,
    # which sorts first.
    counted = [
        (rules.voter_of(tally.poll, parent, answer.author) == answer.author, answer.author)
        for tally in tallies
        if tally.state == rules.OPEN and not tally.is_on_board and not tally.withdrawal
        for answer in tally.count.answers
        if answer.author in parent.seats
    ]
    return [*dict.fromkeys(feed for _is_personal, feed in sorted(counted))]


def _move_notes(peer: Peer, parent: Circle) -> list[Note]:
    """Return notes on what admitting the applicants would do to the seats that they claim."""
    if not parent.seats:
        return []
    claims: dict[tuple[MsgId, MsgId], list[FeedId]] = {}
    for feed in parent.applicants():
        if (old_id := claimed_seat(peer, parent, feed)) and (new_id := parent.requests[feed].seat):
            claims.setdefault((old_id, new_id), []).append(feed)
    seat_notes = []
    for (old_id, new_id), people in claims.items():
        is_return = parent.moved_seats.get(new_id) == old_id
        seat_notes.append(Note("seat-returns" if is_return else "seat-moves", people))
        if not _is_move_confirmed(peer, parent, people[0]):
            code: CircleNote = "seat-reclaimed" if is_return else "seat-claimed"
            seat_notes.append(Note(code, _delegates(parent, old_id)))
        staying, surplus = _staying_and_surplus(peer, parent, old_id, new_id, people)
        removed = [feed for feed in surplus if feed != parent.steward]
        voters = [feed for feed in _voting_delegates(peer, parent) if feed in removed]
        seat_notes.append(Note("seat-keeps", staying))
        seat_notes += [Note("seat-drops", removed), Note("seat-drops-votes", voters)]
    return [note for note in seat_notes if note.people]


def steward_seat_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return what a steward should know about seats that move, and about former delegates.

    The list is empty for anybody but the steward, and once a deputy has continued the circle.
    """
    if circle.steward != peer.id or peer.circles.is_continued(circle):
        return []
    move_notes = _move_notes(peer, circle)
    if circle.parent is None:
        return move_notes
    if parent := _latest_parent(peer, circle):
        community = peer.circles.community(circle)
        gone = [feed for feed in parent.seats if not community.is_here(feed)]
    else:
        # The delegates are unknown here, so warn of whoever the latest entry has removed. A change
        # of key does not count as that entry, since it follows a removal for good.
        contents = (entry.statement.content for entry in reversed(circle.minutes))
        last = next((content for content in contents if "key" not in content), {})
        gone = [feed for feed in feeds_in(last.get("remove")) if feed in circle.ever_members]
    return move_notes + removal_notes(peer, circle, gone)


def removal_notes(peer: Peer, circle: Circle, people: Sequence[FeedId]) -> list[Note]:
    """Return notes on removed people who hold, or may hold, the circle's seat in its parent.

    A removal from the child does not end that seat. Only the parent's steward can do so.
    """
    if circle.parent is None or not people:
        return []
    parent = _latest_parent(peer, circle)
    if parent is None:
        return [Note("maybe-delegate", [*people])]
    own_ids = {listed.id for listed in peer.circles.community(circle).line}
    delegates = [feed for feed in people if parent.seats.get(feed) in own_ids]
    if not delegates:
        return []
    return [Note("delegate-above", delegates), Note("ask-above", [parent.steward])]


def _latest_parent(peer: Peer, circle: Circle) -> Circle | None:
    """Return the wider circle or its last continuation, if its minutes are stored here."""
    parent = peer.circles.get(circle.parent) if circle.parent else None
    return peer.circles.community(parent).latest if parent else None


def _is_move_confirmed(peer: Peer, parent: Circle, feed: FeedId) -> bool:
    """Return whether the minutes here confirm that a seat should move to an applicant's circle."""
    child = peer.circles.get(parent.requests[feed].seat or "")
    return child is not None and earlier_seat(peer, parent, child) is not None


def _delegates(parent: Circle, child_id: MsgId) -> list[FeedId]:
    return [feed for feed, seat in parent.seats.items() if seat == child_id]


def _ancestors(peer: Peer, circle: Circle | None) -> set[MsgId]:
    """Return the ids of a circle, its parent, and so on up to the first that is not readable."""
    circle_ids = set()
    while circle is not None and circle.id not in circle_ids:
        circle_ids.add(circle.id)
        parent_id = circle.parent
        circle = peer.circles.get(parent_id or "")
        if parent_id and circle is None:
            circle_ids.add(parent_id)
    return circle_ids


def _descendants(peer: Peer, top_id: MsgId) -> set[MsgId]:
    """Return the ids of a circle and of all that have seats below it, as far as is known here."""
    circle_ids = set()
    waiting = [top_id]
    while waiting:
        if (circle_id := waiting.pop()) not in circle_ids:
            circle_ids.add(circle_id)
            if circle := peer.circles.get(circle_id):
                waiting += circle.seats.values()
    return circle_ids
