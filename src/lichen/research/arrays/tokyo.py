"""The towns and the coast around Tokyo, in kilometres east and north of its centre.

``data/README.md`` credits the sources.
"""

import csv
import functools
from importlib import resources

import msgspec
import numpy as np
from matplotlib.path import Path

from lichen.research.rng import Flags, Floats

CENTRE = (139.7, 35.7)
KM_PER_DEGREE = (90.3, 111.0)
"""Of longitude and latitude, at the centre."""


class Region(msgspec.Struct, frozen=True):
    """Named towns, and the outline of the land."""

    names: list[str]
    towns: Floats
    coast: Floats

    def is_land(self, places: Floats) -> Flags:
        """Return which places lie inside the coast."""
        return np.asarray(Path(self.coast).contains_points(places))


@functools.cache
def tokyo() -> Region:
    """Return the region. Its first town is Tokyo."""
    towns = _read("towns.csv")
    return Region([town["name"] for town in towns], _places(towns), _places(_read("coast.csv")))


def _read(name: str) -> list[dict[str, str]]:
    file = resources.files("lichen.research.arrays") / "data" / name
    return list(csv.DictReader(file.read_text("utf-8").splitlines()))


def _places(rows: list[dict[str, str]]) -> Floats:
    degrees = np.array([(float(row["longitude"]), float(row["latitude"])) for row in rows])
    return np.asarray((degrees - CENTRE) * KM_PER_DEGREE)
