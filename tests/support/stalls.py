"""Stalls of the event loop that take no real time."""

import asyncio
import time
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from lichen.rooms import server

LONG_S = 1000.0
"""Longer than any timeout for a peer."""


class Stalls:
    """Moves the clock of every event loop forward, as a long turn does."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self._skipped_s = 0.0
        monkeypatch.setattr(asyncio.BaseEventLoop, "time", lambda _loop: self._now())
        monkeypatch.setattr(server, "monotonic", self._now)

    def _now(self) -> float:
        return time.monotonic() + self._skipped_s

    def stall(self, seconds: float = LONG_S) -> None:
        """Let the current turn take so much longer."""
        self._skipped_s += seconds

    @contextmanager
    def in_every_turn(self, seconds: float = LONG_S) -> Iterator[None]:
        """Let every turn of the running loop take so long, as on an overloaded server."""
        loop = asyncio.get_running_loop()

        def stall_again() -> None:
            nonlocal next_stall
            self.stall(seconds)
            next_stall = loop.call_soon(stall_again)

        next_stall = loop.call_soon(stall_again)
        try:
            yield
        finally:
            next_stall.cancel()
