"""Helpers for asyncio: waiting with a timeout, and running a blocking iterator in threads."""

import asyncio
import time
from collections.abc import AsyncGenerator, Awaitable, Generator, Iterator
from contextlib import suppress
from typing import Any


async def in_threads[Step](
    work: Iterator[Step], *, is_throttled: bool = False
) -> AsyncGenerator[Step]:
    """Yield the items of an iterator, which must not be None, and close it on exit.

    Throttled, it idles half the time.
    """
    step: asyncio.Future[Step | None] | None = None
    try:
        while True:
            began = time.monotonic()
            step = asyncio.ensure_future(asyncio.to_thread(lambda: next(work, None)))
            done = await asyncio.shield(step)
            if done is None:
                return
            yield done
            if is_throttled:
                await asyncio.sleep(time.monotonic() - began)
    finally:
        if step is not None:
            await asyncio.gather(step, return_exceptions=True)
        if isinstance(work, Generator):
            await asyncio.to_thread(work.close)


async def wait_at_most(timeout_s: float | None, work: Awaitable[Any]) -> bool:
    """Await something, cancel it after a timeout, and return whether it finished."""
    with suppress(TimeoutError):
        async with asyncio.timeout(timeout_s):  # wait_for can lose a cancellation
            await work
        return True
    return False
