"""The private circles that the owner is in now."""

import asyncio

from lichen.feed.circles import Circle
from lichen.node.interface.member_faces import current_circles
from lichen.node.interface.peer import Peer


async def own_circles(peer: Peer) -> list[Circle]:
    """Return those in which the owner can write, without continued ones and undone ones."""
    await peer.circles.folded()
    return await asyncio.to_thread(lambda: [*filter(peer.circles.is_open, current_circles(peer))])
