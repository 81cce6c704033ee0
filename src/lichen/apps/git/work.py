"""The background work of the app. It loads nothing more until the log has a repository."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from lichen.apps.git.repos.view import read_both
from lichen.node.logs import log
from lichen.node.peer import Peer

LOOK_S = 1.0
"""How often it is checked whether messages or packs have arrived."""
FAILED_S = 60.0
"""The pause after a fault, such as a full disk."""


@asynccontextmanager
async def keeping_repos(peer: Peer) -> AsyncIterator[None]:
    """Fill the kept repositories while the peer serves."""
    task = asyncio.create_task(_watch(peer))
    try:
        yield
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def _watch(peer: Peer) -> None:
    keeper = None
    while True:
        await asyncio.sleep(LOOK_S)
        try:
            if keeper is not None:
                await keeper.look()
            elif read_both(peer, "SELECT key FROM git_repos WHERE received_no > 0 LIMIT 1"):
                from lichen.apps.git.repos.keeping import Keeper  # noqa: PLC0415 (see above)

                keeper = Keeper(peer)
        except Exception:
            log.exception("git-keeping-failed")
            await asyncio.sleep(FAILED_S)
