"""Spreads a burst of work over turns of the event loop, so that sockets are read in between."""

import asyncio
from collections import deque
from collections.abc import Callable

from lichen.node.runtime import limits


class PacedQueue:
    """Runs jobs in order, and leaves the rest to the next turn after ``PACED_S_MAX``."""

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._jobs: deque[Callable[[], None]] = deque()
        self._has_run_in_this_turn = False

    def add(self, job: Callable[[], None]) -> None:
        """Run a job at once if the queue is idle, and otherwise after the earlier ones."""
        self._jobs.append(job)
        if not self._has_run_in_this_turn:
            self._run_some()

    def run_all(self) -> None:
        """Run every waiting job now."""
        while self._jobs:
            self._jobs.popleft()()

    def _run_some(self) -> None:
        self._has_run_in_this_turn = bool(self._jobs)
        if not self._jobs:
            return
        self._loop.call_soon(self._run_some)  # first, so that a job that raises stops no other
        ends_at = self._loop.time() + limits.PACED_S_MAX
        while self._jobs:
            self._jobs.popleft()()
            if self._loop.time() >= ends_at:
                return
