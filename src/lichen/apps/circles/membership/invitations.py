"""Who is invited to a circle, and who cannot be. Thread-safe."""

from lichen.feed.message import FeedId
from lichen.sdk import Circle, Peer
from lichen.words import N_, Phrase

CLOSED = N_("You cannot write in this circle any more.")


def invited_to(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who was invited and has not asked to join. Declining is private, so they stay.

    The people of a continued circle were invited to that one, and are not listed.
    """
    answered = {*circle.ever_members, *circle.requests, *circle.refused}
    answered.update(*(old.ever_members for old in circle.predecessors(peer.circles.get, peer.id)))
    info = peer.groups.get(circle.group) if circle.group else None
    if info is None:
        return sorted(circle.invited - answered)
    others = (feed for feed in info.members if feed not in answered)
    return [feed for feed in others if peer.circles.was_invited(circle, feed)]


def why_not_invite(peer: Peer, circle: Circle, feed: FeedId) -> Phrase | None:
    """Return why somebody cannot be sent the key of a private circle, or None if they can."""
    info = peer.groups.get(circle.readers)
    if info is None or info.is_left:
        return CLOSED
    if feed in (info.creator, peer.id):
        return N_("This person can read the circle already.")
    if peer.groups.why_not_invite(info.id, feed) is None:
        return None
    if feed in info.former or feed in peer.groups.keys.status(info.id).removed:
        return N_("This person has left or was removed for good.")
    return peer.groups.why_not_invite_to_new(feed) or N_("Send them a link to the circle.")
