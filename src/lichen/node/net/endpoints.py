"""The table of transports, and the reasons why a dial fails.

A *transport* is a way to reach peers, such as TCP or WebSocket. It gets its sockets from a *route*,
which is either direct or through the owner's proxy. An address may have several *parts*, separated
by semicolons. Each is dialled by the first transport that supports it (``dialer.py``).

A *reason* is a slug such as ``connection-refused``, which ``failures.py`` puts into words.
"""

import socket
import ssl
from collections.abc import Sequence

from lichen.feed.addresses import NetAddress, parse_addresses
from lichen.feed.message import FeedId
from lichen.gossip.connections.schedule import MAYBE_DENIED, NO_ANSWER, NO_WAY
from lichen.node.net.transports.route import NEEDS_TOR, Route
from lichen.node.net.transports.transport import AnyAddress, Transport, net_over
from lichen.node.net.transports.websocket import websocket_over
from lichen.system.local_network import MaybeDeniedError
from lichen.system.sockets import is_unreachable


def transports_over(route: Route) -> tuple[Transport, ...]:
    """Return the transports of a peer that has this route."""
    return net_over(route), websocket_over(route)


TRANSPORTS = transports_over(Route())
"""The transports without a proxy. A peer dials with its own: ``shell.transports``."""

NOT_SUPPORTED = "not-supported"
"""The failure reason when no transport supports any part of the address."""

_REASONS = {
    MaybeDeniedError: MAYBE_DENIED,
    TimeoutError: NO_ANSWER,
    ConnectionRefusedError: "connection-refused",
    ConnectionResetError: "connection-reset",
    UnicodeError: "unknown-host",  # an invalid host name
    ssl.SSLCertVerificationError: "tls-certificate",
    ssl.SSLError: "tls-failed",
}
"""The reason for each class of error. The first match counts, so a subclass precedes its base."""


def find_parts(
    address: str, peer: FeedId, transports: Sequence[Transport] = TRANSPORTS
) -> list[tuple[Transport, AnyAddress]]:
    """Return each part of an address that can be dialled, with its transport.

    Repeated parts, and parts with another key than that of ``peer``, are left out. Raises
    ValueError for an invalid address. If no part can be dialled, it raises ValueError with
    ``NEEDS_TOR`` if there is an onion address, and else with ``NOT_SUPPORTED``.
    """
    parts = [part for part in dict.fromkeys(parse_addresses(address)) if part.key == peer]
    diallable = []
    for part in parts:
        transport = next((transport for transport in transports if transport.dials(part)), None)
        if transport is not None:
            diallable.append((transport, part))
    if not diallable:
        has_onion = any(isinstance(part, NetAddress) and part.is_onion for part in parts)
        raise ValueError(NEEDS_TOR if has_onion else NOT_SUPPORTED)
    return diallable


def dial_reason(error: OSError | ValueError) -> str:
    """Return the reason of a failed dial: a known slug, or else the error's message.

    Lichen's own errors have a slug as their message. ``NO_WAY`` and ``MAYBE_DENIED`` mean that the
    cause may be on this machine, so the core does not count them against the peer.
    """
    for error_class, reason in _REASONS.items():
        if isinstance(error, error_class):
            return reason
    if isinstance(error, socket.gaierror):
        # "Try again" means that no name server was reached, which says nothing about the peer.
        return NO_WAY if error.errno == socket.EAI_AGAIN else "unknown-host"
    if isinstance(error, OSError) and is_unreachable(error):
        return NO_WAY
    return str(error) or NO_ANSWER
