"""Spreads a burst of work over turns of the event loop, so that sockets are read in between.

The shell queues the store's results here. A pub can get a thousand at once and sends each to all
its members. In a single turn, that would leave every socket unread for half a minute.
"""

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
        """Jobs have run, and ``_run_some`` is scheduled for the next turn. New jobs wait for it."""

    def add(self, job: Callable[[], None]) -> None:
        """Run a job at once if the queue is idle, and otherwise after the earlier ones."""
        self._jobs.append(job)
        if not self._has_run_in_this_turn:
            self._run_some()

    def run_all(self) -> None:
        """Run every waiting job now, however long it takes. It is for a job that must not wait."""
        while self._jobs:
            self._jobs.popleft()()

    def _run_some(self) -> None:
        """Run at least one job, and more until the time is up. Without jobs, become idle."""
        self._has_run_in_this_turn = bool(self._jobs)
        if not self._jobs:
            return
        self._loop.call_soon(self._run_some)  # first, so that a job that raises stops no other
        ends_at = self._loop.time() + limits.PACED_S_MAX
        while self._jobs:
            self._jobs.popleft()()
            if self._loop.time() >= ends_at:
                return
