"""What the market says about the members of a circle: their names, and when they left.

A circle's steward records who is a member in its *minutes*, and may admit a new key in place of an
old one. Most of this rests on the steward's word. It is for showing and warning, and no balance
depends on it.
"""

import asyncio
from collections.abc import Mapping, Sequence

from lichen.feed.circles import replaced_by
from lichen.people.namesakes import distinct_name_phrase
from lichen.sdk import Community, Face, FeedId, MsgId, Peer


async def names_in(
    peer: Peer, circle_id: MsgId | None, feeds: Sequence[FeedId]
) -> dict[FeedId, str]:
    """Return what people are called in a circle, with an addition that tells namesakes apart.

    Somebody without a name gets a short id. Without a circle, the names are those that any private
    page shows. They may be known only within a circle, so do not publish them.
    """
    faces = await _faces_in(peer, circle_id, feeds)
    return {feed: distinct_name_phrase(feed, faces[feed]) for feed in feeds}


async def plain_names_in(
    peer: Peer, circle_id: MsgId | None, feeds: Sequence[FeedId]
) -> dict[FeedId, str]:
    """Like ``names_in``, but without additions for namesakes: the names as people type them."""
    faces = await _faces_in(peer, circle_id, feeds)
    return {feed: faces[feed].name or f"{feed[:9]}…" for feed in feeds}


async def _faces_in(
    peer: Peer, circle_id: MsgId | None, feeds: Sequence[FeedId]
) -> Mapping[FeedId, Face]:
    circle = await asyncio.to_thread(peer.circles.get, circle_id) if circle_id else None
    # Only names are needed, and ``unpictured`` keeps the peer from fetching pictures.
    return await peer.faces(feeds, unpictured=feeds, circle=circle, is_private=True)


def left_ms(community: Community, feed: FeedId) -> float:
    """Return when this peer learnt that a key has left a circle, was removed, or was replaced.

    That is when the person's notice of leaving arrived, or else the entry of the minutes that
    removed them. A ``Community`` is a circle with the earlier circles that it continues; the latest
    in which the key's membership ended counts. For a present member, the result is the time of the
    newest entry.
    """
    ended_in = (
        circle for circle in community.history if circle.has_left(feed) or feed in circle.replaced
    )
    circle = next(ended_in, community.latest)
    # A notice of leaving is stored as the person's last request, with ``is_joined`` false.
    request = circle.requests.get(feed)
    if request and not request.is_joined:
        return request.statement.received_ms
    # Go back from the newest entry, to the earliest of those that lack the key.
    first_without = circle.minutes[-1]
    for entry in reversed(circle.minutes):
        if feed in entry.state.members:
            break
        first_without = entry
        # A continuation can replace a key that it has never listed. Without this stop, the search
        # would go on to its first entry.
        if feed in replaced_by(entry) and feed not in circle.ever_members:
            break
    return first_without.statement.received_ms
