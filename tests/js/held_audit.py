"""``lichen`` with an audit that stops in the middle of a feed until a file exists.

    python held_audit.py FILE start --home ...

Only the pace of the audit changes: it runs in small batches, each recorded, with pauses between
them.
"""

import sys
import time
from pathlib import Path
from typing import Any

from lichen.cli.main import run
from lichen.store import auditor
from lichen.store.auditor import Auditor, Piece

AUDITED_SEQUENCE_MAX = 1000
"""Batches are not counted: they are small when the audit keeps up with a slow sender."""
JOB_MESSAGES = 100
PAUSE_S = 0.02


def hold(file: Path) -> None:
    """Stop the audit at a position in the feed, and continue slowly once the file exists."""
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
