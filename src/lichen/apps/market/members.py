"""What the market says about the members of a circle: their names, their keys, and when they left.

Most of this rests on a steward's word. It is for showing and warning, and no balance depends on it.
"""

import asyncio
from collections.abc import Mapping, Sequence

from lichen.feed.circles import replaced_by
from lichen.people.namesakes import distinct_name
from lichen.sdk import Community, Face, FeedId, MsgId, Peer


async def names_in(peer: Peer, key: MsgId | None, feeds: Sequence[FeedId]) -> dict[FeedId, str]:
    """Return what people are called in a circle, with a mark that tells namesakes apart."""
    faces = await _faces_in(peer, key, feeds)
    return {feed: distinct_name(feed, faces[feed]) for feed in feeds}


async def plain_names_in(
    peer: Peer, key: MsgId | None, feeds: Sequence[FeedId]
) -> dict[FeedId, str]:
    """Return the names without a mark, as people type them, or else the start of the ids."""
    faces = await _faces_in(peer, key, feeds)
    return {feed: faces[feed].name or f"{feed[:9]}…" for feed in feeds}


async def _faces_in(
    peer: Peer, key: MsgId | None, feeds: Sequence[FeedId]
) -> Mapping[FeedId, Face]:
    circle = await asyncio.to_thread(peer.circles.get, key) if key else None
    return await peer.faces(feeds, unpictured=feeds, circle=circle, is_private=True)


def left_ms(community: Community, feed: FeedId) -> float:
    """Return when a person's notice of leaving arrived, or else the entry that removed them."""
    ended_in = (c for c in community.history if c.has_left(feed) or feed in c.replaced)
    circle = next(ended_in, community.latest)
    request = circle.requests.get(feed)
    if request and not request.is_joined:
        return request.statement.received_ms
    first_without = circle.minutes[-1]
    for entry in reversed(circle.minutes):
        if feed in entry.state.members:
            break
        first_without = entry
        # A continuation can replace a key that it has never listed.
        if feed in replaced_by(entry) and feed not in circle.ever_members:
            break
    return first_without.statement.received_ms
