"""The TCP transport: ``net:HOST:PORT`` and ``onion:HOST:PORT``."""

import asyncio
import errno
import socket
from collections.abc import Callable

from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.net.monitor import WORLD, source_address
from lichen.node.net.transports.route import Route
from lichen.node.net.transports.transport import AnyAddress, Endpoint, Transport
from lichen.words import N_

EVERY_IPV4 = "0.0.0.0"  # noqa: S104 (a peer must be reachable)
EVERY_IPV6 = "::"


def net_over(route: Route) -> Transport:
    """Return the transport of a peer that has this route."""

    def dials(address: AnyAddress) -> bool:
        return (
            isinstance(address, NetAddress)
            and address.transport in {"net", "onion"}
            and route.reaches(address)
        )

    async def look_up(address: AnyAddress) -> list[Endpoint]:
        assert isinstance(address, NetAddress), "no other address is dialled"
        return [*await route.find(address.host, address.port)]

    return Transport(dials, look_up, TcpListener)


class TcpListener:
    """Listens on a TCP port, on one interface or all."""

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
        """Listen. For port 0, the first host chooses the port for all."""
        hosts = [host or EVERY_IPV4]
        if not host and socket.has_dualstack_ipv6():
            hosts.append(EVERY_IPV6)
        self.port = port
        loop = asyncio.get_running_loop()
        for each in hosts:
            try:
                server = await loop.create_server(new_protocol, each, self.port, backlog=128)
            except OSError as error:
                raise self._error(each, error) from error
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
            is_every = host in {EVERY_IPV4, EVERY_IPV6}
            found = [source_address(WORLD[0]), "127.0.0.1"] if is_every else [host]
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
