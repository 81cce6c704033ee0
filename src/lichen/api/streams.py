"""Lichen's variants of the message streams, under ``lichen.``. They send no sync marker.

Options are named as in ssb-db: ``limit``, ``reverse``, ``live``, ``old``, ``keys``, ``values``,
``gt``, ``gte``, ``lt``, ``lte``. Bounds are times of receipt in ms for the log, and sequences for a
feed. With ``private``, messages that the owner can read are decrypted, in a thread. A message whose
signature is not checked yet has ``audited: false``.
"""

import asyncio
import math
from collections.abc import AsyncIterator, Callable
from functools import partial

import msgspec
from msgspec.structs import replace

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.app import Encoded, Item
from lichen.node.net.runs import encode_for_program
from lichen.node.private.boxes import open_stored
from lichen.node.runtime import limits
from lichen.store.log import Log, Stored
from lichen.store.views.base import IndexView
from lichen.store.views.queries import EVERYTHING, Found, LogPage
from lichen.words import N_

Fetch = Callable[[LogPage], list[Stored]]


class _Flags(msgspec.Struct, frozen=True):
    """The parsed options that all streams share."""

    limit: int
    reverse: bool
    live: bool
    old: bool
    keys: bool
    values: bool
    is_private: bool

    def encode(self, messages: Log, stored: Stored) -> JsonValue | Encoded:
        if not self.values:
            return stored.key
        return Encoded(encode_for_program(messages, stored) if self.keys else stored.data)


def _parse_flags(options: dict[str, JsonValue]) -> _Flags:
    limit = options.get("limit")
    if limit is not None and type(limit) is not int:
        raise ApiError("usage", N_("{name} must be a whole number.", name="limit"))
    return _Flags(
        limit=limit if isinstance(limit, int) and limit >= 0 else EVERYTHING,
        reverse=bool(options.get("reverse")),
        live=bool(options.get("live")),
        old=bool(options.get("old", True)),
        keys=bool(options.get("keys", True)),
        values=bool(options.get("values", True)),
        is_private=options.get("private") is True,
    )


def create_log_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the whole log in the order received, or one author's or one type's part of it."""
    options = call.options()
    kind, author = _text(options, "type"), _text(options, "author")
    views, log = call.service.store.views, call.service.store.log
    if author is not None:
        of_author = partial(views.by_author, parse_feed_id(author), kind=kind)
        return _stream(call, of_author, is_folded=kind is not None)
    if kind is not None:
        return messages_by_type(call)

    def fetch(page: LogPage) -> list[Stored]:
        if page.newest_first:
            found = log.before(page.before, page.limit)
            return [stored for stored in found if stored.received_no > page.after]
        found = log.since(page.after, page.limit)
        return [stored for stored in found if stored.received_no < page.before]

    return _stream(call, fetch, is_folded=False)


def messages_by_type(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the messages of one content type: ``{type, ...}`` or the type alone."""
    first = call.arg()
    kind = first if isinstance(first, str) else _text(call.options(), "type")
    if kind is None:
        raise ApiError("usage", N_("{method} takes a type.", method="messagesByType"))
    return _stream(call, partial(call.service.store.views.by_type, kind), is_folded=True)


async def _stream(call: OwnCall, fetch: Fetch, *, is_folded: bool) -> AsyncIterator[Item]:
    """Yield the stored messages in pages, then new ones as they arrive."""
    flags = _parse_flags(call.options())
    await call.service.context.follow_clock()
    page = _bounds(call)
    if not flags.old:
        page = LogPage(after=call.service.store.log.last_no)
    page = replace(page, newest_first=flags.reverse and not flags.live)
    left = flags.limit
    is_caught_up = False
    while left:
        growth = call.service.hub.growth()
        page = replace(page, limit=min(left, limits.LOCAL_STREAM_ITEMS))
        read = partial(_read, call, flags, partial(fetch, page))
        if is_folded:
            found = await _from_index(call, flags, page, read)
        else:
            found = await _run(read, is_quick=is_caught_up and not flags.is_private)
        for stored in found:
            yield flags.encode(call.service.store.log, stored)
        left -= len(found)
        is_caught_up = len(found) < limits.SHORT_RUN if is_caught_up else not found
        if found:
            page = _next_page(page, found[-1])
        elif flags.live:
            await growth.wait()
        else:
            return


async def _from_index(
    call: OwnCall, flags: _Flags, page: LogPage, read: Callable[[], Found]
) -> Found:
    """Wait for the views, and read. A request for the newest few waits only for those.

    Any other waits for the whole index: a reader that continues after its last number would miss
    earlier messages that are indexed later.
    """
    store = call.service.store
    if page.newest_first and flags.limit != EVERYTHING:
        await call.peer.folded()
        return await asyncio.to_thread(read)
    while True:
        last = store.log.last_no
        await asyncio.wrap_future(store.wait_folded())
        found = await asyncio.to_thread(store.views.if_shown, IndexView.name, last, read)
        if found is not None:
            return found


def _read(call: OwnCall, flags: _Flags, fetch: Callable[[], list[Stored]]) -> list[Stored]:
    keyring = call.service.keyring
    return [open_stored(keyring, each) for each in fetch()] if flags.is_private else fetch()


