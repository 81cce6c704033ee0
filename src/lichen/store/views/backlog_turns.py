"""Lets the small stores of a process fold their large backlogs one at a time.

Together they would be no faster. Each would hold its rows in memory meanwhile, and commit a few at
a time, which writes the same pages again and again.
"""

import threading
from collections.abc import Hashable

BACKLOG_MIN = 3_000
"""A smaller backlog is folded at once, as is whatever a page waits for."""
TURN_S = 4.0
"""After this time the next one goes on, even if the holder is stuck."""
POLL_S = 0.2


class BacklogTurns:
    """A queue whose head has the turn. Thread-safe."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._queue: list[Hashable] = []
        self._ends_at: float | None = None

    def take(self, who: Hashable, now: float) -> bool:
        """Join the queue, and return whether it is the caller's turn."""
        with self._lock:
            if self._ends_at is not None and now >= self._ends_at:
                del self._queue[0]
                self._ends_at = None
            if who not in self._queue:
                self._queue.append(who)
            if self._ends_at is None:
                self._ends_at = now + TURN_S
            return self._queue[0] == who

    def leave(self, who: Hashable) -> None:
        """Leave the queue, if the caller is in it."""
        with self._lock:
            if who in self._queue:
                if self._queue[0] == who:
                    self._ends_at = None
                self._queue.remove(who)


TURNS = BacklogTurns()
