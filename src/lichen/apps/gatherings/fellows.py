"""Whose messages about a circle's gathering count despite a mute or a block. Thread-safe.

Members must agree on time, place and attendees, so nobody hides a fellow member there. This holds
only in circles that the owner has joined, since anybody can list anybody as a member. Former
members of a public circle can be hidden like strangers, since no removal stops their messages.
"""

from msgspec.structs import replace

from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Peer, SocialNetwork, network_of


def network_in(peer: Peer, circle: MsgId | None) -> SocialNetwork:
    """Return the owner's network as it applies to the gatherings of a circle, or of none."""
    network = network_of(peer, peer.id)
    if circle is None or not network.hidden:
        return network
    fellows = _fellows(peer, circle)
    causes = {feed: cause for feed, cause in network.causes.items() if feed not in fellows}
    return replace(network, blocks=network.blocks - fellows, causes=causes)


def known_in(peer: Peer, network: SocialNetwork) -> frozenset[FeedId]:
    """Return the known people, with the blocked ones whom a result of ``network_in`` spares."""
    return peer.known() | (network_of(peer, peer.id).blocks - network.blocks)


def _fellows(peer: Peer, circle_id: MsgId) -> set[FeedId]:
    """Return the members of a circle's community; nobody unless the owner has joined it."""
    circle = peer.circles.get(circle_id)
    if circle is None or not peer.circles.is_open(circle):
        return set()
    community = peer.circles.community(circle)
    circles = (*community.line, *community.undone)
    if not any(listed.has_joined(peer.id) for listed in circles):
        return set()
    if circle.group is None:
        return {feed for listed in circles for feed in listed.members}
    return {feed for listed in circles for feed in listed.ever_members}
