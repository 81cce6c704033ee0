"""HTTP or HTTPS for the network: the listener of paired devices, and public websites.

uvicorn handles HTTP, but connections are accepted here, because uvicorn would accept any number of
them and wait forever for a request. The parts are:

    listen           opens the listening socket
    accept_all       passes each new connection to a ``ConnectionPool``
    ConnectionPool   decides which connection gives way at a limit; see ``connections.py``
    HttpServer       speaks TLS and HTTP on one connection, for an ASGI application
    WebListener      joins the last three

A connection counts as a *stranger's*, which other strangers can displace, until the application
calls ``mark_known`` for one of its requests.
"""

import asyncio
import logging
import socket
import ssl
from asyncio.sslproto import SSLProtocol
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import uvicorn
from starlette.requests import ClientDisconnect
from starlette.types import ASGIApp, Scope
from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.server import ServerState

from lichen.feed.addresses import join_host
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.runtime.loops import Loops
from lichen.system.sockets import bind_reason
from lichen.system.tcp import release_buffer
from lichen.web import limits
from lichen.web.connections import TICK_S, Connection, ConnectionPool
from lichen.words import N_

_CONNECTION = "lichen.connection"
"""The key of a request's ``Connection`` in the ``state`` of its ASGI scope."""


def listen(host: str, port: int, flag: str) -> socket.socket:
    """Listen on a host, or everywhere if it is empty. Raises ApiError.

    ``flag`` is the option of the command that sets the port, which the error names.
    """
    is_dual = not host and socket.has_dualstack_ipv6()
    family = socket.AF_INET6 if is_dual or ":" in host else socket.AF_INET
    try:
        bound = socket.create_server(
            (host, port), family=family, backlog=limits.BACKLOG_MAX, dualstack_ipv6=is_dual
        )
    except OSError as error:
        raise ApiError(
            "failed",
            N_(
                "Cannot listen on {host}, port {port}: {words}.",
                host=host or "*",
                port=str(port),
                words=bind_reason(error),
            ),
            N_("Choose another {flag}. Ports below 1024 need a privilege.", flag=flag),
        ) from error
    # asyncio sets TCP_NODELAY only if the socket's protocol is IPPROTO_TCP, and ``create_server``
    # leaves it at 0.
    listener = socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP, bound.detach())
    listener.setblocking(False)
    return listener


