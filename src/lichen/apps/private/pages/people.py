"""The choice of people for a new conversation."""

import asyncio

from lichen.apps.private import writing
from lichen.apps.private.pages.paths import path_of
from lichen.apps.private.reading import partners
from lichen.apps.private.rules import OTHERS_MAX
from lichen.node.page import Answer, Moved, Shown, Visit
from lichen.node.typed import CHOSEN, NAME_TYPED_MAX, chosen_in
from lichen.people.suggestions import people_called


async def choose(visit: Visit) -> Answer:
    """Offer people by name, keep who is chosen, and lead to the conversation with them."""
    await writing.folded(visit.peer)
    query = visit.query
    name = query.get("name", "").strip()[:NAME_TYPED_MAX]
    chosen = [feed for feed in chosen_in(query) if feed != visit.peer.id]
    if query.get("act") == "write" and chosen and len(chosen) <= OTHERS_MAX:
        return Moved(path_of(chosen))
    peer = visit.peer
    first = await asyncio.to_thread(partners, peer)
    offered = await asyncio.to_thread(
        people_called, peer, peer.id, name, first=first, besides=chosen
    )
    return Shown(
        "private/choose.html",
        {
            "called": name,
            "chosen": chosen,
            "offered": offered,
            "field": CHOSEN,
            "is_asked": query.get("act") == "write",
            "others_max": OTHERS_MAX,
            "path_of": path_of,
            "faces": await visit.peer.faces([*chosen, *offered]),
        },
    )
