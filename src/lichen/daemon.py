"""Running a peer until it is asked to end, whatever happens to its data directory meanwhile.

A person, the system or a closed terminal asks it to end (SIGINT, SIGTERM, SIGHUP). A peer that
steps aside, so that its directory can be healed, is closed whole. Another one is opened afterwards:
what the directory says then, the publishing guard included, counts as at any start.
"""

import asyncio
import signal
import time
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager, nullcontext, suppress

import msgspec

from lichen.api.client import HOLDER_POLL_S, HOLDER_S_MAX, NOTIFY_AFTER_S, waiting_words
from lichen.api.sessions import LOCAL_API
from lichen.api.socket_client import running_peer
from lichen.node.app import App
from lichen.node.errors import ApiError
from lichen.node.home import Home, Settings
from lichen.node.hub import Notice
from lichen.node.logs import log
from lichen.node.migration.folder import is_ssb_folder
from lichen.node.service import Service
from lichen.node.systemd import notify_ready
from lichen.node.work import at_work
from lichen.store.errors import DataDirLocked
from lichen.store.lock import HEALER_FILE, LOCK_FILE, is_locked
from lichen.version import __version__

LOCK_POLL_S = 0.1
"""How often a peer that stepped aside looks whether it may come back."""
Face = Callable[[Service], AbstractAsyncContextManager[object]]


class Run(msgspec.Struct):
    """One run of the program: a peer, and those that follow it in the same process."""

    home: Home
    apps: Sequence[App]
    announce: Callable[[Notice], None]
    on_ready: Callable[[Service], None] | None
    face: Face
    tell: Callable[[str], None]
    _service: Service | None = None
    _ended: asyncio.Event = msgspec.field(default_factory=asyncio.Event)

    async def run(self, settings: Settings) -> None:
        """Be a peer until asked to end. Raises ApiError when it cannot start."""
        chosen = settings
        while True:
            service = await self._serve(chosen)
            if not service.is_stepping_aside or not await self._is_free():
                return
            assert service.listeners is not None, "it was listening"
            # It is found where it was, and what was set since it started counts, not how it was.
            chosen = msgspec.structs.replace(
                settings,
                port=service.listeners.port,
                hops=None,
                lan=None,
                proxy=None,
                is_metered=None,
                uses_pubs=None,
                tell_strangers=None,
            )

    async def _serve(self, chosen: Settings) -> Service:
        """Open a peer, serve, close it; return it."""
        service = Service(self.home, chosen, self.apps, LOCAL_API)
        service.hub.listen(self.announce)
        await self._open(service)
        try:
            self._service = service
            self._on_signals()
            if self._ended.is_set():
                return service
            async with _listening(service):
                log.info("started", version=__version__, id=service.keyring.id[:9])
                if self.on_ready is not None:
                    self.on_ready(service)
                async with at_work(service), self.face(service):
                    self._on_serving()
                    await service.run_until_stopped()
        finally:
            await service.close()
        return service

    async def _open(self, service: Service) -> None:
        """Open the directory; another command that has it is waited for, another peer is not."""
        began, is_told = time.monotonic(), False
        while True:
            try:
                await service.open(is_online=True)
            except ApiError as error:
                waited_s = time.monotonic() - began
                is_held = isinstance(error.__cause__, DataDirLocked)
                if not is_held or waited_s > HOLDER_S_MAX or await self._is_peer_there():
                    raise
                if waited_s >= NOTIFY_AFTER_S and not is_told:
                    self.tell(waiting_words(error))
                    is_told = True
                await asyncio.sleep(HOLDER_POLL_S)
            else:
                return

    async def _is_peer_there(self) -> bool:
        async with running_peer(self.home) as peer:
            return peer is not None

    async def _is_free(self) -> bool:
        """Wait until nobody heals the directory, nor holds it; False: asked to end meanwhile."""
        while any(is_locked(self.home.directory, file) for file in (HEALER_FILE, LOCK_FILE)):
            with suppress(TimeoutError):
                await asyncio.wait_for(self._ended.wait(), LOCK_POLL_S)
            if self._ended.is_set():
                return False
        return not self._ended.is_set()

    def _on_serving(self) -> None:
        notify_ready()

    def _on_signals(self) -> None:
        """Hear what asks to end; it counts also while one peer is closed and the next not open."""
        loop = asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, self._end)
        if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:  # else it was started with nohup
            loop.add_signal_handler(signal.SIGHUP, self._end)

    def _end(self) -> None:
        self._ended.set()
        if self._service is not None:
            self._service.stop()


@asynccontextmanager
async def _listening(service: Service) -> AsyncIterator[None]:
    """Listen. The manifest is written only where programs read it: it imports every method."""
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
    face: Face = nullcontext,
    tell: Callable[[str], None] = lambda _words: None,
) -> int:
    """Run a peer until it is asked to end. Returns the exit code.

    ``face`` is entered once the peer is serving, and left before it closes. ``tell`` is told what
    is waited for before it can start. Raises ApiError when it cannot.
    """
    asyncio.run(Run(home, apps, announce, on_ready, face, tell).run(settings))
    return 0
