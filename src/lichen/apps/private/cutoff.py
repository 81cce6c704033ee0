"""The cutoff before which private messages count as read.

An imported identity receives its old messages again. They were read elsewhere, or never will be.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lichen.sdk import Peer, decode_row

NOTE = "begun"
OLD_FOR_S = 30 * 86_400
"""How long old messages may take to arrive. After that, an old timestamp means a wrong clock."""


@asynccontextmanager
async def record_first_use(peer: Peer) -> AsyncIterator[None]:
    """Record when this peer first ran with its owner's private messages."""
    await asyncio.to_thread(first_use_ms, peer)
    yield


def first_use_ms(peer: Peer) -> float:
    """Return the time of that first use, and record the present if there is none."""
    noted = peer.note(NOTE)
    first_id = peer.private.own_ids[-1]
    since_ms = noted.get(first_id) if isinstance(noted, dict) else None
    if isinstance(since_ms, int | float):
        return since_ms
    now_ms = float(int(time.time() * 1000))
    peer.set_note(NOTE, {first_id: now_ms})
    return now_ms


def old_until(peer: Peer) -> tuple[float, int]:
    """Return the claimed time and the ``received_no`` up to which messages count as old.

    For an identity that was created here, none is old: an early timestamp means a wrong clock.
    """
    since_ms = first_use_ms(peer)
    first = next(filter(None, (peer.log.at(own, 1) for own in peer.private.own_ids[::-1])), None)
    if first is None or decode_row(first).timestamp >= since_ms:
        return 0.0, 0
    return since_ms, peer.log.last_no_at(since_ms + OLD_FOR_S * 1000)
