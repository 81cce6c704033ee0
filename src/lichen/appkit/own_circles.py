"""The circles that the owner is in now. Synchronous functions are thread-safe.

The *owner* is the person whose peer this is. A *circle* is people who decide together; a private
one has a *group*, whose key encrypts its chat. A *continuation* is a new circle that carries on an
earlier one. The *steward*, who runs a circle, can *replace* a member's key with a new one.

A continuation by the circle's deputy takes its place: both are one ``Community``, whose ``line``
lists them, the latest first. A continuation by an ordinary member, an *offshoot*, is a community of
its own, with the original among its ``origins``. The original may go on beside it. Some things
exist only once for both, such as the chat of their group. For those, the offshoot stands for the
original if the owner has joined it, except that it cannot rename the original's people.
"""

import asyncio
from collections.abc import Iterable

from lichen.feed.circles import Circle
from lichen.feed.communities import Community
from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer
from lichen.people.network import network_of


async def own_circles(peer: Peer) -> list[Circle]:
    """Return the owner's private circles, without those that are continued or undone."""
    await peer.circles.folded()
    return [circle for circle in await asyncio.to_thread(peer.circles.latest) if circle.group]


def own_earlier_keys(peer: Peer, circles: Iterable[Circle | None]) -> set[FeedId]:
    """Return the keys from which the owner has moved, or that theirs replaces in ``circles``.

    A None among ``circles`` is skipped.
    """
    network = network_of(peer, peer.id)
    keys = {old for old in network.successors if network.latest(old) == peer.id}
    keys.update(peer.private.own_ids)
    for circle in filter(None, circles):
        keys |= peer.circles.community(circle).own_earlier
    return keys - {peer.id}


def followed_community(peer: Peer, circle: Circle) -> Community:
    """Return a circle's community, or an offshoot in its group that the owner has joined.

    A deputy's continuation that the owner has joined too wins over the offshoot.
    """
    followed = peer.circles.community(circle)
    circles_of_group = peer.circles.in_group(circle.group) if circle.group else ()
    for other in circles_of_group:
        if other.id in followed.ids or not other.has_joined(peer.id):
            continue
        offshoot = peer.circles.community(other)
        if _takes_place_of(offshoot, followed, peer):
            followed = offshoot
    return followed


def naming_circle(peer: Peer, circle: Circle) -> Circle:
    """Return the circle that says who is who in the messages of a circle's group.

    That is usually ``circle`` itself. But any member can continue a circle and call themselves
    somebody's new key there, which would show that person's messages as theirs. The chat belongs to
    the original too, so the original decides a disagreement for as long as the owner is in it.
    """
    community = peer.circles.community(circle)
    for origin in reversed(community.origins):
        original = peer.circles.community(origin)
        has_joined = any(listed.has_joined(peer.id) for listed in original.line)
        agrees = all(
            community.replaced.get(feed) == original.replaced.get(feed)
            for listed in original.line
            for feed in listed.ever_members
        )
        if origin.group == circle.group and has_joined and not agrees:
            return original.latest
    return circle


def _takes_place_of(offshoot: Community, original: Community, peer: Peer) -> bool:
    """Return whether an offshoot stands for the original community, for the owner.

    It does if it continues a circle of the original's line, and the owner has joined no later
    circle of that line.
    """
    origin_ids = {origin.id for origin in offshoot.origins}
    for circle in original.line:
        if circle.id in origin_ids:
            return True
        if circle.has_joined(peer.id):
            break
    return False
