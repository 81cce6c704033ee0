"""Helpers for asyncio: waiting with a timeout, and running a blocking iterator in threads."""

import asyncio
import time
from collections.abc import AsyncGenerator, Awaitable, Generator, Iterator
from contextlib import suppress
from typing import Any


async def in_threads[Step](
    work: Iterator[Step], *, is_throttled: bool = False
) -> AsyncGenerator[Step]:
    """Yield the items of a blocking iterator, each computed in a thread, and close it on exit.

    No item may be None, which marks the end. With ``is_throttled``, each step is followed by a
    pause as long as the step and the caller's use of its item took, so that the work leaves time
    for the rest of the peer.
    """
    step: asyncio.Future[Step | None] | None = None
    try:
        while True:
            began = time.monotonic()
            step = asyncio.ensure_future(asyncio.to_thread(lambda: next(work, None)))
            # A thread cannot be cancelled. The shield keeps ``step`` pending until the thread has
            # ended.
            item = await asyncio.shield(step)
            if item is None:
                return
            yield item
            if is_throttled:
                await asyncio.sleep(time.monotonic() - began)
    finally:
        # Wait for the last step, since a generator cannot be closed while it runs.
        if step is not None:
            await asyncio.gather(step, return_exceptions=True)
        if isinstance(work, Generator):
            await asyncio.to_thread(work.close)


async def wait_at_most(timeout_s: float | None, work: Awaitable[Any]) -> bool:
    """Await something, cancel it after a timeout, and return whether it finished.

    With None there is no timeout. A ``TimeoutError`` of the work itself also gives False.
    """
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):
            await work
        return True
    return False
