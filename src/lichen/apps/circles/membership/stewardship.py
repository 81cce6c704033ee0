"""Whether a circle's steward can still act, and who goes on otherwise. Thread-safe.

A circle and its continuations by deputies are one *street* to their members: ``Community.line``.
A continuation that was undone is no part of it, and its community is the street that holds again.
"""

from lichen.apps.circles.api import Note
from lichen.apps.circles.membership.access import removal_obstacle
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Circle, MinutesEntry, Peer, network_of, successions


def present(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return the members who have left neither the circle nor its group."""
    info = peer.groups.get(circle.group) if circle.group else None
    gone = set(info.former if info else ())
    if info is not None and info.is_left:
        gone.add(peer.id)
    return [feed for feed in circle.remaining() if feed not in gone]


def can_write(peer: Peer, circle: Circle, feed: FeedId) -> bool:
    """Return whether somebody is still in a circle's group, if it has one.

    A steward who has left only the circle can still write its minutes. One who moved away cannot.
    """
    if circle.group is None:
        return True
    if feed in peer.groups.keys.status(circle.group).removed:
        return False
    if feed == peer.id:
        return peer.circles.is_open(circle)
    info = peer.groups.get(circle.group)
    return info is None or feed not in info.former


def last_hand_over(circle: Circle) -> MinutesEntry | None:
    """Return the entry that made the steward; None if the founder has never handed over."""
    entries = reversed(circle.minutes)
    return next((each for each in entries if each.statement.author != circle.steward), None)


def has_steward_left(peer: Peer, circle: Circle) -> bool:
    """Return whether the steward has left while other members remain, and need one."""
    if is_undone(peer, circle) or peer.circles.is_continued(circle):
        return False
    members = present(peer, circle)
    return bool(members) and circle.steward not in members


def is_undone(peer: Peer, circle: Circle | None) -> bool:
    """Return whether a circle is a continuation that a removal for good has undone."""
    return circle is not None and peer.circles.reverted_to(circle) is not None


def superseded(peer: Peer, circle: Circle) -> list[MsgId]:
    """Return the circles whose seats belong to a circle: its earlier and its undone ones."""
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
    return [f for f in community.here() if f != peer.id and f not in circle.ever_members]


def followed(peer: Peer, circle: Circle) -> Circle | None:
    """Return the latest continuation of a circle that the owner has joined."""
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
    """Return whether the owner has taken on a circle with a parent, and not asked for its seat."""
    if circle.steward != peer.id or circle.parent is None:
        return False
    if not circle.has_joined(peer.id) or peer.circles.is_continued(circle):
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
    return any(each.id in parent.seats.values() for each in peer.circles.community(circle).undone)


def may_ask_seat(peer: Peer, parent: Circle, child: Circle) -> bool:
    """Return whether the owner has no seat in a circle, or one that should move to ``child``."""
    held = parent.seats.get(peer.id)
    return held is None or held in superseded(peer, child)


def vacancy_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return that the steward has left or moved, and the way on."""
    if has_steward_left(peer, circle):
        if circle.steward == peer.id and can_write(peer, circle, peer.id):
            return [Note("hand-on")]
        return [Note("steward-left", [circle.steward]), *_way_on(peer, circle)]
    if _has_moved(peer, circle.steward) and not peer.circles.is_continued(circle):
        return [Note("steward-moved", [circle.steward]), *_way_on(peer, circle)]
    return []


def steward_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return what keeps the steward from acting, here or in the wider circle."""
    if later := peer.circles.community(circle).after(circle):
        deputies = [new.founder for new in later]
        if circle.steward != peer.id or removal_obstacle(peer, circle, deputies):
            return []
        if not can_write(peer, circle, peer.id):
            return []
        has_left = [] if peer.id in present(peer, circle) else [Note("undo-left")]
        return [Note("undo", deputies), *has_left]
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
