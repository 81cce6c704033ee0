"""Large tests have two sizes: one for ``make test``, one for ``make campaign-full``.

The small size takes a slice of long lists of cases: the first, or that numbered ``LICHEN_SLICE``.
``make test-systems`` sets it to ``commit``, so that all cases run over a number of commits.
"""

import os
import subprocess
from collections.abc import Sequence
from itertools import product
from pathlib import Path

IS_FULL = os.environ.get("LICHEN_FULL_SIZE") == "1"
SLICES = 8 * 3 * 11
"""A multiple of each number of parts into which a list is cut."""


def slice_of_commit(project: Path) -> int:
    """Return the slice for the commit that is checked out; the first without ``.git`` or git."""
    command = ("git", f"--git-dir={project / '.git'}", "rev-parse", "HEAD")
    try:
        return int(subprocess.run(command, capture_output=True, check=True).stdout, 16) % SLICES
    except OSError, subprocess.CalledProcessError:
        return 0


_CHOSEN = os.environ.get("LICHEN_SLICE") or "0"
SLICE = slice_of_commit(Path(__file__).parents[2]) if _CHOSEN == "commit" else int(_CHOSEN)
os.environ["LICHEN_SLICE"] = str(SLICE)  # all workers must collect the same tests


def sized[Size](small: Size, full: Size) -> Size:
    """Return the size for this run."""
    return full if IS_FULL else small


def sliced[Case](cases: Sequence[Case], parts: int, shift: int = 0) -> Sequence[Case]:
    """Return all cases at the full size; else one of so many parts, ``shift`` after this run's."""
    assert SLICES % parts == 0
    return sized(cases[(SLICE + shift) % parts :: parts], cases)


def crossed(first: Sequence[object], second: Sequence[object]) -> list[tuple[object, object]]:
    """Return every pair at the full size; else the fewest in which each value occurs."""
    places = range(max(len(first), len(second)))
    few = [(first[at % len(first)], second[(at + SLICE) % len(second)]) for at in places]
    return sized(few, list(product(first, second)))
