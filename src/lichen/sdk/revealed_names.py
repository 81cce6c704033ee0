"""The question of a form before it publishes a name that only private circles know."""

import asyncio

from msgspec.structs import replace

from lichen.node.interface.page import Visit
from lichen.people.namesakes import distinct_name
from lichen.people.revealing import Revealed, review_names


async def reviewed(
    visit: Visit, text: str, published: str = ""
) -> tuple[str, tuple[Revealed, ...]]:
    """Return a public text with the form's answers applied, and the names that it still reveals."""
    peer = visit.peer
    if "@" not in text:
        return text, ()
    await peer.folded()
    await peer.circles.folded()
    text, found = await asyncio.to_thread(review_names, peer, peer.id, text, visit.form, published)
    bearers = {feed for each in found for feed in each.bearers}
    faces = await peer.faces(bearers, unpictured=bearers, is_private=True) if bearers else {}
    called = {feed: distinct_name(feed, face, visit.words) for feed, face in faces.items()}
    return text, tuple(replace(each, called=called) for each in found)
