"""The times that signed-in phones have told this computer, which keeps them for all its peers.

A question closes after its deadline, and a wrong clock must not close it early. A host and its
members share one clock, so they cannot confirm a deadline for each other. A phone is a second clock
for a computer that meets no other: pages send its time, and the web app records it here.

``readings`` are times that both clocks have reached, and serve to confirm a deadline. ``estimates``
serve to notice that this computer's clock is wrong. The readings stay in memory.
"""

import asyncio
import time
from math import inf
from typing import NamedTuple

from lichen.system.clocks import since_boot_s
from lichen.words.words import DAY_S

PHONES_MAX = 1000
"""How many phones' readings are kept: several for each member of the largest host."""
NEWS_S_MIN = 60.0
"""How much later a reading must be to wake the peers again, since each page sends several."""
DIFFERENCE_S_MAX = 600.0
"""The largest difference between two clocks that agree. It is more than a slow request takes."""
COMPARED_S_MAX = DAY_S
"""Older readings are not compared with this computer's clock: a phone can be corrected."""


class _Reading(NamedTuple):
    """A phone's Unix time, and this computer's two clocks when it arrived."""

    told_s: float
    """The phone's Unix time."""
    received_s: float
    """This computer's Unix time."""
    since_boot_s: float
    """This computer's time since its start, which setting its clock does not change."""


class PhoneClocks:
    """The last reading of each phone. Use it in the event loop."""

    __slots__ = ("_announced_s", "_news", "_readings")

    def __init__(self) -> None:
        self._readings: dict[str, _Reading] = {}
        self._announced_s = -inf
        """The reached time for which ``news`` was last set."""
        self._news = asyncio.Event()

    def record(self, phone: str, told_s: float) -> None:
        """Replace the reading of a phone, given by its device id, with the Unix time ``told_s``."""
        reading = _Reading(told_s, time.time(), since_boot_s())
        # Removing it first moves the phone to the end, so that the longest silent one is dropped.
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
            reading.told_s + age_s
            for reading in self._readings.values()
            if (age_s := running_s - reading.since_boot_s) < COMPARED_S_MAX
        ]

    def disagree(self) -> bool:
        """Return whether at least half of the recent phones differ from this computer's clock."""
        now_s = time.time()
        estimates = self.estimates()
        differing_count = sum(abs(estimate - now_s) > DIFFERENCE_S_MAX for estimate in estimates)
        return differing_count > 0 and 2 * differing_count >= len(estimates)


def _reached_s(reading: _Reading) -> float:
    """Return the time that both clocks had reached, so that a fast one alone confirms nothing."""
    return min(reading.told_s, reading.received_s)
