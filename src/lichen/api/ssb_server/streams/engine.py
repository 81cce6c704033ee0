"""Runs a stream of ssb-server: old items in pages, then ``{"sync": true}``, then new items.

A ``received_no`` divides old from new, so that no message is missed or sent twice. A page is read
only when the caller has consumed the previous one. The options that streams share are checked as
ssb-db does; unknown ones are ignored.
"""

import asyncio
import math
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator, Sequence
from contextlib import nullcontext

import msgspec

from lichen.api.call import OwnCall
from lichen.api.streams import parse_feed_id
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError, ServerError
from lichen.node.interface.app import Encoded, Item
from lichen.node.net.runs import encode_for_program
from lichen.node.private.boxes import open_stored
from lichen.store.log import Log, Stored
from lichen.store.store import Store
from lichen.store.views.queries import EVERYTHING
from lichen.words import N_

PAGE_ITEMS_FIRST = 16
"""The first page is small: many callers want only a few messages, and all want the first soon."""
PAGE_ITEMS_MAX = 256
"""About 2 ms of work, and all that is buffered for a caller who does not read."""
PAGE_S_SLOW = 0.005
"""A page that takes longer waited for the disk, or had much to decrypt."""
STEPS_WITHOUT_TURN = 2
"""One page and the end, so that a short stream does not wait behind long ones."""
SYNC = Encoded(b'{"sync":true}')

Options = dict[str, JsonValue]
_SWITCHES = ("live", "reverse", "keys", "values")
Read = Callable[[int, int], Iterator[Sequence[Item]]]
"""Yields pages, which may be empty, for the messages with ``after < received_no <= last``."""


class Flow(msgspec.Struct, frozen=True):
    """Which parts a stream has. ``limit`` counts old items, and with ``limits_live`` new ones."""

    old: bool = True
    live: bool = False
    sync: bool = True
    limit: int = EVERYTHING
    limits_live: bool = False


async def stream(
    call: OwnCall,
    flow: Flow,
    old: Read,
    new: Read,
    ready: Callable[[Store, int], Awaitable[None]] | None = None,
) -> AsyncGenerator[Item]:
    """Yield the items of a stream. ``new`` reads only the log.

    ``ready`` waits for the index of ``old``, again after an empty page: it may have been emptied.
    """
    store = call.service.store
    await call.service.context.follow_clock()
    last = store.log.last_no
    left = flow.limit
    if flow.old and left:
        if ready is not None:
            await ready(store, last)
        pages = _Pages(call, old(0, last))
        while left and (page := await pages.next()) is not None:
            for item in page[:left]:
                yield item
            left = max(left - len(page), 0)
            if ready is not None and not page:
                await ready(store, last)
    left = left if flow.limits_live else EVERYTHING
    if flow.old and flow.live and flow.sync and left:
        yield SYNC
    while flow.live and left:
        while store.log.last_no == last:
            await call.service.hub.growth().wait()
        after, last = last, store.log.last_no
        pages = _Pages(call, new(after, last))
        while left and (page := await pages.next()) is not None:
            for item in page[:left]:
                yield item
            left = max(left - len(page), 0)


class _Pages:
    """Reads the pages of one stream without blocking other work for long.

    Switching to a thread costs more than reading a cached page. So a thread is used only after a
    slow page, or after an empty one: the stream is then searching, and may sort next.
    """

    def __init__(self, call: OwnCall, pages: Iterator[Sequence[Item]]) -> None:
        self._turn = call.peer.lock("stream-page")
        self._pages = pages
        self._is_slow = False
        self._count = 0

    async def next(self) -> Sequence[Item] | None:
        """Return the next page, None at the end. Long streams take turns, one page at a time."""
        self._count += 1
        if self._count == 1:
            return self._read()
        async with self._turn if self._count > STEPS_WITHOUT_TURN else nullcontext():
            if self._is_slow:
                return await asyncio.to_thread(self._read)
            await asyncio.sleep(0)
            return self._read()

    def _read(self) -> Sequence[Item] | None:
        began = time.monotonic()
        page = next(self._pages, None)
        is_searching = not page and self._count > 1
        self._is_slow = is_searching or time.monotonic() - began > PAGE_S_SLOW
        return page


def page_sizes() -> Iterator[int]:
    """Yield the sizes of successive pages, endlessly."""
    size = PAGE_ITEMS_FIRST
    while True:
        yield size
        size = min(4 * size, PAGE_ITEMS_MAX)


def ranges(after: int, last: int, *, reverse: bool = False) -> Iterator[tuple[int, int]]:
    """Split the numbers with ``after < number <= last`` into pages; yield their first and last."""
    for size in page_sizes():
        if after >= last:
            return
        if reverse:
            yield max(after, last - size) + 1, last
            last -= size
        else:
            yield after + 1, min(last, after + size)
            after += size


def log_pages(log: Log, after: int, last: int, *, reverse: bool = False) -> Iterator[list[Stored]]:
    """Yield the messages with ``after < received_no <= last``."""
    for part in ranges(after, last, reverse=reverse):
        page = list(log.between(*part))
        yield page[::-1] if reverse else page


