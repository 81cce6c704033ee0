"""Lets the small stores of a process fold their large backlogs one at a time.

Together they would be no faster. Each would hold its rows in memory meanwhile, and commit a few at
a time, which writes the same pages again and again.
"""

import threading
from collections.abc import Hashable

BACKLOG_MIN = 3_000
"""A smaller backlog is folded at once, as is whatever a page waits for."""
TURN_S = 4.0
"""The longest turn. Then the next store goes on, even if the holder is stuck."""
POLL_S = 0.2
WATCHED_S = 10.0
"""How long a store goes first after a person has waited for it. Their page asks again sooner."""


class BacklogTurns:
    """A queue of stores, whose head has the turn to fold its backlog. Thread-safe.

    Stores that a person waits for go first.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._queue: dict[Hashable, bool] = {}
        """For each store in the queue, in the order of joining: whether a person waits for it."""
        self._holder: Hashable | None = None
        self._ends_at = 0.0

    def take(self, who: Hashable, now: float, *, is_watched: bool = False) -> bool:
        """Join the queue, and return whether it is the caller's turn."""
        with self._lock:
            if now >= self._ends_at:
                self._remove(self._holder)
            self._queue[who] = is_watched
            head = max(self._queue, key=self._queue.__getitem__)
            if head != self._holder:
                self._holder = head
                self._ends_at = now + TURN_S
            return head == who

    def leave(self, who: Hashable) -> None:
        """Leave the queue, if the caller is in it."""
        with self._lock:
            self._remove(who)

    def _remove(self, who: Hashable) -> None:
        self._queue.pop(who, None)
        if who == self._holder:
            self._holder = None


TURNS = BacklogTurns()
