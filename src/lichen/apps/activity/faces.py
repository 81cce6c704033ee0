"""The faces for the private items of Activity. Each has those of the circle that it is about."""

import asyncio
from collections.abc import Sequence

from lichen.appkit.member_names import circle_of_message
from lichen.apps.activity.api import Item
from lichen.sdk import Face, FeedId, MsgId, Peer


async def private_faces(peer: Peer, items: Sequence[Item]) -> dict[MsgId, dict[FeedId, Face]]:
    """Return the faces for each private item, by its key."""
    private = [each for each in items if each.is_private]
    of_item = await asyncio.to_thread(
        lambda: {each.key: circle_of_message(peer, each.key) for each in private}
    )
    found: dict[MsgId, dict[FeedId, Face]] = {}
    for each in private:
        if each.key not in found:
            circle = of_item[each.key]
            alike = [other for other in private if of_item[other.key] is circle]
            authors = [other.author for other in alike]
            faces = await peer.faces(authors, circle=circle, is_private=True)
            found |= {other.key: faces for other in alike}
    return found
