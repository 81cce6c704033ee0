"""Backups that this user has no permission to read. Everything blocks.

A backup is private to the user who made it, and another computer has other users. The search for
backups skips what it cannot read, so without these checks a backup would seem to be absent,
damaged, or that of another identity.
"""

import os
import stat
from contextlib import suppress
from pathlib import Path

from lichen.features.recovery.backup_folder import MARKER_FILE, no_permission
from lichen.store.errors import BackupRefused
from lichen.store.maintenance.choice import Candidate
from lichen.store.maintenance.manifest import MANIFEST_FILE
from lichen.system import shell
from lichen.system.permissions import user_id
from lichen.words import N_

_PREFIX = "lichen"
"""How the names begin that Lichen gives to what it writes on a backup disk."""


def refuse_unreadable(*folders: Path) -> None:
    """Raise ``BackupRefused`` if anything in the folders that a restore needs may not be read."""
    for folder in folders:
        if _is_denied(folder):
            raise _not_permitted(folder)
        for parent, subfolders, files in os.walk(folder):
            # A backup can be the top of a disk, where only root may open lost+found.
            for name in sorted({*subfolders, *files} - {"lost+found"}):
                if _is_denied(path := Path(parent, name)):
                    raise _not_permitted(path)


def refuse_unsearchable(folder: Path) -> None:
    """Raise ``BackupRefused`` if permissions can be the reason why no backup was found."""
    if _is_denied(folder):
        # The first one that cannot be entered hides the ones below it.
        closed = (each for each in reversed(folder.parents) if not os.access(each, os.X_OK))
        raise _not_permitted(next(closed, folder))
    with suppress(OSError):
        refuse_unreadable(folder / MANIFEST_FILE, *sorted(folder.glob(f"{_PREFIX}*")))


def unreadable_backups(folder: Path) -> list[Candidate]:
    """Return the backups in a folder that may not be opened. They can be anybody's."""
    with suppress(OSError):
        denied = filter(_is_denied, sorted(folder.glob(f"{_PREFIX}-[0-9]*")))
        return [Candidate(each, each.stat().st_mtime * 1000) for each in denied]
    return []


def _is_denied(path: Path) -> bool:
    try:
        if stat.S_ISDIR(mode := path.stat().st_mode):
            os.scandir(path).close()
        elif stat.S_ISREG(mode):  # opening a pipe would block
            path.open("rb").close()
    except OSError as error:
        return isinstance(error, PermissionError)
    return False


def _not_permitted(path: Path) -> BackupRefused:
    error = no_permission(path)
    hint = error.hint
    if command := _chown_command(path):
        hint = N_("If the backups are yours, run this as root: {command}", command=command)
    return BackupRefused(error.message, hint)


def _chown_command(path: Path) -> str:
    """Return the command for automatic backups, or "". It leaves the disk's other files alone."""
    if shell.IS_POWERSHELL:
        return ""
    for each in (path, *path.parents):
        if each.name.startswith(f"{_PREFIX}-") and os.path.lexists(each.with_name(MARKER_FILE)):
            if each.parent.name == _PREFIX:
                return shell.join(["chown", "-R", user_id(), str(each.parent)])
            return shell.join(["chown", "-R", user_id(), str(each.parent / _PREFIX)]) + "-*"
    return ""
