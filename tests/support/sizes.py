"""Large tests have two sizes: one for ``make test``, one for ``make campaign-full``."""

import os
from collections.abc import Sequence
from itertools import product
from typing import TypeVar

Size = TypeVar("Size")
IS_FULL = os.environ.get("LICHEN_FULL_SIZE") == "1"


def sized(small: Size, full: Size) -> Size:
    """Return the size for this run."""
    return full if IS_FULL else small


def crossed(*axes: Sequence[object]) -> list[tuple[object, ...]]:
    """Return every combination at the full size; else the fewest in which each value occurs."""
    few = [tuple(axis[at % len(axis)] for axis in axes) for at in range(max(map(len, axes)))]
    return sized(few, list(product(*axes)))
