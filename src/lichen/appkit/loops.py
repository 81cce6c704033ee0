"""The background loops of built-in apps."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lichen.node.runtime.loops import Function, Loops, current_loop, start_job

__all__ = ["app_loop", "start_job"]


@asynccontextmanager
async def app_loop(name: str, function: Function) -> AsyncIterator[None]:
    """Run ``function`` in the background during a block of an app's ``work``.

    If it fails, that is logged under ``name`` and it is started again, without restarting the rest
    of the work. It is cancelled when the block ends.
    """
    # The app's ``work`` is itself a supervised loop. Joining its group lets the peer report this
    # one's failures under the same title.
    work = current_loop()
    loops = Loops(work.group if work else None)
    loops.start(name, work.title if work else name, function)
    try:
        yield
    finally:
        await loops.close()
