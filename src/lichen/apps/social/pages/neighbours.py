"""The page of a fellow member while the public network is off."""

import asyncio

from lichen.feed.message import FeedId
from lichen.sdk import Circle, Peer, network_of
from lichen.sdk.web import Answer, Moved, Shown, Visit, segment_of


async def private_circles(peer: Peer) -> list[Circle]:
    """Return the private circles that the owner has joined."""
    await peer.circles.folded()
    return [each for each in await asyncio.to_thread(peer.circles.joined) if each.group]


async def current_circles(peer: Peer) -> list[Circle]:
    """Return the ``private_circles`` that no other of them continues."""
    joined = await private_circles(peer)
    continued = {each.continues for each in joined}
    return [each for each in joined if each.id not in continued]


async def show_neighbour(visit: Visit, feed: FeedId) -> Answer | None:
    """Show somebody as one circle knows them; return None if they were in none of the owner's."""
    peer = visit.peer
    shared = [each for each in await current_circles(peer) if feed in each.ever_members]
    if not shared:
        return None
    asked = (each for each in shared if segment_of(each.id) == visit.query.get("circle"))
    circle = next(asked, shared[0])
    if feed == peer.id:
        return Moved(f"/circles/{segment_of(circle.id)}/profile")
    await peer.private.folded()
    network = await asyncio.to_thread(network_of, peer, peer.id)
    is_blocked = feed in network.blocks
    data = {
        "feed": feed,
        "circle": circle,
        "shared": shared,
        "profile": None if is_blocked else circle.profiles.get(feed),
        "is_member": feed in circle.remaining(),
        "is_blocked": is_blocked,
        "is_muted": feed in network.choices.people,
        "faces": await peer.faces([feed], circle=circle),
    }
    return Shown("social/neighbour.html", data, is_private=True)
