"""The app's background work and its part of Home, which load nothing without an invitation."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING

from lichen.sdk import Duty, Peer, StoreError, later, log

if TYPE_CHECKING:
    from lichen.sdk.web import Shown, Visit

JOINING = "joining"
"""The note that lists the consents of ``consents.py``, and its lock."""
PAUSE_S = 0.5
"""The shortest pause between two attempts."""
RETRY_S = 5.0
"""The longest: indexing can end, and publishing be allowed, without a new message."""

_resume = later("lichen.apps.groups.consents:resume")
_duties = later("lichen.apps.groups.consents:duties")
_show_invitations = later("lichen.apps.groups.pages.invitations:show_part")


@asynccontextmanager
async def work(peer: Peer) -> AsyncIterator[None]:
    """Join the circles of accepted invitations as they arrive."""
    async with asyncio.TaskGroup() as tasks:
        task = tasks.create_task(_keep_joining(peer))
        yield
        task.cancel()


async def _keep_joining(peer: Peer) -> None:
    while True:
        grown = peer.growth()
        await asyncio.sleep(PAUSE_S)
        try:
            await on_sync(peer)
        except StoreError as error:
            log.warning("groups", reason=str(error))
        with suppress(TimeoutError):
            async with asyncio.timeout(RETRY_S if peer.note(JOINING) else None):
                await grown.wait()


async def on_sync(peer: Peer) -> int | None:
    """Join what has arrived, and return the length of the own feed; None if nothing waits."""
    if not peer.note(JOINING):
        return None
    await _resume(peer)
    return peer.log.received(peer.id)


async def duties(peer: Peer) -> Sequence[Duty]:
    """Return what ``work`` would publish."""
    return await _duties(peer) if peer.note(JOINING) else []


async def home_part(visit: "Visit") -> "Shown | None":
    """Return the invitations of known people, if there are any."""
    peer = visit.peer
    await peer.groups.folded()
    received = await asyncio.to_thread(peer.groups.invitations, with_requests=False)
    return await _show_invitations(visit) if received or peer.note(JOINING) else None
