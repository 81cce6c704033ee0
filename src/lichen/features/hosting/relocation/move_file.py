"""The file by which a backup says that its host has stopped for good. Everything blocks.

Whoever restores it may sign at once, so it must be used at most once. Its name is its state:

    move.prepared   written, but the old computer may still choose another disk
    move.lichen     the old computer has settled on this disk, and writes no second file
    move.used       a restore has taken it; it is empty, and the next backup deletes it
"""

import os
from contextlib import suppress

from lichen.features.hosting.saved import SavedMembers, SavedMove
from lichen.system.files import flush_folder, remove_file, replace_file

_PREPARED = "move.prepared"
_RELEASED = "move.lichen"
_USED = "move.used"


def prepare(saved: SavedMembers, move: SavedMove) -> None:
    """Write the file under a name that no restore reads. Raises ``OSError``."""
    saved.write(saved.root / _PREPARED, move)


def release(saved: SavedMembers) -> None:
    """Offer a prepared file to the next restore, unless that is done. Raises ``OSError``."""
    with suppress(FileNotFoundError):
        replace_file(saved.root / _PREPARED, saved.root / _RELEASED)
    flush_folder(saved.root)


def read(saved: SavedMembers) -> SavedMove | None:
    """Return the content of a released file. It counts only after ``use_up`` has succeeded."""
    return saved.move(saved.root / _RELEASED)


def use_up(saved: SavedMembers) -> bool:
    """Take the file durably, and return whether it was still to be had. Raises ``OSError``."""
    is_taken = False
    with suppress(FileNotFoundError):
        replace_file(saved.root / _RELEASED, saved.root / _USED)  # only one process succeeds
        flush_folder(saved.root)
        os.truncate(saved.root / _USED, 0)
        is_taken = True
    remove_file(saved.root / _PREPARED)
    return is_taken


def is_used(saved: SavedMembers) -> bool:
    """Return whether the file was taken, and no backup has been made since."""
    return os.path.exists(saved.root / _USED)  # noqa: PTH110 (never raises)


def forget_use(saved: SavedMembers) -> None:
    """Delete what is left of a used file. Raises ``OSError``."""
    for root in saved.roots:
        remove_file(root / _USED)
