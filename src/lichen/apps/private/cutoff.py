"""Since when this peer shows private messages: what came before counts as read.

Whoever brings an identity here gets old messages anew. They were read elsewhere, or never will be.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lichen.node.peer import Peer
from lichen.store.views.rows import decode_value

NOTE = "begun"
OLD_FOR_S = 30 * 86_400
"""How long old messages may take to come here. Later a claim of an old time is a wrong clock."""


@asynccontextmanager
async def record_first_use(peer: Peer) -> AsyncIterator[None]:
    """Note when this peer began to show private messages of its owner."""
    await asyncio.to_thread(first_use_ms, peer)
    yield


def first_use_ms(peer: Peer) -> float:
    """Return when private messages of this identity were first shown here: now, if never."""
    noted = peer.note(NOTE)
    since_ms = noted.get(peer.id) if isinstance(noted, dict) else None
    if isinstance(since_ms, int | float):
        return since_ms
    now_ms = float(int(time.time() * 1000))
    peer.set_note(NOTE, {peer.id: now_ms})
    return now_ms


def old_until(peer: Peer) -> tuple[float, int]:
    """Return before which claimed time messages are old, up to which ``received_no``.

    For an identity that began here nothing is: an early claim is the wrong clock of its author.
    """
    since_ms = first_use_ms(peer)
    first = peer.log.at(peer.id, 1)
    claimed_ms = None if first is None else decode_value(first.data).get("timestamp")
    if not isinstance(claimed_ms, int | float) or claimed_ms >= since_ms:
        return 0.0, 0
    return since_ms, peer.log.last_no_at(since_ms + OLD_FOR_S * 1000)
