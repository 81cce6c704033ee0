"""The methods of ssb-blobs that take bytes or report changes."""

import asyncio
import time
from collections import deque
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor

from lichen.api.blobs import one_id
from lichen.api.call import OwnCall
from lichen.api.ssb_server.calls import UNDEFINED, arguments, changes_of, is_on
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.interface.app import Item
from lichen.node.net.blobs import ADDED
from lichen.node.wishes import heed_privacy
from lichen.words import N_

ADDED_BYTES_MAX = 1 << 30
"""Far more than peers forward: JavaScript ignores a failed sink, and would lose a refused file."""
WRITE_BYTES = 1 << 18
"""Buffered for one write, because git-ssb sends pieces of a few bytes."""
ARRIVALS_MAX = 10_000
"""New blobs queued for a slow reader; the oldest are dropped."""


async def add(call: OwnCall) -> None:
    """Store a stream of bytes, and check it against the id if one is given. Nothing is pushed."""
    heed_privacy()
    expected = one_id(call) if arguments(call, "id")[0] else None
    draft = call.service.store.blobs.begin(ADDED_BYTES_MAX)
    waiting = bytearray()
    # One thread, so that a cancelled call does not close the file in the middle of a write.
    thread = ThreadPoolExecutor(max_workers=1, thread_name_prefix="blob")
    try:
        async for item in call.items:
            if not isinstance(item, bytes | str):
                raise ApiError("usage", N_("{method} takes bytes.", method="blobs.add"))
            waiting += item.encode("utf-8", "replace") if isinstance(item, str) else item
            if len(waiting) >= WRITE_BYTES:
                await asyncio.wrap_future(thread.submit(draft.write, bytes(waiting)))
                waiting.clear()
        await asyncio.wrap_future(thread.submit(draft.write, bytes(waiting)))
        blob = await asyncio.wrap_future(thread.submit(draft.finish, expected))
    finally:
        discarded = thread.submit(draft.discard)
        thread.shutdown(wait=False)
        await asyncio.shield(asyncio.wrap_future(discarded))
    if draft.size:
        call.service.blobs.set_mark(blob, ADDED)
        call.service.blobs.report(events.BlobStored(blob, draft.size))


async def push(call: OwnCall) -> JsonValue:
    """Have other peers fetch a blob, or ask for it if it is not here."""
    blobs = call.service.blobs
    blob = one_id(call)
    if blobs.size(blob):
        blobs.push(blob)
    blobs.want(blob)
    return UNDEFINED


async def meta(call: OwnCall) -> JsonValue:
    """Return ``{id, size}`` of a blob, null if it is not here."""
    blob = one_id(call)
    size = call.service.blobs.size(blob)
    return None if size is None else {"id": blob, "size": size}


async def ls(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the ids of blobs; with ``meta``, ``size`` or ``long`` ``{id, size, ts}`` of each."""
    options = call.options()
    shell = call.service.shell
    is_long = any(map(options.get, ("meta", "size", "long")))
    has_old = is_on(options.get("old"))
    arrived: deque[Item] = deque(maxlen=ARRIVALS_MAX)
    has_arrived = asyncio.Event()

    def describe(blob: BlobId, size: int, at_s: float) -> Item:
        return {"id": blob, "size": size, "ts": int(at_s * 1000)} if is_long else blob

    def on_stored(event: events.BlobStored) -> None:
        arrived.append(describe(event.blob, event.size, time.time()))
        has_arrived.set()

    shell.blob_listeners.append(on_stored)
    try:
        if has_old:
            for blob, size_and_time in (
                await asyncio.to_thread(shell.store.blobs.arrivals)
            ).items():
                yield describe(blob, *size_and_time)
            if not options.get("live"):
                return
            if is_on(options.get("sync")):
                yield {"sync": True}
        while await has_arrived.wait():
            has_arrived.clear()
            while arrived:
                yield arrived.popleft()
    finally:
        shell.blob_listeners.remove(on_stored)


def changes(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the id of each blob that is stored from now on."""
    return ls(OwnCall(call.service, [{"old": False}]))


async def create_wants(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the wanted blobs, each with the negative hops of the peer that wants it."""
    changed = changes_of(call, call.service.shell.core.blob_wants, 0)
    yield {str(blob): hops for blob, hops in (await anext(changed)).items()}
    async for wants in changed:
        if any(wants.values()):
            yield {str(blob): hops for blob, hops in wants.items() if hops}
