"""Finds other data folders that hold an imported key, because one key must have one log.

Two logs would sign different messages with the same sequence, which splits (forks) the feed for
good. Commands warn with this before they use an old folder or allow publishing. ``home`` is the
folder whose ``secret`` is checked.

An import only reads the old folder, so it leaves no trace there. Instead, the user's account lists
the data folders that received an import: a file for each, with its path. Lichen's default data
folder is searched too. Entries are never removed. One counts only while that folder has a log and
the same key, or has *moved* from that key to a new identity. Copies of other accounts and computers
cannot be found.
"""

import hashlib
import os
from contextlib import suppress
from pathlib import Path

import platformdirs

from lichen.node.logs import log
from lichen.node.migration.predecessor import owner_of
from lichen.node.recovery.earlier_keys import read_earlier_ids
from lichen.store.binding import LOG_FILE
from lichen.system.drives import data_folder
from lichen.system.files import make_folder, write_file
from lichen.words import N_


def record_import(home: Path) -> None:
    """List a data folder that has imported its key from another program. Blocks."""
    path = os.fsencode(home.resolve())
    try:
        make_folder(_list_folder())
        # Named by a hash of the path, so that a repeated import adds no entry.
        write_file(_list_folder() / hashlib.sha256(path).hexdigest()[:16], path)
    except OSError as error:  # the account of a service may have no home folder
        log.info("import-not-listed", words=str(error))


def find_copy(home: Path) -> Path | None:
    """Return another data folder that has a log for the key in ``home``, or None."""
    owner = owner_of(home)
    for other in (*_listed_folders(), data_folder()):
        if owner and has_log(other) and owner_of(other) == owner and not other.samefile(home):
            return other
    return None


def copy_warning(other: Path) -> str:
    """Return the warning about a folder that ``find_copy`` has found."""
    return N_(
        "Lichen already keeps this identity in {path}. Publishing from two folders splits its "
        "messages into two versions for good.",
        path=other,
    )


def warning_about_others(home: Path) -> str | None:
    """Return a warning if another data folder has the key in ``home``, or has moved from it."""
    if other := find_copy(home):
        return copy_warning(other)
    owner = owner_of(home)
    for other in (*_listed_folders(), data_folder()):
        if owner and has_log(other) and owner in read_earlier_ids(other):
            return N_(
                "You have moved from this identity to a new one, which is in {path}. Publishing "
                "here can split the messages of the old one into two versions for good.",
                path=other,
            )
    return None


def has_log(folder: Path) -> bool:
    """Return whether Lichen keeps a log in a folder."""
    return os.path.exists(folder / LOG_FILE)  # noqa: PTH110 (False without permission)


def _list_folder() -> Path:
    return platformdirs.user_state_path("lichen-imports", appauthor=False)


def _listed_folders() -> list[Path]:
    """Return the data folders that ``record_import`` has listed, as far as they can be read."""
    folders = []
    with suppress(OSError):
        for entry in sorted(_list_folder().iterdir()):
            with suppress(OSError):
                folders.append(Path(os.fsdecode(entry.read_bytes())))
    return folders
