"""What a transport consists of, and the one for TCP: ``net:HOST:PORT`` and ``onion:HOST:PORT``.

A ``Transport`` is listed in ``endpoints.transports_over``. The dialer asks it for the endpoints of
an address, and ``Listeners`` opens its ``Listener``, if it has one. It carries the bytes of any
``asyncio.Protocol``, and is not itself an ``asyncio.Transport``. It gets its sockets from the
peer's ``Route``, and so uses the proxy.
"""

import asyncio
import errno
import socket
from collections.abc import Awaitable, Callable, Container
from typing import NamedTuple

from lichen.feed.addresses import NetAddress, OtherAddress, encode_address
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.net.own_addresses import global_ipv6, local_ipv4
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
    """How this listener's addresses begin."""
    # The hints for a port that is in use, and for any other failure to listen.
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
        for bind_host in hosts:  # for port 0, the first host chooses the port for all
            try:
                server = await loop.create_server(new_protocol, bind_host, self.port, backlog=128)
            except OSError as error:
                raise self._error(bind_host, error) from error
            # asyncio uses ``backlog`` both for the system's queue and for how many connections it
            # accepts in one turn. Only the queue should be longer, since a pub's members may all
            # return at once, so it is set again on the socket itself.
            with server.sockets[0].dup() as listening_socket:
                listening_socket.listen(limits.UNACCEPTED_MAX)
            self._servers.append(server)
            self._hosts.append(bind_host)
            self.port = server.sockets[0].getsockname()[1]

    def close(self) -> None:
        """Stop listening."""
        for server in self._servers:
            server.close()

    def is_reached_at(self, host: str) -> bool:
        """Return whether connections to an own IPv4 address are accepted."""
        return host in self._hosts or EVERY_IPV4 in self._hosts

    def addresses(self, own_id: FeedId) -> list[str]:
        """Return the addresses at which peers can dial this listener, the default route's first.

        A wildcard is replaced by the own address on the network, if any, and by loopback. "::1" is
        listed only if no IPv4 address came before it.
        """
        hosts: dict[str, None] = {}
        for host in self._hosts:
            candidates = [host]
            if host == EVERY_IPV4:
                candidates = [local_ipv4(), "127.0.0.1"]
            elif host == EVERY_IPV6:
                candidates = [global_ipv6(), "" if hosts else "::1"]
            hosts.update(dict.fromkeys(filter(None, candidates)))
        return [
            encode_address(NetAddress(host, self.port, own_id, seed=None, transport=self.kind))
            for host in hosts
        ]

    def _error(self, host: str, error: OSError) -> ApiError:
        port = str(self.port)
        if error.errno == errno.EADDRINUSE:
            message = N_("Port {port} is in use by another program.", port=port)
            return ApiError("failed", message, self.if_taken)
        message = N_(
            "Cannot listen on {host}, port {port}: {words}.",
            host=host,
            port=port,
            words=error.strerror,
        )
        return ApiError("failed", message, self.if_unusable)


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
    """Return the TCP transport, or one for other ``kinds`` of address that runs on top of TCP.

    ``endpoint_on`` wraps each TCP endpoint of an address, for example in a WebSocket.
    """

    def dials(address: AnyAddress) -> bool:
        return (
            isinstance(address, NetAddress)
            and address.transport in kinds
            and route.reaches(address)
        )

    async def look_up(address: AnyAddress) -> list[Endpoint]:
        assert isinstance(address, NetAddress), "no other address is dialled"
        sockets = await route.find(address.host, address.port)
        return [endpoint_on(sock, address) for sock in sockets]

    return Transport(dials, look_up, Listener)
