"""Runs a peer until it is asked to stop.

For a repair of its data folder or a change of identity, the peer is closed completely and a new
one is opened afterwards. That one reads the directory as at any start, including the guard.
"""

import asyncio
import os
import socket
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext, suppress
from functools import partial

import msgspec

from lichen.api.client import HOLDER_S_MAX, when_free
from lichen.api.sessions import LOCAL_API
from lichen.api.socket_client import is_running
from lichen.node.interface.app import App
from lichen.node.logs import log
from lichen.node.migration.folder import is_ssb_folder
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.store.lock import LOCK_FILE, REPAIR_LOCK_FILE, is_locked
from lichen.system.signals import on_stop_request
from lichen.system.sockets import unix_socket
from lichen.version import __version__

LOCK_POLL_S = 0.1
"""How often a peer that stopped for a repair checks whether the directory is free."""
Frontend = Callable[[Service], AbstractAsyncContextManager[object]]


class Run(msgspec.Struct):
    """One run of the program: a peer, and those that replace it at restarts."""

    home: Home
    apps: Sequence[App]
    announce: Callable[[Notice], None]
    on_ready: Callable[[Service], None] | None
    frontend: Frontend
    on_wait: Callable[[str], None]
    _service: Service | None = None
    _ended: asyncio.Event = msgspec.field(default_factory=asyncio.Event)

    async def run(self, settings: Settings) -> None:
        """Serve until asked to stop. Raises ApiError if the peer cannot start."""
        next_settings = settings
        while True:
            service = await self._serve(next_settings)
            if not service.is_restarting or not await self._is_free():
                return
            assert service.listeners is not None, "it was listening"
            # Keep the port, and use the saved settings: they may have changed since the start.
            next_settings = msgspec.structs.replace(
                settings,
                port=service.listeners.port,
                hops=None,
                lan=None,
                proxy=None,
                is_metered=None,
                uses_pubs=None,
                tell_strangers=None,
            )

    async def _serve(self, settings: Settings) -> Service:
        """Open a peer, serve, close it and return it."""
        service = Service(self.home, settings, self.apps, LOCAL_API)
        service.hub.listen(self.announce)
        # Wait if a command has locked the directory, but not if a peer has.
        opening = partial(service.open, is_online=True)
        await when_free(opening, HOLDER_S_MAX, self.on_wait, self._is_peer_there)
        try:
            if self._service is None:
                self._on_signals()
            self._service = service
            if self._ended.is_set():
                return service
            async with _listening(service):
                log.info("started", version=__version__, id=service.keyring.id[:9])
                if self.on_ready is not None:
                    self.on_ready(service)
                async with run_app_work(service), self.frontend(service):
                    self._on_serving()
                    await service.run_until_stopped()
        finally:
            await service.close()
        return service

    async def _is_peer_there(self) -> bool:
        return await is_running(self.home)

    async def _is_free(self) -> bool:
        """Wait until the directory is unlocked; return False if asked to stop meanwhile."""
        while any(is_locked(self.home.directory, file) for file in (REPAIR_LOCK_FILE, LOCK_FILE)):
            if await wait_at_most(LOCK_POLL_S, self._ended.wait()):
                return False
        return not self._ended.is_set()

    def _on_serving(self) -> None:
        notify_ready()

    def _on_signals(self) -> None:
        """Install the signal handlers. They stay active between one peer and the next."""
        on_stop_request(self._end)

    def _end(self) -> None:
        self._ended.set()
        if self._service is not None:
            self._service.stop()


@asynccontextmanager
async def _listening(service: Service) -> AsyncIterator[None]:
    """Listen. Write the manifest only where programs read it, because it imports every method."""
    if service.settings.ssb_folder is None and not is_ssb_folder(service.home.directory):
        await service.listen()
        yield
        return
    from lichen.api.ssb_server.folder import serve_folder  # noqa: PLC0415 (rarely needed)

    async with serve_folder(service):
        yield


def run_service(
    home: Home,
    settings: Settings,
    apps: Sequence[App],
    *,
    announce: Callable[[Notice], None],
    on_ready: Callable[[Service], None] | None = None,
    frontend: Frontend = nullcontext,
    on_wait: Callable[[str], None] = lambda _message: None,
) -> int:
    """Run a peer until it is asked to stop, and return the exit code.

    ``frontend`` is entered once the peer is serving, and left before it closes. ``on_wait`` gets a
    message if the start has to wait for a lock. Raises ApiError if the peer cannot start.
    """
    asyncio.run(Run(home, apps, announce, on_ready, frontend, on_wait).run(settings))
    return 0


def notify_ready() -> None:
    """Report readiness to systemd, if it is there, and ping its watchdog: see sd_notify(3)."""
    # Removed, so that neither a child process nor a second call reports.
    address = os.environ.pop("NOTIFY_SOCKET", "")
    watchdog_us = os.environ.pop("WATCHDOG_USEC", "")
    if address:
        _send(address, b"READY=1")
        if watchdog_us.isdecimal() and int(watchdog_us):
            _serve_watchdog(address, int(watchdog_us) / 1e6 / 3)


def _serve_watchdog(address: str, interval_s: float) -> None:
    _send(address, b"WATCHDOG=1")
    asyncio.get_running_loop().call_later(interval_s, _serve_watchdog, address, interval_s)


def _send(address: str, state: bytes) -> None:
    path = f"\0{address[1:]}" if address.startswith("@") else address
    with suppress(OSError), unix_socket(socket.SOCK_DGRAM) as sender:
        sender.setblocking(False)
        sender.sendto(state, path)
