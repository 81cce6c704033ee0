"""A slime mould joins the towns around Tokyo.

This illustrates A. Tero and others, Science 327:439 (2010), and does not reproduce it: the towns
are not the paper's, and there are no mountains. Lengths and journeys are relative to the minimum
spanning tree of the towns.
"""

import functools

from lichen.research.arrays.growth import Growth, spread
from lichen.research.arrays.tokyo import tokyo
from lichen.research.experiments.experiment import ResultRow, Values
from lichen.research.rng import ArrayRng

DIGITS = 4
"""The last digits of a sum may differ between machines."""


@functools.lru_cache(maxsize=1)
def grown(seed: int, points: int, flow: float) -> Growth:
    """Return the history of a run. Its picture needs it, but it is too large for the results."""
    return spread(tokyo(), points, flow, ArrayRng(seed, "slime"))


def run(seed: int, values: Values) -> list[ResultRow]:
    """Grow one mould. The ratios are None if it does not join all towns."""
    growth = grown(seed, int(values["points"]), float(values["flow"]))
    mould = growth.mould
    row: ResultRow = {
        "towns": len(growth.mesh.cities),
        "is_connected": mould.is_connected,
        "grown_km": round(growth.mesh.lengths[growth.tubes[-1] > 0].sum()),
        "kept_km": round(growth.mesh.lengths[growth.is_kept].sum()),
    }
    ratios = {
        "length_ratio": mould.cost,
        "journey_ratio": mould.distance,
        "fault_tolerance": mould.fault_tolerance,
    }
    for name, ratio in ratios.items():
        row[name] = round(ratio, DIGITS) if mould.is_connected else None
    return [row]
