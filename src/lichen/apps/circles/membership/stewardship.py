"""Whether a circle's steward can still act, and who goes on otherwise. Thread-safe."""

from lichen.apps.circles.api import Note
from lichen.feed.message import FeedId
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
    """Return whether the steward has left while other members remain."""
    members = present(peer, circle)
    return bool(members) and circle.steward not in members


def continuation(peer: Peer, circle: Circle) -> Circle | None:
    """Return the deputy's first continuation that still has members."""
    if circle.deputy is None:
        return None
    found = filter(circle.is_continued_by_deputy, peer.circles.successors(circle))
    return next((each for each in found if each.remaining()), None)


def followed(peer: Peer, circle: Circle) -> Circle | None:
    """Return the deputy's continuation, if the owner has joined it."""
    new = continuation(peer, circle)
    return new if new is not None and new.has_joined(peer.id) else None


def lacks_seat(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner was handed a circle with a parent, and has not asked for a seat."""
    handed = last_hand_over(circle) if circle.steward == peer.id else None
    if handed is None or circle.parent is None or handed.state.parent != circle.parent:
        return False
    parent = peer.circles.get(circle.parent)
    if parent is None:
        return True
    request = parent.requests.get(peer.id)
    has_decided = request is not None and (request.seat == circle.id or not request.is_joined)
    return not has_decided and peer.id not in parent.seats


def vacancy_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return that the steward has left or moved, and the way on."""
    if has_steward_left(peer, circle):
        if circle.steward == peer.id and peer.circles.is_open(circle):
            return [Note("hand-on")]
        return [Note("steward-left", [circle.steward]), *_way_on(peer, circle)]
    if _has_moved(peer, circle.steward):
        return [Note("steward-moved", [circle.steward]), *_way_on(peer, circle)]
    return []


def steward_notes(peer: Peer, circle: Circle) -> list[Note]:
    """Return what keeps the steward from acting, here or in the wider circle."""
    if vacancy := vacancy_notes(peer, circle):
        return vacancy
    return [Note("ask-seat")] if lacks_seat(peer, circle) else []


def _way_on(peer: Peer, circle: Circle) -> list[Note]:
    if continuation(peer, circle) is not None:
        return []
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
