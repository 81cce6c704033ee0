"""The rate rule of harvester ants: foragers leave as fast as others return with food.

B. Prabhakar, K. Dektar, D. Gordon, PLoS Comput. Biol. 8:e1002670 (2012): in each slot
alpha <- max(alpha - q D + c A - d, floor), D ~ Poisson(alpha), where A came home with food.

With c = q and d = 0 a rate is a multiple of q until it first falls to the floor, and then the floor
plus a multiple of q. So few rates are possible that their mean can be computed exactly.
"""

import numpy as np
from scipy import special

from lichen.research.rng import ArrayRng, Floats, Ints

RATE_MAX = 3.0
"""Six times the largest mean in use; higher rates do not affect the first six digits."""


def rates(returns: Ints, gain: float, cost: float, floor: float, rng: ArrayRng) -> Floats:
    """Return the rate alpha, slot by slot and run by run; ``returns`` is A in the same shape."""
    alpha = np.zeros(returns.shape[1])
    left = np.zeros(returns.shape[1], dtype=np.int64)
    history = np.empty(returns.shape)
    for slot, came in enumerate(returns):
        alpha = np.maximum(alpha - cost * left + gain * came, floor)
        left = rng.poisson(alpha)
        history[slot] = alpha
    return history


def expected_rates(means: Floats, cost: float, floor: float) -> Floats:
    """Return the expected value of alpha in each slot, for gain = cost.

    ``means`` are the returns per slot. Requires floor < cost.
    """
    steps = np.arange(round(RATE_MAX / cost) + 1)
    values = np.concatenate([cost * steps, floor + cost * steps])
    weights = np.zeros(len(values))
    weights[0] = 1.0
    moves = {mean: _moves(float(mean), values, len(steps)) for mean in np.unique(means)}
    expected = np.empty(len(means))
    for slot, mean in enumerate(means):
        weights = weights @ moves[mean]
        expected[slot] = weights @ values
    return expected


def _moves(mean: float, values: Floats, levels: int) -> Floats:
    """Return the transition matrix of the rates: A - D steps up, or down to the floor."""
    most = levels - 1
    came = _poisson(mean, levels)
    transitions = np.zeros((2 * levels, 2 * levels))
    for row, value in enumerate(values):
        half, level = divmod(row, levels)
        # Index p of ``changes`` means p - most steps.
        changes = np.convolve(_poisson(float(value), levels)[::-1], came)
        targets = level + np.arange(len(changes)) - most
        least = 0 if half else 1
        fits = (targets >= least) & (targets <= most)
        transitions[row, half * levels + targets[fits]] = changes[fits]
        transitions[row, levels] += changes[targets < least].sum()
        transitions[row, half * levels + most] += 1 - transitions[row].sum()
    return transitions


def _poisson(mean: float, count: int) -> Floats:
    numbers = np.arange(count)
    return np.asarray(np.exp(special.xlogy(numbers, mean) - mean - special.gammaln(numbers + 1)))
