"""A clock that runs during sleep, and where the system keeps its time zone."""

import datetime as dt
import os
import sys
import time
from contextlib import suppress
from pathlib import Path

LOCALTIME = Path("/etc/localtime")
TIMEZONE = Path("/etc/timezone")


def since_boot_s() -> float:
    """Read a monotonic clock that runs during sleep."""
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def zone_file() -> Path | None:
    """Return the file of the local time zone, if the system has one."""
    return None if sys.platform == "win32" else LOCALTIME


def local_rules() -> dt.tzinfo | None:
    """Return the rules of the local time zone, or None if the C library applies them correctly.

    That of Windows misreads a name in ``TZ``, and has only this year's dates of summer time.
    """
    if sys.platform != "win32":
        return None
    from zoneinfo import ZoneInfo  # noqa: PLC0415 (only on Windows)

    with suppress(LookupError, ValueError, OSError):
        return ZoneInfo(os.environ.get("TZ") or zone_name())
    return dt.datetime.now().astimezone().tzinfo


def zone_name() -> str:
    """Return the IANA name that the system's settings give to the local time zone, or ""."""
    try:
        if sys.platform == "win32":
            import tzlocal  # noqa: PLC0415 (slow)

            return tzlocal.get_localzone_name() or ""
        return TIMEZONE.read_text("ascii", "replace").strip()
    except OSError, LookupError:
        return ""
