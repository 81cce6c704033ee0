"""``lichen`` at a date that a test sets while it runs, taking loopback for a Wi-Fi.

The first argument is a file that holds one double: the seconds to add to the clock.
"""

import mmap
import runpy
import sys
import time
from pathlib import Path

with Path(sys.argv.pop(1)).open("rb") as _file:
    _shift_s = memoryview(mmap.mmap(_file.fileno(), 0, access=mmap.ACCESS_READ)).cast("d")
_real = time.time
time.time = lambda: _real() + _shift_s[0]

runpy.run_path(str(Path(__file__).with_name("wifi_peer.py")))
