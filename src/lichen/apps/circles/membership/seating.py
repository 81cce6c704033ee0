"""The seats of a circle: who can have one, and how one moves with its street. Thread-safe.

A continued street asks for its seat again, and names the old one in ``continues``. One entry then
moves the delegates, so that the street never has two votes. Nobody outside a private street can
check the claim, so the steward of the wider circle confirms it.
"""

from collections.abc import Collection, Mapping, Sequence

from lichen.apps.circles.api import Note
from lichen.apps.circles.content import Content
from lichen.apps.circles.membership.stewardship import (
    current_circles,
    earlier_circles,
    is_in_street,
    later_circles,
    may_ask_seat,
    street_of,
)
from lichen.feed.circles import DELEGATES_MAX, feeds_in
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import ApiError, Circle, Peer
from lichen.words import N_

_FULL = N_("A seat has at most two delegates.")


def offered(peer: Peer, parent: Circle) -> list[Circle]:
    """Return the owner's circles for which they could ask for a seat."""
    own = {each.id for each in street_of(peer, parent)}
    return [
        each
        for each in current_circles(peer, peer.circles.joined())
        if each.id not in own and peer.id in each.members and (parent.group or not each.group)
        if may_ask_seat(peer, parent, each)
    ]


def check_seat(peer: Peer, parent: Circle, child: MsgId, people: Sequence[FeedId]) -> None:
    """Raise ApiError unless people can be delegates, as far as the minutes here tell."""
    known = peer.circles.get(child)
    if known is not None and not all(is_in_street(peer, known, feed) for feed in people):
        raise ApiError("refused", N_("Only a member of a circle can be its delegate."))
    if child in _ancestors(peer, parent) or parent.id in _descendants(peer, child):
        raise ApiError("refused", N_("A circle cannot have a seat in itself, or in its own parts."))
    later = [each.id for each in later_circles(peer, known)] if known else []
    seated = [key for key in later if key in parent.seats.values()]
    if new := parent.moved_seats.get(child) or next(iter(seated), None):
        command = f"lichen circle join {parent.id[:9]} --seat {new[:9]}"
        words = N_("The seat of this circle has moved to its continuation.")
        raise ApiError("refused", words, N_("Next: {command}", command=command))
    if len({*people, *_delegates(parent, child)}) > DELEGATES_MAX:
        raise ApiError("refused", _FULL)


def earlier_seat(peer: Peer, parent: Circle, child: Circle) -> MsgId | None:
    """Return the circle that holds a seat which should move to its continuation ``child``."""
    earlier = (each.id for each in earlier_circles(peer, child))
    return next((key for key in earlier if key in parent.seats.values()), None)


def claimed_seat(peer: Peer, parent: Circle, feed: FeedId) -> MsgId | None:
    """Return the seat that admitting somebody would move. Readable minutes outrank their word."""
    request = parent.requests[feed]
    if request.seat is None:
        return None
    child = peer.circles.get(request.seat)
    if child is not None and (old := earlier_seat(peer, parent, child)):
        return old
    claimed = request.continues
    if claimed is None or claimed == request.seat or claimed not in parent.seats.values():
        return None
    return None if child and peer.circles.get(claimed) else claimed


def check_unnamed(peer: Peer, parent: Circle, people: Sequence[FeedId]) -> None:
    """Raise ApiError if admitting everybody would move a seat on somebody's word alone."""
    for feed in people:
        if claimed_seat(peer, parent, feed) and not _is_checked(peer, parent, feed):
            words = N_("Somebody asks to move a seat, and that cannot be checked from here.")
            command = f"lichen circle admit {parent.id[:9]} {feed[:9]}"
            raise ApiError("refused", words, N_("To confirm it: {command}", command=command))


def moves(
    peer: Peer, parent: Circle, seats: Mapping[FeedId, MsgId], reporters: Collection[FeedId]
) -> list[Content]:
    """Check the seats that applicants ask for, and return an entry for each that moves.

    ``reporters`` are the delegates whose totals count in an open poll. Raises ApiError.
    """
    entries: list[Content] = []
    taken: set[MsgId] = set()
    for child in dict.fromkeys(seats.values()):
        people = [feed for feed, seat in seats.items() if seat == child]
        check_seat(peer, parent, child, people)
        old = next(filter(None, (claimed_seat(peer, parent, feed) for feed in people)), None)
        if old is None:
            continue
        if old in taken or old in seats.values():
            words = N_("Several circles ask for the same seat.")
            raise ApiError("refused", words, N_("Admit the delegates of one of them."))
        if any(feed in reporters for feed in _delegates(parent, old)):
            words = N_("An open question counts the totals that the old circle has reported.")
            raise ApiError("refused", words, N_("Move the seat once that question is closed."))
        taken.add(old)
        entries.append(_move(peer, parent, old, child, people))
    return entries


