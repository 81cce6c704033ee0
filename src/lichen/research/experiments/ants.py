"""Harvester ants beside TCP, as rules for sending packets through one link.

Each rule is tried twice: alone on a link that narrows for a while, and in a crowd on a steady link.
The colony of ``arrays/bottleneck.py`` is our own extension of the published rule. It does not react
to losses, so the first trial alone would flatter it.
"""

import numpy as np

from lichen.research.arrays.bottleneck import STEP_S, CongestionControl, Rule, carry
from lichen.research.experiments.experiment import ResultRow, Values
from lichen.research.rng import ArrayRng, Floats

RULES = {"ants": Rule.COLONY, "TCP": Rule.WINDOW}
PHASES = (1.0, 0.25, 1.0)
"""The share of its capacity that the link has for the single sender."""
PHASE_S = 10
SAMPLE_S = 0.2
"""The time between two points of a curve."""
DIGITS = 4
"""The last digits of a sum may differ between machines."""


def run(seed: int, values: Values) -> list[ResultRow]:
    """Send by both rules."""
    return [
        {"rule": name, **_measure(CongestionControl(rule), values, ArrayRng(seed, "ants", name))}
        for name, rule in RULES.items()
    ]


def _measure(control: CongestionControl, values: Values, rng: ArrayRng) -> ResultRow:
    capacity = float(values["capacity"])
    buffer = float(values["buffer"])
    changing = capacity * np.repeat(PHASES, round(PHASE_S / STEP_S))
    steady = np.full(len(changing), capacity)
    alone = carry(control, changing, buffer, np.zeros(1), rng)
    crowd = carry(control, steady, buffer, np.zeros(int(values["senders"])), rng)
    rates = alone.served[:, 0] / STEP_S
    return {
        "utilisation": round(float(rates.sum() / changing.sum()), DIGITS),
        "queue": round(float(alone.waiting.mean()), DIGITS),
        "lost_alone": round(alone.lost / alone.sent, DIGITS),
        "lost_in_crowd": round(crowd.lost / crowd.sent, DIGITS),
        "rate_curve": _curve(rates),
        "queue_curve": _curve(alone.waiting),
    }


def _curve(steps: Floats) -> list[int]:
    return [round(mean) for mean in steps.reshape(-1, round(SAMPLE_S / STEP_S)).mean(axis=1)]
