"""The mark by which a backup disk tells a host that it has been restored on another computer.

Each restore writes a random text beside the members' backups. A host remembers the marks that are
harmless for it: those of its own restore, and those that its owner has explained. Everything
blocks.
"""

import secrets
import time
from contextlib import suppress
from pathlib import Path

from lichen.features.hosting import records
from lichen.features.hosting.records import HoldRecord
from lichen.features.hosting.saved import SavedMembers
from lichen.store.maintenance.report import RestoredMove
from lichen.system.files import write_file

MARK_FILE = "restored.txt"
MARK_BYTES_MAX = 64


def read_marks(saved: SavedMembers) -> frozenset[str]:
    """Return the marks on a disk. Each identity of the host can have one."""
    marks = set()
    for root in saved.roots:
        with suppress(OSError), (root / MARK_FILE).open("rb") as file:
            marks.add(file.read(MARK_BYTES_MAX).decode("latin-1").strip())
    return frozenset(marks)


def note_restore(saved: SavedMembers, to: Path, move: RestoredMove | None = None) -> bool:
    """Mark the disk, and have the host in ``to`` ask about removals. Return whether it does.

    After a planned move nothing is missing, so nothing is asked. Raises ApiError or ``OSError``.
    """
    for root in saved.roots:
        with suppress(OSError):  # the disk is read-only or full, or has nothing of this identity
            write_file(root / MARK_FILE, f"{secrets.token_hex(16)}\n".encode())
    is_moved = move is not None and move.state == "moved"
    is_asked = not is_moved and bool(saved.members())
    record = HoldRecord(time.time(), marks=read_marks(saved), removals="asked" if is_asked else "")
    records.save_hold(to, record)
    return is_asked
