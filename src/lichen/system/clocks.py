"""A clock that runs during sleep, and where the system keeps its time zone."""

import sys
import time
from pathlib import Path

LOCALTIME, TIMEZONE = Path("/etc/localtime"), Path("/etc/timezone")


def since_boot_s() -> float:
    """Read a monotonic clock that runs during sleep."""
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def zone_file() -> Path | None:
    """Return the file of the local time zone, if the system has one."""
    return None if sys.platform == "win32" else LOCALTIME


def zone_name() -> str:
    """Return the IANA name that the system's settings give to the local time zone, or ""."""
    try:
        if sys.platform == "win32":
            import tzlocal  # noqa: PLC0415 (slow)

            return tzlocal.get_localzone_name() or ""
        return TIMEZONE.read_text("ascii", "replace").strip()
    except (OSError, LookupError):
        return ""
