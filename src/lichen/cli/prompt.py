"""Prompts for a yes, and for secrets that may be pasted as several lines.

``getpass`` reads one line and turns the echo on again. The other lines would be lost, or be shown
and reach the shell.
"""

import signal
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import click

from lichen.cli.words import _
from lichen.system.terminal import has_input, read_line, without_echo

PASTE_S = 0.1
"""Lines that follow each other within this time were pasted together."""


@contextmanager
def hidden_input() -> Iterator[Callable[[str], str]]:
    """Turn off the terminal's echo, and yield a function that asks for a line or a pasted text."""

    def ask(prompt: str) -> str:
        click.echo(f"{prompt} ", nl=False, err=True)
        typed = line = read_line()
        while line and has_input(PASTE_S):
            line = read_line()
            typed += line
        click.echo(err=True)
        return typed.decode(errors="replace")

    with _interruptible(), without_echo():
        yield ask


def is_agreed(question: str) -> bool:
    """Ask a question, and return whether the answer is yes."""
    yes = _("yes").casefold()
    return read_answer(question).casefold() in {"y", "yes", yes[0], yes}


def read_answer(question: str) -> str:
    """Ask a question, and return the line that is typed."""
    click.echo(f"{question} ", nl=False, err=True)
    with _interruptible():
        return sys.stdin.readline().strip()


@contextmanager
def _interruptible() -> Iterator[None]:
    # The event loop's handler would leave the prompt waiting after Ctrl-C.
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, handler)
