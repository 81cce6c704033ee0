"""The question of a form before it publishes a name that only private circles know."""

import asyncio

from msgspec.structs import replace

from lichen.appkit.member_names import member_names
from lichen.node.interface.page import Visit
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
    called = await asyncio.to_thread(member_names, peer, {f for e in found for f in e.bearers})
    return text, tuple(replace(each, called=called) for each in found)