def _move(peer: Peer, parent: Circle, old: MsgId, new: MsgId, people: Sequence[FeedId]) -> Content:
    """Return the entry that moves a seat. It removes delegates who would vote as people."""
    child = peer.circles.get(new)
    holders = [*dict.fromkeys((*_delegates(parent, new), *people))]
    others = [feed for feed in _delegates(parent, old) if feed not in holders]
    others.sort(key=lambda feed: feed != parent.steward)  # who cannot be removed
    able = [feed for feed in others if child is None or is_in_street(peer, child, feed)]
    kept = able[: DELEGATES_MAX - len(holders)]
    if parent.steward in able and parent.steward not in kept:
        raise ApiError("refused", _FULL)
    surplus = [feed for feed in others if feed not in kept]
    seats: Content = dict.fromkeys((*people, *kept), new)
    entry: Content = {"add": [*people], "seats": seats, "moved": {old: new}}
    if parent.steward in surplus:
        surplus.remove(parent.steward)
        seats[parent.steward] = None
    return entry | ({"remove": [*surplus]} if surplus else {})


def notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return what a steward should know about seats that move, and about former delegates."""
    if circle.steward != peer.id or later_circles(peer, circle):
        return []
    found = []
    for feed in circle.applicants() if circle.seats else ():
        if old := claimed_seat(peer, circle, feed):
            found.append(Note("seat-moves", [feed]))
            if not _is_checked(peer, circle, feed):
                found.append(Note("seat-claimed", _delegates(circle, old)))
    if circle.parent is None:
        return found
    if parent := _parent(peer, circle):
        gone = [feed for feed in parent.seats if not is_in_street(peer, circle, feed)]
    else:
        entries = (each.statement.content for each in reversed(circle.minutes))
        last = next((each for each in entries if "key" not in each), {})
        gone = [feed for feed in feeds_in(last.get("remove")) if feed in circle.ever_members]
    return found + removal_notes(peer, circle, gone)


def removal_notes(peer: Peer, circle: Circle, people: Sequence[FeedId]) -> list[Note]:
    """Return whom to ask if people who are removed from a circle hold its seat in the wider one."""
    if circle.parent is None or not people:
        return []
    parent = _parent(peer, circle)
    if parent is None:
        return [Note("maybe-delegate", [*people])]
    street = {each.id for each in street_of(peer, circle)}
    delegates = [feed for feed in people if parent.seats.get(feed) in street]
    if not delegates:
        return []
    return [Note("delegate-above", delegates), Note("ask-above", [parent.steward])]


def _parent(peer: Peer, circle: Circle) -> Circle | None:
    """Return the wider circle or its last continuation, if its minutes are stored here."""
    parent = peer.circles.get(circle.parent) if circle.parent else None
    return street_of(peer, parent)[0] if parent else None


def _is_checked(peer: Peer, parent: Circle, feed: FeedId) -> bool:
    """Return whether the minutes here confirm that somebody's circle continues a seated one."""
    child = peer.circles.get(parent.requests[feed].seat or "")
    return child is not None and earlier_seat(peer, parent, child) is not None


def _delegates(parent: Circle, child: MsgId) -> list[FeedId]:
    return [feed for feed, seat in parent.seats.items() if seat == child]


def _ancestors(peer: Peer, circle: Circle | None) -> set[MsgId]:
    found = set()
    while circle is not None and circle.id not in found:
        found.add(circle.id)
        above = circle.parent
        circle = peer.circles.get(above or "")
        if above and circle is None:
            found.add(above)
    return found


def _descendants(peer: Peer, key: MsgId) -> set[MsgId]:
    found = set()
    waiting = [key]
    while waiting:
        if (each := waiting.pop()) not in found:
            found.add(each)
            if circle := peer.circles.get(each):
                waiting += circle.seats.values()
    return found
