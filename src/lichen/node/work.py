"""What apps do in the background, while a peer serves."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from lichen.node.app import Work
from lichen.node.logs import log

if TYPE_CHECKING:
    from lichen.node.service import Service


END_S_MAX = 5.0
"""How long an app may take to end its work, and again after it is cancelled."""


@asynccontextmanager
async def at_work(service: "Service") -> AsyncIterator[None]:
    """Run each app's background work during the block. A failure affects only that app."""
    is_over = asyncio.Event()
    tasks = {
        asyncio.create_task(_work(app.name, app.work, service, is_over))
        for app in service.apps
        if app.work is not None
    }
    try:
        yield
    finally:
        is_over.set()
        if tasks:
            _, late = await asyncio.wait(tasks, timeout=END_S_MAX)
            for task in late:
                task.cancel()
            if late:
                log.warning("app-work-cancelled", count=len(late))
                await asyncio.wait(late, timeout=END_S_MAX)


async def _work(name: str, work: Work, service: "Service", is_over: asyncio.Event) -> None:
    # Runs in its own task, because a failing task group cancels the task that opened it.
    try:
        async with work(service.peer_for(name)):
            await is_over.wait()
    except Exception:
        log.exception("app-work-failed", app=name)
