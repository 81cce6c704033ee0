"""Who is invited to a circle, and who cannot be. Thread-safe."""

from collections.abc import Iterable

from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Circle, Peer, network_of
from lichen.words import N_, Phrase

CLOSED = N_("You cannot write in this circle any more.")
_NEEDS_LINK = N_("This person does not follow the founder. Send them a link to the circle.")


def invited_to(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who was invited and has not asked to join. Declining is private, so they stay.

    The members of the street's earlier and later circles were invited to those, and are not listed.
    """
    answered = {*circle.ever_members, *circle.requests, *circle.refused}
    answered.update(*(other.ever_members for other in peer.circles.community(circle).line))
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
    is_lichen = _succeeds(peer, feed, info.creator)
    if peer.groups.why_not_invite(info.id, feed, is_lichen=is_lichen) is None:
        return None
    if feed in info.former or feed in peer.groups.keys.status(info.id).removed:
        return N_("This person has left or was removed for good.")
    return peer.groups.why_not_invite_to_new(feed) or _NEEDS_LINK


def check_invitable(peer: Peer, circle: Circle, people: Iterable[FeedId]) -> None:
    """Raise ApiError if one of some people cannot be sent the key of a private circle."""
    for feed in people:
        if reason := why_not_invite(peer, circle, feed):
            command = f"lichen circle invite {circle.id[:9]}"
            hint = N_("Nobody was invited. To make a link: {command}", command=command)
            raise ApiError("refused", reason, hint if reason is _NEEDS_LINK else "")


def _succeeds(peer: Peer, feed: FeedId, creator: FeedId) -> bool:
    """Return whether the owner has accepted that a group's creator has moved to a feed.

    That identity has the creator's messages, so it need not follow its own old key to get them.
    """
    return feed != creator and network_of(peer, peer.id).latest(creator) == feed
