"""Named deadlines in a heap with lazy removal, so that resetting one is cheap.

The core keeps one ``WakeAt`` armed for the earliest. A late wake-up still fires every timer.
"""

from heapq import heappop, heappush

NEVER = float("inf")
TimerName = tuple[str, int]
"""The kind of a timer and its connection, or 0 for the whole node."""


class Timers:
    """Named deadlines on the clock passed to ``Node.handle``."""

    __slots__ = ("_at", "_count", "_heap", "earliest", "is_changed")

    def __init__(self) -> None:
        self._at: dict[TimerName, float] = {}
        self._heap: list[tuple[float, int, TimerName]] = []
        self._count = 0
        self.earliest = NEVER
        """A lower bound of the next deadline; it may be that of a replaced timer."""
        self.is_changed = False
        """``next_at`` may have changed since it was last called."""

    def set(self, kind: str, at: float, connection: int = 0) -> None:
        """Set a timer, replacing any earlier setting."""
        name = (kind, connection)
        if self._at.get(name) == at:
            return
        self._at[name] = at
        self._count += 1
        heappush(self._heap, (at, self._count, name))
        self.is_changed = True
        self.earliest = min(self.earliest, at)

    def set_if_unset(self, kind: str, at: float, connection: int = 0) -> None:
        """Set a timer unless it is already set."""
        if (kind, connection) not in self._at:
            self.set(kind, at, connection)

    def set_or_cancel(self, kind: str, at: float | None) -> None:
        """Set a timer of the whole node, or cancel it if ``at`` is None."""
        if at is None:
            self.cancel(kind)
        else:
            self.set(kind, at)

    def cancel(self, kind: str, connection: int = 0) -> None:
        """Cancel a timer if it is set."""
        if self._at.pop((kind, connection), None) is not None:
            self.is_changed = True

    def take_due(self, now: float) -> list[TimerName]:
        """Remove and return the names that are due, earliest first."""
        if self.earliest > now:
            return []
        heap = self._heap
        names = []
        while heap and heap[0][0] <= now:
            at, _, name = heappop(heap)
            if self._at.get(name) == at:
                del self._at[name]
                names.append(name)
        self.earliest = heap[0][0] if heap else NEVER
        self.is_changed = True
        return names

    def next_at(self) -> float | None:
        """Return the earliest deadline, None without any."""
        self.is_changed = False
        heap = self._heap
        while heap:
            at, _, name = heap[0]
            if self._at.get(name) == at:
                self.earliest = at
                return at
            heappop(heap)
        self.earliest = NEVER
        return None
