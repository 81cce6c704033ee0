"""Waiting until a data folder has changed its identity."""

import asyncio
import time

from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.node.errors import ApiError

RESTART_S_MAX = 120.0
POLL_S = 0.1


async def wait_for_identity(session: Session, feed: str) -> None:
    """Wait until the running peer has restarted as ``feed``, or else finish the change here."""
    from lichen.api.requests.messages import Whoami  # noqa: PLC0415 (slow, and not for --help)
    from lichen.api.socket_client import is_running  # noqa: PLC0415
    from lichen.store.handover import is_staged  # noqa: PLC0415
    from lichen.store.lock import is_locked  # noqa: PLC0415

    home = session.home
    deadline = time.monotonic() + RESTART_S_MAX
    while time.monotonic() < deadline:
        is_back = not is_staged(home.directory) and await is_running(home)
        is_ready = is_back or not is_locked(home.directory)
        if is_ready and (await session.ask(Whoami())).id == feed:
            return
        await asyncio.sleep(POLL_S)
    raise ApiError(
        Exit.LOCKED.slug,
        _("The program that runs this peer has not restarted it."),
        _("Stop it and start it again: the identity changes then."),
    )
