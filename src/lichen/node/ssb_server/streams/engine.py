"""Runs a stream of ssb-server: old items in pages, then ``{"sync": true}``, then new items.

A ``received_no`` divides old from new, so that no message is missed or given twice. Pages are read
in a thread, and only when the caller has taken the one before.
"""

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterator, Sequence
from contextlib import nullcontext

import msgspec

from lichen.node.app import Encoded, Item, OwnCall
from lichen.store.log import Log, Stored
from lichen.store.store import Store
from lichen.store.views.queries import EVERYTHING

PAGE_ITEMS_FIRST = 16
"""Messages of a first page: many callers want only a few, and all want the first soon."""
PAGE_ITEMS_MAX = 256
"""Messages of a page: some 2 ms of work, and what is held for a caller who does not read."""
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
    ready: Callable[[Store], Awaitable[None]] | None = None,
) -> AsyncGenerator[Item, None]:
    """Yield the items of a stream. ``ready`` is awaited for ``old``; ``new`` reads only the log."""
    store = call.service.store
    store.follow_clock()
    last, left = store.log.last_no, flow.limit
    if flow.old and left:
        if ready is not None:
            await ready(store)
        pages = _Pages(call, old(0, last))
        while left and (page := await pages.next()) is not None:
            for item in page[:left]:
                yield item
            left = max(left - len(page), 0)
    left = left if flow.limits_live else EVERYTHING
    if flow.old and flow.live and flow.sync and left:
        yield SYNC
    while flow.live and left:
        while store.log.last_no == last:
            await call.service.hub.growth().wait()
        after, last = last, store.log.last_no
        pages = _Pages(call, new(after, last), is_quick=last - after < PAGE_ITEMS_FIRST)
        while left and (page := await pages.next()) is not None:
            for item in page[:left]:
                yield item
            left = max(left - len(page), 0)


class _Pages:
    """Reads pages. ``is_quick``: a few messages that were just written, which need no thread."""

    def __init__(
        self, call: OwnCall, pages: Iterator[Sequence[Item]], *, is_quick: bool = False
    ) -> None:
        self._turn = call.peer.alone("stream-page")
        self._pages = pages
        self._is_quick = is_quick
        self._count = 0

    async def next(self) -> Sequence[Item] | None:
        """Return the next page, None at the end.

        Long streams take turns: several threads would be slower than one, and leave none for
        other work. A stream of one page, with its end, does not wait behind them.
        """
        if self._is_quick:
            return next(self._pages, None)
        self._count += 1
        async with self._turn if self._count > 2 else nullcontext():
            return await asyncio.get_running_loop().run_in_executor(None, next, self._pages, None)


def page_sizes() -> Iterator[int]:
    """Yield for ever how many messages the next page has."""
    size = PAGE_ITEMS_FIRST
    while True:
        yield size
        size = min(4 * size, PAGE_ITEMS_MAX)


def ranges(after: int, last: int, *, reverse: bool = False) -> Iterator[tuple[int, int]]:
    """Cut the numbers with ``after < number <= last`` into pages: the first and last of each."""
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
