"""Where the connections of sites arrive: a port of this computer, or a name that a room lends.

Such a place is an *entrance*. A room is a relay server, which forwards the TLS connections for a
lent name without decrypting them. A peer can have several sites, such as one for hosted members and
one for the owner's devices. Each ``website.Site`` registers with ``Entrances.serve``.

Sites can share a port. The TLS greeting (ClientHello) says which one a visitor wants, and whether
the visitor is a certificate authority that checks the name. Behind a reverse proxy there is no TLS,
and the ``Host`` of each request says it.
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

# A plain GET whose ``Host`` has a port. Without one, a browser's plain request goes to port 80,
# which is not used. No part can hold a line break, so the parts are safe to put into a ``location``
# header.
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
    """The site that answers under one host name."""

    app: ASGIApp
    http: HttpServer
    """Serves ``app`` on the TLS connections for this name. Behind a proxy it is unused."""
    certificate: SiteCertificate


class _Entrance:
    """The connections that arrive in one place, and the sites that they can ask for."""

    def __init__(self, *, is_plain: bool) -> None:
        self.hosts: dict[str, VirtualHost] = {}
        """The sites here, by their host name without a port."""
        self.stack = AsyncExitStack()
        """Closes everything that belongs to the entrance."""
        if is_plain:
            # A proxy can send requests for several sites on one connection, so they share a server.
            # It trusts the proxy's headers, which name the visitor's IP address.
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
        translator = words_for_browser(headers.get("accept-language", ""))
        text = translator.gettext(
            "Lichen does not answer at this address. Ask for the present one."
        )
        await PlainTextResponse(f"{text}\n", HTTPStatus.FORBIDDEN, HEADERS)(scope, receive, send)

    async def _serve(self, connection: Connection) -> None:
        """Serve a connection with the certificate of the site that its TLS greeting names."""
        with suppress(OSError):  # the visitor has left, or was too slow with the greeting
            try:
                # Peeking leaves the greeting in the socket, for the TLS handshake.
                greeting = await peek_greeting(connection.socket)
            except ValueError:  # no TLS greeting
                self._redirect_to_https(connection.socket)
                return
            # Browsers send no name for an IP address, so a site at an IP address gets those.
            host = self.hosts.get(greeting.name or next(filter(is_ip, self.hosts), ""))
            # There is no context before the first certificate, or for an authority's check that no
            # order expects.
            if host and (context := host.certificate.context_for(greeting.protocols)):
                await host.http.serve(connection, context)
            else:
                connection.socket.send(UNRECOGNIZED_NAME)  # a TLS alert, which needs no certificate

    def _redirect_to_https(self, sock: socket.socket) -> None:
        """Redirect a plain HTTP request for one of the sites to HTTPS, and ignore anything else.

        Browsers use plain HTTP if an address with a port is typed without ``https://``.
        """
        request = _match_request(sock.recv(GREETING_BYTES_MAX).decode("latin-1"))
        if request and request["name"].lower() in self.hosts:
            location = f"https://{request['name']}{request['port']}{request['path']}"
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
        """Let a site answer under ``name`` at ``place`` until the block ends. Raises ApiError."""
        # Two sites must not share a name, even on different ports: cookies ignore the port, so
        # browsers would send each site the cookies of both.
        if any(name in entrance_in_use.hosts for entrance_in_use in self._open.values()):
            message = N_("Another site of this peer has the name {host}.", host=name)
            raise ApiError(
                "usage", message, N_("Members and your own devices need different names.")
            )
        entrance = self._open[place] = self._open.get(place) or self._open_entrance(place)
        entrance.hosts[name] = host
        async with aclosing(host.http):  # ends the site's TLS connections, even at a shared port
            try:
                yield
            finally:
                del entrance.hosts[name]
                if not entrance.hosts:
                    await self._open.pop(place).stack.aclose()

    def _open_entrance(self, place: Port | LentName) -> _Entrance:
        if isinstance(place, LentName):
            entrance = _Entrance(is_plain=False)
            names = LentNames.of(self._service)
            names.listen(place, entrance.pool.add)
            entrance.stack.callback(names.unlisten, place)
            return entrance
        entrance = _Entrance(is_plain=place.is_plain)
        listener = entrance.stack.enter_context(_listen(place))
        loops = Loops(self._loops)
        # The pool limits the connections of visitors who are not signed in. At the limit, a new
        # connection displaces one of those, and does not queue. So somebody who is signed in does
        # not wait behind a flood.
        accept = partial(accept_all, listener, entrance.pool, queues=False)
        loops.start("site-listener", N_("Access from phones"), accept)
        entrance.stack.push_async_callback(loops.close)
        return entrance


def _listen(port: Port) -> socket.socket:
    """Listen on a port. Raises ApiError.

    Browsers and authorities expect port 443, so the hints say how to keep that port.
    """
    try:
        return listen(port.interface, port.number, "--listen-port")
    except ApiError as error:
        error_number = getattr(error.__cause__, "errno", None)
        if error_number == errno.EACCES:
            error.hint = N_(
                "Give Lichen the capability CAP_NET_BIND_SERVICE, or forward port 443 to a higher "
                "--listen-port. A name from a room needs no port."
            )
        elif error_number == errno.EADDRINUSE and not port.is_plain:
            error.hint = N_("If a web server has this port, use it with --behind-proxy.")
        raise
