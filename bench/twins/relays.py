"""TCP relays on loopback that delay, throttle and cut what passes through them.

A relay reads only as fast as the sender's uplink allows, so the sender's socket fills as on a slow
line. It shares no code with the links of the lab, which it is compared with.
"""

import asyncio
import socket
import time
from collections.abc import Callable
from contextlib import suppress

HOST = "127.0.0.1"
SEGMENT_BYTES = 1460
"""As on Ethernet. The kernel sizes buffers by segments, and those of loopback have 64 kB."""
WINDOW_BYTES = 16 * 1024
"""The receive buffer of a relay, which models the queue of a router."""
READ_BYTES_MAX = 4096
"""Bytes that pass at once: 33 ms at 1 Mbit/s."""
AHEAD_S = 0.02
"""How long before an uplink is free the next bytes are read, so that a late timer wastes none."""


class Uplink:
    """What all connections of one sender share."""

    def __init__(self, bytes_per_s: float) -> None:
        self.byte_count = 0
        self._bytes_per_s = bytes_per_s
        self._free_at = 0.0

    def send(self, size: int) -> float:
        """Return when so many bytes will have left."""
        self.byte_count += size
        self._free_at = max(self._free_at, time.monotonic()) + size / self._bytes_per_s
        return self._free_at


class Relay:
    """The path from one peer to the port of another. ``uplinks`` has the client's first."""

    def __init__(
        self, target: int, uplinks: tuple[Uplink, Uplink], draw_delay_s: Callable[[], float]
    ) -> None:
        self._target = target
        self._uplinks = uplinks
        self._draw_delay_s = draw_delay_s
        self._listener = _make_socket()
        self._listener.bind((HOST, 0))
        self._listener.listen()
        self.port: int = self._listener.getsockname()[1]
        self._is_cut = False
        self._connections: set[asyncio.Task[None]] = set()
        self._accepting = asyncio.create_task(self._accept())

    def cut(self) -> None:
        """Break all connections, and refuse new ones."""
        self._is_cut = True
        for task in self._connections:
            task.cancel()

    def reconnect(self) -> None:
        """Accept connections again."""
        self._is_cut = False

    async def aclose(self) -> None:
        self.cut()
        self._accepting.cancel()
        await asyncio.wait([self._accepting, *self._connections])
        self._listener.close()

    async def _accept(self) -> None:
        while True:
            client, _ = await asyncio.get_running_loop().sock_accept(self._listener)
            task = asyncio.create_task(self._serve(client))
            self._connections.add(task)
            task.add_done_callback(self._connections.discard)

    async def _serve(self, client: socket.socket) -> None:
        with client, _make_socket() as server, suppress(ConnectionError):
            # TCP's own handshake takes a round trip.
            await asyncio.sleep(self._draw_delay_s() + self._draw_delay_s())
            if self._is_cut:
                return
            await asyncio.get_running_loop().sock_connect(server, (HOST, self._target))
            directions = zip((client, server), (server, client), self._uplinks, strict=True)
            async with asyncio.TaskGroup() as group:
                for sender, receiver, uplink in directions:
                    line: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue()
                    group.create_task(self._take(sender, uplink, line))
                    group.create_task(_deliver(line, receiver))

    async def _take(
        self, sender: socket.socket, uplink: Uplink, line: asyncio.Queue[tuple[float, bytes]]
    ) -> None:
        with suppress(ConnectionError):
            while data := await asyncio.get_running_loop().sock_recv(sender, READ_BYTES_MAX):
                left_at = uplink.send(len(data))
                line.put_nowait((left_at + self._draw_delay_s(), data))
                await asyncio.sleep(left_at - AHEAD_S - time.monotonic())
        line.put_nowait((time.monotonic() + self._draw_delay_s(), b""))


async def _deliver(line: asyncio.Queue[tuple[float, bytes]], receiver: socket.socket) -> None:
    """Deliver bytes in order, each at its time. Empty bytes end the stream."""
    with suppress(OSError):  # the receiver has gone
        while True:
            at, data = await line.get()
            await asyncio.sleep(at - time.monotonic())
            if not data:
                receiver.shutdown(socket.SHUT_WR)
                return
            await asyncio.get_running_loop().sock_sendall(receiver, data)


def _make_socket() -> socket.socket:
    stream = socket.socket()
    stream.setblocking(False)
    stream.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, WINDOW_BYTES)
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, SEGMENT_BYTES)
    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return stream
