"""Android, where Lichen runs in Termux, or in a container of proot-distro inside Termux.

Termux is an app, and each app is a user of its own. So the browser is another user: it cannot read
Lichen's files, and nothing tells its connections from those of any other app. Android also denies
``/proc/net``, netlink and hard links. proot runs a Linux distribution there by rewriting system
calls; it pretends that its programs run as root, and imitates hard links with symbolic ones.

Only the modules of ``system`` read ``IS_ANDROID``. ``docs/reference/systems.md`` lists the results.
"""

import os
import subprocess
import sys
from functools import cache
from pathlib import Path

IS_ANDROID = sys.platform == "android" or os.environ.get("ANDROID_ROOT") == "/system"
"""In a container the platform is "linux", but proot-distro passes this variable on."""
TERMUX_PACKAGE = "com.termux"
TERMUX_FOLDER = Path("/data/data", TERMUX_PACKAGE, "files")
"""Has all files of Termux and its containers. A container sees it at the same path."""
SHARED_STORAGE = Path("/sdcard")
"""What file managers show. Termux can use it after ``termux-setup-storage``."""
PROGRAM_S_MAX = 15.0
"""For a program of Termux to answer. Opening an address starts a Java process."""


def open_url(url: str) -> bool:
    """Open an address in the phone's browser, and return whether that worked. Blocks.

    The address may hold a secret, because apps cannot list each other's processes.
    """
    return _output_of("termux-open-url", url) is not None


@cache
def zone_name() -> str:
    """Return the IANA name of the phone's time zone at the first call; "" if it is unknown."""
    return (_output_of("getprop", "persist.sys.timezone") or "").strip()


def _output_of(*command: str) -> str | None:
    """Run a program, and return what it has printed; None if it is missing or has failed."""
    try:
        return subprocess.check_output(  # noqa: S603 (the programs are fixed)
            command,
            stdin=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            encoding="utf-8",
            errors="replace",
            timeout=PROGRAM_S_MAX,
        )
    except OSError, subprocess.SubprocessError:
        return None
