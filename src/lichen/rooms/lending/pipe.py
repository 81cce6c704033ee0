"""Copies bytes between a browser's socket and a server's.

Each direction holds one piece, and reads the next when that is sent. So TCP slows the sender down,
and a slow connection delays no other.
"""

import asyncio
import socket
from collections.abc import Callable
from contextlib import suppress

from lichen.node.net.listening import listening_time, peer_timeout
from lichen.rooms import limits
from lichen.system.tcp import tcp_option

Pace = Callable[[int], float]
"""Is told how many bytes the server has sent, and returns the seconds until it may send more."""

_TCP_OPTIONS = {
    "TCP_NODELAY": 1,
    "TCP_NOTSENT_LOWAT": 2 * limits.PIECE_BYTES,
    "TCP_KEEPIDLE": limits.PROBE_S,
}


class Pipe:
    """A browser's connection. The caller closes both sockets."""

    def __init__(self, browser: socket.socket, ip: str, network: str) -> None:
        self.browser = browser
        self.ip = ip
        self.network = network
        self._sending_since: float | None = None

    def stalled_s(self) -> float:
        """Return for how long the browser has not taken the current piece."""
        return 0.0 if self._sending_since is None else listening_time() - self._sending_since

    async def run(self, server: socket.socket, pace: Pace = lambda _count: 0.0) -> None:
        """Copy until the server ends the connection, or soon after the browser does."""
        _tune(self.browser)
        _tune(server)
        with suppress(OSError):
            async with asyncio.timeout(None) as deadline:
                upload = asyncio.create_task(self._upload(server, deadline))
                try:
                    await self._download(server, pace)
                finally:
                    upload.cancel()
                    await asyncio.wait([upload])

    async def _download(self, server: socket.socket, pace: Pace) -> None:
        while piece := await _receive(server):
            self._sending_since = listening_time()
            await _send(self.browser, piece)
            self._sending_since = None
            await asyncio.sleep(pace(len(piece)))

    async def _upload(self, server: socket.socket, deadline: asyncio.Timeout) -> None:
        with suppress(OSError):
            while piece := await _receive(self.browser):
                await _send(server, piece)
                await asyncio.sleep(0)  # neither call yields while its socket is ready
        with suppress(OSError):
            server.shutdown(socket.SHUT_WR)
        # ``run`` cancels this task when the server has finished.
        with suppress(TimeoutError):
            async with peer_timeout(limits.LAST_ANSWER_S_MAX):
                await asyncio.Event().wait()
        deadline.reschedule(asyncio.get_running_loop().time())


async def _receive(sock: socket.socket) -> bytes:
    return await asyncio.get_running_loop().sock_recv(sock, limits.PIECE_BYTES)


async def _send(sock: socket.socket, piece: bytes) -> None:
    async with peer_timeout(limits.PIECE_S_MAX):
        await asyncio.get_running_loop().sock_sendall(sock, piece)


def _tune(sock: socket.socket) -> None:
    with suppress(OSError):
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for name, value in _TCP_OPTIONS.items():
        with suppress(AttributeError, OSError):  # not every system has each
            sock.setsockopt(socket.IPPROTO_TCP, tcp_option(name), value)
