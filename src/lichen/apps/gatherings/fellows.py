"""Whose messages about a circle's gathering count despite a mute or a block. Thread-safe.

The owner's *network* says whom they follow, block and otherwise hide, and ``queries.py`` ignores
the changes and answers of hidden people. But the members of a circle must agree on time, place and
attendees, so nobody hides a *fellow*, another member, there.

This holds only in circles that the owner has joined, since anybody can list anybody as a member.
Former members of a public circle can be hidden like strangers, since no removal stops their
messages. In a private circle they stay fellows.
"""

from msgspec.structs import replace

from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Peer, SocialNetwork, network_of


def network_in(peer: Peer, circle: MsgId | None) -> SocialNetwork:
    """Return the owner's network for the gatherings of a circle: it hides no fellow.

    For None, a gathering outside any circle, the network is unchanged.
    """
    network = network_of(peer, peer.id)
    if circle is None or not network.hidden:
        return network
    fellows = _fellows(peer, circle)
    # The hidden people are those in ``blocks``, and those in ``causes``, such as muted ones.
    causes = {feed: cause for feed, cause in network.causes.items() if feed not in fellows}
    return replace(network, blocks=network.blocks - fellows, causes=causes)


def known_in(peer: Peer, network: SocialNetwork) -> frozenset[FeedId]:
    """Return the known people, whose changes may move a reminder, under ``network_in``'s result.

    ``peer.known()`` has those whom the owner follows or shares a circle or group with, but nobody
    who is blocked. So the blocked fellows are added again.
    """
    return peer.known() | (network_of(peer, peer.id).blocks - network.blocks)


def _fellows(peer: Peer, circle_id: MsgId) -> set[FeedId]:
    """Return the members of a circle and its continuations; nobody unless the owner joined one."""
    circle = peer.circles.get(circle_id)
    # A private circle is not open once the owner is out of its group.
    if circle is None or not peer.circles.is_open(circle):
        return set()
    community = peer.circles.community(circle)
    # ``line`` has the circles that deputies founded to carry on one another. ``undone`` has those
    # that ended when their deputy was removed for good.
    circles = (*community.line, *community.undone)
    if not any(listed.has_joined(peer.id) for listed in circles):
        return set()
    if circle.group is None:
        return {feed for listed in circles for feed in listed.members}
    return {feed for listed in circles for feed in listed.ever_members}
