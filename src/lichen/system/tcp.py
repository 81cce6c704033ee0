"""Options and buffers of TCP connections."""

import socket
import sys

_LINUX = {"TCP_NOTSENT_LOWAT": 25}
"""The options that a Python lacks if it was built for old versions of Linux, as conda's is."""


def tcp_option(name: str) -> int:
    """Return the number of an option. Raises AttributeError if this system does not have it."""
    if sys.platform == "linux" and name in _LINUX:
        return _LINUX[name]
    return int(getattr(socket, name))


def release_buffer(transport: object) -> None:
    """Free the read buffer of a transport whose connection is lost.

    On Windows it has 64 KiB, and a reference cycle keeps it until the next garbage collection.
    """
    if sys.platform == "win32" and isinstance(getattr(transport, "_data", None), bytearray):
        vars(transport)["_data"] = bytearray()
