"""A command on a pseudo-terminal, at which a test reads and types."""

import os
import re
import select
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


class Terminal:
    """A command on a terminal. ``screen`` is all that it has shown."""

    def __init__(self, keyboard: int, process: subprocess.Popen[bytes]) -> None:
        self.keyboard = keyboard
        self.process = process
        self.screen = ""

    def wait_for(self, pattern: str) -> str:
        start = len(self.screen)
        while not (match := re.search(pattern, self.screen[start:])):
            assert select.select([self.keyboard], [], [], 60)[0], self.screen
            self.screen += os.read(self.keyboard, 4096).decode(errors="replace")
        return match[0]

    def type(self, text: str) -> None:
        os.write(self.keyboard, text.encode() + b"\n")


@contextmanager
def on_terminal(home: Path, *arguments: str) -> Iterator[Terminal]:
    import termios  # noqa: PLC0415 (not on every system)

    keyboard, device = os.openpty()
    command = [sys.executable, "-m", "lichen", "--home", str(home), *arguments]
    with subprocess.Popen(command, stdin=device, stdout=device, stderr=device) as process:
        try:
            yield Terminal(keyboard, process)
            process.wait(60)
            assert termios.tcgetattr(device)[3] & termios.ECHO
            assert not select.select([device], [], [], 0)[0], "input is left for the shell"
        finally:
            process.kill()
            os.close(keyboard)
            os.close(device)
