"""Helpers for asyncio: blocking iterators in threads, timeouts, and work that outlives its caller.

``finish`` is for steps that must not stop halfway, such as publishing, if the caller goes away.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, Awaitable, Coroutine, Generator, Iterator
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


async def finish[Got](work: Coroutine[None, None, Got]) -> Got:
    """Await a coroutine, which runs to completion even if the caller is cancelled.

    The caller still gets its ``CancelledError`` at once. A later result or error is then dropped.
    """
    task = asyncio.get_running_loop().create_task(work)
    task.add_done_callback(_retrieve_exception)
    # ``wait`` does not pass a cancellation on. ``shield`` would log a later error with its message.
    await asyncio.wait([task])
    return task.result()


def _retrieve_exception[Got](task: asyncio.Task[Got]) -> None:
    """Keep asyncio from logging an error as never retrieved if the caller was cancelled."""
    if not task.cancelled():
        task.exception()
