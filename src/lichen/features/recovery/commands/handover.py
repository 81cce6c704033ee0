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


class IdentityChange:
    """A change of identity that a command is about to stage."""

    def __init__(self, session: Session) -> None:
        """Note which process runs the peer. After the request, it may have closed the folder."""
        from lichen.store.lock import holder_of  # noqa: PLC0415 (slow, and not for --help)

        self._session = session
        self._peer_pid = holder_of(session.home.directory)

    async def wait_for(self, feed: str) -> None:
        """Wait until the running peer has restarted as ``feed``, or else finish the change here.

        Raises ApiError after ``RESTART_S_MAX``.
        """
        from lichen.api.requests.messages import Whoami  # noqa: PLC0415 (slow, and not for --help)

        deadline = time.monotonic() + RESTART_S_MAX
        while time.monotonic() < deadline:
            # Without a peer, ``Whoami`` opens the folder, and so finishes the change.
            is_ready = await self._has_restarted() or self._has_no_peer()
            if is_ready and (await self._session.ask(Whoami())).id == feed:
                return
            await asyncio.sleep(POLL_S)
        raise ApiError(
            Exit.LOCKED.slug,
            _("The program that runs this peer has not restarted it."),
            _("Stop it and start it again: the identity changes then."),
        )

    async def _has_restarted(self) -> bool:
        from lichen.api.socket_client import is_running  # noqa: PLC0415 (slow, and not for --help)
        from lichen.store.handover import is_staged  # noqa: PLC0415

        # While the change is staged, a peer that answers still has the old identity.
        home = self._session.home
        return not is_staged(home.directory) and await is_running(home)

    def _has_no_peer(self) -> bool:
        from lichen.store.lock import is_locked  # noqa: PLC0415 (slow, and not for --help)
        from lichen.system.processes import is_alive  # noqa: PLC0415

        if is_locked(self._session.home.directory):
            return False
        # The folder is also unlocked between a peer's closing and its reopening.
        return self._peer_pid is None or not is_alive(self._peer_pid)