class Certificate:
    """A certificate and its key, reloaded when the files change, so a renewal needs no restart."""

    def __init__(self, chain: str, key: str | None) -> None:
        """Load two PEM files; with ``key`` None, ``chain`` holds both. Raises ApiError."""
        self._files = (Path(chain), Path(key or chain))
        try:
            self._loaded_times = self._file_times()
            self._context = self._read()
        except OSError as error:
            raise ApiError(
                "usage",
                N_("The certificate cannot be used: {words}.", words=str(error)),
                N_("--certificate and --key need PEM files that match and have no password."),
            ) from error

    def _file_times(self) -> list[tuple[int, int]]:
        # Both times are needed, because on Windows ctime is the time of creation.
        return [(stat.st_ctime_ns, stat.st_mtime_ns) for stat in map(Path.stat, self._files)]

    def _read(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        # Without a password, OpenSSL would ask for one on the terminal if the key is encrypted.
        context.load_cert_chain(*self._files, password="")
        return context

    def context(self) -> ssl.SSLContext:
        """Return the TLS context for the newest pair that could be loaded."""
        try:
            if (file_times := self._file_times()) != self._loaded_times:
                # Noted first, so that a broken pair is tried again only when a file changes.
                self._loaded_times = file_times
                self._context = self._read()
        except OSError as error:
            log.warning("certificate-not-renewed", words=str(error))
        return self._context


class HttpProtocol(H11Protocol):
    """uvicorn's HTTP, with two corrections for Windows.

    Its event loop still delivers data after a request was refused and the connection is closing,
    which would raise an error. And it keeps the buffer of a lost connection until the next garbage
    collection.
    """

    def data_received(self, data: bytes) -> None:
        """Read data unless the connection is closing."""
        if not self.transport.is_closing():
            super().data_received(data)

    def connection_lost(self, exc: Exception | None) -> None:
        """End the request, and free the buffer."""
        super().connection_lost(exc)
        release_buffer(self.transport)


class _Http(HttpProtocol):
    """HTTP on one connection of a pool. It sets ``end`` when the connection is lost."""

    def __init__(
        self, config: uvicorn.Config, state: ServerState, connection: Connection, end: asyncio.Event
    ) -> None:
        super().__init__(config, state, {_CONNECTION: connection})
        self._accepted = connection
        self._end = end

    def connection_made(self, transport: asyncio.Transport) -> None:  # type: ignore[override]
        super().connection_made(transport)
        self._accepted.transport = transport
        # The other end of the socket may be a room, a server that relays the visitor.
        self.client = (self._accepted.ip, 0)

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        self._end.set()


class _Tls(SSLProtocol):
    """asyncio's TLS with a small buffer, since each connection has one.

    It sets ``end`` too, because ``_Http`` never hears of a connection whose handshake fails.
    """

    max_size = limits.TLS_BUFFER_BYTES

    def __init__(
        self, inner: asyncio.Protocol, context: ssl.SSLContext, end: asyncio.Event
    ) -> None:
        loop = asyncio.get_running_loop()
        super().__init__(loop, inner, context, None, server_side=True)  # type: ignore[arg-type]
        self._end = end

    def connection_lost(self, exc: BaseException | None) -> None:
        super().connection_lost(exc)
        self._end.set()


def mark_known(scope: Scope, who: str) -> bool:
    """Note that a request is signed in, so that no stranger displaces its connection.

    ``who`` identifies the device or member. Return False if they have too many requests running;
    the answer should then be 429. A request that has come through no pool is always allowed.
    """
    connection: Connection | None = scope.get("state", {}).get(_CONNECTION)
    return connection is None or connection.pool.mark_known(connection, who)


@contextmanager
def switched_protocol(scope: Scope, protocol: asyncio.BaseProtocol) -> Iterator[None]:
    """Give the connection of a request to another protocol, and close it after the block.

    A host's site uses it for WebSockets. uvicorn's own upgrade needs headers that nginx drops by
    default. Here, uvicorn only sees a request whose client leaves without a response. Raises
    ``ClientDisconnect`` if the client has already left.
    """
    transport: asyncio.Transport = scope["state"][_CONNECTION].transport
    if transport.is_closing():
        raise ClientDisconnect
    http = transport.get_protocol()
    try:
        transport.set_protocol(protocol)
        protocol.connection_made(transport)
        transport.resume_reading()
        yield
    finally:
        transport.abort()
        # The transport reports its end to the new protocol, so HTTP has to be told here.
        http.connection_lost(ConnectionAbortedError())


class HttpServer:
    """Serves an application on the connections that it is given."""

    def __init__(self, app: ASGIApp, *, trusts_proxy: bool, idle_s_max: int = 5) -> None:
        """With ``trusts_proxy``, the forwarded headers of requests from loopback count.

        ``idle_s_max`` is how long a connection stays open between two requests.
        """
        self._config = uvicorn.Config(
            app,
            ws="none",
            interface="asgi3",
            access_log=False,
            log_config=None,
            log_level=logging.ERROR,
            proxy_headers=trusts_proxy,
            timeout_keep_alive=idle_s_max,
        )
        self._state = ServerState()
        self._serving: set[asyncio.Task[None]] = set()

    async def serve(self, connection: Connection, context: ssl.SSLContext | None) -> None:
        """Answer requests until a connection ends. Without a ``context`` it has no TLS."""
        self._serving.add(connection.task)
        connection.task.add_done_callback(self._serving.discard)
        end = asyncio.Event()
        http = _Http(self._config, self._state, connection, end)
        with suppress(OSError):  # the client has left
            transport, _ = await asyncio.get_running_loop().connect_accepted_socket(
                lambda: _Tls(http, context, end) if context else http, connection.socket
            )
            try:
                await end.wait()
            finally:
                if not end.is_set():  # the task was cancelled, as when the pool displaces it
                    transport.abort()

    async def aclose(self) -> None:
        """Close all connections, and give running requests a moment to finish."""
        for task in self._serving:
            task.cancel()
        if tasks := [*self._serving, *self._state.tasks]:
            await asyncio.wait(tasks, timeout=limits.CROWDED_S_MAX)


async def accept_all(listener: socket.socket, pool: ConnectionPool, *, queues: bool) -> None:
    """Accept connections until cancelled.

    With ``queues``, those beyond the limit wait their turn. Otherwise each displaces a stranger's
    at once, so that somebody who is signed in does not wait behind a flood.
    """
    while True:
        try:
            accepted, address = await asyncio.get_running_loop().sock_accept(listener)
        except OSError as error:
            log.warning("web-accept-failed", words=str(error))
            await asyncio.sleep(TICK_S)  # the error may last, as when no file descriptor is free
            continue
        pool.add(accepted, address[0])
        # ``sock_accept`` does not yield while connections are waiting, so a flood would keep other
        # tasks from running.
        await (pool.wait_for_space() if queues else asyncio.sleep(0))


class WebListener:
    """Serves an application on a limited number of connections."""

    def __init__(
        self,
        listener: socket.socket | None,
        app: ASGIApp,
        certificate: Certificate | None,
        *,
        trusts_proxy: bool = True,
        queues: bool = True,
        loops: Loops | None = None,
        is_proxied: bool = False,
    ) -> None:
        """Start to accept connections. See ``HttpServer`` and ``accept_all`` for the options.

        Without a ``listener``, it serves only the sockets that are passed to ``accept``. Without a
        ``certificate``, it speaks plain HTTP. ``loops`` is the supervisor that reports a failing
        loop, and ``is_proxied`` raises the limits for a reverse proxy.
        """
        self.origin = ""
        """The scheme, address and port of the listening socket; empty without one."""
        self._certificate = certificate
        self._http = HttpServer(app, trusts_proxy=trusts_proxy)
        self._pool = ConnectionPool(self._serve, is_proxied=is_proxied)
        self._loops = Loops(loops)
        if listener is not None:
            host, port = listener.getsockname()[:2]
            self.origin = f"{'https' if certificate else 'http'}://{join_host(host, port)}"
            accept = partial(accept_all, listener, self._pool, queues=queues)
            self._loops.start("web-listener", N_("Access from phones"), accept)

    def accept(self, accepted: socket.socket, ip: str) -> None:
        """Serve a socket that was accepted elsewhere, and close it in the end."""
        self._pool.add(accepted, ip)

    async def _serve(self, connection: Connection) -> None:
        context = self._certificate.context() if self._certificate else None
        await self._http.serve(connection, context)

    async def aclose(self) -> None:
        """Close all connections, and give running requests a moment to finish."""
        await self._loops.close()
        await self._pool.aclose()
        await self._http.aclose()
