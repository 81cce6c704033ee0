"""The terminal, or the console of Windows: input without echo, and colours."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TextIO

LINE_BYTES_MAX = 4096
"""The longest line that a terminal accepts."""

if sys.platform == "win32":
    import msvcrt
    import time
    from typing import Any

    import win32console

    from lichen.system.windows import os_errors

    END_OF_INPUT = "Ctrl-Z, Enter"
    _VIRTUAL_TERMINAL = 4  # ENABLE_VIRTUAL_TERMINAL_PROCESSING

    def terminal_path() -> Path:
        """Return the file from which typing can be read even if standard input is a pipe."""
        return Path("CONIN$")

    def is_console(stream: TextIO) -> bool:
        """Return whether a stream belongs to a console."""
        with suppress(OSError), os_errors():
            _console(stream).GetConsoleMode()
            return True
        return False

    def show_colours(stream: TextIO) -> None:
        """Make a console interpret escape sequences."""
        with suppress(OSError, ValueError), os_errors():
            console = _console(stream)
            console.SetConsoleMode(console.GetConsoleMode() | _VIRTUAL_TERMINAL)

    @contextmanager
    def without_echo() -> Iterator[None]:
        """Hide what is typed, and discard at the end what was not read."""
        console = _console(sys.stdin)
        before = console.GetConsoleMode()
        console.SetConsoleMode(before & ~win32console.ENABLE_ECHO_INPUT)
        try:
            yield
        finally:
            console.FlushConsoleInputBuffer()
            console.SetConsoleMode(before)

    def read_line() -> bytes:
        """Wait for a typed line."""
        return sys.stdin.readline().encode(errors="replace")

    def has_input(wait_s: float) -> bool:
        """Return whether more was typed within a time."""
        time.sleep(wait_s)
        return msvcrt.kbhit()

    def _console(stream: TextIO) -> Any:
        return win32console.PyConsoleScreenBufferType(msvcrt.get_osfhandle(stream.fileno()))

else:
    import select
    import termios

    END_OF_INPUT = "Ctrl-D"

    def terminal_path() -> Path:
        """Return the file from which typing can be read even if standard input is a pipe."""
        return Path(os.ctermid())

    @contextmanager
    def without_echo() -> Iterator[None]:
        """Hide what is typed, and discard at the end what was not read."""
        terminal = sys.stdin.fileno()
        before = termios.tcgetattr(terminal)
        hidden = termios.tcgetattr(terminal)
        hidden[3] &= ~termios.ECHO
        try:
            termios.tcsetattr(terminal, termios.TCSADRAIN, hidden)
            yield
        finally:
            termios.tcsetattr(terminal, termios.TCSAFLUSH, before)

    def read_line() -> bytes:
        """Wait for a typed line."""
        return os.read(sys.stdin.fileno(), LINE_BYTES_MAX)

    def has_input(wait_s: float) -> bool:
        """Return whether more was typed within a time."""
        return bool(select.select([sys.stdin.fileno()], [], [], wait_s)[0])
