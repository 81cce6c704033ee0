"""The file by which a backup says that its host has stopped for good. Everything blocks.

A host runs the peers of its members. When it moves to another computer, ``departure.py`` adds this
file to its last backup, and ``arrival.py`` takes it during the restore. It has the sessions, and
the last sequence of each feed.

Whoever restores it may sign at once. Two computers that did so would fork the feeds, so the file
must be used at most once. Its name is its state, which changes by an atomic rename:

    move.prepared   written, but the old computer may still choose another disk
    move.lichen     the old computer has settled on this disk, and writes no second file
    move.used       a restore has taken it; it is empty, and the next backup deletes it

``saved`` is the host's folder on the backup disk. Its ``root`` belongs to the host's present
identity, and ``roots`` adds those of earlier identities.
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
    """Offer a prepared file to the next restore. Raises ``OSError``.

    If it is released or used already, nothing changes, so an interrupted move can repeat this.
    """
    with suppress(FileNotFoundError):
        replace_file(saved.root / _PREPARED, saved.root / _RELEASED)
    flush_folder(saved.root)


def read(saved: SavedMembers) -> SavedMove | None:
    """Return the content of the released file; None if there is none, or it is unreadable.

    Read it before ``use_up``, which empties it, and act on it only after that has returned True.
    """
    return saved.move(saved.root / _RELEASED)


def use_up(saved: SavedMembers) -> bool:
    """Take the released file durably, and return whether it was still there. Raises ``OSError``."""
    is_taken = False
    with suppress(FileNotFoundError):
        replace_file(saved.root / _RELEASED, saved.root / _USED)  # only one process succeeds
        flush_folder(saved.root)
        os.truncate(saved.root / _USED, 0)  # no session stays on the backup disk
        is_taken = True
    # A move that was interrupted must not release its file after this restore.
    remove_file(saved.root / _PREPARED)
    return is_taken


def is_used(saved: SavedMembers) -> bool:
    """Return whether the file was taken, and no backup has been made since.

    A second restore can then say why it is an ordinary one.
    """
    return os.path.exists(saved.root / _USED)  # noqa: PTH110 (never raises)


def forget_use(saved: SavedMembers) -> None:
    """Delete what is left of a used file. Raises ``OSError``."""
    for root in saved.roots:
        remove_file(root / _USED)
