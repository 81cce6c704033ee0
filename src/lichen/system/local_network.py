"""The permission for the local network, which macOS asks for since version 15 (Apple's TN3179).

No call tells whether a program has it. A denial has the same error as a host that is switched off,
so it can only be suspected.
"""

import errno
import os
import socket
import sys
from contextlib import suppress
from ipaddress import ip_address

NEEDS_PERMISSION = False
if sys.platform == "darwin":  # Darwin 24 is macOS 15; root is always allowed
    NEEDS_PERMISSION = int(os.uname().release.partition(".")[0]) >= 24 and os.geteuid() != 0

_DISCARD_PORT = 9


class MaybeDeniedError(OSError):
    """A host on the local network cannot be reached, perhaps for lack of the permission."""


def may_be_denial(error: OSError, host: str) -> bool:
    """Return whether a denial explains the error of a lookup, a connection or a datagram."""
    if not NEEDS_PERMISSION:
        return False
    if isinstance(error, socket.gaierror):
        return host.lower().rstrip(".").endswith(".local")
    return error.errno == errno.EHOSTUNREACH and _is_on_link(host)


def seems_denied(host: str) -> bool:
    """Try an IPv4 address without sending a packet. The first try makes macOS ask the user."""
    if NEEDS_PERMISSION:
        try:
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
                probe.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
                probe.connect((host, _DISCARD_PORT))
        except OSError as error:
            return may_be_denial(error, host)
    return False


def _is_on_link(host: str) -> bool:
    """Return whether an address is in the network of an interface that can broadcast."""
    import psutil  # noqa: PLC0415 (slow, and rarely needed)

    family = socket.AF_INET6 if ":" in host else socket.AF_INET
    with suppress(OSError, ValueError, psutil.Error):
        able = {name for name, state in psutil.net_if_stats().items() if "broadcast" in state.flags}
        return any(
            (_number(host) ^ _number(own.address)) & _number(own.netmask) == 0
            for name, addresses in psutil.net_if_addrs().items()
            for own in addresses
            if name in able and own.family == family and own.netmask
        )
    return False


def _number(host: str) -> int:
    return int(ip_address(host))
