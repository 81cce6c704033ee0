"""The mark by which a backup disk tells a host that it has been restored on another computer.

If both computers signed, the feeds of the host and its members would fork. So each restore leaves a
random text beside the members' backups, and a host that finds an unknown one stops signing and asks
its owner (``hold.py``). The mark has two forms:

    restored-TEXT   an empty file, for which even a full disk has room
    restored.txt    contains the text; hosts of 0.4.0 read only this, and notice an empty one too

A host remembers the marks that are harmless for it: those of its own restore, and those that its
owner has explained. A *root* is the folder of the members' backups, of which each identity of the
host has its own. Everything blocks.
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
"""All that a restore by 0.4.0 leaves on a full disk, so it counts as a mark too."""


def read_marks(saved: SavedMembers) -> frozenset[str]:
    """Return the marks in all roots on a disk. What cannot be read is left out."""
    marks: set[str] = set()
    for root in saved.roots:
        with suppress(OSError):
            marks.update(path.name.removeprefix("restored-") for path in root.glob(_NAME_PATTERN))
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
    """Mark the disk, and save and return a new hold for the restored host in ``to``.

    If there are members, the hold asks whether anybody was removed from a circle after the backup.
    After a planned move, nothing is missing and the old host has stopped. So nothing is asked, and
    a failure to mark the disk is not reported. Raises ApiError or ``OSError``.
    """
    marked_roots = [root for root in saved.roots if _leave_mark(root)]
    is_moved = move is not None and move.state == "moved"
    is_asked = not is_moved and bool(saved.members())
    record = HoldRecord(
        seen_s=time.time(),
        marks=read_marks(saved),
        removals="asked" if is_asked else "",
        is_unmarked=not (marked_roots or is_moved),
    )
    records.save_hold(to, record)
    return record


def _leave_mark(root: Path) -> bool:
    """Write a new mark in both forms, and return whether at least one is on the disk."""
    text = secrets.token_hex(16)
    is_marked = False
    for write in (_write_name, _write_content):
        with suppress(OSError):  # the disk is read-only or full, or has nothing of this identity
            write(root, text)
            flush_folder(root)
            is_marked = True
    return is_marked


def _write_name(root: Path, text: str) -> None:
    """Write the mark that is a file's name. An earlier one is renamed, so they do not pile up."""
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
