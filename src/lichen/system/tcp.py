"""The numbers of TCP options."""

import socket
import sys

_LINUX = {"TCP_NOTSENT_LOWAT": 25}
"""What a Python lacks if it was built for old versions of Linux, as conda's is."""


def tcp_option(name: str) -> int:
    """Return the number of an option. Raises AttributeError if this system does not have it."""
    if sys.platform == "linux" and name in _LINUX:
        return _LINUX[name]
    return int(getattr(socket, name))
