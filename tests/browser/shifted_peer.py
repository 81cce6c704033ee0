"""``lichen`` with a clock that a test advances while it runs.

The first argument is a file of one byte: the number of days to add.
"""

import mmap
import runpy
import sys
import time
from pathlib import Path

with Path(sys.argv.pop(1)).open("rb") as _file:
    _days = mmap.mmap(_file.fileno(), 1, access=mmap.ACCESS_READ)
_real = time.time
time.time = lambda: _real() + _days[0] * 86_400

runpy.run_module("lichen", run_name="__main__")
