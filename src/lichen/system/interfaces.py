"""The IP addresses of this machine's network interfaces.

psutil reports them, except on Android. There psutil cannot read the flags in ``/proc/net/dev``, and
from Android 13 on glibc cannot list the addresses through netlink. The older ioctls of
netdevice(7) are allowed, but know only IPv4.
"""

import array
import socket
import struct
import sys
from contextlib import suppress
from typing import NamedTuple

from lichen.system import android

_SIOCGIFCONF = 0x8912
_SIOCGIFFLAGS = 0x8913
_SIOCGIFNETMASK = 0x891B
_IFF_BROADCAST = 0x2
_IFF_RUNNING = 0x40
_IFCONF = struct.Struct("iP")
"""The size and the address of a table of ``ifreq`` records."""
_IFREQ_BYTES = 40 if struct.calcsize("P") == 8 else 32
_IFREQ_NAME = slice(0, 16)
_IFREQ_FLAGS = slice(16, 18)
_IFREQ_IPV4 = slice(20, 24)
_ADDRESSES_MAX = 128
"""The size of the table that the kernel fills. It leaves further addresses out."""


class InterfaceAddress(NamedTuple):
    """An IPv4 address of an interface."""

    interface: str
    host: str
    netmask: str
    can_broadcast: bool
    """Whether the interface is up and has broadcasts, as Wi-Fi does and mobile data does not."""


def ipv4_addresses() -> list[InterfaceAddress]:
    """Return the IPv4 addresses of all interfaces. Raises ``OSError``."""
    return _ask_kernel() if android.IS_ANDROID else _ask_psutil()


def all_hosts() -> set[str]:
    """Return the IP addresses of all interfaces; on Android, only those of IPv4."""
    if android.IS_ANDROID:
        return {address.host for address in _ask_kernel()}
    import psutil  # noqa: PLC0415 (slow, and rarely needed)

    return {entry.address for entries in psutil.net_if_addrs().values() for entry in entries}


def _ask_psutil() -> list[InterfaceAddress]:
    import psutil  # noqa: PLC0415 (slow, and rarely needed)

    try:
        entries_by_name = psutil.net_if_addrs()
        states = psutil.net_if_stats()
    except psutil.Error as error:
        raise OSError(str(error)) from error
    addresses = []
    for name, state in states.items():
        # The flags are empty on platforms that do not report them.
        has_broadcasts = not state.flags or "broadcast" in state.flags.split(",")
        addresses += [
            InterfaceAddress(name, entry.address, entry.netmask, state.isup and has_broadcasts)
            for entry in entries_by_name.get(name, ())
            if entry.family == socket.AF_INET and entry.netmask
        ]
    return addresses


def _ask_kernel() -> list[InterfaceAddress]:
    table = array.array("B", bytes(_ADDRESSES_MAX * _IFREQ_BYTES))
    table_address, table_bytes = table.buffer_info()
    addresses = []
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        answer = _ioctl(probe, _SIOCGIFCONF, _IFCONF.pack(table_bytes, table_address))
        filled_bytes, _ = _IFCONF.unpack(answer)
        for start in range(0, filled_bytes, _IFREQ_BYTES):
            with suppress(OSError):  # the interface has just gone
                addresses.append(_describe(probe, table[start : start + _IFREQ_BYTES].tobytes()))
    return addresses


def _describe(probe: socket.socket, ifreq: bytes) -> InterfaceAddress:
    """Add the netmask and the flags to a record that has an interface's name and one address."""
    flags = int.from_bytes(_ioctl(probe, _SIOCGIFFLAGS, ifreq)[_IFREQ_FLAGS], sys.byteorder)
    return InterfaceAddress(
        interface=ifreq[_IFREQ_NAME].partition(b"\0")[0].decode(errors="replace"),
        host=socket.inet_ntoa(ifreq[_IFREQ_IPV4]),
        netmask=socket.inet_ntoa(_ioctl(probe, _SIOCGIFNETMASK, ifreq)[_IFREQ_IPV4]),
        can_broadcast=bool(flags & _IFF_BROADCAST and flags & _IFF_RUNNING),
    )


def _ioctl(probe: socket.socket, request: int, argument: bytes) -> bytes:
    if sys.platform == "win32":  # only for the type checker: Windows has no fcntl
        raise NotImplementedError
    import fcntl  # noqa: PLC0415 (not on every system)

    return fcntl.ioctl(probe, request, argument)
