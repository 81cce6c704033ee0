"""Backups that this user of the operating system has no permission to read. Everything blocks.

A backup is private to the user who made it, and another computer has other users. The search for
backups skips what it cannot read, so without these checks a backup would seem to be absent,
damaged, or that of another identity. ``comeback.py`` runs them when it chooses a backup to restore.

An automatic backup is a folder named ``lichen-DATE-…``. It lies beside the *marker* file
(``MARKER_FILE``), by which Lichen recognises its backup folder.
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
"""The start of each name that Lichen gives to a file or folder in a backup folder."""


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
    """Raise ``BackupRefused`` if permissions can be the reason why no backup was found.

    Inside ``folder``, only Lichen's own names are checked: the manifest, if the folder is itself a
    backup, and whatever begins with ``_PREFIX``.
    """
    if _is_denied(folder):
        # Name the outermost folder that cannot be entered, since it hides those below it.
        closed_parents = (
            parent for parent in reversed(folder.parents) if not os.access(parent, os.X_OK)
        )
        raise _not_permitted(next(closed_parents, folder))
    with suppress(OSError):
        refuse_unreadable(folder / MANIFEST_FILE, *sorted(folder.glob(f"{_PREFIX}*")))


def unreadable_backups(folder: Path) -> list[Candidate]:
    """Return the automatic backups in a folder that this user may not open.

    They can be anybody's. Their date is that of their folder, since their content cannot be read.
    """
    with suppress(OSError):
        denied = filter(_is_denied, sorted(folder.glob(f"{_PREFIX}-[0-9]*")))
        return [Candidate(backup, backup.stat().st_mtime * 1000) for backup in denied]
    return []


def _is_denied(path: Path) -> bool:
    """Return whether opening a path fails for lack of permission; False if it is missing."""
    try:
        if stat.S_ISDIR(mode := path.stat().st_mode):
            os.scandir(path).close()
        elif stat.S_ISREG(mode):  # opening a pipe would block
            path.open("rb").close()
    except OSError as error:
        return isinstance(error, PermissionError)
    return False


def _not_permitted(path: Path) -> BackupRefused:
    """Return the error for an unreadable path, if possible with a command that mends it."""
    error = no_permission(path)
    hint = error.hint
    if command := _chown_command(path):
        hint = N_("If the backups are yours, run this as root: {command}", command=command)
    return BackupRefused(error.message, hint)


def _chown_command(path: Path) -> str:
    """Return the command that gives this user the automatic backups that contain ``path``.

    It leaves the disk's other files alone. The result is "" on PowerShell, and for a path that is
    not in one of Lichen's entries beside a marker.
    """
    if shell.IS_POWERSHELL:
        return ""
    for ancestor in (path, *path.parents):
        if ancestor.name.startswith(f"{_PREFIX}-") and os.path.lexists(
            ancestor.with_name(MARKER_FILE)
        ):
            # A backup folder named "lichen" is taken as a whole. In any other, such as the top of a
            # disk, only Lichen's entries are.
            if ancestor.parent.name == _PREFIX:
                return shell.join(["chown", "-R", user_id(), str(ancestor.parent)])
            # The "*" is added after quoting, so that the shell expands it.
            return shell.join(["chown", "-R", user_id(), str(ancestor.parent / _PREFIX)]) + "-*"
    return ""
