"""Whether a circle's steward can still act, and who goes on otherwise. Thread-safe.

A circle and its continuations by deputies are one *street* to their members. A continuation that
was undone is no part of it.
"""

from collections.abc import Iterable, Sequence

from lichen.apps.circles.api import Note
from lichen.apps.circles.membership.access import key_status
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Circle, MinutesEntry, Peer, network_of, successions


def present(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members who have left neither the circle nor its group."""
    info = peer.groups.get(circle.group) if circle.group else None
    gone = set(info.former if info else ())
    if info is not None and info.is_left:
        gone.add(peer.id)
    return [feed for feed in circle.remaining() if feed not in gone]


def last_hand_over(circle: Circle) -> MinutesEntry | None:
    """Return the entry that made the steward; None if the founder has never handed over."""
    entries = reversed(circle.minutes)
    return next((each for each in entries if each.statement.author != circle.steward), None)


def has_steward_left(peer: Peer, circle: Circle) -> bool:
    """Return whether the steward has left while other members remain, and need one."""
    members = [] if is_undone(peer, circle) else present(peer, circle)
    return bool(members) and circle.steward not in members and not continuation(peer, circle)


def continuation(peer: Peer, circle: Circle) -> Circle | None:
    """Return the deputy's continuation that takes the place of a circle for the owner."""
    return peer.circles.continuation(circle)


def is_undone(peer: Peer, circle: Circle | None) -> bool:
    """Return whether a circle is a continuation that a removal for good has undone."""
    return circle is not None and peer.circles.reverted_to(circle) is not None


def undone_circles(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the undone continuations of a circle and of its earlier ones."""
    if circle.group is None or not (circle.ever_deputies or circle.continues):
        return []
    street = {each.id for each in (circle, *earlier_circles(peer, circle))}
    return [
        each
        for each in peer.circles.in_group(circle.group)
        if (old := peer.circles.reverted_to(each)) and old.id in street
    ]


def superseded(peer: Peer, circle: Circle) -> list[MsgId]:
    """Return the circles whose seats belong to a circle: its earlier and its undone ones."""
    return [each.id for each in (*earlier_circles(peer, circle), *undone_circles(peer, circle))]


def must_rejoin(peer: Peer, circle: Circle) -> bool:
    """Return whether an undone continuation is the only circle of its street that the owner has."""
    old = peer.circles.reverted_to(circle)
    return old is not None and not any(each.has_joined(peer.id) for each in street_of(peer, old))


def later_circles(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the continuation of a circle, and its continuations in turn."""
    return [*peer.circles.community(circle).after(circle)]


def earlier_circles(peer: Peer, circle: Circle) -> list[Circle]:
    """Return the circles whose place a circle has taken, the latest first."""
    return [*peer.circles.community(circle).before(circle)]


def not_moved(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the other members of the circle before a continuation who have yet to follow."""
    earlier = (feed for old in earlier_circles(peer, circle)[:1] for feed in old.remaining())
    return [f for f in earlier if f != peer.id and circle.newest_key(f) not in circle.ever_members]


def street_of(peer: Peer, circle: Circle) -> list[Circle]:
    """Return a circle with its earlier and later ones, the latest first."""
    return [*reversed(later_circles(peer, circle)), circle, *earlier_circles(peer, circle)]


def followed(peer: Peer, circle: Circle) -> Circle | None:
    """Return the latest continuation of a circle that the owner has joined."""
    later = reversed(later_circles(peer, circle))
    return next((each for each in later if each.has_joined(peer.id)), None)


def current_circles(peer: Peer, circles: Iterable[Circle]) -> list[Circle]:
    """Return these circles without those whose place another of the owner's has taken."""
    kept = (each for each in circles if not followed(peer, each))
    return [each for each in kept if not is_undone(peer, each) or must_rejoin(peer, each)]


def last_listing(street: Sequence[Circle], feed: FeedId) -> Circle | None:
    """Return the latest of some circles that lists somebody, unless a later one has removed them.

    ``street`` has the latest circle first. Whoever has yet to follow is found in an earlier one.
    """
    for circle in street:
        if feed in circle.members:
            return circle
        if feed in circle.refused or feed in circle.ever_members:
            break
    return None


def is_in_street(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether somebody is a member of a circle, considering its continuations."""
    return peer.circles.community(circle).is_here(feed)


def lacks_seat(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner has taken on a circle with a parent, and not asked for its seat."""
    if circle.steward != peer.id or circle.parent is None:
        return False
    if _is_seat_left_behind(peer, circle):
        return True
    taken = last_hand_over(circle) or (circle.minutes[0] if circle.continues else None)
    if taken is None or taken.state.parent != circle.parent:
        return False
    parent = peer.circles.get(circle.parent)
    if parent is None:
        return True
    parent = followed(peer, parent) or parent
    request = parent.requests.get(peer.id)
    has_decided = request is not None and (request.seat == circle.id or not request.is_joined)
    return not has_decided and may_ask_seat(peer, parent, circle)


def _is_seat_left_behind(peer: Peer, circle: Circle) -> bool:
    """Return whether an undone continuation has a circle's seat, and nobody has asked for it."""
    parent = peer.circles.get(circle.parent or "")
    if parent is None or any(parent.requests[f].seat == circle.id for f in parent.applicants()):
        return False
    return any(each.id in parent.seats.values() for each in undone_circles(peer, circle))


def may_ask_seat(peer: Peer, parent: Circle, child: Circle) -> bool:
    """Return whether the owner has no seat in a circle, or one that should move to ``child``."""
    held = parent.seats.get(peer.id)
    return held is None or held in superseded(peer, child)


def vacancy_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return that the steward has left or moved, and the way on."""
    if has_steward_left(peer, circle):
        if circle.steward == peer.id and peer.circles.is_open(circle):
            return [Note("hand-on")]
        return [Note("steward-left", [circle.steward]), *_way_on(peer, circle)]
    if _has_moved(peer, circle.steward) and not continuation(peer, circle):
        return [Note("steward-moved", [circle.steward]), *_way_on(peer, circle)]
    return []


def steward_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return what keeps the steward from acting, here or in the wider circle."""
    if later := later_circles(peer, circle):
        if circle.steward != peer.id or key_status(peer, circle) is None:
            return []
        has_left = [] if peer.id in present(peer, circle) else [Note("undo-left")]
        return [Note("undo", [each.founder for each in later]), *has_left]
    if vacancy := vacancy_notes(peer, circle):
        return vacancy
    return [Note("ask-seat")] if lacks_seat(peer, circle) else []


def _way_on(peer: Peer, circle: Circle) -> list[Note]:
    if circle.deputy is not None and circle.deputy in present(peer, circle):
        return [Note("deputy-continues", [circle.deputy])]
    return [Note("member-continues")]


def _has_moved(peer: Peer, feed: FeedId) -> bool:
    """Return whether the owner or the old key confirms a move. Anybody can merely claim one."""
    return feed in peer.private.own_ids[1:] or any(
        claim.state == "accepted" or (claim.is_signed and claim.state == "open")
        for succession in successions(peer, network_of(peer, peer.id), [feed])
        for claim in succession.claims
    )
