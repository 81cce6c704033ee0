"""The size of a run. ``LICHEN_BENCH_SMALL=1`` makes every benchmark as small as it can be.

A small run shows that the scripts work. It goes through all their parts and checks their results,
but its figures mean nothing, so it does not judge them against goals.
"""

import os

IS_SMALL = os.environ.get("LICHEN_BENCH_SMALL") == "1"


def sized[Size](full: Size, small: Size) -> Size:
    """Return the one of two sizes that this run uses."""
    return small if IS_SMALL else full
