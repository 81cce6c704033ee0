"""A clock that runs during sleep, and where the system keeps its time zone."""

import datetime as dt
import os
import sys
import time
from contextlib import suppress
from pathlib import Path

from lichen.system import android

LOCALTIME = Path("/etc/localtime")
TIMEZONE = Path("/etc/timezone")


def since_boot_s() -> float:
    """Read a monotonic clock that runs during sleep."""
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


def zone_file() -> Path | None:
    """Return the file of the local time zone, if the system has one."""
    # A container on Android has one, but it says UTC wherever the phone is.
    return None if sys.platform == "win32" or android.IS_ANDROID else LOCALTIME


def local_rules() -> dt.tzinfo | None:
    """Return the rules of the local time zone, or None if the C library applies them correctly.

    The C library of Windows misreads a name in ``TZ``, and has only this year's dates of summer
    time. In a container on Android, the C library does not know the phone's zone.
    """
    if sys.platform != "win32" and not android.IS_ANDROID:
        return None
    from zoneinfo import ZoneInfo  # noqa: PLC0415 (only on Windows and Android)

    with suppress(LookupError, ValueError, OSError):
        return ZoneInfo(os.environ.get("TZ") or zone_name())
    return dt.datetime.now().astimezone().tzinfo


def zone_name() -> str:
    """Return the IANA name that the system's settings give to the local time zone, or ""."""
    if android.IS_ANDROID:
        return android.zone_name()
    try:
        if sys.platform == "win32":
            import tzlocal  # noqa: PLC0415 (slow)

            return tzlocal.get_localzone_name() or ""
        return TIMEZONE.read_text("ascii", "replace").strip()
    except OSError, LookupError:
        return ""
