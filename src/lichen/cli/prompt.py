"""A prompt for secrets that may be pasted as several lines.

``getpass`` reads one line and turns the echo on again. The other lines would be lost, or be shown
and reach the shell.
"""

import os
import select
import signal
import sys
import termios
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import click

PASTE_S = 0.1
"""Lines that follow each other within this time were pasted together."""
LINE_BYTES_MAX = 4096
"""The longest line that a terminal accepts."""


@contextmanager
def hidden_input() -> Iterator[Callable[[str], str]]:
    """Turn off the terminal's echo, and yield a function that asks for a line or a pasted text."""
    terminal = sys.stdin.fileno()
    before, hidden = termios.tcgetattr(terminal), termios.tcgetattr(terminal)
    hidden[3] &= ~termios.ECHO

    def ask(prompt: str) -> str:
        click.echo(f"{prompt} ", nl=False, err=True)
        typed = line = os.read(terminal, LINE_BYTES_MAX)
        while line and select.select([terminal], [], [], PASTE_S)[0]:
            line = os.read(terminal, LINE_BYTES_MAX)
            typed += line
        click.echo(err=True)
        return typed.decode(errors="replace")

    # The event loop's handler would leave the prompt waiting after Ctrl-C.
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        termios.tcsetattr(terminal, termios.TCSADRAIN, hidden)
        yield ask
    finally:
        termios.tcsetattr(terminal, termios.TCSAFLUSH, before)  # discards what was not read
        signal.signal(signal.SIGINT, handler)
