"""What the market says about the members of a circle: their names, and when they left."""

import asyncio
from collections.abc import Sequence

from lichen.sdk import Circle, FeedId, MsgId, Peer


async def names_in(peer: Peer, key: MsgId | None, feeds: Sequence[FeedId]) -> dict[FeedId, str]:
    """Return what people are called in a circle, or else the start of their ids."""
    circle = await asyncio.to_thread(peer.circles.get, key) if key else None
    faces = await peer.faces(feeds, unpictured=feeds, circle=circle, is_private=True)
    return {feed: faces[feed].name or f"{feed[:9]}…" for feed in feeds}


def left_ms(circle: Circle, feed: FeedId) -> float:
    """Return when a person's notice of leaving arrived, or else the entry that removed them."""
    request = circle.requests.get(feed)
    if request and not request.is_joined:
        return request.statement.received_ms
    first_without = circle.minutes[-1]
    for entry in reversed(circle.minutes):
        if feed in entry.state.members:
            break
        first_without = entry
    return first_without.statement.received_ms
