"""The choice among the backups of one identity.

Clocks can be wrong, and an old copy of the data can make a new backup. So the backup with most of
the own feed is the best, and the date decides only between equals.
"""

import math
from collections.abc import Sequence
from pathlib import Path

import msgspec


class Candidate(msgspec.Struct, frozen=True):
    """A backup. ``own_sequence`` is None if it was not or cannot be read."""

    path: Path
    created_ms: float
    own_sequence: int | None = None


def rank(candidates: Sequence[Candidate]) -> list[Candidate]:
    """Return the backups with the one to restore first.

    An unreadable one that is newer than all readable ones is probably the best. It comes first, so
    that its restore reports the fault and the owner decides.
    """
    readable = [each for each in candidates if each.own_sequence is not None]
    newest_ms = max((each.created_ms for each in readable), default=-math.inf)

    def merit(each: Candidate) -> tuple[float, float]:
        unknown = math.inf if each.created_ms > newest_ms else -1
        return unknown if each.own_sequence is None else each.own_sequence, each.created_ms

    return sorted(candidates, key=merit, reverse=True)
