"""Reads the TLS greeting on a socket, and leaves it there for whoever completes the handshake.

The *greeting* (ClientHello) is a client's first message. It has the name of the wanted site and the
offered protocols, unencrypted. A room uses the name to forward the connection to the host that it
has lent this name, and a host uses the protocols to choose its certificate.
"""

import asyncio
import socket

from lichen.node.net.listening import peer_timeout
from lichen.wire.limits import GREETING_BYTES_MAX
from lichen.wire.tls_greeting import Greeting, parse_greeting

GREETING_S_MAX = 10.0  # a phone with a weak signal may have to send it several times
PAUSE_S_MIN = 0.002  # the second packet of a greeting usually follows the first at once
PAUSE_S_MAX = 0.5  # between two looks at a greeting that stays incomplete


async def peek_greeting(sock: socket.socket) -> Greeting:
    """Return the greeting on a non-blocking socket, without consuming a byte.

    Raises ValueError if it is invalid or too large, TimeoutError if it stays incomplete, and
    another OSError if the client has left.
    """
    pause_s = PAUSE_S_MIN
    async with peer_timeout(GREETING_S_MAX):
        await _until_readable(sock)
        # Unread bytes keep a socket readable, so the event loop cannot report further ones.
        while (greeting := parse_greeting(_peek(sock))) is None:
            await asyncio.sleep(pause_s)
            pause_s = min(2 * pause_s, PAUSE_S_MAX)
    return greeting


def _peek(sock: socket.socket) -> bytes:
    """Return the bytes that have arrived so far, if any. Raises ConnectionError at the end."""
    try:
        data = sock.recv(GREETING_BYTES_MAX, socket.MSG_PEEK)
    except BlockingIOError:
        return b""
    if not data:
        raise ConnectionError("closed-by-peer")
    return data


async def _until_readable(sock: socket.socket) -> None:
    loop = asyncio.get_running_loop()
    is_readable = asyncio.Event()
    descriptor = sock.fileno()
    try:
        loop.add_reader(descriptor, is_readable.set)
    except NotImplementedError:  # on Windows the caller polls from the start
        return
    try:
        await is_readable.wait()
    finally:
        loop.remove_reader(descriptor)