async def _run(read: Callable[[], Found], *, is_quick: bool) -> Found:
    """Read in a thread, or directly if only the messages that were just written are wanted."""
    return read() if is_quick else await asyncio.to_thread(read)


def _bounds(call: OwnCall) -> LogPage:
    log, options = call.service.store.log, call.options()
    after, before = 0, EVERYTHING
    for name, is_inclusive in (("gt", False), ("gte", True)):
        if (bound := _number(options, name)) is not None:
            after = log.last_no_at(math.nextafter(bound, -math.inf) if is_inclusive else bound)
    for name, is_inclusive in (("lt", False), ("lte", True)):
        if (bound := _number(options, name)) is not None:
            last = log.last_no_at(bound if is_inclusive else math.nextafter(bound, -math.inf))
            before = last + 1
    return LogPage(after=after, before=before)


def create_user_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream one feed in the order of its sequence: ``{id, ...}``."""
    options = call.options()
    first = _number(options, "gte")
    if (bound := _number(options, "gt")) is not None:
        first = math.floor(bound) + 1
    last = _number(options, "lte")
    if (bound := _number(options, "lt")) is not None:
        last = math.ceil(bound) - 1
    return _stream_feed(
        call, max(1, math.ceil(first or 1)), EVERYTHING if last is None else math.floor(last)
    )


def create_history_stream(call: OwnCall) -> AsyncIterator[Item]:
    """Stream one feed from a sequence on: ``{id, seq | sequence, ...}``, the sequence included."""
    if call.args and isinstance(call.args[0], str):
        names = ("id", "seq", "live")
        options: dict[str, JsonValue] = dict(zip(names, call.args, strict=False))
        call = OwnCall(call.service, [options])
    first = _number(call.options(), "sequence") or _number(call.options(), "seq") or 1
    return _stream_feed(call, max(1, math.ceil(first)), EVERYTHING)


async def _stream_feed(call: OwnCall, first: int, last: int) -> AsyncIterator[Item]:
    flags, feed = _parse_flags(call.options()), parse_feed_id(call.options().get("id"))
    log, left = call.service.store.log, flags.limit
    if not flags.old:
        first = max(first, log.received(feed) + 1)
    is_reverse = flags.reverse and not flags.live
    last = min(last, log.received(feed)) if not flags.live else last
    is_caught_up = False
    while left:
        growth = call.service.hub.growth()
        count = min(left, limits.LOCAL_STREAM_ITEMS)
        start = max(first, last - count + 1) if is_reverse else first
        end = min(last, start + count - 1)
        read = partial(_read, call, flags, partial(log.run, feed, start, end, EVERYTHING))
        found = await _run(read, is_quick=is_caught_up and not flags.is_private)
        is_caught_up = len(found) < limits.SHORT_RUN if is_caught_up else not found
        for stored in reversed(found) if is_reverse else found:
            yield flags.encode(log, stored)
        left -= len(found)
        if is_reverse:
            last = start - 1
        else:
            first += len(found)
        if first > last or not (found or flags.live):
            return
        if not found:
            await growth.wait()


async def links(call: OwnCall) -> AsyncIterator[Item]:
    """Stream links: ``{dest, source, rel, values, limit, reverse}``; ``dest`` is an id."""
    options = call.options()
    flags = _parse_flags(options)
    target, source, rel = (_text(options, name) for name in ("dest", "source", "rel"))
    if target is None or len(target) == 1:
        raise ApiError("usage", N_("links takes the id that is linked to: {{dest: ID}}."))
    store = call.service.store
    page = LogPage(newest_first=flags.reverse)
    left = flags.limit
    while left and (
        found := await _from_index(call, flags, page, partial(store.views.links_to, target, page))
    ):
        for link in found:
            stored = link.source
            if (source not in {None, "@", stored.author}) or rel not in {None, link.rel}:
                continue
            if left == 0:
                return
            left -= 1
            item: dict[str, JsonValue] = {"source": stored.author, "rel": link.rel, "dest": target}
            item["key"] = stored.key
            if options.get("values"):
                item["value"] = msgspec.json.decode(stored.data)
            if not store.log.is_checked(stored):
                item["audited"] = False
            yield item
        page = _next_page(page, found[-1].source)


def _next_page(page: LogPage, last: Stored) -> LogPage:
    return replace(page, **{"before" if page.newest_first else "after": last.received_no})


def _text(options: dict[str, JsonValue], name: str) -> str | None:
    value = options.get(name)
    if value is not None and not isinstance(value, str):
        raise ApiError("usage", N_("{name} must be a text.", name=name))
    return value


def _number(options: dict[str, JsonValue], name: str) -> float | None:
    value = options.get(name)
    if value is None:
        return None
    if not isinstance(value, int | float) or isinstance(value, bool):
        raise ApiError("usage", N_("{name} must be a number.", name=name))
    return max(-EVERYTHING, min(value, EVERYTHING))


def parse_feed_id(value: JsonValue) -> FeedId:
    """Return a value as a feed id. Raises ApiError."""
    if not is_feed_id(value):
        words = N_("{id} is not a feed id.", id=repr(value))
        raise ApiError("usage", words, N_("Expected format: @…=.ed25519"))
    return value
