"""The cutoff before which private messages count as read.

An identity that is imported from another program or computer receives its old messages again. They
were read elsewhere, or never will be, so they must not flood the list of chats as unread. The peer
therefore records when it first ran with the identity. ``queries.py`` does not count a message as
unread if it claims an earlier time and arrived within ``OLD_FOR_S`` of that.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lichen.sdk import Peer, decode_row

NOTE = "begun"
"""The name of the note, a small value on this computer, that maps the owner's id to that time."""
OLD_FOR_S = 30 * 86_400
"""How long old messages may take to arrive. After that, an old timestamp means a wrong clock."""


@asynccontextmanager
async def record_first_use(peer: Peer) -> AsyncIterator[None]:
    """Record the time of first use when the peer starts. This is the app's ``work``.

    Otherwise it would be recorded only when unread messages are first counted.
    """
    await asyncio.to_thread(first_use_ms, peer)
    yield


def first_use_ms(peer: Peer) -> float:
    """Return when this peer first ran with the owner's identity; record the present if unknown."""
    noted = peer.note(NOTE)
    # The owner's oldest id, so that the time stays valid after a move to a new identity.
    first_id = peer.private.own_ids[-1]
    since_ms = noted.get(first_id) if isinstance(noted, dict) else None
    if isinstance(since_ms, int | float):
        return since_ms
    now_ms = float(int(time.time() * 1000))
    peer.set_note(NOTE, {first_id: now_ms})
    return now_ms


def old_until(peer: Peer) -> tuple[float, int]:
    """Return the cutoff: a claimed time, and a ``received_no`` (a position in this peer's log).

    A message is old if it claims an earlier time, and was received up to that number. For an
    identity that does not count as imported the result is ``(0.0, 0)``: nothing is old, and an
    early timestamp means a wrong clock.
    """
    since_ms = first_use_ms(peer)
    first_messages = (peer.log.at(own_id, 1) for own_id in peer.private.own_ids[::-1])
    first = next(filter(None, first_messages), None)
    # An identity counts as imported if its first message is older than the recorded first use.
    if first is None or decode_row(first).timestamp >= since_ms:
        return 0.0, 0
    return since_ms, peer.log.last_no_at(since_ms + OLD_FOR_S * 1000)
