"""The seats of a circle: who can have one, and how one moves with its street. Thread-safe.

A continued street asks for its seat again, and names the old one in ``continues``. One entry then
moves the delegates, so that the street never has two votes. Nobody outside a private street can
check the claim, so the steward of the wider circle confirms it. If the continuation is undone, the
seat moves back in the same way.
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


def offered(peer: Peer, parent: Circle) -> list[Circle]:
    """Return the owner's circles for which they could ask for a seat."""
    own = {each.id for each in peer.circles.community(parent).line}
    return [
        each
        for each in peer.circles.current()
        if each.id not in own and peer.id in each.members and (parent.group or not each.group)
        if may_ask_seat(peer, parent, each) and not is_undone(peer, each)
    ]


def check_seat(
    peer: Peer, parent: Circle, child: MsgId, people: Sequence[FeedId], old: MsgId | None = None
) -> None:
    """Raise ApiError unless people can be delegates, as far as the minutes here tell.

    ``old`` is the circle whose seat would move to ``child``.
    """
    known = peer.circles.get(child)
    check_not_undone(peer, known)
    community = peer.circles.community(known) if known else None
    if community is not None and not all(map(community.is_here, people)):
        raise ApiError("refused", N_("Only a member of a circle can be its delegate."))
    if child in _ancestors(peer, parent) or parent.id in _descendants(peer, child):
        raise ApiError("refused", N_("A circle cannot have a seat in itself, or in its own parts."))
    later = [each.id for each in community.after(known)] if community and known else []
    seated = [key for key in later if key in parent.seats.values()]
    new = parent.moved_seats.get(child) or next(iter(seated), None)
    if new is not None and new != old:
        command = f"lichen circle join {parent.id[:9]} --seat {new[:9]}"
        words = N_("The seat of this circle has moved to its continuation.")
        raise ApiError("refused", words, N_("Next: {command}", command=command))
    if len({*people, *_delegates(parent, child)}) > DELEGATES_MAX:
        raise ApiError("refused", _FULL)


def earlier_seat(peer: Peer, parent: Circle, child: Circle) -> MsgId | None:
    """Return the circle that holds a seat which should move to ``child``."""
    return next((key for key in superseded(peer, child) if key in parent.seats.values()), None)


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
        old = next(filter(None, (claimed_seat(peer, parent, feed) for feed in people)), None)
        check_seat(peer, parent, child, people, old)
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
    kept, surplus = _divide(peer, parent, old, new, people)
    if parent.steward in surplus and _may_stay(peer, parent, old, new, parent.steward):
        raise ApiError("refused", _FULL)
    seats: Content = dict.fromkeys((*people, *kept), new)
    entry: Content = {"add": [*people], "seats": seats, "moved": {old: new}}
    if parent.steward in surplus:
        surplus.remove(parent.steward)
        seats[parent.steward] = None
    return entry | ({"remove": [*surplus]} if surplus else {})


def _divide(
    peer: Peer, parent: Circle, old: MsgId, new: MsgId, people: Sequence[FeedId]
) -> tuple[list[FeedId], list[FeedId]]:
    """Return the other delegates who move with a seat, and those who do not.

    The steward comes first, who cannot be removed, and then whoever has an answer to lose.
    """
    holders = {*_delegates(parent, new), *people}
    others = [feed for feed in _delegates(parent, old) if feed not in holders]
    preferred = dict.fromkeys((parent.steward, *_voters(peer, parent), *others))
    able = [f for f in preferred if f in others and _may_stay(peer, parent, old, new, f)]
    kept = able[: max(0, DELEGATES_MAX - len(holders))]
    return kept, [feed for feed in others if feed not in kept]


def _may_stay(peer: Peer, parent: Circle, old: MsgId, new: MsgId, feed: FeedId) -> bool:
    """Return whether a delegate belongs to the circle to which their seat moves.

    If it moves back to a circle that cannot be read here, whoever came with the continuation or
    asked for its seat may have been shut out with it.
    """
    if child := peer.circles.get(new):
        return peer.circles.community(child).is_here(feed)
    if parent.moved_seats.get(new) != old:
        return True
    request = parent.requests.get(feed)
    was_delegate = any(each.state.seats.get(feed) == new for each in parent.minutes)
    return was_delegate and not (request and request.seat == old)


def _voters(peer: Peer, parent: Circle) -> list[FeedId]:
    """Return the delegates whose answers count in open polls, first those who answer for a seat."""
    tallies = queries.in_circle(peer, parent, time.time() * 1000)
    counted = [
        (rules.voter_of(tally.poll, parent, each.author) == each.author, each.author)
        for tally in tallies
        if tally.state == rules.OPEN and not tally.is_on_board and not tally.withdrawal
        for each in tally.count.answers
        if each.author in parent.seats
    ]
    return [*dict.fromkeys(feed for _is_personal, feed in sorted(counted))]


def _move_notes(peer: Peer, parent: Circle) -> list[Note]:
    """Return what admitting the applicants would do to each seat that they ask to move."""
    claims: dict[tuple[MsgId, MsgId], list[FeedId]] = {}
    for feed in parent.applicants() if parent.seats else ():
        if (old := claimed_seat(peer, parent, feed)) and (new := parent.requests[feed].seat):
            claims.setdefault((old, new), []).append(feed)
    found = []
    for (old, new), people in claims.items():
        is_return = parent.moved_seats.get(new) == old
        found.append(Note("seat-returns" if is_return else "seat-moves", people))
        if not _is_checked(peer, parent, people[0]):
            code: CircleNote = "seat-reclaimed" if is_return else "seat-claimed"
            found.append(Note(code, _delegates(parent, old)))
        kept, surplus = _divide(peer, parent, old, new, people)
        removed = [feed for feed in surplus if feed != parent.steward]
        voters = [feed for feed in _voters(peer, parent) if feed in removed]
        found.append(Note("seat-keeps", kept))
        found += [Note("seat-drops", removed), Note("seat-drops-votes", voters)]
    return [each for each in found if each.people]


def notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return what a steward should know about seats that move, and about former delegates."""
    if circle.steward != peer.id or peer.circles.is_continued(circle):
        return []
    found = _move_notes(peer, circle)
    if circle.parent is None:
        return found
    if parent := _parent(peer, circle):
        community = peer.circles.community(circle)
        gone = [feed for feed in parent.seats if not community.is_here(feed)]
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
    street = {each.id for each in peer.circles.community(circle).line}
    delegates = [feed for feed in people if parent.seats.get(feed) in street]
    if not delegates:
        return []
    return [Note("delegate-above", delegates), Note("ask-above", [parent.steward])]


def _parent(peer: Peer, circle: Circle) -> Circle | None:
    """Return the wider circle or its last continuation, if its minutes are stored here."""
    parent = peer.circles.get(circle.parent) if circle.parent else None
    return peer.circles.community(parent).latest if parent else None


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
