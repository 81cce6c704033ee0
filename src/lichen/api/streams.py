"""Lichen's variants of the message streams, under ``lichen.``. They send no sync marker.

Stored messages are passed on as bytes, without being decoded. Private ones are decrypted in a
thread.
"""

import asyncio
import math
from collections.abc import AsyncIterator, Callable
from functools import partial

import msgspec
from msgspec.structs import replace

from lichen.api.call import OwnCall, own_methods
from lichen.api.requests import streams as api
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.app import Encoded, Method, source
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


def messages_by_type(service: Service, request: api.TypeStream) -> Messages:
    """Stream the messages of one content type."""
    of_type = partial(service.store.views.by_type, request.type)
    return _stream(service, request, of_type, is_folded=True)


async def _stream(
    service: Service, request: api.BoundedStream, fetch: Fetch, *, is_folded: bool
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


async def _from_index[Found](
    service: Service,
    request: api.MessageStream | api.LinkStream,
    page: LogPage,
    read: Callable[[], Found],
) -> Found:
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
    service: Service, request: api.MessageStream, fetch: Callable[[], list[Stored]]
) -> list[Stored]:
    keyring = service.keyring
    return [open_stored(keyring, stored) for stored in fetch()] if request.private else fetch()


async def _run[Found](read: Callable[[], Found], *, is_quick: bool) -> Found:
    """Read in a thread, or directly if only the messages that were just written are wanted."""
    return read() if is_quick else await asyncio.to_thread(read)


def _bounds(log: Log, request: api.BoundedStream) -> LogPage:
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


def create_user_stream(service: Service, request: api.UserStream) -> Messages:
    """Stream one feed between two sequences. Raises ApiError."""
    first = 1
    last = EVERYTHING
    if request.gt is not None:
        first = math.floor(_finite(request.gt)) + 1
    elif request.gte is not None:
        first = math.ceil(_finite(request.gte))
    if request.lt is not None:
        last = math.ceil(_finite(request.lt)) - 1
    elif request.lte is not None:
        last = math.floor(_finite(request.lte))
    return _stream_feed(service, request, max(1, first), last)


def create_history_stream(service: Service, request: api.HistoryStream) -> Messages:
    """Stream one feed from a sequence on. Raises ApiError."""
    first = math.ceil(_finite(request.sequence or request.seq or 1))
    return _stream_feed(service, request, max(1, first), EVERYTHING)


async def _stream_feed(
    service: Service, request: api.UserStream | api.HistoryStream, first: int, last: int
) -> Messages:
    feed = parse_feed_id(request.id)
    log = service.store.log
    left = _limit(request)
    if not request.old:
        first = max(first, log.received(feed) + 1)
    is_reverse = request.reverse and not request.live
    last = min(last, log.received(feed)) if not request.live else last
    is_caught_up = False
    while left:
        growth = service.hub.growth()
        count = min(left, limits.LOCAL_STREAM_ITEMS)
        start = max(first, last - count + 1) if is_reverse else first
        end = min(last, start + count - 1)
        read = partial(_read, service, request, partial(log.run, feed, start, end, EVERYTHING))
        messages = await _run(read, is_quick=is_caught_up and not request.private)
        is_caught_up = len(messages) < limits.SHORT_RUN if is_caught_up else not messages
        for stored in reversed(messages) if is_reverse else messages:
            yield _encode(request, log, stored)
        left -= len(messages)
        if is_reverse:
            last = start - 1
        else:
            first += len(messages)
        if first > last or not (messages or request.live):
            return
        if not messages:
            await growth.wait()


async def links(service: Service, request: api.LinkStream) -> AsyncIterator[api.LinkRow]:
    """Stream the links to an id. Raises ApiError."""
    target = request.dest
    author = request.source
    rel = request.rel
    if len(target) == 1:  # a sigil, with which ssb-db selects all ids of a kind
        raise ApiError("usage", N_("links takes the id that is linked to: {{dest: ID}}."))
    store = service.store
    page = LogPage(newest_first=request.reverse)
    left = _limit(request)
    while left and (
        page_links := await _from_index(
            service, request, page, partial(store.views.links_to, target, page)
        )
    ):
        for link in page_links:
            stored = link.source
            if (author not in {None, "@", stored.author}) or rel not in {None, link.rel}:
                continue
            if left == 0:
                return
            left -= 1
            yield api.LinkRow(
                source=stored.author,
                rel=link.rel,
                dest=target,
                key=stored.key,
                value=msgspec.json.decode(stored.data) if request.values else msgspec.UNSET,
                audited=msgspec.UNSET if store.log.is_checked(stored) else False,
            )
        page = _next_page(page, page_links[-1].source)


def _next_page(page: LogPage, last: Stored) -> LogPage:
    if page.newest_first:
        return replace(page, before=last.received_no)
    return replace(page, after=last.received_no)


def _encode(request: api.MessageStream, log: Log, stored: Stored) -> Encoded | str:
    if not request.values:
        return stored.key
    return Encoded(encode_for_program(log, stored) if request.keys else stored.data)


def _limit(request: api.MessageStream | api.LinkStream) -> int:
    return EVERYTHING if request.limit is None or request.limit < 0 else request.limit


def _finite(bound: float) -> float:
    return max(-EVERYTHING, min(bound, EVERYTHING))


def parse_feed_id(value: JsonValue) -> FeedId:
    """Return a value as a feed id. Raises ApiError."""
    if not is_feed_id(value):
        message = N_("{id} is not a feed id.", id=repr(value))
        raise ApiError("usage", message, N_("Expected format: @…=.ed25519"))
    return value


def _unconverted[AnyStream: api.MessageStream](
    kind: type[AnyStream], handler: Callable[[Service, AnyStream], Messages]
) -> dict[str, Method]:
    """Return a method as ``own_methods`` does, but without its cost for each item."""

    def start(call: OwnCall) -> Messages:
        return handler(call.service, kind.parse(call.args))

    return {kind.METHOD: replace(source(start, reads=kind.READS), request=kind)}


METHODS = {
    **_unconverted(api.LogStream, create_log_stream),
    **_unconverted(api.UserStream, create_user_stream),
    **_unconverted(api.HistoryStream, create_history_stream),
    **_unconverted(api.TypeStream, messages_by_type),
    **own_methods(links),
}
