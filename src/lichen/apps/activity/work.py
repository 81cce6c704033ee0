"""The app's background work."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lichen.apps.activity.hook import HookOutlet
from lichen.apps.activity.push import PushOutlet
from lichen.sdk import Peer


@asynccontextmanager
async def run_outlets(peer: Peer) -> AsyncIterator[None]:
    """Notify of new activity. Each outlet has its own task, so that none waits for the other."""
    async with asyncio.TaskGroup() as tasks:
        hook = tasks.create_task(peer.shared(HookOutlet).run())
        push = tasks.create_task(peer.shared(PushOutlet).run())
        yield
        hook.cancel()
        push.cancel()
