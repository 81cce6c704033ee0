"""Counts the checks of a run: a checker that never had anything to check proves nothing."""

from collections import Counter
from collections.abc import Iterable


class InvariantError(Exception):
    """An invariant was violated. ``check`` names the checker that found it."""

    def __init__(self, check: str, message: str) -> None:
        super().__init__(f"{check}: {message}")
        self.check = check


class Tally:
    """How often each check has run."""

    __slots__ = ("counts",)

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()

    def hold(self, check: str, claim: bool, message: str) -> None:
        """Count a check, and raise ``InvariantError`` unless the claim holds."""
        self.counts[check] += 1
        if not claim:
            raise InvariantError(check, message)

    def add(self, other: "Tally") -> None:
        """Add the counts of another run."""
        self.counts.update(other.counts)

    def idle(self, checks: Iterable[str]) -> list[str]:
        """Return the checks that have never run."""
        return [check for check in checks if not self.counts[check]]

    def fault(self, checks: Iterable[str]) -> str | None:
        """Return a sentence that lists the checks that never ran, or None."""
        idle = self.idle(checks)
        if not idle:
            return None
        return f"These checkers never had anything to check, so the run proves nothing: {idle}."
