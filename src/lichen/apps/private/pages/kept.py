"""The chats that a phone keeps copies of, for when it cannot reach its peer.

``paths`` is the app's hook ``kept_pages``. The groups app names its own chats.
"""

import asyncio

from lichen.apps.private import queries
from lichen.apps.private.pages.paths import path_of
from lichen.sdk.web import Visit

CONVERSATIONS_MAX = 20
"""The most conversations that a phone keeps."""


async def paths(visit: Visit) -> list[str]:
    """Return the paths of the list of chats, and of the conversations that last got a message."""
    await queries.folded(visit.peer)
    summaries = await asyncio.to_thread(queries.summaries, visit.peer)
    # ``summaries`` puts the unread ones first, but here only the order of receipt counts.
    summaries.sort(key=lambda summary: -summary.last_no)
    return ["/private", *(path_of(summary.others) for summary in summaries[:CONVERSATIONS_MAX])]
