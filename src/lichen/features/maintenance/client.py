"""Clients that run maintenance for a command, in the running peer or in this process.

Without a running peer the directory is locked, but not opened as a store: that would need intact
files, which is what is being checked.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import ExitStack, aclosing, asynccontextmanager

from lichen.api.socket_client import SocketClient, is_running, running_peer
from lichen.features.maintenance.service import back_up, check, formats_of, found_damage
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError, no_data, store_errors
from lichen.node.runtime.home import Home, Settings
from lichen.store.binding import LOG_FILE
from lichen.store.errors import DataDirLocked, NotWritable
from lichen.store.lock import REPAIR_LOCK_FILE, DirectoryLock, is_locked
from lichen.store.maintenance.files import LOCAL_FILE, refuse_unfinished_restore
from lichen.words import N_

PEER_S_MAX = 60.0
"""How long a peer may take to close its directory for a repair, and to reopen it."""
LOCK_POLL_S = 0.1


class OfflineMaintenance:
    """Maintains a directory that no peer is running on, without opening its store."""

    is_live = False

    def __init__(self, home: Home, settings: Settings) -> None:
        self._home, self._settings = home, settings

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Run a task and yield its records. Raises ApiError."""
        options = args[0] if args and isinstance(args[0], dict) else {}
        directory, repairs = self._home.directory, bool(options.get("heal"))
        with store_errors(), ExitStack() as held:
            is_held = True
            try:
                held.enter_context(DirectoryLock(directory))
            except (NotWritable, DataDirLocked):
                # A check or backup can still read a locked or read-only directory.
                if repairs:
                    raise
                is_held = False
            if name == "lichen.backup":
                work = back_up(directory, options)
            else:
                formats = formats_of(directory, self._settings)
                work = check(directory, formats, options, repairs=repairs, saves_audit=is_held)
            async with aclosing(work) as records:
                async for record in records:
                    yield record


class RepairClient:
    """Repairs the directory of a running peer, which closes it for that time.

    The peer checks first, and keeps running if nothing is damaged. Otherwise it closes every file
    before any is replaced. Two locks (``store.lock``) decide who owns the directory; the system
    releases them if their holder dies.
    """

    is_live = True

    def __init__(self, home: Home, settings: Settings, peer: SocketClient) -> None:
        self._home, self.peer, self._offline = home, peer, OfflineMaintenance(home, settings)

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Run a task and yield its records. Raises ApiError."""
        options = args[0] if args and isinstance(args[0], dict) else {}
        if not await self._is_known_to_be_damaged():
            check_only: JsonValue = {**options, "depth": "full", "heal": False}
            async for record in self.peer.source(name, check_only):
                if found_damage(record):
                    break
                yield record
            else:
                return
        with store_errors(), DirectoryLock(self._home.directory, REPAIR_LOCK_FILE):
            yield {"stage": "aside"}
            await self.peer.call("lichen.stepAside")
            await self._wait_unlocked()
            async for record in self._offline.source(name, options):
                if isinstance(record, dict) and record.get("done"):
                    last = record
                else:
                    yield record
        yield {**last, "isPeerBack": await self._is_back()}

    async def _is_known_to_be_damaged(self) -> bool:
        try:
            status = await self.peer.call("status")
        except ApiError as error:
            if error.slug != "damaged":
                raise
            return True
        return isinstance(status, dict) and bool(status.get("damage"))

    async def _wait_unlocked(self) -> None:
        """Wait until the peer releases its directory. After a timeout, taking the lock fails."""
        deadline = time.monotonic() + PEER_S_MAX
        while time.monotonic() < deadline:
            if not is_locked(self._home.directory):
                return
            await asyncio.sleep(LOCK_POLL_S)

    async def _is_back(self) -> bool:
        """Wait until the peer answers again; return False after a timeout."""
        deadline = time.monotonic() + PEER_S_MAX
        while time.monotonic() < deadline:
            if await is_running(self._home):
                return True
            await asyncio.sleep(LOCK_POLL_S)
        return False


MaintenanceClient = SocketClient | OfflineMaintenance | RepairClient
"""A client that can run ``lichen.fsck`` and ``lichen.backup``."""


@asynccontextmanager
async def open_maintenance(
    home: Home, settings: Settings, *, repairs: bool = False
) -> AsyncIterator[MaintenanceClient]:
    """Yield a maintenance client: the running peer, or one that works on the directory itself.

    With ``repairs`` a running peer closes its directory for the repair.
    """
    async with running_peer(home) as client:
        if client is not None:
            yield RepairClient(home, settings, client) if repairs else client
            return
    with store_errors():
        refuse_unfinished_restore(home.directory)
    if not (home.directory / LOG_FILE).exists():
        if home.secret.exists() or (home.directory / LOCAL_FILE).exists():
            raise ApiError(
                "damaged",
                N_("The log is missing: there is no log.db in {path}.", path=home.directory),
                N_(
                    "Put it back, or restore a backup into a new folder: lichen restore. If "
                    "there is none, lichen start creates a new log, and peers send the "
                    "messages again; publishing waits for yours."
                ),
            )
        raise no_data(home.directory)
    yield OfflineMaintenance(home, settings)
