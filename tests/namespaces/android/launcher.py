"""The command ``lichen`` inside ``sandbox.py``, with what Termux or proot change in Python."""

import os
import platform
import socket
import struct
import sys
import sysconfig
from pathlib import Path

APP_USER = 10201


def imitate_termux_python() -> None:
    """Report the platform "android", which has no ``os.link``."""
    # These would look for parts of Android. Termux's packages are built or patched to find them.
    import ctypes  # noqa: F401, PLC0415

    import psutil  # noqa: F401, PLC0415

    sysconfig.get_config_vars()
    platform.uname()
    sys.platform = "android"
    sys.getandroidapilevel = lambda: 24
    del os.link


def imitate_proot() -> None:
    """Turn hard links into symbolic ones, and report the real user of every other process."""
    real_getsockopt = socket.socket.getsockopt

    def link(source: Path, target: Path) -> None:
        hidden = Path.home() / ".l2s" / os.urandom(8).hex()
        hidden.parent.mkdir(exist_ok=True)
        Path(target).symlink_to(hidden)
        hidden.write_bytes(Path(source).read_bytes())
        Path(source).unlink()
        Path(source).symlink_to(hidden)

    def getsockopt(self: socket.socket, level: int, option: int, *size: int) -> object:
        if (level, option) == (socket.SOL_SOCKET, socket.SO_PEERCRED):
            return struct.pack("3i", 0, APP_USER, APP_USER)
        return real_getsockopt(self, level, option, *size)

    os.link = link
    socket.socket.getsockopt = getsockopt


if __name__ == "__main__":
    if os.environ.get("container") == "proot-distro":  # noqa: SIM112 (proot-distro spells it so)
        imitate_proot()
    else:
        imitate_termux_python()

    from lichen.cli.main import main

    sys.argv[0] = "lichen"
    main()
