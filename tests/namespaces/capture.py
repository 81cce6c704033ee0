"""Records the IPv4 packets on a machine's interface, as a stranger with a packet sniffer would."""

import select
import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from networks import INTERFACE, Machine

_EVERY_PROTOCOL = 0x0003
_IPV4 = 0x0800
_UDP_HEADER_BYTES = 8


class Packet(NamedTuple):
    """One IPv4 packet. ``udp_port`` is its destination port; None unless it is a datagram."""

    sender: str
    receiver: str
    udp_port: int | None
    payload: bytes


@contextmanager
def capture(*machines: Machine) -> Iterator[list[Packet]]:
    """Yield a list that grows by every packet which one of these machines sends."""
    sockets = [machine.call(_open_sniffer) for machine in machines]
    packets: list[Packet] = []
    has_ended = threading.Event()

    def record() -> None:
        while not has_ended.is_set():
            for sniffer in select.select(sockets, [], [], 0.05)[0]:
                data, (_interface, protocol, direction, *_rest) = sniffer.recvfrom(1 << 16)
                if protocol == _IPV4 and direction == socket.PACKET_OUTGOING:
                    packets.append(_parse(data))

    thread = threading.Thread(target=record)
    thread.start()
    try:
        yield packets
    finally:
        has_ended.set()
        thread.join()
        for sniffer in sockets:
            sniffer.close()


def _open_sniffer() -> socket.socket:
    sniffer = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM)
    sniffer.bind((INTERFACE, _EVERY_PROTOCOL))
    return sniffer


def _parse(data: bytes) -> Packet:
    sender = socket.inet_ntoa(data[12:16])
    receiver = socket.inet_ntoa(data[16:20])
    body = data[4 * (data[0] & 0x0F) :]
    if data[9] != socket.IPPROTO_UDP:
        return Packet(sender, receiver, None, body)
    return Packet(sender, receiver, int.from_bytes(body[2:4]), body[_UDP_HEADER_BYTES:])
