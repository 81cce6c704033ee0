"""Ports of 127.0.0.1 that stay reserved for one test while nothing is bound to them.

A port that was bound as port 0 and then closed can go to any other socket. These ports lie below
the range that the system assigns. Other tests, in any process, keep away from one because its
owner holds the same number in the other protocol: a UDP socket reserves a TCP port, and vice versa.
"""

import random
import socket
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager

HOST = "127.0.0.1"
TCP_PORTS = range(20_000, 30_000)
UDP_PORTS = range(30_000, 32_768)
TRIES_MAX = 100


def reserve_port() -> AbstractContextManager[int]:
    """Reserve a TCP port. It refuses connections, except while the test lets a program listen."""
    return _reserve(TCP_PORTS, socket.SOCK_STREAM, socket.SOCK_DGRAM)


def reserve_udp_port() -> AbstractContextManager[int]:
    """Reserve a UDP port, which the test or its programs can bind any number of times."""
    return _reserve(UDP_PORTS, socket.SOCK_DGRAM, socket.SOCK_STREAM)


@contextmanager
def _reserve(ports: range, kind: socket.SocketKind, other_kind: socket.SocketKind) -> Iterator[int]:
    # At random, so that a peer of an earlier test is unlikely to know the port.
    for port in random.SystemRandom().sample(ports, TRIES_MAX):
        with socket.socket(type=other_kind) as lock:
            try:
                lock.bind((HOST, port))
                with socket.socket(type=kind) as probe:
                    probe.bind((HOST, port))
            except OSError:
                continue
            yield port
            return
    raise OSError(f"no free port in {ports}")
