"""A gate is a scenario whose figures must stay within bounds. ``make bench-network`` runs all."""

from collections.abc import Callable, Sequence

import msgspec


class Figure(msgspec.Struct, frozen=True):
    """One number of one run, its bound, and the same number of each rival."""

    name: str
    unit: str
    ours: float
    at_most: float | None = None
    at_least: float | None = None
    """A figure without any bound is only shown."""
    rivals: dict[str, float] = {}

    @property
    def passes(self) -> bool:
        """Tell whether the deployed core is within the bounds."""
        is_low_enough = self.at_most is None or self.ours <= self.at_most
        return is_low_enough and (self.at_least is None or self.ours >= self.at_least)


class Gate(msgspec.Struct, frozen=True):
    """A scenario under a short name."""

    name: str
    measure: Callable[[int, int], Sequence[Figure]]
    """Takes a seed and a size. Every run returns figures of the same names, in the same order."""
    size: int
    """The size for which the bounds are stated: peers, feeds or messages."""
