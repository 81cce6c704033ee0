"""Whether a circle's steward can still act, and who goes on otherwise. Thread-safe.

Only the *steward* writes a circle's *minutes*, its record of members. A steward can *hand over* to
another member. If they are gone instead, the *deputy* founds a *continuation*: a new circle that
takes the old one's place, and that the members' peers join by themselves. Any other member can
continue a circle too, but that circle stands beside the original.

A circle and its continuations by deputies are one *street* to their members: ``Community.line``.
Removing a deputy *for good*, which also takes away the key of the private group, *undoes* their
continuation. It is then no part of the street, and its ``community`` is the street that holds
again.

A street can have a *seat*, which is its vote in a wider circle, its ``parent``. The *owner* is the
person who uses this peer. A ``Note`` is a code for a sentence in ``wording.py``.
"""

from lichen.apps.circles.api import Note
from lichen.apps.circles.membership.access import removal_obstacle
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Circle, MinutesEntry, Peer, network_of, successions


def present_members(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members who have left neither the circle nor its group."""
    group = peer.groups.get(circle.group) if circle.group else None
    gone = set(group.former if group else ())
    # ``former`` lists only other people than the owner.
    if group is not None and group.is_left:
        gone.add(peer.id)
    return [feed for feed in circle.remaining() if feed not in gone]


def can_write(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether somebody is still in a circle's group; always True for a public circle.

    A steward who has left only the circle can still write its minutes. One who has left the group
    too, as by moving away, cannot.
    """
    if circle.group is None:
        return True
    if feed in peer.groups.keys.status(circle.group).removed:
        return False
    if feed == peer.id:
        return peer.circles.is_open(circle)
    group = peer.groups.get(circle.group)
    return group is None or feed not in group.former


def last_hand_over(circle: Circle) -> MinutesEntry | None:
    """Return the entry that made the present steward; None if the founder has never handed over.

    That is the last entry by anybody else, since only the steward writes entries.
    """
    entries = reversed(circle.minutes)
    return next((entry for entry in entries if entry.statement.author != circle.steward), None)


def has_steward_left(peer: Peer, circle: Circle) -> bool:
    """Return whether the steward has left while other members remain, and need one."""
    if is_undone(peer, circle) or peer.circles.is_continued(circle):
        return False
    members = present_members(peer, circle)
    return bool(members) and circle.steward not in members


def is_undone(peer: Peer, circle: Circle | None) -> bool:
    """Return whether a circle is a continuation that a removal for good has undone."""
    return circle is not None and peer.circles.reverted_to(circle) is not None


def superseded(peer: Peer, circle: Circle) -> list[MsgId]:
    """Return the ids of the circles whose seat should move to a circle.

    These are the earlier circles of its street, and its undone continuations.
    """
    if is_undone(peer, circle):
        return []
    community = peer.circles.community(circle)
    return [other.id for other in (*community.before(circle), *community.undone)]


def must_rejoin(peer: Peer, circle: Circle) -> bool:
    """Return whether an undone continuation is the only circle of its street that the owner has."""
    if not is_undone(peer, circle):
        return False
    return not any(other.has_joined(peer.id) for other in peer.circles.community(circle).line)


def not_moved(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the others in a street who have yet to follow its deputy into a continuation."""
    community = peer.circles.community(circle)
    if not community.before(circle):
        return []
    return [
        feed for feed in community.here() if feed != peer.id and feed not in circle.ever_members
    ]


def joined_continuation(peer: Peer, circle: Circle) -> Circle | None:
    """Return the latest continuation by a deputy that the owner has joined, or None."""
    if not peer.circles.is_continued(circle):
        return None
    later = peer.circles.community(circle).after(circle)
    return next((new for new in reversed(later) if new.has_joined(peer.id)), None)


def continued_circles(peer: Peer, circle: Circle) -> tuple[Circle, ...]:
    """Return the circles that deputies or other members have continued up to a circle.

    The latest comes first. An undone continuation gets the whole street that holds again.
    """
    if circle.continues is None:
        return ()
    community = peer.circles.community(circle)
    if is_undone(peer, circle):
        return (*(other for other in community.undone if other.id != circle.id), *community.history)
    return (*community.before(circle), *community.origins)


def own_circles_and_continuations(peer: Peer) -> list[Circle]:
    """Return the circles that the owner has ever joined, and their deputies' continuations.

    A continuation can remove or replace a key that has never asked to join it.
    """
    circles: dict[MsgId, Circle] = {}
    for circle in peer.circles.of(peer.id):
        circles[circle.id] = circle
        if peer.circles.is_continued(circle):
            circles |= {later.id: later for later in peer.circles.community(circle).after(circle)}
    return [*circles.values()]


def lacks_seat(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner should be told to ask for their circle's seat in its parent.

    Only a steward who is also a delegate can pass the parent's questions down. So it concerns
    somebody who has become the steward by a hand-over or a continuation, and has not asked yet.
    """
    if circle.steward != peer.id or circle.parent is None:
        return False
    if not circle.has_joined(peer.id) or peer.circles.is_continued(circle):
        return False
    if _is_seat_left_behind(peer, circle):
        return True
    taking_office = last_hand_over(circle) or (circle.minutes[0] if circle.continues else None)
    # A parent that was named later is the owner's own doing, and came with a request for the seat.
    if taking_office is None or taking_office.state.parent != circle.parent:
        return False
    parent = peer.circles.get(circle.parent)
    # The parent is not stored here, so the owner has not joined it.
    if parent is None:
        return True
    parent = joined_continuation(peer, parent) or parent
    request = parent.requests.get(peer.id)
    # The owner has asked for this seat already, or has left the parent.
    has_decided = request is not None and (request.seat == circle.id or not request.is_joined)
    return not has_decided and may_ask_seat(peer, parent, circle)


def _is_seat_left_behind(peer: Peer, circle: Circle) -> bool:
    """Return whether an undone continuation has a circle's seat, and nobody has asked for it."""
    parent = peer.circles.get(circle.parent or "")
    if parent is None or any(
        parent.requests[feed].seat == circle.id for feed in parent.applicants()
    ):
        return False
    return any(
        undone.id in parent.seats.values() for undone in peer.circles.community(circle).undone
    )


def may_ask_seat(peer: Peer, parent: Circle, child: Circle) -> bool:
    """Return whether the owner holds no seat in ``parent``, or one that should move to ``child``.

    One person can hold only one seat in a circle.
    """
    held = parent.seats.get(peer.id)
    return held is None or held in superseded(peer, child)


def vacancy_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes if the steward has left or has a new identity, and on who can go on."""
    if has_steward_left(peer, circle):
        # A steward who can still write the minutes can end the vacancy by handing over.
        if circle.steward == peer.id and can_write(peer, circle, peer.id):
            return [Note("hand-on")]
        return [Note("steward-left", [circle.steward]), *_who_continues_notes(peer, circle)]
    if _has_moved(peer, circle.steward) and not peer.circles.is_continued(circle):
        return [Note("steward-moved", [circle.steward]), *_who_continues_notes(peer, circle)]
    return []


def steward_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return notes on what keeps the steward from acting, here or in the wider circle.

    In a circle that a deputy has continued, they only tell its old steward how to undo that, if it
    is possible.
    """
    if later := peer.circles.community(circle).after(circle):
        deputies = [new.founder for new in later]
        if circle.steward != peer.id or removal_obstacle(peer, circle, deputies):
            return []
        if not can_write(peer, circle, peer.id):
            return []
        leave_notes = [] if peer.id in present_members(peer, circle) else [Note("undo-left")]
        return [Note("undo", deputies), *leave_notes]
    if vacancy := vacancy_notes(peer, circle):
        return vacancy
    return [Note("ask-seat")] if lacks_seat(peer, circle) else []


def _who_continues_notes(peer: Peer, circle: Circle) -> list[Note]:
    if circle.deputy is not None and circle.deputy in present_members(peer, circle):
        return [Note("deputy-continues", [circle.deputy])]
    return [Note("member-continues")]


def _has_moved(peer: Peer, feed: FeedId) -> bool:
    """Return whether somebody has moved to a new identity, by more than the new key's word.

    Anybody can claim a move. It counts if the owner has accepted it, or if the old key has signed
    it and the owner has not decided yet. ``own_ids[1:]`` are the owner's own earlier identities.
    """
    return feed in peer.private.own_ids[1:] or any(
        claim.state == "accepted" or (claim.is_signed and claim.state == "open")
        for succession in successions(peer, network_of(peer, peer.id), [feed])
        for claim in succession.claims
    )
