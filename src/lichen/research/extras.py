"""The lab's optional libraries, which are detected without importing them.

numba (extra ``lab-fast``) is used if it is installed, and numpy otherwise, with equal results.
"""

import functools
import importlib.util
import os
from collections.abc import Callable
from enum import StrEnum
from typing import Any

NEEDED = ("numpy", "scipy", "matplotlib")
"""The libraries that come with the extra ``lab``. A peer runs without them."""

_THREADS = ("OPENBLAS_NUM_THREADS", "OMP_NUM_THREADS", "MKL_NUM_THREADS")


def missing() -> list[str]:
    """Return the libraries of the lab that are not installed."""
    return [name for name in NEEDED if importlib.util.find_spec(name) is None]


def one_thread_each() -> None:
    """Limit linear algebra to one thread per process. Call it before numpy is imported.

    The matrices are small, so threads cost more than they gain, and each core has its own run. Sums
    also stay independent of the number of cores.
    """
    for name in _THREADS:
        os.environ.setdefault(name, "1")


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

    compiled_function: Callable[..., Any] = numba.njit(cache=False)(function)
    return compiled_function
