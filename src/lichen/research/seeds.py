"""Parses lists of seeds such as ``7``, ``1-20`` and ``1,2,5-9``."""

from lichen.research.experiments.experiment import ParameterError

RUNS_MAX = 100_000
"""More runs would take days, and are probably a typing error."""


def parse_seeds(text: str) -> list[int]:
    """Read seeds such as ``7``, ``1-20`` or ``1,2,5-9``. Raises ``ParameterError``."""
    seeds: list[int] = []
    for part in text.split(","):
        first, _dash, last = part.partition("-")
        if not first.isdecimal() or (_dash and not last.isdecimal()):
            raise ParameterError(f"seeds are whole numbers such as 7, 1-20 or 1,2,5-9, not {text}")
        end = int(last) if _dash else int(first)
        if not 0 <= end - int(first) < RUNS_MAX:
            raise ParameterError(f"{part} is not a range of at most {RUNS_MAX} seeds")
        seeds += range(int(first), end + 1)
    return list(dict.fromkeys(seeds))
