"""Estimates the progress of a sync or of the signature audit: its rate, and the time left.

``Service`` has one ``RateMeter`` for each, and pages, ``status`` and the terminal show the result.
In a sync, the remaining messages are those of wanted feeds that connected peers claim to have.
"""

import time
from collections.abc import Callable

import msgspec

SAMPLES_MAX = 20
"""The rate is that between the oldest of this many samples and now."""
SAMPLE_S = 0.5
"""The shortest time between two samples, however often the meter is asked."""
PAUSE_S_MAX = 10.0
"""After this long without a sample the earlier ones are dropped: they are of other work."""
RATE_S_MIN = 1.0
"""A rate is reported only once it was measured for this long."""
BEHIND_MIN = 50
"""Fewer messages than this arrive before anybody could read a progress report."""


class Backlog(msgspec.Struct, frozen=True):
    """How many messages are done (``have``), and how many remain (``behind``)."""

    have: int
    behind: int
    rate: float
    """Messages a second; 0.0 if it is not known yet."""
    left_s: float | None
    """Seconds left at that rate, if it is known."""


class RateMeter:
    """Measures how fast a count of messages grows. Thread-safe."""

    __slots__ = ("_clock_s", "_samples")

    def __init__(self, clock_s: Callable[[], float] = time.monotonic) -> None:
        self._clock_s = clock_s
        self._samples: tuple[tuple[float, int], ...] = ()
        """Times with their counts, oldest first. It is replaced as a whole, so needs no lock."""

    def sample(self, have: int) -> float:
        """Note the count, and return the recent rate; 0.0 if it is not known yet."""
        now = self._clock_s()
        samples = self._samples
        if samples and now - samples[-1][0] >= PAUSE_S_MAX:
            samples = ()
        if not samples or now - samples[-1][0] >= SAMPLE_S:
            samples = self._samples = (*samples, (now, have))[-SAMPLES_MAX:]
        first_at, first_count = samples[0]
        return (have - first_count) / (now - first_at) if now - first_at >= RATE_S_MIN else 0.0

    def measure(self, have: int, behind: int) -> Backlog | None:
        """Return the backlog; None if it is negligible, and the next one then gets a new rate."""
        if behind < BEHIND_MIN:
            self._samples = ()
            return None
        rate = self.sample(have)
        return Backlog(have, behind, rate, behind / rate if rate > 0 else None)
