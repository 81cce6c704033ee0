"""The mark by which a backup disk tells a host that it has been restored on another computer.

Each restore leaves a random text beside the members' backups, in two forms:

    restored-TEXT   an empty file, for which even a full disk has room
    restored.txt    contains the text; hosts of 0.4.0 read only this, and notice an empty one too

A host remembers the marks that are harmless for it: those of its own restore, and those that its
owner has explained. Everything blocks.
"""

import os
import secrets
import time
from contextlib import suppress
from pathlib import Path

from lichen.features.hosting import records
from lichen.features.hosting.records import HoldRecord
from lichen.features.hosting.saved import SavedMembers
from lichen.store.maintenance.report import RestoredMove
from lichen.system.files import flush_folder, new_file, remove_file, replace_file

MARK_FILE = "restored.txt"
MARK_BYTES_MAX = 64
_NAME_PATTERN = "restored-" + "[0-9a-f]" * 32
_UNFINISHED_FILE = "restored.new"
"""All that a restore by 0.4.0 leaves on a full disk."""


def read_marks(saved: SavedMembers) -> frozenset[str]:
    """Return the marks on a disk. Each identity of the host can have its own."""
    marks: set[str] = set()
    for root in saved.roots:
        with suppress(OSError):
            marks.update(each.name.removeprefix("restored-") for each in root.glob(_NAME_PATTERN))
        with suppress(OSError), (root / MARK_FILE).open("rb") as file:
            marks.add(file.read(MARK_BYTES_MAX).decode("latin-1").strip())
        if os.path.lexists(root / _UNFINISHED_FILE):
            marks.add(_UNFINISHED_FILE)
    return frozenset(marks)


def remove_marks(root: Path) -> None:
    """Delete the marks in the folder of a host that has ended hosting. Raises ``OSError``."""
    for file in (root / MARK_FILE, root / _UNFINISHED_FILE, *root.glob(_NAME_PATTERN)):
        remove_file(file)


def note_restore(saved: SavedMembers, to: Path, move: RestoredMove | None = None) -> HoldRecord:
    """Mark the disk, and have the host in ``to`` ask about removals. Return its new hold.

    After a planned move nothing is missing and the old host has stopped, so nothing is asked and
    no mark is needed. Raises ApiError or ``OSError``.
    """
    marked = [root for root in saved.roots if _leave_mark(root)]
    is_moved = move is not None and move.state == "moved"
    is_asked = not is_moved and bool(saved.members())
    record = HoldRecord(
        time.time(),
        marks=read_marks(saved),
        removals="asked" if is_asked else "",
        is_unmarked=not (marked or is_moved),
    )
    records.save_hold(to, record)
    return record


def _leave_mark(root: Path) -> bool:
    """Return whether a new mark is on the disk, in either form."""
    text = secrets.token_hex(16)
    is_marked = False
    for write in (_write_name, _write_content):
        with suppress(OSError):  # the disk is read-only or full, or has nothing of this identity
            write(root, text)
            flush_folder(root)
            is_marked = True
    return is_marked


def _write_name(root: Path, text: str) -> None:
    path = root / f"restored-{text}"
    if earlier := next(root.glob(_NAME_PATTERN), None):
        replace_file(earlier, path)
    else:
        with new_file(path):
            pass


def _write_content(root: Path, text: str) -> None:
    # Not by way of a temporary file: the earlier mark's space may be all that the disk has, and a
    # file that stays empty must have the name that hosts read.
    remove_file(root / MARK_FILE)
    with new_file(root / MARK_FILE) as file:
        file.write(f"{text}\n".encode())
