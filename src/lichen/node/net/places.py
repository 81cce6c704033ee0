"""Where an address leads: the table of transports, and what it means when a dial fails.

An address may have several parts. Each is dialled by the first transport that says it can.
"""

import errno
import socket
from collections.abc import Sequence

from lichen.feed.addresses import NetAddress, parse_addresses
from lichen.feed.message import FeedId
from lichen.gossip.connections.schedule import NO_ANSWER, NO_WAY
from lichen.node.net.transports.net import NET
from lichen.node.net.transports.transport import AnyAddress, Transport

TRANSPORTS: tuple[Transport, ...] = (NET,)

NEEDS_TOR = "needs-tor"
"""Why nothing was dialled: all that the address has are names within Tor."""
NOT_SUPPORTED = "not-supported"
"""Why nothing was dialled: no transport dials any part of the address."""

_NO_WAY_ERRORS = frozenset(
    {
        errno.ENETUNREACH,
        errno.EHOSTUNREACH,
        errno.ENETDOWN,
        errno.EADDRNOTAVAIL,
        errno.EAFNOSUPPORT,
    }
)


def find_parts(
    address: str, peer: FeedId, transports: Sequence[Transport] = TRANSPORTS
) -> list[tuple[Transport, AnyAddress]]:
    """Return each part of an address that can be dialled, with its transport.

    Raises ValueError: with ``NEEDS_TOR`` or ``NOT_SUPPORTED`` if there is none, or for no address.
    """
    parts = [part for part in dict.fromkeys(parse_addresses(address)) if part.key == peer]
    found = [
        (transport, part)
        for part in parts
        if (transport := next((each for each in transports if each.dials(part)), None)) is not None
    ]
    if not found:
        has_onion = any(isinstance(part, NetAddress) and part.is_onion for part in parts)
        raise ValueError(NEEDS_TOR if has_onion else NOT_SUPPORTED)
    return found


def dial_reason(error: OSError | ValueError) -> str:
    """Return why a dial came to nothing: one of the known reasons, else the system's words."""
    if isinstance(error, TimeoutError):
        return NO_ANSWER
    if isinstance(error, ConnectionRefusedError):
        return "connection-refused"
    if isinstance(error, ConnectionResetError):
        return "connection-reset"
    if isinstance(error, UnicodeError):
        return "unknown-host"  # no name can be written like this
    if isinstance(error, socket.gaierror):
        # "Try again": no server of names was reached, which says nothing of the peer.
        return NO_WAY if error.errno == socket.EAI_AGAIN else "unknown-host"
    if isinstance(error, OSError) and error.errno in _NO_WAY_ERRORS:
        return NO_WAY
    return str(error) or NO_ANSWER
