"""Waits for the index before an action that must not overlook a stored message.

*Views*, the tables that index the log, lag a moment behind it. An action that builds on earlier
messages waits for them, checks that they have what it needs, and refuses if not. But the peer's own
background work, or another peer, can store a message between that wait and the check. That alone is
no reason to refuse.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable

from lichen.node.interface.peer import Peer
from lichen.node.runtime.limits import FOLD_S_MAX


async def is_indexed_soon(
    peer: Peer, folded: Callable[[], Awaitable[None]], is_indexed: Callable[[], bool]
) -> bool:
    """Wait for some views with ``folded``, and return whether ``is_indexed`` holds then.

    It tries again if the log has grown meanwhile, until ``FOLD_S_MAX`` has passed. ``is_indexed``
    is called in a thread.
    """
    deadline = time.monotonic() + FOLD_S_MAX
    while True:
        last_no = peer.log.last_no
        await folded()
        if await asyncio.to_thread(is_indexed):
            return True
        if peer.log.last_no == last_no or time.monotonic() >= deadline:
            return False


async def has_own_minutes(peer: Peer) -> bool:
    """Wait briefly, and return whether circles reflect all of the owner's messages."""
    circles = peer.circles
    return await is_indexed_soon(peer, circles.folded, lambda: circles.has_feed(peer.id))
