"""A scenario whose figures must stay within bounds. ``make bench-network`` runs them all."""

from collections.abc import Callable, Sequence

import msgspec


class Figure(msgspec.Struct, frozen=True):
    """A measured value with its bounds and, in ``rivals``, the value of each baseline."""

    name: str
    unit: str
    ours: float
    at_most: float | None = None
    at_least: float | None = None
    """A figure without any bound is only shown."""
    rivals: dict[str, float] = {}

    @property
    def passes(self) -> bool:
        """Whether the deployed core is within the bounds."""
        is_low_enough = self.at_most is None or self.ours <= self.at_most
        return is_low_enough and (self.at_least is None or self.ours >= self.at_least)


class Gate(msgspec.Struct, frozen=True):
    """A named scenario."""

    name: str
    measure: Callable[[int, int], Sequence[Figure]]
    """Takes a seed and a size. Every run returns figures of the same names, in the same order."""
    size: int
    """The size for which the bounds are stated: peers, feeds or messages."""
