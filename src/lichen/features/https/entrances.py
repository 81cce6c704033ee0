"""Where the connections of sites arrive: a port of this computer, or a name that a room lends.

Sites can share a port. The TLS greeting says which one a visitor wants, and whether the visitor is
an authority that checks the name. Behind a proxy, the ``Host`` of each request says it.
"""

import errno
import re
import socket
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, aclosing, asynccontextmanager, suppress
from functools import partial
from http import HTTPStatus
from typing import NamedTuple

from starlette.datastructures import Headers
from starlette.responses import PlainTextResponse
from starlette.types import ASGIApp, Receive, Scope, Send

from lichen.features.https.certificate import SiteCertificate
from lichen.features.https.lent_names import LentName, LentNames
from lichen.feed.addresses import is_ip
from lichen.feed.links import plain_host
from lichen.node.errors import ApiError
from lichen.node.net.greetings import peek_greeting
from lichen.node.runtime.feature import Part
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.service import Service
from lichen.web import limits
from lichen.web.connections import Connection, ConnectionPool
from lichen.web.guard import HEADERS
from lichen.web.listeners import HttpServer, accept_all, listen
from lichen.wire.limits import GREETING_BYTES_MAX
from lichen.wire.tls_greeting import UNRECOGNIZED_NAME
from lichen.words import N_, words_for_browser

_match_request = re.compile(
    r"GET (?P<path>/[!-~]*) HTTP/1\.1\r\n(?:[^\r\n]+\r\n)*?"
    r"host: (?P<name>[a-z0-9.-]+)(?P<port>:[0-9]+)\r\n",
    re.IGNORECASE | re.ASCII,
).match


class Port(NamedTuple):
    """A port of this computer."""

    interface: str
    number: int
    is_plain: bool = False
    """A proxy connects to it, without TLS."""


class VirtualHost(NamedTuple):
    """What answers under one name."""

    app: ASGIApp
    http: HttpServer
    """Serves ``app`` on the TLS connections for this name."""
    certificate: SiteCertificate


class _Entrance:
    """The connections that arrive in one place, and the sites that they can ask for."""

    def __init__(self, *, is_plain: bool) -> None:
        self.hosts: dict[str, VirtualHost] = {}
        self.stack = AsyncExitStack()
        if is_plain:
            http = HttpServer(self._route, trusts_proxy=True, idle_s_max=limits.SITE_IDLE_S_MAX)
            self.stack.push_async_callback(http.aclose)
            self.pool = ConnectionPool(partial(http.serve, context=None), is_proxied=True)
        else:
            self.pool = ConnectionPool(self._serve)
        self.stack.push_async_callback(self.pool.aclose)

    async def _route(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Pass a request of a proxy on to its site."""
        headers = Headers(scope=scope)
        if host := self.hosts.get(plain_host(headers.get("host", "")).partition(":")[0]):
            await host.app(scope, receive, send)
            return
        words = words_for_browser(headers.get("accept-language", ""))
        text = words.gettext("Lichen does not answer at this address. Ask for the present one.")
        await PlainTextResponse(f"{text}\n", HTTPStatus.FORBIDDEN, HEADERS)(scope, receive, send)

    async def _serve(self, connection: Connection) -> None:
        with suppress(OSError):
            try:
                greeting = await peek_greeting(connection.socket)
            except ValueError:
                self._redirect_to_https(connection.socket)
                return
            # Browsers send no name for an IP address.
            host = self.hosts.get(greeting.name or next(filter(is_ip, self.hosts), ""))
            if host and (context := host.certificate.context_for(greeting.protocols)):
                await host.http.serve(connection, context)
            else:
                connection.socket.send(UNRECOGNIZED_NAME)

    def _redirect_to_https(self, sock: socket.socket) -> None:
        """Answer plain HTTP, which browsers use if an address with a port is typed in short."""
        asked = _match_request(sock.recv(GREETING_BYTES_MAX).decode("latin-1"))
        if asked and asked["name"].lower() in self.hosts:
            location = f"https://{asked['name']}{asked['port']}{asked['path']}"
            head = f"HTTP/1.1 307 \r\nlocation: {location}\r\ncontent-length: 0\r\n\r\n"
            sock.send(head.encode())


class Entrances(Part):
    """The entrances of a peer. Each is open while a site uses it."""

    def __init__(self, service: Service) -> None:
        super().__init__(service)
        self._service = service
        self._open: dict[Port | LentName, _Entrance] = {}

    @asynccontextmanager
    async def serve(
        self, place: Port | LentName, name: str, host: VirtualHost
    ) -> AsyncIterator[None]:
        """Answer under a name until the block ends. Raises ApiError."""
        # Not even on another port: browsers would send it the cookies of both.
        if any(name in each.hosts for each in self._open.values()):
            words = N_("Another site of this peer has the name {host}.", host=name)
            raise ApiError("usage", words, N_("Members and your own devices need different names."))
        entrance = self._open[place] = self._open.get(place) or self._make(place)
        entrance.hosts[name] = host
        async with aclosing(host.http):
            try:
                yield
            finally:
                del entrance.hosts[name]
                if not entrance.hosts:
                    await self._open.pop(place).stack.aclose()

    def _make(self, place: Port | LentName) -> _Entrance:
        if isinstance(place, LentName):
            entrance = _Entrance(is_plain=False)
            names = LentNames.of(self._service)
            names.listen(place, entrance.pool.add)
            entrance.stack.callback(names.unlisten, place)
            return entrance
        entrance = _Entrance(is_plain=place.is_plain)
        listener = entrance.stack.enter_context(_listen(place))
        loops = Loops(self._loops)
        accept = partial(accept_all, listener, entrance.pool, queues=False)
        loops.start("site-listener", N_("Access from phones"), accept)
        entrance.stack.push_async_callback(loops.close)
        return entrance


def _listen(port: Port) -> socket.socket:
    """Listen on a port. Raises ApiError, whose remedy respects that browsers need port 443."""
    try:
        return listen(port.interface, port.number, "--listen-port")
    except ApiError as error:
        number = getattr(error.__cause__, "errno", None)
        if number == errno.EACCES:
            error.hint = N_(
                "Give Lichen the capability CAP_NET_BIND_SERVICE, or forward port 443 to a higher "
                "--listen-port. A name from a room needs no port."
            )
        elif number == errno.EADDRINUSE and not port.is_plain:
            error.hint = N_("If a web server has this port, use it with --behind-proxy.")
        raise
