"""Who is invited to a circle, and who cannot be. Thread-safe.

An invitation to a private circle sends somebody the key of its group, which lets them read. They
become a member only when they ask to join and the steward admits them. A public circle has no key,
so there an invited person is one who has used a member's link. ``actions.invite`` sends the
invitations.
"""

from collections.abc import Iterable

from lichen.feed.message import FeedId
from lichen.sdk import ApiError, Circle, Peer, network_of
from lichen.words import N_, Phrase

CLOSED = N_("You cannot write in this circle any more.")
_NEEDS_LINK = N_("This person does not follow the founder. Send them a link to the circle.")


def invited_to(peer: Peer, circle: Circle) -> list[FeedId]:
    """Return who was invited and has not asked to join.

    Nobody learns that an invitation was declined, so those people stay listed. Members of the
    circles that this one continues, or that continue it, were invited to those, and are left out.
    """
    answered = {*circle.ever_members, *circle.requests, *circle.refused}
    answered.update(*(other.ever_members for other in peer.circles.community(circle).line))
    group = peer.groups.get(circle.group) if circle.group else None
    if group is None:
        return sorted(circle.invited - answered)
    others = (feed for feed in group.members if feed not in answered)
    # A group can hold several circles, and its key may have been sent for another one.
    return [feed for feed in others if peer.circles.was_invited(circle, feed)]


def why_not_invite(peer: Peer, circle: Circle, feed: FeedId) -> Phrase | None:
    """Return why somebody cannot be sent the key of a private circle, or None if they can."""
    group = peer.groups.get(circle.readers)
    if group is None or group.is_left:
        return CLOSED
    if feed in (group.creator, peer.id):
        return N_("This person can read the circle already.")
    # An invited person normally has to follow the group's creator, to get the creator's messages.
    has_creators_feed = _is_successor_of(peer, feed, group.creator)
    if peer.groups.why_not_invite(group.id, feed, is_lichen=has_creators_feed) is None:
        return None
    # The group refuses. Find out why, to say it in the terms of a circle.
    if feed in group.former or feed in peer.groups.keys.status(group.id).removed:
        return N_("This person has left or was removed for good.")
    return peer.groups.why_not_invite_to_new(feed) or _NEEDS_LINK


def check_invitable(peer: Peer, circle: Circle, people: Iterable[FeedId]) -> None:
    """Raise ApiError if one of some people cannot be sent the key of a private circle."""
    for feed in people:
        if reason := why_not_invite(peer, circle, feed):
            command = f"lichen circle invite {circle.id[:9]}"
            hint = N_("Nobody was invited. To make a link: {command}", command=command)
            raise ApiError("refused", reason, hint if reason is _NEEDS_LINK else "")


def _is_successor_of(peer: Peer, feed: FeedId, creator: FeedId) -> bool:
    """Return whether the owner has accepted that a group's creator has moved to a feed.

    That identity has the creator's messages, so it need not follow its own old key to get them.
    """
    return feed != creator and network_of(peer, peer.id).latest(creator) == feed
