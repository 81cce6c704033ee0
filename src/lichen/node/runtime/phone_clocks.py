"""The times that signed-in phones have told this computer, which keeps them for all its peers.

A phone is a second clock for a computer that meets no other. The readings stay in memory.
"""

import asyncio
import time
from math import inf
from typing import NamedTuple

from lichen.system.clocks import since_boot_s
from lichen.words.words import DAY_S

PHONES_MAX = 1000  # whose readings are kept: several for each member of the largest host
NEWS_S_MIN = 60.0  # by which a reading must be later to wake the peers: each page sends several
DIFFERENCE_S_MAX = 600.0  # between two clocks that agree: more than a slow request takes
COMPARED_S_MAX = DAY_S  # the age of the oldest reading that is compared: a phone can be corrected


class _Reading(NamedTuple):
    """A phone's Unix time, and this computer's two clocks when it arrived."""

    told_s: float
    received_s: float
    since_boot_s: float


class PhoneClocks:
    """The last reading of each phone. Use it in the event loop."""

    __slots__ = ("_announced_s", "_news", "_readings")

    def __init__(self) -> None:
        self._readings: dict[str, _Reading] = {}
        self._announced_s = -inf
        self._news = asyncio.Event()

    def record(self, phone: str, told_s: float) -> None:
        """Replace the reading of a phone."""
        reading = _Reading(told_s, time.time(), since_boot_s())
        self._readings.pop(phone, None)
        self._readings[phone] = reading
        if len(self._readings) > PHONES_MAX:
            del self._readings[next(iter(self._readings))]
        self._announced_s = min(self._announced_s, reading.received_s)  # the clock may be set back
        if _reached_s(reading) >= self._announced_s + NEWS_S_MIN:
            self._announced_s = _reached_s(reading)
            self._news.set()
            self._news = asyncio.Event()

    def readings(self) -> list[float]:
        """Return each phone's last Unix time; at most this computer's when it arrived."""
        return [*map(_reached_s, self._readings.values())]

    def news(self) -> asyncio.Event:
        """Return an event that is set when a phone next tells a clearly later time."""
        return self._news

    def estimates(self) -> list[float]:
        """Return the Unix time that each recent phone should show now. It confirms nothing."""
        running_s = since_boot_s()
        return [
            each.told_s + age_s
            for each in self._readings.values()
            if (age_s := running_s - each.since_boot_s) < COMPARED_S_MAX
        ]

    def disagree(self) -> bool:
        """Return whether at least half of the recent phones differ from this computer's clock."""
        now_s = time.time()
        estimates = self.estimates()
        count = sum(abs(each - now_s) > DIFFERENCE_S_MAX for each in estimates)
        return count > 0 and 2 * count >= len(estimates)


def _reached_s(reading: _Reading) -> float:
    return min(reading.told_s, reading.received_s)
