"""The operator's nginx or Caddy, which serves the names that are not lent."""

import asyncio
import socket

from lichen.node.logs import log
from lichen.node.net.transports.route import SocketAddress
from lichen.rooms import limits
from lichen.rooms.lending.crowd import Crowd
from lichen.rooms.lending.pipe import Pipe
from lichen.web.connections import parse_visitor


class ReverseProxy:
    """Passes connections unopened to a port of this machine.

    Each begins with the browser's address, in version 1 of HAProxy's PROXY protocol. Without it,
    the proxy would take everybody for a local user.
    """

    def __init__(self, port: int) -> None:
        self._address = SocketAddress(socket.AF_INET, ("127.0.0.1", port))
        self._open = Crowd(limits.PASSED_MAX)
        self._is_down = False

    async def serve(self, pipe: Pipe) -> None:
        """Run a connection to its end. Raises OSError."""
        with self._open.joined(pipe.network), await self._connect() as proxy:
            await asyncio.get_running_loop().sock_sendall(proxy, _encode_addresses(pipe))
            await pipe.run(proxy)

    async def _connect(self) -> socket.socket:
        try:
            proxy = await self._address.open()
        except OSError as error:
            if not self._is_down:
                log.warning("reverse-proxy-unreachable", words=str(error))
            self._is_down = True
            raise
        self._is_down = False
        return proxy


def _encode_addresses(pipe: Pipe) -> bytes:
    browser_address = pipe.browser.getpeername()
    own_address = pipe.browser.getsockname()
    own_ip, _network = parse_visitor(own_address[0])
    family = "TCP6" if ":" in pipe.ip else "TCP4"
    return f"PROXY {family} {pipe.ip} {own_ip} {browser_address[1]} {own_address[1]}\r\n".encode()
