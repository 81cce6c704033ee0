"""How many received messages share a transaction of the log.

Keys are hashes, so each message changes another page of their index, until a commit writes all of
it. A long log therefore needs large commits, and the batches of a sync with a trusted peer wait for
each other. Any other message ends that wait.
"""

import math

from lichen.feed.message import FeedId

TOGETHER_MIN = 2_000
"""Queued messages that share a transaction in a short log.

That is about 30 ms of work, or 100 ms if all signatures are verified. With half as many, a first
sync takes 5 % longer.
"""
TOGETHER_MAX = 8_000
"""Queued messages that share a transaction in a long log: all that a trusted peer can queue."""
LOG_PARTS = 50
"""The log's length divided by this gives ``commit_size``, within the two limits above."""
SYNC_RATE_MIN = 400
"""Messages a second from which a peer counts as syncing."""
RATE_S = 5.0
"""The time constant of the moving average of a peer's messages a second."""
SOURCES_MAX = 256
"""Peers whose rate is known: as many as can be connected."""


def commit_size(last_no: int) -> int:
    """Return how many messages share a transaction in a log of this length."""
    return min(max(last_no // LOG_PARTS, TOGETHER_MIN), TOGETHER_MAX)


class SyncDetector:
    """Tells the batches of a sync from new messages, by the rate of their sender."""

    __slots__ = ("_rates",)

    def __init__(self) -> None:
        self._rates: dict[FeedId, tuple[float, float]] = {}

    def note(self, source: FeedId, count: int, now: float) -> bool:
        """Count a batch, and return whether its sender is syncing."""
        rate, then = self._rates.get(source, (0.0, now))
        rate = rate * math.exp((then - now) / RATE_S) + count / RATE_S
        if len(self._rates) > SOURCES_MAX:
            self._rates.clear()
        self._rates[source] = rate, now
        return rate >= SYNC_RATE_MIN
