"""``lichen.createLogStream``, which can select by type and author, and sends no sync marker.

Stored messages are passed on as bytes, without being decoded. Private ones are decrypted in a
thread.
"""

import asyncio
import math
from collections.abc import AsyncIterator, Callable
from functools import partial

from msgspec.structs import replace

from lichen.api.call import OwnCall
from lichen.api.requests import streams as api
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.app import Encoded, source
from lichen.node.net.runs import encode_for_program
from lichen.node.private.boxes import open_stored
from lichen.node.runtime import limits
from lichen.node.runtime.service import Service
from lichen.store.log import Log, Stored
from lichen.store.views.base import IndexView
from lichen.store.views.queries import EVERYTHING, LogPage
from lichen.words import N_

Fetch = Callable[[LogPage], list[Stored]]
Messages = AsyncIterator[Encoded | str]


def create_log_stream(service: Service, request: api.LogStream) -> Messages:
    """Stream the whole log, or one author's or one type's part of it. Raises ApiError."""
    views = service.store.views
    log = service.store.log
    if request.author is not None:
        of_author = partial(views.by_author, parse_feed_id(request.author), kind=request.type)
        return _stream(service, request, of_author, is_folded=request.type is not None)
    if request.type is not None:
        return _stream(service, request, partial(views.by_type, request.type), is_folded=True)

    def fetch(page: LogPage) -> list[Stored]:
        if page.newest_first:
            messages = log.before(page.before, page.limit)
            return [stored for stored in messages if stored.received_no > page.after]
        messages = log.since(page.after, page.limit)
        return [stored for stored in messages if stored.received_no < page.before]

    return _stream(service, request, fetch, is_folded=False)


async def _stream(
    service: Service, request: api.LogStream, fetch: Fetch, *, is_folded: bool
) -> Messages:
    """Yield the stored messages in pages, then new ones as they arrive."""
    await service.context.follow_clock()
    page = _bounds(service.store.log, request)
    if not request.old:
        page = LogPage(after=service.store.log.last_no)
    page = replace(page, newest_first=request.reverse and not request.live)
    left = _limit(request)
    is_caught_up = False
    while left:
        growth = service.hub.growth()
        page = replace(page, limit=min(left, limits.LOCAL_STREAM_ITEMS))
        read = partial(_read, service, request, partial(fetch, page))
        if is_folded:
            messages = await _from_index(service, request, page, read)
        else:
            messages = await _run(read, is_quick=is_caught_up and not request.private)
        for stored in messages:
            yield _encode(request, service.store.log, stored)
        left -= len(messages)
        is_caught_up = len(messages) < limits.SHORT_RUN if is_caught_up else not messages
        if messages:
            page = _next_page(page, messages[-1])
        elif request.live:
            await growth.wait()
        else:
            return


async def _from_index(
    service: Service,
    request: api.LogStream,
    page: LogPage,
    read: Callable[[], list[Stored]],
) -> list[Stored]:
    """Return the result of ``read`` once the views have indexed enough of the log.

    A newest-first request with a limit waits only for the newest messages. Any other waits for the
    whole index: a reader that continues after its last number would miss earlier messages that are
    indexed later.
    """
    store = service.store
    if page.newest_first and _limit(request) != EVERYTHING:
        await service.peer_for("").folded()
        return await asyncio.to_thread(read)
    while True:
        last = store.log.last_no
        await asyncio.wrap_future(store.wait_folded())
        rows = await asyncio.to_thread(store.views.if_shown, IndexView.name, last, read)
        if rows is not None:
            return rows


def _read(
    service: Service, request: api.LogStream, fetch: Callable[[], list[Stored]]
) -> list[Stored]:
    keyring = service.keyring
    return [open_stored(keyring, stored) for stored in fetch()] if request.private else fetch()


async def _run(read: Callable[[], list[Stored]], *, is_quick: bool) -> list[Stored]:
    """Read in a thread, or directly if only the messages that were just written are wanted."""
    return read() if is_quick else await asyncio.to_thread(read)


def _bounds(log: Log, request: api.LogStream) -> LogPage:
    """Return the part of the log that was received within the bounds."""
    after = 0
    before = EVERYTHING
    if request.gte is not None:
        after = log.last_no_at(math.nextafter(_finite(request.gte), -math.inf))
    elif request.gt is not None:
        after = log.last_no_at(_finite(request.gt))
    if request.lte is not None:
        before = log.last_no_at(_finite(request.lte)) + 1
    elif request.lt is not None:
        before = log.last_no_at(math.nextafter(_finite(request.lt), -math.inf)) + 1
    return LogPage(after=after, before=before)


def _next_page(page: LogPage, last: Stored) -> LogPage:
    if page.newest_first:
        return replace(page, before=last.received_no)
    return replace(page, after=last.received_no)


def _encode(request: api.LogStream, log: Log, stored: Stored) -> Encoded | str:
    if not request.values:
        return stored.key
    return Encoded(encode_for_program(log, stored) if request.keys else stored.data)


def _limit(request: api.LogStream) -> int:
    return EVERYTHING if request.limit is None or request.limit < 0 else request.limit


def _finite(bound: float) -> float:
    return max(-EVERYTHING, min(bound, EVERYTHING))


def parse_feed_id(value: JsonValue) -> FeedId:
    """Return a value as a feed id. Raises ApiError."""
    if not is_feed_id(value):
        message = N_("{id} is not a feed id.", id=repr(value))
        raise ApiError("usage", message, N_("Expected format: @…=.ed25519"))
    return value


def _start(call: OwnCall) -> Messages:
    return create_log_stream(call.service, api.LogStream.parse(call.args))


# Not made by ``own_methods``, whose conversion has a cost for each item.
METHODS = {
    api.LogStream.METHOD: replace(source(_start, reads=api.LogStream.READS), request=api.LogStream)
}
