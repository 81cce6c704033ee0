"""Reports readiness and watchdog pings to systemd, as in sd_notify(3)."""

import asyncio
import os
import socket
from contextlib import suppress


def notify_ready() -> None:
    """Report readiness, and ping the watchdog while the loop runs. A no-op without systemd."""
    # Removed, so that neither a child process nor a second call reports.
    address = os.environ.pop("NOTIFY_SOCKET", "")
    watchdog_us = os.environ.pop("WATCHDOG_USEC", "")
    if address:
        _send(address, b"READY=1")
        if watchdog_us.isdecimal() and int(watchdog_us):
            _serve_watchdog(address, int(watchdog_us) / 1e6 / 3)


def _serve_watchdog(address: str, interval_s: float) -> None:
    _send(address, b"WATCHDOG=1")
    asyncio.get_running_loop().call_later(interval_s, _serve_watchdog, address, interval_s)


def _send(address: str, state: bytes) -> None:
    path = f"\0{address[1:]}" if address.startswith("@") else address
    with suppress(OSError), socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        sender.sendto(state, socket.MSG_DONTWAIT, path)
