"""Restoring a backup into an empty folder.

The folder is marked first, and the mark is renamed last. Everything else refuses a marked folder,
so an interrupted restore can be repeated and no new identity is created there.

The backup is checked before anything is copied: the manifest, each file's hash and format, and that
no feed has gaps. It may lack messages published later, so publishing waits until peers were asked
for the own feed, saved clocks are invalidated, and friend links are closed. ``servers.py`` has the
same for a room or a pub.
"""

import os
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

from lichen.store.binding import LOG_FILE
from lichen.store.blobs import BLOBS_FOLDER, find_blobs
from lichen.store.errors import BackupDamaged, BackupRefused, NewerFormat, StoreError
from lichen.store.lock import LOCK_FILE, REPAIR_LOCK_FILE, DirectoryLock
from lichen.store.maintenance.backup import (
    COPIED_FILES,
    DATABASES,
    SCRATCH_SUFFIX,
    blob_name,
    read_facts,
    remove_copies,
)
from lichen.store.maintenance.files import (
    HOST_FOLDERS,
    LOCAL_FILE,
    RESTORED_FILE,
    RESTORING_FILE,
    SCHEMAS,
    SECRET_FILE,
)
from lichen.store.maintenance.friend_links import close_friend_links
from lichen.store.maintenance.manifest import (
    Manifest,
    copying_to,
    hash_file,
    read_manifest,
    read_pieces,
    using_folder,
)
from lichen.store.maintenance.pages import fit_pages
from lichen.store.maintenance.parts import reconnect_hint
from lichen.store.maintenance.repair import note_changed_log
from lichen.store.maintenance.report import Progress, RestoredMembers
from lichen.store.maintenance.restored_blobs import write_blob
from lichen.store.maintenance.servers import (
    SERVER_FORMAT,
    RestoredServer,
    prepare_restored_server,
)
from lichen.store.origin import ORIGIN_FILE, forget_origin
from lichen.store.schema import delete_database
from lichen.store.server_files import ROOM_FILE, SERVER_FILES
from lichen.system.files import (
    flush_folder,
    flush_folders,
    make_folder,
    new_file,
    remove_file,
    remove_folder,
    replace_file,
)
from lichen.system.permissions import restrict
from lichen.words import N_

BLOBS_AT_ONCE = 20
"""Blobs between two progress reports."""
_KNOWN_FILES = frozenset({*DATABASES, SECRET_FILE})
NO_DATA = frozenset({LOCK_FILE, REPAIR_LOCK_FILE, RESTORED_FILE, "config.toml"})
"""A folder with only these files counts as empty."""
_OTHER_HOME_HINT = N_("Choose another one with --home.")

MembersStep = Callable[[Path, Path], Generator[Progress, None, RestoredMembers | None]]
"""Restores a host's members, given the backup and the data folder.

It runs while the data folder still has its ``RESTORING_FILE``.
"""


