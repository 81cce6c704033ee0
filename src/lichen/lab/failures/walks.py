"""People who walk in a square town, and the times at which two of them are within reach.

Each has a home at a random place. After a rest of random length, a person walks straight to a
random place and back. Meetings are solved from the straight legs, so a rest costs nothing.
"""

from collections.abc import Iterator, Sequence
from itertools import combinations
from math import sqrt
from typing import Final, NamedTuple

from lichen.lab.world.rng import Rng

SPEED_M_PER_S: Final = 1.4
WALKING_SHARE: Final = 0.15
MEAN_DISTANCE: Final = 0.5214
"""The mean distance between two random points of a square of side 1."""


class Leg(NamedTuple):
    """Until ``end``, a person is at ``origin + velocity * time``. Places are complex numbers."""

    end: float
    origin: complex
    velocity: complex


class Meeting(NamedTuple):
    """Two people, by number, are within reach from ``start`` to ``end``."""

    start: float
    end: float
    first: int
    second: int


def draw_walk(rng: Rng, side_m: float, duration_s: float) -> list[Leg]:
    """Return one person's legs, of which the first is a rest at home."""
    home = side_m * complex(rng.random(), rng.random())
    rest_s = 2 * MEAN_DISTANCE * side_m / SPEED_M_PER_S * (1 / WALKING_SHARE - 1)
    legs: list[Leg] = []
    now = 0.0
    while now < duration_s:
        leaves = now + rng.exponential(rest_s)
        route = side_m * complex(rng.random(), rng.random()) - home
        route_s = sqrt(_dot(route, route)) / SPEED_M_PER_S
        now = leaves + 2 * route_s
        velocity = route / route_s
        legs += Leg(leaves, home, 0j), Leg(leaves + route_s, home - velocity * leaves, velocity)
        legs.append(Leg(now, home + velocity * now, -velocity))
    return legs


def meetings(walks: Sequence[list[Leg]], reach_m: float, duration_s: float) -> list[Meeting]:
    """Return all meetings, the earliest first."""
    all_meetings = []
    for first, second in combinations(range(len(walks)), 2):
        spans: dict[float, float] = {}
        for start, end in _spans(walks[first], walks[second], reach_m, duration_s):
            spans[end] = spans.pop(start, start)  # a meeting may go on over several legs
        all_meetings += [Meeting(start, end, first, second) for end, start in spans.items()]
    return sorted(all_meetings)


def _spans(
    first: list[Leg], second: list[Leg], reach_m: float, duration_s: float
) -> Iterator[tuple[float, float]]:
    now = 0.0
    here = 0
    there = 0
    while now < duration_s:
        first_leg = first[here]
        second_leg = second[there]
        start = now
        end = min(first_leg.end, second_leg.end, duration_s)
        now, here, there = end, here + (first_leg.end == end), there + (second_leg.end == end)
        gap = first_leg.origin - second_leg.origin
        velocity = first_leg.velocity - second_leg.velocity
        square = _dot(velocity, velocity)
        nearest_at = -_dot(gap, velocity) / square if square else 0.0
        gap += velocity * nearest_at
        if (slack := reach_m * reach_m - _dot(gap, gap)) > 0:
            if square:
                half_s = sqrt(slack / square)
                start, end = max(start, nearest_at - half_s), min(end, nearest_at + half_s)
            if start < end:
                yield start, end


def _dot(first: complex, second: complex) -> float:
    return first.real * second.real + first.imag * second.imag
