"""The chats that a phone keeps for when it cannot reach its peer."""

import asyncio

from lichen.apps.private import queries
from lichen.apps.private.pages.paths import path_of
from lichen.sdk.web import Visit

CONVERSATIONS_MAX = 20


async def paths(visit: Visit) -> list[str]:
    """Return the list of chats, and the conversations with the newest messages."""
    await queries.folded(visit.peer)
    found = await asyncio.to_thread(queries.summaries, visit.peer)
    found.sort(key=lambda each: -each.last_no)
    return ["/private", *(path_of(each.others) for each in found[:CONVERSATIONS_MAX])]
