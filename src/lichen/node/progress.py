"""Estimates the progress of catching up: messages stored, messages missing, and the rate.

Missing messages are those of wanted feeds that connected peers claim to have.
"""

import time
from collections import deque
from collections.abc import Callable

import msgspec

SAMPLES_MAX = 20
SAMPLE_S = 0.5
RATE_S_MIN = 1.0
"""A rate is reported only once it was measured for this long."""
BEHIND_MIN = 50
"""Fewer messages than this arrive before anybody could read a progress report."""


class Backlog(msgspec.Struct, frozen=True):
    """``rate``: messages per second; ``left_s``: seconds left at that rate, None if unknown."""

    have: int
    behind: int
    rate: float
    left_s: float | None


class RateMeter:
    """Measures how fast the log grows, sampling it whenever it is called."""

    __slots__ = ("_clock_s", "_samples")

    def __init__(self, clock_s: Callable[[], float] = time.monotonic) -> None:
        self._clock_s = clock_s
        self._samples: deque[tuple[float, int]] = deque(maxlen=SAMPLES_MAX)

    def measure(self, have: int, behind: int) -> Backlog | None:
        """Return the backlog, or None if it is negligible."""
        if behind < BEHIND_MIN:
            self._samples.clear()
            return None
        now = self._clock_s()
        if not self._samples or now - self._samples[-1][0] >= SAMPLE_S:
            self._samples.append((now, have))
        since, had = self._samples[0]
        rate = (have - had) / (now - since) if now - since >= RATE_S_MIN else 0.0
        return Backlog(have, behind, rate, behind / rate if rate > 0 else None)
