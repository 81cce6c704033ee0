"""The web app's HTTP server, on 127.0.0.1 and in the peer's event loop.

uvicorn handles HTTP, while the peer handles signals, start and stop. ``lichen open`` requests a
login link over the local socket (``web.open``).
"""

import asyncio
import socket
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress

import uvicorn

from lichen.api.methods import methods_of
from lichen.api.requests.web import LoginLink, OpenWeb
from lichen.features.devices.listener.server import DeviceServer
from lichen.node.errors import ApiError
from lichen.node.interface.methods import typed_methods
from lichen.node.logs import log
from lichen.node.runtime.apps import are_built_in, check_names
from lichen.node.runtime.declared_settings import WEB_PORT
from lichen.node.runtime.service import Service
from lichen.program.pages.desktop import path_for_link
from lichen.program.web_app import TAKEN, WEB_APP
from lichen.system.loopback import HOST, Listener, listen
from lichen.system.socket_owner import is_own
from lichen.system.sockets import PORT_TAKEN, bind_reason
from lichen.web import limits
from lichen.web.access import Access, Link, folder_for_browsers
from lichen.web.application import Application, Site
from lichen.web.frame import FrameBuilder
from lichen.web.guard import origin_of
from lichen.web.listeners import HttpProtocol
from lichen.web.live import Live
from lichen.web.navigation import Places
from lichen.web.rendering import Renderer
from lichen.words import N_

TICK_S = 1.0
"""The ``Date`` header has a resolution of one second."""


class WebServer:
    """The web app of one peer."""

    def __init__(self, service: Service, listener: Listener) -> None:
        self.port = int(listener.getsockname()[1])
        self.origin = origin_of(listener.secret_name or HOST, self.port)
        folder = folder_for_browsers(service.home.socket.parent)
        self.access = Access(service.keyring.id, service.store.local, folder)
        apps = (WEB_APP, *service.apps)
        self._live = Live(service, apps)
        frames = FrameBuilder(service, Places(apps, self._live))
        site = Site(apps, frames, Renderer(apps, service.peer_for), self._live)
        self.application = Application(site, self.access, self.port, listener.secret_name)
        self.devices = DeviceServer(service, site)
        self._service = service
        self._methods = typed_methods([_open_link], lambda _call: self) | self.devices.methods
        service.methods.update(self._methods)
        self.listener = listener
        self._server = _Server(
            uvicorn.Config(
                self.application.asgi,
                http=_OwnProtocol,
                ws="none",
                lifespan="off",
                access_log=False,
                log_config=None,
                server_header=False,
                proxy_headers=False,
                timeout_keep_alive=limits.IDLE_S_MAX,
                timeout_graceful_shutdown=int(2 * limits.SHUTDOWN_S_MAX),
            )
        )

    def open_link(self, path: str = "/") -> Link:
        """Return a one-time login link that leads to a page."""
        asyncio.get_running_loop().call_later(limits.LINK_S_MAX + 1, self.access.drop_old_links)
        return self.access.make_link(self.origin, path)

    async def serve(self) -> None:
        """Answer requests until ``aclose``."""
        await self._server.serve(sockets=[self.listener])

    async def aclose(self) -> None:
        """Withdraw the methods, end the event streams and stop listening."""
        for name in self._methods:
            self._service.methods.pop(name, None)
        self._live.close()
        self._server.stop()
        self.access.close()
        await self.devices.aclose()


class _Server(uvicorn.Server):
    """A uvicorn server that leaves signals to the peer, and sleeps while idle."""

    def __init__(self, config: uvicorn.Config) -> None:
        super().__init__(config)
        self._is_over = asyncio.Event()

    def stop(self) -> None:
        """End ``serve``."""
        self.should_exit = True
        self._is_over.set()

    async def main_loop(self) -> None:
        """Update the ``Date`` header until ``stop``. uvicorn's loop wakes ten times a second."""
        while not await self.on_tick(0):
            with suppress(TimeoutError):
                async with asyncio.timeout(TICK_S):
                    await self._is_over.wait()

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        """Abort unfinished streams and downloads, for which uvicorn would print tracebacks."""
        timer = asyncio.get_running_loop().call_later(
            limits.SHUTDOWN_S_MAX, self._abort_connections
        )
        await super().shutdown(sockets)
        timer.cancel()

    def _abort_connections(self) -> None:
        for connection in list(self.server_state.connections):
            connection.transport.abort()

    @contextmanager
    def capture_signals(self) -> Iterator[None]:
        yield


class _OwnProtocol(HttpProtocol):
    """HTTP for programs of the same user."""

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        client, server = (transport.get_extra_info(end) for end in ("peername", "sockname"))
        if client is not None and not is_own(client, server):
            log.warning("web-other-user", port=server[1])
            self.transport = transport  # the base class uses it when the connection is lost
            transport.abort()
            return
        super().connection_made(transport)


@asynccontextmanager
async def open_web(
    service: Service, port: int | None = None, listener: Listener | None = None
) -> AsyncIterator[WebServer]:
    """Run a peer's web app. Without a port, use the default, or a free one if that is taken.

    ``listener`` is a socket to use instead, which the previous web app of this process has kept
    open. Raises ApiError if the port is unavailable, or an app uses a name that the web app
    reserves.
    """
    if not are_built_in(service.apps):
        check_names([WEB_APP, *service.apps], methods_of(()), service.features, TAKEN)
    server = WebServer(service, listener or _listen(port))
    # While nobody held the port, any app could take it, and got the cookies of the open tabs.
    if listener is None and server.listener.secret_name:
        server.access.end_others(None)
    task = asyncio.create_task(server.serve())
    try:
        await server.devices.start()
        yield server
    finally:
        await server.aclose()
        await task


async def _open_link(server: WebServer, request: OpenWeb) -> LoginLink:
    """Return a one-time login link. Raises ApiError."""
    try:
        link = server.open_link(path_for_link(request.link) if request.link else "/")
    except OSError as error:
        raise ApiError(
            "failed",
            N_(
                "The sign-in file for the browser cannot be written: {words}.", words=error.strerror
            ),
            N_("Free up disk space, and check that you own the data folder."),
        ) from error
    return LoginLink(link.url, str(link.file), limits.LINK_S_MAX)


def _listen(port: int | None) -> Listener:
    wanted = WEB_PORT.default if port is None else port
    try:
        return listen(wanted)
    except OSError as error:
        if port is None and error.errno in PORT_TAKEN:
            with suppress(OSError):
                return listen(0)
        raise ApiError(
            "failed",
            N_(
                "The web app cannot listen on {host}, port {port}: {words}.",
                host=HOST,
                port=str(wanted),
                words=bind_reason(error),
            ),
            N_("Choose another --web-port, or omit it to use a free port."),
        ) from error