def wrong_type(name: str, kind: str, words: str = "") -> ServerError:
    """Return the error for an option of the wrong type; ``words`` is the message for people."""
    # ssb-db swaps the number of the argument and the name in this text.
    text = f'.0 of param {name} must be of type "{kind}"'
    words = words or N_("{name} must be of the type {kind}.", name=name, kind=kind)
    return ServerError(ApiError("usage", words), "UsageError", text)


def missing(name: str, kind: str, error: ApiError) -> ServerError:
    """Return the error for a missing option."""
    return ServerError(error, "UsageError", f'Param 0 must have a .{name} of type "{kind}"')


def options_of(call: OwnCall, *, is_required: bool = False) -> Options:
    """Return the options object, with its flags checked. Raises ApiError."""
    first = call.arg()
    if not isinstance(first, dict | list) and (first or is_required):
        error = ApiError("usage", N_("The first argument must be an object with options."))
        if first:
            raise ServerError(error, "TypeError")
        raise ServerError(error, "UsageError", "Param 0 is required")
    options = call.options()
    for name in _SWITCHES:
        if not isinstance(options.get(name) or False, int | float):
            raise wrong_type(name, "boolean")
    return options


def number_of(options: Options, name: str) -> float | None:
    """Return a numeric option, clamped to what SQLite accepts. Raises ApiError."""
    value = options.get(name)
    if value is None or value is False or value == "":
        return None
    if value is True or not isinstance(value, int | float):
        raise wrong_type(name, "number", N_("{name} must be a number.", name=name))
    return max(-EVERYTHING, min(value, EVERYTHING))


def feed_of(options: Options) -> FeedId:
    """Return the option ``id``. Raises ApiError."""
    try:
        return parse_feed_id(options.get("id"))
    except ApiError as error:
        raise missing("id", "feedId", error) from None


def flow_of(options: Options) -> Flow:
    """Read ``old``, ``live`` (or ``tail``), ``sync`` and ``limit``."""
    limit = number_of(options, "limit")
    is_old = options.get("old") is not False
    return Flow(
        old=is_old,
        live=bool(options.get("live") or options.get("tail")) or not is_old,
        sync=options.get("sync") is not False,
        limit=EVERYTHING if limit is None or limit < 0 else int(limit),
    )


class Bounds(msgspec.Struct, frozen=True):
    """The values from ``low`` to ``high``, both included."""

    low: float
    high: float

    def whole(self, after: int, last: int) -> tuple[int, int]:
        """Narrow the range ``after < number <= last`` to the integers within these bounds."""
        return max(after, math.ceil(self.low) - 1), min(last, math.floor(self.high))

    def received(self, log: Log, after: int, last: int) -> tuple[int, int]:
        """Narrow a part of the log to the messages that were received at these times."""
        if self.low > 0:
            after = max(after, log.last_no_at(math.nextafter(self.low, -math.inf)))
        if self.high < EVERYTHING:
            last = min(last, log.last_no_at(self.high))
        return after, last


def feed_pages(
    log: Log, feed: FeedId, bounds: Bounds, last: int, *, reverse: bool
) -> Iterator[list[Stored]]:
    """Yield the messages of a feed with a sequence within bounds, and ``received_no <= last``."""
    for part in ranges(*bounds.whole(0, log.received(feed)), reverse=reverse):
        page = [stored for stored in log.run(feed, *part, EVERYTHING) if stored.received_no <= last]
        yield page[::-1] if reverse else page


def bounds_of(options: Options, *, is_half_open: bool = False) -> Bounds:
    """Read ``gt``, ``gte``, ``lt`` and ``lte``, or their older names.

    ``is_half_open``: the lower bound is included and the upper one is not, whatever their names.
    """
    start, end = ("end", "start") if options.get("reverse") else ("start", "end")
    low = float(-EVERYTHING)
    high = float(EVERYTHING)
    for name in (start, "min", "gte", "gt"):
        if (bound := number_of(options, name)) is not None:
            low = math.nextafter(bound, math.inf) if name == "gt" and not is_half_open else bound
    for name in (end, "max", "lte", "lt"):
        if (bound := number_of(options, name)) is not None:
            high = math.nextafter(bound, -math.inf) if name == "lt" or is_half_open else bound
    return Bounds(low, high)


class ItemFormat:
    """Formats messages as the options ``keys``, ``values`` and ``private`` say."""

    def __init__(self, call: OwnCall, options: Options) -> None:
        self._service = call.service
        self._has_keys = options.get("keys") is not False
        self._is_private = options.get("private") is True
        self.is_whole = self._has_keys and options.get("values") is not False

    def items(self, messages: Sequence[Stored]) -> Sequence[Item]:
        """Return messages as the items of a stream."""
        if self.is_whole:
            return self.whole(messages)
        if self._has_keys:
            return [stored.key for stored in messages]
        return [Encoded(stored.data) for stored in self._opened(messages)]

    def whole(self, messages: Sequence[Stored]) -> list[Encoded]:
        """Return messages as ``{key, value, timestamp}``."""
        log = self._service.store.log
        return [Encoded(encode_for_program(log, stored)) for stored in self._opened(messages)]

    def _opened(self, messages: Sequence[Stored]) -> Sequence[Stored]:
        if not self._is_private:
            return messages
        return [open_stored(self._service.keyring, stored) for stored in messages]
