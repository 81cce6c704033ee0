"""The folder of automatic backups: its marker, a new backup in it, and pruning. Everything blocks.

The *marker* is a random text in the file ``MARKER_FILE``. It tells the chosen disk from an empty
mount point, where backups would fill the computer's own disk, and from another disk. Identities
that use one folder share its marker.

*Pruning* deletes an identity's old backups, after its new one has been verified.

``backups.py`` saves the marker with its schedule, and decides when to call ``back_up``. A host
calls that for each hosted member too. Here, ``directory`` is a peer's data folder, and ``folder``
the backup folder.
"""

import os
import secrets
import shutil
from collections.abc import Generator, Iterator
from contextlib import suppress
from pathlib import Path

from lichen.features.maintenance.folders import missing_disk_hint, parse_backup_folder
from lichen.feed.identity import Identity
from lichen.node.errors import ApiError, cannot_write
from lichen.node.logs import log
from lichen.store.errors import DISK_FULL, BackupDamaged, StoreError, StoreWriteFailed, reason_of
from lichen.store.maintenance.backup import OTHER_PLACE_HINT
from lichen.store.maintenance.encrypted import (
    BackupKind,
    EncryptedBackup,
    Verification,
    find_backups,
    remove_backup,
)
from lichen.store.maintenance.manifest import Manifest, find_plain_backups
from lichen.store.maintenance.report import Progress
from lichen.system import shell
from lichen.system.drives import find_drives, is_same_disk
from lichen.system.files import flush_folder, new_file, remove_file
from lichen.version import __version__
from lichen.words import N_

MARKER_FILE = "lichen-backups.txt"
MARKER_BYTES_MAX = 1024
KEPT_MAX = 3
"""The most backups of one identity that pruning aims to leave, counting the new one."""
GROWTH = 1.25
"""The room that pruning tries to leave for the next backup, relative to the newest."""
BEGUN = Progress("local.db", 0, 0)
"""The progress to show until a new backup has reported any."""


class OtherDisk(ApiError):  # noqa: N818 (the name states the problem)
    """The chosen disk is absent, and ``other_folder`` is the backup folder of another one."""

    def __init__(self, other_folder: Path) -> None:
        command = shell.join(["lichen", "identity", "backups", "set", str(other_folder)])
        super().__init__(
            "not-found",
            N_("{path} is on another stick or disk than you chose for backups.", path=other_folder),
            N_("Connect the chosen one, or use this one from now on: {command}", command=command),
        )


def mark(typed: str, directory: Path) -> tuple[Path, str, bool]:
    """Give the folder that the owner has typed a marker, unless it has one. Raises ApiError.

    Return the folder, its marker, and whether the data folder is on the same disk.
    """
    folder = parse_backup_folder(typed, directory)
    if folder.resolve().is_relative_to(directory.resolve()):
        message = N_("A backup inside {path} would be lost with it.", path=directory)
        raise ApiError("refused", message, OTHER_PLACE_HINT)
    try:
        if not (marker := read_marker(folder)):
            marker = secrets.token_hex(16)
            remove_file(folder / MARKER_FILE)  # a full disk leaves an empty one
            with new_file(folder / MARKER_FILE, 0o644) as file:
                file.write(f"Lichen finds its backup folder by this file.\n{marker}\n".encode())
            flush_folder(folder)
        return folder, marker, is_same_disk(folder, directory)
    except OSError as error:
        raise cannot_write(folder, error, "refused") from error


def read_marker(folder: Path) -> str:
    """Return the marker, which is the last word of its file; "" if none can be read."""
    with suppress(OSError, IndexError), (folder / MARKER_FILE).open("rb") as file:
        return file.read(MARKER_BYTES_MAX).split()[-1].decode("latin-1")
    return ""


def locate(folder: Path, marker: str) -> Path:
    """Return the folder with this marker, also if its disk is mounted elsewhere.

    Raises ApiError with the slug "not-found": the marker may not be read, another marked disk is
    there instead, or none is.
    """
    other_folders = []
    for candidate in _possible_folders(folder):
        candidate_marker = read_marker(candidate)
        if candidate_marker == marker:
            return candidate
        if candidate_marker:
            other_folders.append(candidate)
    if os.path.lexists(folder / MARKER_FILE) and not os.access(folder / MARKER_FILE, os.R_OK):
        raise no_permission(folder / MARKER_FILE)
    raise OtherDisk(other_folders[0]) if other_folders else missing_disk()


def no_permission(path: Path) -> ApiError:
    """Return the error for something on a backup disk that this user may not read."""
    message = N_("The user that runs Lichen has no permission to read {path}.", path=path)
    return ApiError("not-found", message, N_("Give that user access to it, and try again."))


