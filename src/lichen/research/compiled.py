
import functools
import importlib.util
from collections.abc import Callable
from enum import StrEnum
from typing import Any


class Engine(StrEnum):
    """The library that computes a model. The results are the same."""

    NUMPY = "numpy"
    NUMBA = "numba"


def best_engine() -> Engine:
    """Return the fastest engine that is installed."""
    return Engine.NUMBA if importlib.util.find_spec("numba") else Engine.NUMPY


@functools.cache
def compiled(function: Callable[..., Any]) -> Callable[..., Any]:
    """Compile a function of arrays and numbers with numba."""
    import numba  # noqa: PLC0415 (optional)

    made: Callable[..., Any] = numba.njit(cache=False)(function)
    return made
