"""Requests to end the program: Ctrl-C, a service manager, a closed terminal, a log-off."""

import signal
import sys
from collections.abc import Callable

_NAMES = ("SIGINT", "SIGTERM", "SIGHUP", "SIGBREAK")


def ignore_stop_requests() -> None:
    """Let this process run on. Terminals and service managers signal a peer's children, too."""
    for name in _NAMES:
        if hasattr(signal, name):
            signal.signal(getattr(signal, name), signal.SIG_IGN)


if sys.platform == "win32":
    import asyncio
    import threading
    import time

    CLOSED_POLL_S = 0.05

    def on_stop_request(stop: Callable[[], None]) -> None:
        """Call ``stop`` in the running event loop at each request, until that loop is closed."""
        import win32api  # noqa: PLC0415 (not for every command)

        loop = asyncio.get_running_loop()

        def stop_and_wait(_event: int = 0) -> bool:
            """Windows kills the process once a handler has returned, so wait for the end."""
            try:
                loop.call_soon_threadsafe(stop)
            except RuntimeError:
                return False
            while not loop.is_closed():
                time.sleep(CLOSED_POLL_S)
            return True

        win32api.SetConsoleCtrlHandler(stop_and_wait, True)
        threading.Thread(target=_await_log_off, args=(stop_and_wait,), daemon=True).start()

    def _await_log_off(stop_and_wait: Callable[[], object]) -> None:
        """Keep an invisible window: only windows are told of a log-off, or asked to close."""
        import win32con  # noqa: PLC0415 (not for every command)
        import win32gui  # noqa: PLC0415

        def handle(window: int, message: int, is_ending: int, more: int) -> int:
            if message == win32con.WM_CLOSE or (message == win32con.WM_ENDSESSION and is_ending):
                stop_and_wait()
                return 0
            return win32gui.DefWindowProc(window, message, is_ending, more)

        window = win32gui.CreateWindow("STATIC", "Lichen", 0, 0, 0, 0, 0, 0, 0, 0, None)
        win32gui.SetWindowLong(window, win32con.GWL_WNDPROC, handle)
        win32gui.PumpMessages()

else:

    def on_stop_request(stop: Callable[[], None]) -> None:
        """Call ``stop`` in the running event loop at each request, until that loop is closed."""
        import asyncio  # noqa: PLC0415 (slow, and not needed in the process that reads messages)

        loop = asyncio.get_running_loop()
        for number in (signal.SIGINT, signal.SIGTERM):
            loop.add_signal_handler(number, stop)
        if signal.getsignal(signal.SIGHUP) is not signal.SIG_IGN:  # ignored under nohup
            loop.add_signal_handler(signal.SIGHUP, stop)
