"""A line with a rate, a delay and a buffer, under the system's real TCP. Needs Linux and root.

A line is a TUN device in a network namespace. Packets to the line's address are read from it,
delayed or dropped, and written back with their two addresses exchanged, which keeps their checksums
valid. So that address reaches the namespace's 127.0.0.1, and the kernel needs no netem.
"""

import fcntl
import os
import select
import struct
import threading
import time
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from networks import Machine, ip, within

TUNSETIFF = 0x400454CA
IFF_TUN_NO_PI = 0x1001
PACKET_BYTES = 1500
PAYLOAD_BYTES = 1448
"""What remains of a packet after the headers of IP and TCP."""
STEP_S = 0.002
"""The packets of this time are handled together, which leaves the processor to the peers."""


class Shape(NamedTuple):
    """The properties of a line, the same in both directions."""

    name: str
    bytes_per_s: float
    round_trip_s: float
    buffer_s: float

    @property
    def payload_per_s(self) -> float:
        """The most that TCP can carry."""
        return self.bytes_per_s * PAYLOAD_BYTES / PACKET_BYTES


SLOW = Shape("slow", 1e6 / 8, round_trip_s=0.04, buffer_s=2.0)
FAR = Shape("far", 20e6 / 8, round_trip_s=0.2, buffer_s=0.2)


class _Direction:
    """The packets in transit in one direction, each with its time of arrival."""

    def __init__(self, shape: Shape) -> None:
        self._shape = shape
        self._free_at = 0.0
        self.packets: deque[tuple[float, bytes]] = deque()

    def put(self, packet: bytes, now: float) -> None:
        shape = self._shape
        if self._free_at - now <= shape.buffer_s:
            self._free_at = max(self._free_at, now) + len(packet) / shape.bytes_per_s
            self.packets.append((self._free_at + shape.round_trip_s / 2, packet))

    def take_due(self, now: float) -> Iterator[bytes]:
        while self.packets and self.packets[0][0] <= now:
            yield self.packets.popleft()[1]


@contextmanager
def line_to(address: str, shape: Shape, namespace: str) -> Iterator[str]:
    """Put a peer on loopback behind a line. Yield the address for all who share that line."""
    port = int(address.partition("~")[0].rpartition(":")[2])
    host = f"10.78.{port >> 8}.{port & 255}"
    name = f"line{port}"
    device = Machine(within(namespace), host).call(_open_device, name)
    ip("-n", namespace, "link", "set", name, "txqueuelen", "10000", "up")
    ip("-n", namespace, "route", "add", host, "dev", name, "src", "127.0.0.1", "congctl", "cubic")
    is_done = threading.Event()
    thread = threading.Thread(target=_forward, args=(device, port, shape, is_done))
    thread.start()
    try:
        yield address.replace("127.0.0.1", host)
    finally:
        is_done.set()
        thread.join()
        os.close(device)


def _open_device(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN_NO_PI))
    Path(f"/proc/sys/net/ipv4/conf/{name}/route_localnet").write_text("1")
    return device


def _forward(device: int, port: int, shape: Shape, is_done: threading.Event) -> None:
    up = _Direction(shape)
    down = _Direction(shape)
    while not is_done.wait(STEP_S):
        now = time.monotonic()
        while select.select([device], [], [], 0)[0]:
            packet = os.read(device, PACKET_BYTES)
            if packet[0] == 0x45:  # IPv4 without options
                is_from_peer = int.from_bytes(packet[20:22]) == port
                (up if is_from_peer else down).put(packet, now)
        for packet in (*up.take_due(now), *down.take_due(now)):
            os.write(device, packet[:12] + packet[16:20] + packet[12:16] + packet[20:])
