"""Waiting until a data folder has changed its identity, after an import, a restore or a move.

Such a change is first *staged*: saved in the data folder, to be carried out by whoever opens the
folder next. A running peer closes and reopens for that. If none runs, the command's next request
opens the folder.
"""

import asyncio
import time

from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.node.errors import ApiError

RESTART_S_MAX = 120.0
"""How long to wait for the change. If it has not happened by then, it stays staged."""
POLL_S = 0.1


async def wait_for_identity(session: Session, feed: str) -> None:
    """Wait until the running peer has restarted as ``feed``, or else finish the change here.

    ``feed`` is the id of the new identity. Raises ApiError after ``RESTART_S_MAX``.
    """
    from lichen.api.requests.messages import Whoami  # noqa: PLC0415 (slow, and not for --help)
    from lichen.api.socket_client import is_running  # noqa: PLC0415
    from lichen.store.handover import is_staged  # noqa: PLC0415
    from lichen.store.lock import is_locked  # noqa: PLC0415

    home = session.home
    deadline = time.monotonic() + RESTART_S_MAX
    while time.monotonic() < deadline:
        # While the change is staged, a peer that answers still has the old identity.
        is_restarted = not is_staged(home.directory) and await is_running(home)
        # If no process holds the folder's lock, ``Whoami`` opens the folder, and so finishes it. If
        # it is locked and no restarted peer answers, the peer may still be closing or reopening.
        is_ready = is_restarted or not is_locked(home.directory)
        if is_ready and (await session.ask(Whoami())).id == feed:
            return
        await asyncio.sleep(POLL_S)
    raise ApiError(
        Exit.LOCKED.slug,
        _("The program that runs this peer has not restarted it."),
        _("Stop it and start it again: the identity changes then."),
    )
