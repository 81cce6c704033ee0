"""The app's background work: one loop for each *outlet*, or way of notifying the owner.

The hook is a program that the owner has set, and push is Web Push to phones. The peer stays inside
``run_outlets`` while it runs. ``app_loop`` restarts a loop that fails.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lichen.appkit.loops import app_loop
from lichen.apps.activity.hook import HookOutlet
from lichen.apps.activity.push import PushOutlet
from lichen.sdk import Peer


@asynccontextmanager
async def run_outlets(peer: Peer) -> AsyncIterator[None]:
    """Notify of new activity. Each outlet has its own task, so that none waits for the other."""
    hook = peer.shared(HookOutlet)
    push = peer.shared(PushOutlet)
    with push.delivering():
        async with app_loop("activity-hook", hook.run), app_loop("activity-push", push.run):
            yield
