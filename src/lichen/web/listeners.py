"""HTTP or HTTPS for the network: the listener of paired devices, and the websites of servers.

uvicorn handles HTTP, but connections are accepted here, because uvicorn would accept any number of
them and wait forever for a request.
"""

import asyncio
import logging
import socket
import ssl
from contextlib import suppress
from pathlib import Path
from time import monotonic

import uvicorn
from starlette.types import ASGIApp
from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.server import ServerState

from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.system.sockets import bind_reason
from lichen.system.tcp import release_buffer
from lichen.web import limits
from lichen.words import N_

TICK_S = 0.5


def listen(host: str, port: int, flag: str) -> socket.socket:
    """Listen on a host, or everywhere if it is empty. Raises ApiError that names the flag."""
    is_dual = not host and socket.has_dualstack_ipv6()
    family = socket.AF_INET6 if is_dual or ":" in host else socket.AF_INET
    try:
        made = socket.create_server(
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
    # asyncio sets TCP_NODELAY only if the socket's protocol is IPPROTO_TCP.
    listener = socket.socket(family, socket.SOCK_STREAM, socket.IPPROTO_TCP, made.detach())
    listener.setblocking(False)
    return listener


class Certificate:
    """A certificate and its key, reloaded when the files change."""

    def __init__(self, chain: str, key: str | None) -> None:
        self._files = (Path(chain), Path(key or chain))
        try:
            self._read_at = self._changed_at()
            self._context = self._read()
        except OSError as error:
            raise ApiError(
                "usage",
                N_("The certificate cannot be used: {words}.", words=str(error)),
                N_("--certificate and --key need PEM files that match and have no password."),
            ) from error

    def _changed_at(self) -> list[tuple[int, int]]:
        # On Windows, ctime is the time of creation.
        return [(each.st_ctime_ns, each.st_mtime_ns) for each in map(Path.stat, self._files)]

    def _read(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*self._files, password="")
        return context

    def context(self) -> ssl.SSLContext:
        """Return the TLS context for the newest pair that could be loaded."""
        try:
            if (changed_at := self._changed_at()) != self._read_at:
                self._read_at = changed_at
                self._context = self._read()
        except OSError as error:
            log.warning("certificate-not-renewed", words=str(error))
        return self._context


class HttpProtocol(H11Protocol):
    """HTTP that ignores what arrives after a refusal. The event loop of Windows delivers it."""

    def data_received(self, data: bytes) -> None:
        """Read data unless the connection is closing."""
        if not self.transport.is_closing():
            super().data_received(data)

    def connection_lost(self, exc: Exception | None) -> None:
        """End the request, and free the buffer."""
        super().connection_lost(exc)
        release_buffer(self.transport)


class _Http(HttpProtocol):
    """HTTP on one connection, with an event for its end."""

    def __init__(self, config: uvicorn.Config, state: ServerState) -> None:
        super().__init__(config, state, {})
        self.is_over = asyncio.Event()

    def connection_lost(self, exc: Exception | None) -> None:
        super().connection_lost(exc)
        self.is_over.set()


class WebListener:
    """Serves an application on a limited number of connections."""

    def __init__(
        self,
        listener: socket.socket,
        app: ASGIApp,
        certificate: Certificate | None,
        *,
        trusts_proxy: bool = True,
    ) -> None:
        """With ``trusts_proxy``, the forwarded headers of requests from loopback count."""
        host, port = listener.getsockname()[:2]
        name = f"[{host}]" if ":" in host else host
        self.origin = f"{'https' if certificate else 'http'}://{name}:{port}"
        self._certificate = certificate
        self._config = uvicorn.Config(
            app,
            ws="none",
            access_log=False,
            log_config=None,
            log_level=logging.ERROR,
            proxy_headers=trusts_proxy,
        )
        self._state = ServerState()
        self._open: dict[asyncio.Task[None], float] = {}
        self._accepting = asyncio.create_task(self._accept(listener))

    async def _accept(self, listener: socket.socket) -> None:
        while True:
            try:
                accepted, _ = await asyncio.get_running_loop().sock_accept(listener)
            except OSError as error:
                log.warning("web-accept-failed", words=str(error))
                await asyncio.sleep(TICK_S)
                continue
            task = asyncio.create_task(self._serve(accepted))
            self._open[task] = monotonic()
            task.add_done_callback(self._open.pop)
            while len(self._open) >= limits.CONNECTIONS_MAX:
                oldest, since = next(iter(self._open.items()))
                if monotonic() - since > limits.CROWDED_S_MAX:
                    oldest.cancel()
                await asyncio.wait(self._open, timeout=TICK_S, return_when=asyncio.FIRST_COMPLETED)

    async def _serve(self, accepted: socket.socket) -> None:
        context = self._certificate.context() if self._certificate else None
        with suppress(OSError):  # the TLS handshake failed, or the client left
            transport, http = await asyncio.get_running_loop().connect_accepted_socket(
                lambda: _Http(self._config, self._state), accepted, ssl=context
            )
            try:
                await http.is_over.wait()
            except asyncio.CancelledError:
                with suppress(OSError):  # a TLS transport that is closing cannot be aborted
                    accepted.shutdown(socket.SHUT_RDWR)
                if not transport.is_closing():
                    transport.abort()
                raise

    async def aclose(self) -> None:
        """Close all connections, and give running requests a moment to finish."""
        tasks = [self._accepting, *self._open]
        for task in tasks:
            task.cancel()
        await asyncio.wait([*tasks, *self._state.tasks], timeout=limits.CROWDED_S_MAX)