def missing_disk() -> ApiError:
    """Return the error for a backup folder whose disk is not there, with advice."""
    hint = missing_disk_hint(N_("Connect it, or choose another folder."))
    return ApiError("not-found", N_("The disk with your backup folder is not there."), hint)


def _disk_full() -> ApiError:
    hint = N_("Free up space there, or choose a larger one: two backups must fit.")
    return ApiError("limit", N_("The disk with your backup folder is full."), hint)


def free_bytes(folder: Path) -> int:
    """Return the free space on a folder's disk; 0 if that is gone."""
    with suppress(OSError):
        return shutil.disk_usage(folder).free
    return 0


def find_marked(folder: Path) -> Path:
    """Return the folder in which to look for backups, if the owner may have named its parent.

    That is the marked subfolder if there is exactly one and ``folder`` has no backups itself.
    Otherwise it is ``folder``.
    """
    with suppress(OSError):
        marked_folders = [marker_file.parent for marker_file in folder.glob(f"*/{MARKER_FILE}")]
        if len(marked_folders) == 1 and not (find_backups(folder) or find_plain_backups(folder)):
            return marked_folders[0]
    return folder


def write_error(error: OSError, folder: Path, marker: str) -> ApiError:
    """Return what a failed write into the folder means for the owner.

    If the marker is gone, the disk was removed, whatever the error says.
    """
    if read_marker(folder) != marker:
        return missing_disk()
    return _disk_full() if reason_of(error) == DISK_FULL else cannot_write(folder, error)


def _possible_folders(folder: Path) -> Iterator[Path]:
    """Yield ``folder``, and then where it would be if its disk were mounted elsewhere.

    It is not known where in the path the old mount point ended. So ``/media/a/b`` is tried on each
    drive as ``media/a/b``, ``a/b``, ``b`` and the top of the drive.
    """
    yield folder
    for drive in find_drives():
        for depth in range(len(folder.parts)):
            yield drive.joinpath(*folder.parts[depth + 1 :])


def back_up(
    directory: Path,
    folder: Path,
    marker: str,
    identity: Identity,
    now_ms: float,
    *,
    into: Path | None = None,
    room_bytes: int = 0,
    kind: BackupKind = EncryptedBackup,
) -> Generator[Progress]:
    """Make and verify an encrypted backup, and then prune. Raises ApiError or ``StoreError``.

    For a hosted member, ``into`` is their subfolder, and ``room_bytes`` the size of the largest
    backup of host or member, for which pruning also tries to leave room. ``kind`` is the class that
    writes the backup: those of a host share files with each other.
    """
    program = f"Lichen {__version__}"
    work = kind(directory, into or folder, identity, program=program, now_ms=now_ms)
    try:
        yield from work.run()
    except StoreError as error:
        if read_marker(folder) != marker:
            raise missing_disk() from error
        is_full = isinstance(error, StoreWriteFailed) and error.reason == DISK_FULL
        # The full disk may be that of the data folder, so blame the one with less free space.
        if is_full and shutil.disk_usage(folder).free <= shutil.disk_usage(directory).free:
            raise _disk_full() from error
        raise
    assert work.manifest is not None
    try:
        yield from _prune(work.path, work.manifest, identity, room_bytes)
    except (OSError, StoreError) as error:  # the backup is good, and the next one prunes again
        log.warning("backup-not-pruned", reason=str(error))


def _prune(
    new_backup: Path, manifest: Manifest, identity: Identity, room_bytes: int
) -> Iterator[Progress]:
    """Delete the identity's oldest backups, until at most ``KEPT_MAX`` are left and another fits.

    One that the owner has renamed or copied is neither counted nor deleted. Each is read before it
    is deleted, which yields the progress. A damaged one is deleted.
    """
    # ``find_backups`` also returns the searched folder itself, if a backup's files lie directly in
    # it. That folder holds the new backup, and is not pruned.
    old_backups = [
        backup
        for backup in find_backups(new_backup.parent)
        if backup.path not in (new_backup, new_backup.parent)
        if backup.has_given_name and backup.belongs_to(identity)
    ]
    # A date after the new one's means that a clock was wrong. Such a backup comes first, or it
    # would stay for ever.
    old_backups.sort(
        key=lambda backup: (backup.created_ms <= manifest.created_ms, backup.created_ms)
    )
    new_bytes = sum(part.stat().st_size for part in new_backup.iterdir())
    needed_bytes = GROWTH * max(room_bytes, new_bytes)
    for index, backup in enumerate(old_backups):
        remaining_count = len(old_backups) - index
        if remaining_count < KEPT_MAX and shutil.disk_usage(new_backup).free >= needed_bytes:
            return
        verification = Verification(backup.path, identity)
        with suppress(BackupDamaged):
            yield from verification.run()
            if verification.manifest.own_sequence > manifest.own_sequence:
                continue  # it has own messages that this log lacks
        remove_backup(backup.path, identity)
