"""The choice among the backups of one identity.

Clocks can be wrong, and an old copy of the data can make a new backup. So the backup with most of
the own feed is the best, and the date decides only between equals. A date in the future shows that
the clock of that backup or of this computer is wrong. Then the number of all messages comes first.
"""

import math
import time
from collections.abc import Sequence
from pathlib import Path

import msgspec

CLOCK_ERROR_S_MAX = 3600
"""How far a backup's date may be ahead of this computer's clock before either counts as wrong."""


class Candidate(msgspec.Struct, frozen=True):
    """A backup to choose from. ``own_sequence`` is None if the backup was not or cannot be read."""

    path: Path
    created_ms: float
    own_sequence: int | None = None
    messages: int = 0


def is_in_future(time_s: float, now_s: float) -> bool:
    """Return whether the date of a backup shows that a clock is or was wrong."""
    return time_s > now_s + CLOCK_ERROR_S_MAX


def rank(candidates: Sequence[Candidate]) -> list[Candidate]:
    """Return the backups with the one to restore first.

    An unreadable one that is newer than all readable ones is probably the best. It comes first, so
    that its restore reports the fault and the owner decides.
    """
    readable = [backup for backup in candidates if backup.own_sequence is not None]
    now_s = time.time()
    future = [backup for backup in readable if is_in_future(backup.created_ms / 1000, now_s)]
    believable = [backup for backup in readable if backup not in future] or readable
    newest_ms = max((backup.created_ms for backup in believable), default=-math.inf)

    def merit(backup: Candidate) -> tuple[float, int, bool, float]:
        unknown = math.inf if backup.created_ms > newest_ms else -1
        own = unknown if backup.own_sequence is None else backup.own_sequence
        return own, backup.messages if future else 0, backup not in future, backup.created_ms

    return sorted(candidates, key=merit, reverse=True)
