"""The folder of automatic backups: its marker, a new backup in it, and pruning. Everything blocks.

The marker is a file with a random text. It tells the chosen disk from an empty mount point and from
another disk. Identities that use one folder share its marker.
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
GROWTH = 1.25
"""The room that pruning tries to leave for the next backup, relative to the newest."""
BEGUN = Progress("local.db", 0, 0)


class OtherDisk(ApiError):  # noqa: N818 (the name states the problem)
    """The chosen disk is absent, and ``place`` is the backup folder of another one."""

    def __init__(self, place: Path) -> None:
        command = shell.join(["lichen", "identity", "backups", "set", str(place)])
        super().__init__(
            "not-found",
            N_("{path} is on another stick or disk than you chose for backups.", path=place),
            N_("Connect the chosen one, or use this one from now on: {command}", command=command),
        )


def mark(typed: str, directory: Path) -> tuple[Path, str, bool]:
    """Mark a folder. Return it, its marker, and whether the data folder is on the same disk."""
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
    """Return the last word of the marker, or "" if there is none."""
    with suppress(OSError, IndexError), (folder / MARKER_FILE).open("rb") as file:
        return file.read(MARKER_BYTES_MAX).split()[-1].decode("latin-1")
    return ""


def locate(folder: Path, marker: str) -> Path:
    """Return the folder with this marker, also if its disk is mounted elsewhere, or raise."""
    others = []
    for place in _places(folder):
        found = read_marker(place)
        if found == marker:
            return place
        if found:
            others.append(place)
    if os.path.lexists(folder / MARKER_FILE) and not os.access(folder / MARKER_FILE, os.R_OK):
        raise no_permission(folder / MARKER_FILE)
    raise OtherDisk(others[0]) if others else missing_disk()


def no_permission(path: Path) -> ApiError:
    """Return the error for something on a backup disk that this user may not read."""
    words = N_("The user that runs Lichen has no permission to read {path}.", path=path)
    return ApiError("not-found", words, N_("Give that user access to it, and try again."))


def missing_disk() -> ApiError:
    """Return the error for a backup folder whose disk is not there, with advice."""
    hint = missing_disk_hint(N_("Connect it, or choose another folder."))
    return ApiError("not-found", N_("The disk with your backup folder is not there."), hint)


def _full() -> ApiError:
    hint = N_("Free up space there, or choose a larger one: two backups must fit.")
    return ApiError("limit", N_("The disk with your backup folder is full."), hint)


def free_bytes(folder: Path) -> int:
    """Return the free space on a folder's disk; 0 if that is gone."""
    with suppress(OSError):
        return shutil.disk_usage(folder).free
    return 0


def find_marked(folder: Path) -> Path:
    """Return the only marked folder in one that has no backups itself, or else that one."""
    with suppress(OSError):
        marked = [each.parent for each in folder.glob(f"*/{MARKER_FILE}")]
        if len(marked) == 1 and not (find_backups(folder) or find_plain_backups(folder)):
            return marked[0]
    return folder


def write_error(error: OSError, folder: Path, marker: str) -> ApiError:
    """Return what a failed write into the folder means for the owner."""
    if read_marker(folder) != marker:
        return missing_disk()
    return _full() if reason_of(error) == DISK_FULL else cannot_write(folder, error)


def _places(folder: Path) -> Iterator[Path]:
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
    """Make and verify a backup, and then prune. Raises ApiError or ``StoreError``.

    ``into`` is a subfolder for it. Pruning also tries to leave room for a backup of ``room_bytes``.
    """
    program = f"Lichen {__version__}"
    work = kind(directory, into or folder, identity, program=program, now_ms=now_ms)
    try:
        yield from work.run()
    except StoreError as error:
        if read_marker(folder) != marker:
            raise missing_disk() from error
        is_full = isinstance(error, StoreWriteFailed) and error.reason == DISK_FULL
        if is_full and shutil.disk_usage(folder).free <= shutil.disk_usage(directory).free:
            raise _full() from error
        raise
    assert work.manifest is not None
    try:
        yield from _prune(work.path, work.manifest, identity, room_bytes)
    except (OSError, StoreError) as error:  # the backup is good, and the next one prunes again
        log.warning("backup-not-pruned", reason=str(error))


def _prune(
    new: Path, manifest: Manifest, identity: Identity, room_bytes: int
) -> Iterator[Progress]:
    """Delete the identity's oldest backups, until few are left and the next one has room.

    One that the owner has renamed or copied is neither counted nor deleted.
    """
    older = [
        each
        for each in find_backups(new.parent)
        if each.path not in (new, new.parent) and each.has_given_name and each.belongs_to(identity)
    ]
    # A date after the new one's means that a clock was wrong; such a backup must not stay for ever.
    older.sort(key=lambda each: (each.created_ms <= manifest.created_ms, each.created_ms))
    needed_bytes = GROWTH * max(room_bytes, sum(part.stat().st_size for part in new.iterdir()))
    for number, each in enumerate(older):
        if len(older) - number < KEPT_MAX and shutil.disk_usage(new).free >= needed_bytes:
            return
        check = Verification(each.path, identity)
        with suppress(BackupDamaged):
            yield from check.run()
            if check.manifest.own_sequence > manifest.own_sequence:
                continue  # it has own messages that this log lacks
        remove_backup(each.path, identity)
