"""The helpers of these tests are next to them: a recorded disk and seeded scenarios."""

import sys
from pathlib import Path

TESTS = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / folder) for folder in ("crash", "crash/power", "crash/kills", "js")]

collect_ignore_glob = [] if sys.platform == "linux" else ["test_*.py"]
"""Files are followed through /proc, and processes forked."""
