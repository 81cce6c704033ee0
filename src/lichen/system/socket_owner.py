"""Find the user who owns the other end of a loopback connection.

Every user of a machine can connect to 127.0.0.1, and a stolen cookie works for anyone. Where the
system reports who owns a socket (Linux: /proc/net/tcp, and tcp6 for IPv4-mapped addresses),
connections of other users are closed whatever their credentials, as are those that no process holds
any more. Elsewhere, the session is the only protection; ``loopback`` keeps its cookie secret on
Android.
"""

import os
import socket
import struct
import sys
from collections.abc import Iterator
from pathlib import Path

from lichen.system import android

TABLES = Path("/proc/net")
ROOT = 0
LOOKS = 2
"""How often the tables are searched for a connection at most.

A line may be missed in a table that changes while it is read, but hardly twice.
"""

End = tuple[str, int]
"""An IPv4 address and a port."""


def is_own(client: End, server: End, tables: Path = TABLES) -> bool:
    """Return whether a connection comes from this user or from root.

    Returns True if the system does not report the owner.
    """
    # Android before version 10 has the tables, but its browser is always another user.
    if sys.platform == "win32" or android.IS_ANDROID:
        return True
    try:
        return any(find_owner(client, server, tables) in {os.getuid(), ROOT} for _ in range(LOOKS))
    except OSError, ValueError:
        return True


def find_owner(client: End, server: End, tables: Path) -> int | None:
    """Return the user id that owns the client's socket, or None if no process holds it.

    Raises OSError if the system does not report it.
    """
    for name, family, prefix in (("tcp", socket.AF_INET, ""), ("tcp6", socket.AF_INET6, "::ffff:")):
        if name == "tcp6" and not (tables / name).exists():
            break
        ends = [
            _encode(socket.inet_pton(family, prefix + host), port)
            for host, port in (client, server)
        ]
        for line in _read_lines(tables / name):
            columns = line.split()
            # A closed socket with unsent data has no inode, and appears to belong to root.
            if columns[1:3] == ends and columns[9] != "0":
                return int(columns[7])
    return None


def _read_lines(table: Path) -> Iterator[str]:
    """Read only as far as needed: the kernel takes milliseconds for a whole table."""
    with table.open(encoding="ascii") as lines:
        yield from lines


def _encode(address: bytes, port: int) -> str:
    """Format an address and a port as the tables do, the address as native integers."""
    address_hex = "".join(f"{number:08X}" for (number,) in struct.iter_unpack("=I", address))
    return f"{address_hex}:{port:04X}"