class Restore:
    """One restore; ``manifest`` describes the backup.

    ``blobs_damaged`` blobs were skipped as corrupt, and ``blobs_missing`` were absent from the
    backup. ``messages_unread`` lay in shared files that are damaged or missing, or behind those in
    their feed. ``links_closed`` friend links were revoked. ``server`` is set for a room or a pub.
    """

    def __init__(self, backup: Path, directory: Path) -> None:
        self.manifest: Manifest
        self.blobs_damaged = 0
        self.blobs_missing = 0
        self.messages_unread = 0
        self.links_closed = 0
        self.members: RestoredMembers | None = None
        self.server: RestoredServer | None = None
        self.restore_members: MembersStep | None = None
        self.backup = backup
        self._directory = directory
        self._mark = directory / RESTORING_FILE

    def run(self) -> Iterator[Progress]:
        """Restore the backup. Raises ``StoreError``, for example ``NewerFormat``."""
        self.manifest = read_manifest(self.backup)
        check_manifest(self.manifest, self.backup)
        yield from self._fill_target()

    def _fill_target(self) -> Iterator[Progress]:
        with using_folder(self._directory, _OTHER_HOME_HINT):
            is_new = not self._directory.exists()
            make_folder(self._directory)
            self._refuse_unless_empty()  # before changing its permissions
            if not is_new:
                restrict(self._directory)
            lock = DirectoryLock(self._directory)
        with ExitStack() as afterwards, lock:
            self._refuse_unless_empty()
            is_repeated = self._mark.exists()
            try:
                yield from self._restore()
            except StoreError:
                if not is_repeated:
                    self._undo()
                    if is_new:  # Windows cannot delete the lock while it is held
                        afterwards.callback(self._remove_folder)
                raise

    def _restore(self) -> Iterator[Progress]:
        with copying_to(self._directory):
            self._mark.touch(0o600)
            flush_folder(self._directory)
        yield from self._check_backup()
        with copying_to(self._directory):
            self._remove_host_files()  # of an interrupted restore
            yield from self._copy()
            if self.restore_members is not None:
                self.members = yield from self.restore_members(self.backup, self._directory)
            if not os.path.isdir(self.backup):  # noqa: PTH112 (never raises)
                message = N_("The disk with the backup was removed during the restore.")
                raise BackupRefused(message, reconnect_hint(self.backup))
            replace_file(self._mark, self._directory / RESTORED_FILE)
            flush_folder(self._directory)

    def _undo(self) -> None:
        """Leave the folder as it was before a restore that failed."""
        with suppress(OSError):
            self._remove_host_files()
            remove_copies(self._directory)
            flush_folder(self._directory)
            remove_file(self._mark)

    def _remove_host_files(self) -> None:
        remove_file(self._directory / ORIGIN_FILE)
        for name in HOST_FOLDERS:
            remove_folder(self._directory / name)

    def _remove_folder(self) -> None:
        with suppress(OSError):
            if {path.name for path in self._directory.iterdir()} == {LOCK_FILE}:
                remove_file(self._directory / LOCK_FILE)
                self._directory.rmdir()

    def _check_backup(self) -> Iterator[Progress]:
        """Check that the backup is intact."""
        files = self.manifest.files
        for number, (name, listed) in enumerate(files.items()):
            yield Progress("check", number, len(files))
            path = self.backup / name
            try:
                actual = hash_file(path, listed.format)
            except OSError as error:
                raise BackupDamaged(path) from error
            if actual != listed:
                raise BackupDamaged(path)
        if LOG_FILE not in files:  # a room's
            return
        facts = read_facts(self.backup / LOG_FILE)
        expected = (self.manifest.feed, self.manifest.messages, self.manifest.feeds)
        if (facts.feed, facts.messages, facts.feeds) != expected:
            raise BackupDamaged(self.backup / LOG_FILE)

    def _refuse_unless_empty(self) -> None:
        names = {path.name for path in self._directory.iterdir()} - NO_DATA
        if RESTORING_FILE in names:
            names = {name for name in names if not self._is_left_over(name)}
        if names:
            raise not_empty(self._directory)

    def _is_left_over(self, name: str) -> bool:
        """Return whether an interrupted restore may have left a file; a secret must match."""
        listed_secret = self.manifest.files.get(SECRET_FILE)
        if name == SECRET_FILE and listed_secret is not None:
            return hash_file(self._directory / name) == listed_secret
        if name in (*HOST_FOLDERS, ORIGIN_FILE) or name.partition("-")[0] in DATABASES:
            return True
        return name.partition(SCRATCH_SUFFIX)[0] in {*_KNOWN_FILES, BLOBS_FOLDER, RESTORING_FILE}

    def _copy(self) -> Iterator[Progress]:
        yield from self._copy_blobs()
        files = self.manifest.files
        names = [
            name for name in (SECRET_FILE, LOG_FILE, LOCAL_FILE, *SERVER_FILES) if name in files
        ]
        for number, name in enumerate(names):
            yield Progress("restore", number, len(names))
            self._copy_file(name, read_pieces(self.backup / name))
        yield Progress("restore", len(names), len(names))

    def _copy_file(self, name: str, pieces: Iterable[bytes | memoryview]) -> None:
        scratch = self._scratch_for(name)
        with new_file(scratch, 0o400 if name == SECRET_FILE else 0o600) as file:
            file.writelines(pieces)
        # The backup may be of a member who now has their own computer, or of an older release.
        if name in COPIED_FILES:
            fit_pages(scratch, SCHEMAS[name])
        self._place(scratch, name)

    def _scratch_for(self, name: str) -> Path:
        scratch = self._directory / f"{name}{SCRATCH_SUFFIX}"
        delete_database(scratch)
        return scratch

    def _place(self, scratch: Path, name: str) -> None:
        if name == LOCAL_FILE:
            # Set the guard before the rename, so that this log can never publish unguarded.
            note_changed_log(scratch, is_guarded=True, is_renumbered=False)
            forget_origin(scratch)
            self.links_closed = close_friend_links(scratch)
        if name in SERVER_FILES:
            self.server = prepare_restored_server(scratch, name, self.manifest.own_sequence)
        if name in DATABASES:
            delete_database(self._directory / name)  # an old write-ahead log must not meet it
        replace_file(scratch, self._directory / name)
        flush_folder(self._directory)

    def _copy_blobs(self) -> Iterator[Progress]:
        blob_files = list(find_blobs(self.backup / BLOBS_FOLDER))
        self.blobs_missing = max(0, self.manifest.blobs - len(blob_files))
        for number, (_, path, _) in enumerate(blob_files):
            if number % BLOBS_AT_ONCE == 0:
                yield Progress("blobs", number, len(blob_files))
            try:
                data = path.read_bytes()
            except OSError:
                data = b""
            self._copy_blob(blob_name(path), [data])
        flush_folders(self._directory)

    def _copy_blob(self, name: str, pieces: Iterable[bytes | memoryview]) -> None:
        """Keep a blob if it is intact; the others are fetched from peers again."""
        digest = bytes.fromhex("".join(name.split("/")[-2:]))
        if not write_blob(digest, pieces, self._directory):
            self.blobs_damaged += 1


def check_manifest(manifest: Manifest, backup: Path) -> None:
    """Raise ``StoreError`` unless this version can restore the files that a manifest lists."""
    names = manifest.files.keys()
    if names.isdisjoint({LOG_FILE, ROOM_FILE}) or names - _KNOWN_FILES:
        raise BackupDamaged(backup)
    for name, file in manifest.files.items():
        if name in DATABASES:
            known_format = SERVER_FORMAT if name in SERVER_FILES else SCHEMAS[name].version
            if file.format > known_format:
                raise NewerFormat(backup / name, file.format, known_format)


def refuse_used_target(directory: Path) -> None:
    """Raise ``BackupRefused`` if no backup could be restored into a folder; writes nothing."""
    with using_folder(directory, _OTHER_HOME_HINT):
        names = {path.name for path in directory.iterdir()} if directory.exists() else set()
    if names - NO_DATA and RESTORING_FILE not in names:
        raise not_empty(directory)


def not_empty(directory: Path) -> BackupRefused:
    """Return the error for a target that is in use."""
    return BackupRefused(
        N_("The folder {path} is not empty.", path=directory),
        N_("Choose an empty folder with --home."),
    )
