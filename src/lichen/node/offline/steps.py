"""Runs a blocking iterator in threads, so that the peer keeps serving."""

import asyncio
from collections.abc import AsyncGenerator, Generator, Iterator
from typing import TypeVar

Step = TypeVar("Step")


async def in_threads(work: Iterator[Step]) -> AsyncGenerator[Step, None]:
    """Yield the items of an iterator, which must not be None, and close it on exit."""
    step: asyncio.Future[Step | None] | None = None
    try:
        while True:
            step = asyncio.ensure_future(asyncio.to_thread(lambda: next(work, None)))
            done = await asyncio.shield(step)
            if done is None:
                return
            yield done
    finally:
        if step is not None:
            await asyncio.gather(step, return_exceptions=True)
        if isinstance(work, Generator):
            await asyncio.to_thread(work.close)
