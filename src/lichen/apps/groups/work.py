"""The groups app's background work, and its section on Home.

When the owner accepts an invitation to a circle whose messages have not arrived, ``consents.py``
saves that *consent* in a note, a small value on this computer. The work here asks to join the
circle once it has arrived.

Every peer imports this module at its start. So it imports the code that does the work only on first
use, and first checks whether there is a consent or an invitation at all.
"""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING

from lichen.sdk import Duty, Peer, StoreError, later, log

if TYPE_CHECKING:
    from lichen.sdk.web import Shown, Visit

JOINING = "joining"
"""The name of the note that lists the consents, and of its lock. The note is None without any."""
PAUSE_S = 0.5
"""The shortest pause between two attempts to join, however many messages arrive."""
RETRY_S = 5.0
"""The longest wait for a new message while there is a consent.

Joining can become possible without one, when indexing ends or publishing is allowed again.
"""

_resume = later("lichen.apps.groups.consents:resume")
_duties = later("lichen.apps.groups.consents:duties")
_show_invitations = later("lichen.apps.groups.pages.invitations:show_part")


@asynccontextmanager
async def work(peer: Peer) -> AsyncIterator[None]:
    """Join the circles of accepted invitations as they arrive, while the peer is serving."""
    async with asyncio.TaskGroup() as tasks:
        task = tasks.create_task(_keep_joining(peer))
        yield
        task.cancel()


async def _keep_joining(peer: Peer) -> None:
    while True:
        # The event is taken first, so that a message that arrives during the attempt is noticed.
        grown = peer.growth()
        await asyncio.sleep(PAUSE_S)
        try:
            await on_sync(peer)
        except StoreError as error:
            log.warning("groups", reason=str(error))
        with suppress(TimeoutError):
            # Without a consent, only a new message ends the wait. Accepting an invitation publishes
            # one.
            async with asyncio.timeout(RETRY_S if peer.note(JOINING) else None):
                await grown.wait()


async def on_sync(peer: Peer) -> int | None:
    """Ask to join the circles that have arrived. ``lichen sync`` calls this in place of ``work``.

    Return the length of the own feed, or None if there is no consent. ``lichen sync`` repeats the
    call until the result stays the same, that is, until nothing more is published.
    """
    if not peer.note(JOINING):
        return None
    await _resume(peer)
    return peer.log.received(peer.id)


async def duties(peer: Peer) -> Sequence[Duty]:
    """Return what ``work`` would publish, for Home to list while signing awaits the owner."""
    return await _duties(peer) if peer.note(JOINING) else []


async def home_part(visit: "Visit") -> "Shown | None":
    """Return the section with known people's invitations and awaited circles; None if empty."""
    peer = visit.peer
    await peer.groups.folded()
    received = await asyncio.to_thread(peer.groups.invitations, with_requests=False)
    return await _show_invitations(visit) if received or peer.note(JOINING) else None
