"""Runs a stream of ssb-server: old items in pages, then ``{"sync": true}``, then new items.

A ``received_no`` divides old from new, so that no message is missed or sent twice. A page is read
only when the caller has consumed the previous one.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator, Sequence
from contextlib import nullcontext

import msgspec

from lichen.api.call import OwnCall
from lichen.node.app import Encoded, Item
from lichen.store.log import Log, Stored
from lichen.store.store import Store
from lichen.store.views.queries import EVERYTHING

PAGE_ITEMS_FIRST = 16
"""The first page is small: many callers want only a few messages, and all want the first soon."""
PAGE_ITEMS_MAX = 256
"""About 2 ms of work, and all that is buffered for a caller who does not read."""
PAGE_S_SLOW = 0.005
"""A page that takes longer waited for the disk, or had much to decrypt."""
STEPS_WITHOUT_TURN = 2
"""One page and the end, so that a short stream does not wait behind long ones."""
SYNC = Encoded(b'{"sync":true}')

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
) -> AsyncGenerator[Item, None]:
    """Yield the items of a stream. ``new`` reads only the log.

    ``ready`` waits for the index of ``old``, again after an empty page: it may have been emptied.
    """
    store = call.service.store
    store.follow_clock()
    last, left = store.log.last_no, flow.limit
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
