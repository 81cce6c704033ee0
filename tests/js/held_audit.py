"""``lichen`` as a process whose audit stops in the middle of a feed, until a file is there.

    python held_audit.py FILE start --home ...

Only the pace of the audit is changed: small errands, each written down, and a pause in between.
"""

import sys
import time
from pathlib import Path
from typing import Any

from lichen.cli.main import run
from lichen.store import auditor
from lichen.store.auditor import Auditor, Piece

AUDITED_SEQUENCE_MAX = 1000
"""Errands are not counted: they are small when the audit keeps up with a slow sender."""
JOB_MESSAGES = 100
PAUSE_S = 0.02


def hold(file: Path) -> None:
    """Let audits stop at a place in the feed, and go on slowly once the file is there."""
    auditor.JOB_MESSAGES = JOB_MESSAGES
    auditor.MARK_MESSAGES = 1
    check = Auditor._check

    def check_slowly(self: Auditor, errand: list[Piece]) -> Any:
        while errand[-1].last > AUDITED_SEQUENCE_MAX and not file.exists():
            time.sleep(PAUSE_S)
        time.sleep(PAUSE_S)
        return check(self, errand)

    Auditor._check = check_slowly  # type: ignore[method-assign]


if __name__ == "__main__":
    hold(Path(sys.argv[1]))
    sys.exit(run(sys.argv[2:]))
