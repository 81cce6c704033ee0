"""The distinct values of an array of integers."""

import numpy as np

from lichen.research.rng import Ints


def distinct(values: Ints) -> Ints:
    """Return each value once, in ascending order.

    ``np.unique`` does the same, but recent versions hash, which is many times slower than sorting.
    """
    ordered = np.sort(values)
    is_first = np.ones(len(ordered), dtype=np.bool_)
    is_first[1:] = ordered[1:] != ordered[:-1]
    return ordered[is_first]
