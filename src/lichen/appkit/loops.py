"""The background loops of built-in apps."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lichen.node.runtime.loops import Function, Loops, current_loop, start_job

__all__ = ["app_loop", "start_job"]


@asynccontextmanager
async def app_loop(name: str, function: Function) -> AsyncIterator[None]:
    """Run a loop during a block of an app's ``work``. If it fails, it alone is started again."""
    work = current_loop()
    loops = Loops(work.group if work else None)
    loops.start(name, work.title if work else name, function)
    try:
        yield
    finally:
        await loops.close()
