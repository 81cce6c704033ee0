"""Where the connections of sites arrive: a port of this computer, or a name that a room lends.

Sites can share a port. The TLS greeting says which one a visitor wants, and whether the visitor is
an authority that checks the name.
"""

import asyncio
import errno
import socket
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, aclosing, asynccontextmanager, suppress
from typing import NamedTuple

from lichen.features.https.certificate import SiteCertificate
from lichen.features.https.lent_names import LentName, LentNames
from lichen.node.errors import ApiError
from lichen.node.net.greetings import peek_greeting
from lichen.node.runtime.feature import Part
from lichen.node.runtime.service import Service
from lichen.web.connections import Connection, ConnectionPool
from lichen.web.listeners import HttpServer, accept_all, listen
from lichen.wire.tls_greeting import UNRECOGNIZED_NAME
from lichen.words import N_


class Port(NamedTuple):
    """A port of this computer."""

    interface: str
    number: int
    plain_for: str = ""
    """The only host that is served here, without TLS. Empty: any number, with TLS."""


class VirtualHost(NamedTuple):
    """What answers under one name."""

    http: HttpServer
    certificate: SiteCertificate


class _Entrance:
    """The connections that arrive in one place, and the sites that they can ask for."""

    def __init__(self, plain_for: str) -> None:
        self.hosts: dict[str, VirtualHost] = {}
        self.pool = ConnectionPool(self._serve_plain if plain_for else self._serve)
        self.stack = AsyncExitStack()
        self.stack.push_async_callback(self.pool.aclose)
        self._plain_for = plain_for

    async def _serve_plain(self, connection: Connection) -> None:
        if host := self.hosts.get(self._plain_for):
            await host.http.serve(connection, None)

    async def _serve(self, connection: Connection) -> None:
        try:
            greeting = await peek_greeting(connection.socket)
        except (OSError, ValueError):
            return
        host = self.hosts.get(greeting.name)
        if host and (context := host.certificate.context_for(greeting.protocols)):
            await host.http.serve(connection, context)
        else:
            with suppress(OSError):
                connection.socket.send(UNRECOGNIZED_NAME)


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
            entrance, names = _Entrance(""), LentNames.of(self._service)
            names.listen(place, entrance.pool.add)
            entrance.stack.callback(names.unlisten, place)
            return entrance
        entrance = _Entrance(place.plain_for)
        listener = entrance.stack.enter_context(_listen(place))
        accepting = asyncio.create_task(accept_all(listener, entrance.pool, queues=False))
        entrance.stack.push_async_callback(asyncio.wait, [accepting])
        entrance.stack.callback(accepting.cancel)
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
        elif number == errno.EADDRINUSE and not port.plain_for:
            error.hint = N_("If a web server has this port, use it with --behind-proxy.")
        raise
