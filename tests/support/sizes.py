"""Large tests have two sizes: one for ``make test``, one for ``make campaign-full``."""

import os
from typing import TypeVar

Size = TypeVar("Size")
IS_FULL = os.environ.get("LICHEN_FULL_SIZE") == "1"


def sized(small: Size, full: Size) -> Size:
    """Return the size for this run."""
    return full if IS_FULL else small
