"""What a transport consists of, and the one for TCP: ``net:HOST:PORT`` and ``onion:HOST:PORT``.

A ``Transport`` is listed in ``endpoints.transports_over``. It carries the bytes of any
``asyncio.Protocol``. It gets its sockets from the peer's ``Route``, and so uses the proxy.
"""

import asyncio
import errno
import socket
from collections.abc import Awaitable, Callable, Container
from typing import NamedTuple

from lichen.feed.addresses import NetAddress, OtherAddress, encode_address
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.net.monitor import global_ipv6, local_ipv4
from lichen.node.net.transports.route import Endpoint, Route, Socket
from lichen.node.runtime import limits
from lichen.node.runtime.home import Settings
from lichen.words import N_

EVERY_IPV4 = "0.0.0.0"  # noqa: S104 (a peer must be reachable)
EVERY_IPV6 = "::"
AnyAddress = NetAddress | OtherAddress


class Listener:
    """Listens on a TCP port, on one interface or all. ``port`` is 0 until it is open."""

    kind = "net"
    if_taken = N_("Stop that program, or choose another port: lichen start --port 8010")
    if_unusable = N_("Choose another --port (above 1024) or --host.")

    def __init__(self) -> None:
        self.port = 0
        self._hosts: list[str] = []
        self._servers: list[asyncio.Server] = []

    async def open(
        self, new_protocol: Callable[[], asyncio.BaseProtocol], host: str, port: int
    ) -> None:
        """Listen; an empty host means all interfaces. Raises ApiError."""
        hosts = [host or EVERY_IPV4]
        if not host and socket.has_dualstack_ipv6():
            hosts.append(EVERY_IPV6)
        self.port = port
        loop = asyncio.get_running_loop()
        for each in hosts:  # for port 0, the first host chooses the port for all
            try:
                server = await loop.create_server(new_protocol, each, self.port, backlog=128)
            except OSError as error:
                raise self._error(each, error) from error
            # asyncio also accepts ``backlog`` connections in one turn, so only the queue is longer.
            with server.sockets[0].dup() as listening_socket:
                listening_socket.listen(limits.UNACCEPTED_MAX)
            self._servers.append(server)
            self._hosts.append(each)
            self.port = server.sockets[0].getsockname()[1]

    def close(self) -> None:
        """Stop listening."""
        for server in self._servers:
            server.close()

    def is_reached_at(self, host: str) -> bool:
        """Return whether connections to an own IPv4 address are accepted."""
        return host in self._hosts or EVERY_IPV4 in self._hosts

    def addresses(self, own: FeedId) -> list[str]:
        """Return an address for each host, starting with that of the default route."""
        hosts: dict[str, None] = {}
        for host in self._hosts:
            found = [host]
            if host == EVERY_IPV4:
                found = [local_ipv4(), "127.0.0.1"]
            elif host == EVERY_IPV6:
                found = [global_ipv6(), "" if hosts else "::1"]
            hosts.update(dict.fromkeys(filter(None, found)))
        return [encode_address(NetAddress(host, self.port, own, None, self.kind)) for host in hosts]

    def _error(self, host: str, error: OSError) -> ApiError:
        port = str(self.port)
        if error.errno == errno.EADDRINUSE:
            words = N_("Port {port} is in use by another program.", port=port)
            return ApiError("failed", words, self.if_taken)
        words = N_(
            "Cannot listen on {host}, port {port}: {words}.",
            host=host,
            port=port,
            words=error.strerror,
        )
        return ApiError("failed", words, self.if_unusable)


class Transport(NamedTuple):
    """One way to reach peers, and to be reached."""

    dials: Callable[[AnyAddress], bool]
    """Returns whether this transport supports an address."""
    look_up: Callable[[AnyAddress], Awaitable[list[Endpoint]]]
    """Resolves such an address to endpoints. Raises OSError or ValueError."""
    make_listener: Callable[[], Listener] | None = None
    """None for a transport that does not listen."""
    port_of: Callable[[Settings], int | None] = lambda settings: settings.port
    """Returns the listener's port, or None if it stays closed in this run."""


def net_over(
    route: Route,
    kinds: Container[str] = ("net", "onion"),
    endpoint_on: Callable[[Socket, NetAddress], Endpoint] = lambda below, _address: below,
) -> Transport:
    """Return the TCP transport, or one for other ``kinds`` of address that runs on top of TCP."""

    def dials(address: AnyAddress) -> bool:
        return (
            isinstance(address, NetAddress)
            and address.transport in kinds
            and route.reaches(address)
        )

    async def look_up(address: AnyAddress) -> list[Endpoint]:
        assert isinstance(address, NetAddress), "no other address is dialled"
        return [endpoint_on(each, address) for each in await route.find(address.host, address.port)]

    return Transport(dials, look_up, Listener)
