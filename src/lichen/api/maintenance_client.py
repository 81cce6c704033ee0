"""Who does the keeping for a command: the running peer, or this program alone.

A peer's folder is kept without opening it as a peer does: that would need the very files whole that
are to be looked at. Its lock is held meanwhile.
"""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import ExitStack, aclosing, asynccontextmanager
from typing import Protocol

from lichen.api.client import SocketClient, running_peer
from lichen.api.maintenance import back_up, check, formats_of, needs_healing
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError, store_errors
from lichen.node.home import Home, Settings
from lichen.store.binding import LOG_FILE
from lichen.store.errors import DataDirLocked, NotWritable
from lichen.store.lock import REPAIR_LOCK_FILE, DirectoryLock, is_locked
from lichen.store.maintenance.files import LOCAL_FILE, refuse_unfinished_restore
from lichen.words import N_

PEER_S_MAX = 60.0
"""How long a peer may take to step aside, and to come back: it closes files, and opens them."""
LOCK_POLL_S = 0.1


class Keeper(Protocol):
    """Whoever does the keeping: the running peer, or this program alone."""

    is_live: bool

    def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Do the work of that name and yield its records. Raises ApiError."""
        ...


class LoneKeeper:
    """Keeps a folder that no peer is running on, without opening it as a peer does."""

    is_live = False

    def __init__(self, home: Home, settings: Settings) -> None:
        self._home = home
        self._settings = settings

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Do the work of that name and yield its records. Raises ApiError."""
        options = args[0] if args and isinstance(args[0], dict) else {}
        directory, heals = self._home.directory, bool(options.get("heal"))
        with store_errors(), ExitStack() as held:
            is_held = True
            try:
                held.enter_context(DirectoryLock(directory))
            except (NotWritable, DataDirLocked):
                # A folder that another command has, or nobody can write, is only read.
                if heals:
                    raise
                is_held = False
            if name == "lichen.backup":
                work = back_up(directory, options)
            else:
                formats = formats_of(directory, self._settings)
                work = check(directory, formats, options, heals=heals, settles=is_held)
            async with aclosing(work) as records:
                async for record in records:
                    yield record


class Healer:
    """Heals the folder of a running peer, which steps aside for it and comes back.

    The peer looks first, and is left in peace if nothing is damaged. It closes everything before
    anything is replaced, and is opened anew afterwards: so healing works on a folder that nobody
    uses, as it always does. Who may have the folder when is a matter of two locks (``store.lock``)
    that the system takes from whoever dies.
    """

    is_live = True

    def __init__(self, home: Home, settings: Settings, peer: SocketClient) -> None:
        self._home = home
        self._settings = settings
        self._peer = peer

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Do the work of that name and yield its records. Raises ApiError."""
        options = args[0] if args and isinstance(args[0], dict) else {}
        if not await self._is_known_to_be_damaged():
            async for record in self._peer.source(
                name, {**options, "depth": "full", "heal": False}
            ):
                if needs_healing(record):
                    break
                yield record
            else:
                return
        with store_errors(), DirectoryLock(self._home.directory, REPAIR_LOCK_FILE):
            yield {"stage": "aside"}
            await self._peer.call("lichen.stepAside")
            await self._alone()
            async for record in LoneKeeper(self._home, self._settings).source(name, options):
                if isinstance(record, dict) and record.get("done"):
                    last = record
                else:
                    yield record
        yield {**last, "isPeerBack": await self._is_back()}

    async def _is_known_to_be_damaged(self) -> bool:
        try:
            status = await self._peer.call("status")
        except ApiError as error:
            if error.slug != "damaged":
                raise
            return True
        return isinstance(status, dict) and bool(status.get("damage"))

    async def _alone(self) -> None:
        """Wait until the peer releases its folder; if it does not, taking the lock says so."""
        deadline = time.monotonic() + PEER_S_MAX
        while time.monotonic() < deadline:
            if not is_locked(self._home.directory):
                return
            await asyncio.sleep(LOCK_POLL_S)

    async def _is_back(self) -> bool:
        """Wait until the peer answers again; False if it does not."""
        deadline = time.monotonic() + PEER_S_MAX
        while time.monotonic() < deadline:
            async with running_peer(self._home) as peer:
                if peer is not None:
                    return True
            await asyncio.sleep(LOCK_POLL_S)
        return False


@asynccontextmanager
async def open_keeper(
    home: Home, settings: Settings, *, heals: bool = False
) -> AsyncIterator[Keeper]:
    """Connect to the running peer of a data directory, or keep the directory alone.

    A running peer steps aside for a keeper that ``heals``.
    """
    async with running_peer(home) as client:
        if client is not None:
            yield Healer(home, settings, client) if heals else client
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
        raise ApiError(
            "no-identity",
            N_("There is no data in {path}.", path=home.directory),
            N_("Choose the folder with --home."),
        )
    yield LoneKeeper(home, settings)
