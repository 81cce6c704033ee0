"""Latency models. A delay is drawn once for each direction of each connection.

``Steady`` is constant, ``Uniform`` draws from a range, ``Square`` uses distances on a map, and
``Lognormal`` has the heavy tail measured on the internet.
"""

from typing import Protocol

from lichen.lab.world.rng import Rng


class Latency(Protocol):
    """A model of delay."""

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return the delay from one peer to another, by their numbers."""
        ...


class Steady:
    """A constant delay."""

    __slots__ = ("_delay_s",)

    def __init__(self, delay_s: float) -> None:
        self._delay_s = delay_s

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return the delay."""
        return self._delay_s


class Uniform:
    """A uniformly distributed delay."""

    __slots__ = ("_high_s", "_low_s")

    def __init__(self, low_s: float, high_s: float) -> None:
        self._low_s = low_s
        self._high_s = high_s

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return a delay."""
        return rng.within(self._low_s, self._high_s)


class Lognormal:
    """A lognormal delay, which has a long tail."""

    __slots__ = ("_median_s",)

    def __init__(self, median_s: float = 0.08) -> None:
        self._median_s = median_s

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return a delay."""
        return rng.lognormal(self._median_s)


class Square:
    """A delay that grows with the distance between random points on a square."""

    __slots__ = ("_near_s", "_places", "_seed", "_side_s")

    def __init__(self, seed: int, near_s: float = 0.005, side_s: float = 0.1) -> None:
        self._seed = seed
        self._near_s = near_s
        self._side_s = side_s
        self._places: dict[int, tuple[float, float]] = {}

    def place(self, peer: int) -> tuple[float, float]:
        """Return a peer's position, as fractions of the side."""
        found = self._places.get(peer)
        if found is None:
            rng = Rng(self._seed, "place", peer)
            found = self._places[peer] = (rng.random(), rng.random())
        return found

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return the delay over the distance between them."""
        (x, y), (u, v) = self.place(sender), self.place(receiver)
        return self._near_s + self._side_s * _root((x - u) * (x - u) + (y - v) * (y - v))


def _root(square: float) -> float:
    """Return a square root from basic arithmetic, so that it is the same on every machine."""
    if square <= 0.0:
        return 0.0
    root = 1.0
    for _ in range(40):
        root = (root + square / root) / 2
    return root
