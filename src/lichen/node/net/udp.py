"""A UDP port for broadcasts on the local network, which the peers of one machine share.

``lan.py`` has one for each kind of broadcast by which peers find each other. Anybody nearby can
send to it, so datagrams are limited before they are parsed. A port that cannot be bound, or is
lost, raises no error: it records the problem for the user, and the peer runs without it.
"""

import asyncio
import socket
import time
from collections.abc import Callable

from lichen.node.logs import log
from lichen.node.net.failures import DENIAL
from lichen.node.net.own_addresses import Network
from lichen.node.runtime import limits
from lichen.system import local_network
from lichen.system.sockets import share_port, survive_resets
from lichen.words import N_


class UdpPort(asyncio.DatagramProtocol):
    """One UDP port, which passes datagrams on to its ``receivers`` up to a rate limit."""

    def __init__(self, number: int) -> None:
        self._number = number
        self.receivers: list[Callable[[bytes, str], None]] = []
        """Called with each datagram and its sender's IP address. They must accept any bytes."""
        self._throttle = Throttle()
        self._socket: socket.socket | None = None
        self._transport: asyncio.DatagramTransport | None = None
        self.problem: str = ""
        """Why the port is not open although it should be; "" if nothing is wrong."""
        self.send_errors: dict[Network, str] = {}
        """Why the last broadcast failed, for each network on which it did."""

    @property
    def is_open(self) -> bool:
        """Whether the port is bound."""
        return self._transport is not None

    async def open(self, host: str) -> None:
        """Bind the port, shared with other peers of this machine; set ``problem`` on failure.

        An empty ``host`` means all interfaces.
        """
        self.problem = ""
        sock = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        try:
            share_port(sock)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
            sock.setblocking(False)
            sock.bind((host, self._number))
        except OSError as error:
            sock.close()
            self.problem = N_(
                "Cannot find nearby peers on UDP port {port}: {words}.",
                port=str(self._number),
                words=error.strerror,
            )
            return
        loop = asyncio.get_running_loop()
        survive_resets()  # on Windows, sending to a closed port could otherwise stop our reading
        transport, _protocol = await loop.create_datagram_endpoint(lambda: self, sock=sock)
        self._socket = sock
        self._transport = transport

    def send(self, data: bytes, host: str) -> None:
        """Send to the same port number at ``host``; do nothing if closed. Raises OSError."""
        if self._socket is not None:
            # Bypass the transport, so that an error is raised here.
            self._socket.sendto(data, (host, self._number))

    def broadcast(self, data: bytes, network: Network) -> bool:
        """Send to everybody on a network; return False after noting why in ``send_errors``."""
        try:
            self.send(data, network.broadcast)
        except OSError as error:
            # macOS can deny a program the local network.
            is_denied = local_network.may_be_denial(error, network.broadcast)
            self.send_errors[network] = DENIAL if is_denied else error.strerror or str(error)
            return False
        self.send_errors.pop(network, None)
        return True

    def close(self) -> None:
        """Close the port. It can be opened again."""
        if self._transport is not None:
            self._transport.close()
        self._socket = self._transport = None

    def datagram_received(self, data: bytes, addr: tuple[str | object, int]) -> None:
        """Pass a datagram on, unless too many have come in this second."""
        sender = str(addr[0])
        if self.is_open and self._throttle.admits(sender, time.monotonic()):
            for receive in self.receivers:
                receive(data, sender)

    def error_received(self, exc: Exception) -> None:
        """Log an error. The port stays usable."""
        log.debug("lan-error", port=self._number, reason=str(exc))

    def connection_lost(self, exc: Exception | None) -> None:
        """Record a problem if the socket was lost other than by ``close``."""
        if exc is not None and self.is_open:
            self.problem = N_(
                "UDP port {port} was lost: {words}.", port=str(self._number), words=exc
            )
            self._socket = self._transport = None


class Throttle:
    """Limits the datagrams per second, in total and per sender.

    The limit per sender keeps one machine from drowning out the others. Refused datagrams are not
    counted.
    """

    __slots__ = ("_by_sender", "_count", "_second_began_at")

    def __init__(self) -> None:
        self._second_began_at = float("-inf")
        self._count = 0
        self._by_sender: dict[str, int] = {}

    def admits(self, sender: str, now: float) -> bool:
        """Count a datagram, and return whether to process it."""
        if now - self._second_began_at >= 1.0:
            self._second_began_at = now
            self._count = 0
            self._by_sender.clear()
        sender_count = self._by_sender.get(sender, 0)
        if (
            self._count >= limits.DATAGRAMS_PER_S_MAX
            or sender_count >= limits.DATAGRAMS_PER_SENDER_S_MAX
        ):
            return False
        self._count += 1
        self._by_sender[sender] = sender_count + 1
        return True
