"""The methods of ssb-db for feeds: their state, adding signed messages, and deleting.

These never change the own feed: a message signed elsewhere could take the sequence of one that is
being published, and fork the feed.
"""

import asyncio
from collections import deque
from collections.abc import AsyncIterator

from lichen.api.call import OwnCall
from lichen.api.methods import find_message
from lichen.api.ssb_server.calls import UNDEFINED, arguments, parse_feed
from lichen.feed.canonical import JsonValue, encode_compact, parse_json
from lichen.feed.message import FeedId, RawMessage, Reason, Rejected
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError, ServerError
from lichen.node.interface.app import Encoded, Item
from lichen.node.net.runs import encode_key_value
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish
from lichen.store.ingest import IngestResult
from lichen.store.log import Log, Stored
from lichen.words import N_, phrase_of

PENDING_MAX = 500
"""Messages of one write stream that may be queued for the writer, which stores them in batches."""
RUN_BYTES = 1 << 20
"""How much of a feed is read at once."""


def _newest(log: Log, feed: FeedId) -> Stored | None:
    return log.at(feed, log.received(feed))


def _feed(call: OwnCall) -> FeedId:
    return parse_feed(*arguments(call, "id"))


async def get_latest(call: OwnCall) -> Item:
    """Return ``{key, value}`` of the newest message of a feed."""
    stored = _newest(call.service.store.log, _feed(call))
    if stored is None:
        return UNDEFINED
    return Encoded(b'{"key":"%b","value":%b}' % (stored.key.encode(), stored.data))


async def get_feed_state(call: OwnCall) -> JsonValue:
    """Return ``{id, sequence}`` of the newest message of a feed."""
    stored = _newest(call.service.store.log, _feed(call))
    return {"id": stored.key if stored else None, "sequence": stored.sequence if stored else 0}


async def latest_sequence(call: OwnCall) -> JsonValue:
    """Return the sequence of the newest message of a feed."""
    feed = _feed(call)
    if sequence := call.service.store.log.received(feed):
        return sequence
    error = ApiError("not-found", N_("No message of {id} is available here.", id=feed))
    raise ServerError(error, "Error", f"not found:{feed}")


async def get_vector_clock(call: OwnCall) -> JsonValue:
    """Return the newest sequence of every feed."""
    return {str(feed): sequence for feed, sequence in call.service.store.log.clock().items()}


async def latest(call: OwnCall) -> AsyncIterator[Item]:
    """Stream ``{id, sequence, ts}`` of every feed."""
    log = call.service.store.log
    for feed in log.clock():
        stored = _newest(log, feed)
        if stored and isinstance(value := parse_json(stored.data), dict):
            yield {"id": feed, "sequence": stored.sequence, "ts": value["timestamp"]}
        await asyncio.sleep(0)


async def add(call: OwnCall) -> Item:
    """Store the next signed message of somebody's feed; return it with its key."""
    service = call.service
    log = call.service.store.log
    raw = _parse(service, call.options())
    if isinstance(raw, Rejected):
        raise _invalid(raw.reason, "UsageError")
    _refuse_own(service, raw.author)
    # A program that signs one sequence twice gets an error; its feed is not marked as forked.
    async with service.lock("add"):
        if raw.sequence <= log.received(raw.author):
            raise _invalid(Reason.SEQUENCE_GAP)
        result = await finish(service.context.ingest([raw]))
    stored = log.at(raw.author, raw.sequence)
    if result.rejected or result.forks or stored is None:
        raise _invalid(result.rejected[0].reason if result.rejected else Reason.FORKED)
    return Encoded(encode_key_value(stored))


async def create_write_stream(call: OwnCall) -> None:
    """Store a stream of signed messages. As in ssb-db, invalid and known ones are skipped."""
    service = call.service
    has_own = False
    pending: deque[asyncio.Task[IngestResult]] = deque()
    try:
        async for item in call.items:
            raw = _parse(service, item)
            if isinstance(raw, Rejected) or raw.sequence <= service.store.log.received(raw.author):
                continue
            if raw.author == service.keyring.id:
                has_own = True
                continue
            pending.append(asyncio.create_task(service.context.ingest([raw])))
            if len(pending) > PENDING_MAX:
                await asyncio.shield(pending.popleft())
    finally:
        await asyncio.shield(asyncio.gather(*pending))
    if has_own:
        _refuse_own(service, service.keyring.id)


def _parse(service: Service, item: Item) -> RawMessage | Rejected:
    if not isinstance(item, dict):
        return Rejected(Reason.NOT_OBJECT)
    return service.format.parse(encode_compact(item).encode("utf-8", "replace"))


def _invalid(reason: Reason, name: str = "Error") -> ApiError:
    message = N_("The message is not stored: {reason}.", reason=phrase_of(reason.value))
    return ServerError(ApiError("invalid", message), name)


def _refuse_own(service: Service, feed: FeedId) -> None:
    if feed == service.keyring.id:
        raise ApiError("refused", N_("Only publish and lichen import can change your own feed."))


async def delete(call: OwnCall) -> JsonValue:
    """Delete a feed that is not replicated and return its keys, or delete its newest message."""
    service = call.service
    (target,) = arguments(call, "id")
    store = service.store
    message = find_message(call, target) if is_msg_id(target) else None
    feed = message.author if message else parse_feed(target)
    _refuse_own(service, feed)
    call.peer.storage.refuse_wanted(feed)
    if message and message.sequence < store.log.received(feed):
        raise ApiError("refused", N_("Only a whole feed or its newest message can be deleted."))
    keys = UNDEFINED if message else await asyncio.to_thread(_keys, store.log, feed)
    await finish(call.peer.storage.cut(feed, message.sequence if message else 1))
    return keys


def _keys(log: Log, feed: FeedId) -> list[JsonValue]:
    keys: list[JsonValue] = []
    while run := log.run(feed, len(keys) + 1, log.received(feed), RUN_BYTES):
        keys += [stored.key for stored in run]
    return keys


async def rebuild(call: OwnCall) -> JsonValue:
    """Rebuild all views from the log, and return when that is done."""
    store = call.service.store
    names = [view.name for view in store.views.progress()]
    await asyncio.wrap_future(store.rebuild(names))
    await asyncio.wrap_future(store.wait_folded(*names))
    return UNDEFINED
