"""Computes tables in parallel, one per process and all from the same seed."""

from collections.abc import Iterator, Sequence
from functools import partial

from lichen.research.parallel import perform_here
from lichen.research.reproduce.catalogue import load
from lichen.research.reproduce.table import Effort, Row

_SLOW = (
    "gossip/demers-3",
    "slime/tero",
    "slime/tero-flow",
    "ants/fairness",
    "beeps/feedback",
    "small_world/watts-strogatz",
)
"""The slow tables. They begin first, so that no core waits for them at the end."""


def _compute(effort: Effort, name: str) -> list[Row]:
    return load(name).rows(effort)


def reproduce(
    names: Sequence[str], effort: Effort, workers: int
) -> Iterator[tuple[str, list[Row]]]:
    """Yield tables as they are done."""
    order = [name for name in _SLOW if name in names]
    order += [name for name in names if name not in _SLOW]
    for number, rows in perform_here(partial(_compute, effort), order, min(workers, len(order))):
        yield order[number], rows
