"""Clients that run ``lichen fsck`` and ``lichen backup``, in the running peer or in this process.

``open_maintenance`` chooses one of three:

- ``SocketClient``: a peer is running, and does the check or the backup itself.
- ``OfflineMaintenance``: this process does the work. It locks the data folder, but does not open it
  as a store, since that would need intact files, which is what is being checked.
- ``RepairClient``: a peer is running, and has to close its files while this process repairs them.

A request's ``stream`` works with each of them. It calls ``source`` with the method's name and
arguments, and gets JSON records. ``is_live`` says whether the client talks to a running peer.

A check has a *depth*: ``quick``, ``chain`` or ``full``. Only a full one verifies every signature.
A *room* is a server that relays connections, and a *pub* one that stores its members' messages.
"""

import asyncio
import time
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import ExitStack, aclosing, asynccontextmanager

from msgspec.structs import replace

from lichen.api.socket_client import SocketClient, is_running, running_peer
from lichen.features.maintenance import api
from lichen.features.maintenance.service import back_up, check, formats_of, found_damage
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError, no_data, store_errors
from lichen.node.runtime.home import Home, Settings, refuse_room
from lichen.node.values import to_json
from lichen.store.binding import LOG_FILE
from lichen.store.errors import DataDirLocked, NotWritable
from lichen.store.lock import REPAIR_LOCK_FILE, DirectoryLock, is_locked
from lichen.store.maintenance.files import LOCAL_FILE, refuse_unfinished_restore
from lichen.words import N_

PEER_S_MAX = 60.0
"""How long a peer may take to close its directory for a repair, and to reopen it."""
LOCK_POLL_S = 0.1


class OfflineMaintenance:
    """Checks, repairs or backs up a data folder in this process, without opening its store."""

    is_live = False

    def __init__(self, home: Home, settings: Settings) -> None:
        self._home = home
        self._settings = settings

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Answer ``api.BackUp`` or ``api.Fsck`` as a peer would. Raises ApiError."""
        request = api.BackUp.parse(args) if name == api.BackUp.METHOD else api.Fsck.parse(args)
        repairs = isinstance(request, api.Fsck) and request.heal
        with store_errors(), ExitStack() as stack:
            has_lock = True
            try:
                stack.enter_context(DirectoryLock(self._home.directory))
            except NotWritable, DataDirLocked:
                # A check or backup can still read a locked or read-only directory.
                if repairs:
                    raise
                has_lock = False
            async with aclosing(self._run(request, has_lock=has_lock)) as records:
                async for record in records:
                    yield to_json(record)

    def _run(
        self, request: api.BackUp | api.Fsck, *, has_lock: bool
    ) -> AsyncGenerator[api.FsckRecord | api.BackedUp]:
        directory = self._home.directory
        if isinstance(request, api.BackUp):
            return back_up(directory, request)
        # Saving which signatures were verified writes to the log, and so needs the lock.
        formats = formats_of(directory, self._settings)
        return check(directory, formats, request, saves_audit=has_lock)


class RepairClient:
    """Repairs the data folder of a running peer, which closes it for that time.

    The peer checks first, and keeps running if nothing is damaged. Otherwise this process takes the
    repair lock and asks the peer to step aside. The peer closes every file and releases the
    folder's lock, which this process then takes to repair. Once both locks are free, the peer
    reopens the folder. The system releases the locks of a process that dies, so the peer resumes
    then too.
    """

    is_live = True

    def __init__(self, home: Home, settings: Settings, peer: SocketClient) -> None:
        self._home = home
        self.peer = peer
        self._offline = OfflineMaintenance(home, settings)

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Answer ``api.Fsck``. Raises ApiError."""
        assert name == api.Fsck.METHOD, "only a check repairs"
        async with aclosing(self._repair(api.Fsck.parse(args))) as records:
            async for record in records:
                yield to_json(record)

    async def _repair(self, request: api.Fsck) -> AsyncGenerator[api.FsckRecord]:
        """Yield the peer's check and, if that finds damage, the repair. The result comes last."""
        if not await self._is_known_to_be_damaged():
            # A repair always begins with a full check, whatever ``request.depth`` says. A shallower
            # one here could miss damage, such as a bad signature, and so end without repairing. The
            # request has no ``heal``, which a running peer refuses.
            async for record in api.Fsck("full", request.blobs).stream(self.peer):
                # This result is not passed on: the repair checks again, and yields its own.
                if found_damage(record):
                    break
                yield record
            # Nothing is damaged, and the result has been yielded.
            else:
                return
        # The repair lock comes first: without it, the peer refuses to step aside.
        with store_errors(), DirectoryLock(self._home.directory, REPAIR_LOCK_FILE):
            yield api.SteppingAside()
            await api.StepAside().call(self.peer)
            await self._wait_unlocked()
            async for record in request.stream(self._offline):
                if isinstance(record, api.Checked):
                    # Held back, since the peer can only return after the repair lock is released.
                    checked = record
                else:
                    yield record
        yield replace(checked, is_peer_back=await self._wait_until_back())

    async def _is_known_to_be_damaged(self) -> bool:
        """Return whether the peer has already noticed damage, so that it need not check first."""
        from lichen.api.requests.status import GetStatus  # noqa: PLC0415 (only for a repair)

        try:
            status = await GetStatus().call(self.peer)
        except ApiError as error:
            # Damage can also keep the peer from reading its own status.
            if error.slug != "damaged":
                raise
            return True
        return bool(status.damage)

    async def _wait_unlocked(self) -> None:
        """Wait until the peer releases its directory. After a timeout, taking the lock fails."""
        deadline = time.monotonic() + PEER_S_MAX
        while time.monotonic() < deadline:
            if not is_locked(self._home.directory):
                return
            await asyncio.sleep(LOCK_POLL_S)

    async def _wait_until_back(self) -> bool:
        """Wait until the peer answers again; return False after a timeout."""
        deadline = time.monotonic() + PEER_S_MAX
        while time.monotonic() < deadline:
            if await is_running(self._home):
                return True
            await asyncio.sleep(LOCK_POLL_S)
        return False


MaintenanceClient = SocketClient | OfflineMaintenance | RepairClient
"""A client that can run ``api.Fsck`` and, unless it repairs, ``api.BackUp``."""


@asynccontextmanager
async def open_maintenance(
    home: Home, settings: Settings, *, repairs: bool = False, backs_up: bool = False
) -> AsyncIterator[MaintenanceClient]:
    """Yield a maintenance client: the running peer, or one that works on the folder itself.

    With ``repairs``, a running peer closes its folder for the repair. With ``backs_up``, this
    process copies the folder of a room or pub even if that is running: a room has no methods, and a
    pub's service can often write only to its own folder. Raises ApiError.
    """
    if backs_up and home.server_kind:
        with store_errors():
            refuse_unfinished_restore(home.directory)
        yield OfflineMaintenance(home, settings)
        return
    # A room stores no messages, so its folder normally has no log to check.
    refuse_room(home)
    async with running_peer(home) as client:
        if client is not None:
            yield RepairClient(home, settings, client) if repairs else client
            return
    # No peer runs. The files of an interrupted restore are incomplete, so they are refused.
    with store_errors():
        refuse_unfinished_restore(home.directory)
    if not (home.directory / LOG_FILE).exists():
        # A key or settings show that the folder was in use, and is not just the wrong one. With a
        # new log, the peer publishes nothing until the owner's own messages have come back.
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
