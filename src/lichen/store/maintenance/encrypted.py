"""Encrypted backups: the files of a plain backup, in parts that only the identity's key opens.

The databases are copied and checked inside the data folder, so no plain text reaches the other
disk. The parts are written to a folder that is named as unfinished, read back, and only then is the
folder renamed. A restore authenticates the whole backup before it touches the target.
"""

import hashlib
import os
import re
from collections.abc import Generator, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import cached_property
from itertools import dropwhile
from pathlib import Path
from typing import Protocol

import msgspec

from lichen.feed.identity import Identity, encode_secret_file
from lichen.store.binding import LOG_FILE
from lichen.store.blobs import BLOBS_FOLDER, find_blobs
from lichen.store.errors import (
    BackupDamaged,
    BackupOfOtherKey,
    BackupRefused,
    StoreError,
    StoreWriteFailed,
    WrongIdentity,
)
from lichen.store.lock import DirectoryLock
from lichen.store.maintenance import parts
from lichen.store.maintenance.archive import ArchiveReader, file_entry, kib_progress
from lichen.store.maintenance.backup import (
    DATABASES,
    OTHER_PLACE_HINT,
    Backup,
    blob_name,
    remove_copies,
)
from lichen.store.maintenance.choice import Candidate, rank
from lichen.store.maintenance.files import SECRET_FILE
from lichen.store.maintenance.log_outline import rebuild_log
from lichen.store.maintenance.manifest import (
    MANIFEST_FILE,
    BackupFile,
    Manifest,
    copying_to,
    newer_backup,
    no_backup,
    read_pieces,
    using_folder,
)
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.restore import (
    BLOBS_AT_ONCE,
    Restore,
    refuse_used_target,
)
from lichen.store.maintenance.restored_blobs import link_blob, write_blob
from lichen.store.maintenance.shared_files import (
    NEEDS_NAME,
    file_of,
    find_shared_folder,
    read_picture,
)
from lichen.store.maintenance.shared_index import INDEX_FILE, SharedIndex, parse_index
from lichen.system.files import (
    flush_folder,
    flush_folders,
    remove_file,
    remove_if_empty,
    replace_file,
)
from lichen.words import N_, moment_at

STAGING_FOLDER = "backup.staging"
"""In the data folder: the copies of the databases, while they are encrypted."""
BACKUP_LOCK_FILE = "lock.backup"
_UNFINISHED = "lichen-unfinished-"
_FINISHED = re.compile(r"lichen-[0-9]{4}-[0-9]{2}-[0-9]{2}-[0-9]{4}-(?P<salt>[0-9a-f]{8})")
JOURNAL_NAME = re.compile(r"journal-(?P<number>[0-9]{6,9})\.lichen")
"""A host continues its backup in such a file beside the parts."""


class FoundBackup(msgspec.Struct, frozen=True):
    """An encrypted backup. If no header is intact, ``created_ms`` is the time of its folder."""

    path: Path
    created_ms: float
    header: parts.Header | None

    @property
    def is_readable(self) -> bool:
        """Whether its header is intact and in a format that this version reads."""
        return self.header is not None and self.header.version in parts.VERSIONS

    @property
    def has_given_name(self) -> bool:
        """Whether its folder still has the generated name. The time in the name is not compared."""
        name = _FINISHED.fullmatch(self.path.name)
        if name is None or self.header is None or self.path.is_symlink():
            return False
        return name["salt"] == self.header.salt[:4].hex()

    def belongs_to(self, identity: Identity) -> bool:
        """Return whether the header says that this identity's key opens it."""
        if self.header is None or not self.is_readable:
            return False
        return parts.derive_key(identity, self.header.salt)[1] == self.header.key_check


def find_backups(folder: Path) -> list[FoundBackup]:
    """Return the encrypted backups in a folder and its subfolders, newest first."""
    backups = [_look_at(folder)]
    with suppress(OSError):
        backups += map(_look_at, sorted(folder.iterdir()))
    return sorted(filter(None, backups), key=lambda backup: backup.created_ms, reverse=True)


def remove_backup(path: Path, identity: Identity) -> None:
    """Delete the files of a backup, and then its folder if that is empty.

    If that is interrupted, the identity's next backup deletes the rest.
    """
    backup = _look_at(path)
    unfinished = _unfinished_folder(path.parent, identity)
    own = [
        file for file in parts.find_parts(path) if backup and parts.is_part_of(file, backup.header)
    ]
    own += _companions(path)
    if set(own) == set(path.iterdir()) and not unfinished.exists():
        replace_file(path, unfinished)  # so that an interruption leaves no incomplete backup
        flush_folder(path.parent)
        path = unfinished
    for part in own:
        remove_file(path / part.name)
    remove_if_empty(path)


def has_written_backups(folder: Path) -> bool:
    """Return whether ``remove_all_backups`` would delete a file. Raises ``OSError``."""
    return any(map(_files_of, _written_folders(folder)))


def _written_folders(folder: Path) -> list[Path]:
    """Return the subfolders that have the generated name of a backup, finished or not."""
    return [
        path
        for path in folder.iterdir()
        if _FINISHED.fullmatch(path.name) or path.name.startswith(_UNFINISHED)
        if path.is_dir() and not path.is_symlink()
    ]


def remove_all_backups(folder: Path) -> None:
    """Delete the backups in a folder that only one identity uses. Raises ``OSError``.

    Other files stay, and so does a backup that the owner has renamed.
    """
    for backup in _written_folders(folder):
        for file in _files_of(backup):
            remove_file(file)
        remove_if_empty(backup)


def _files_of(backup: Path) -> list[Path]:
    return [*parts.find_parts(backup), *_companions(backup)]


def _companions(folder: Path) -> list[Path]:
    """Return the files that a backup with shared files has beside its parts."""
    return [
        path
        for path in folder.iterdir()
        if JOURNAL_NAME.fullmatch(path.name) or NEEDS_NAME.fullmatch(path.name)
    ]


def _look_at(folder: Path) -> FoundBackup | None:
    with suppress(OSError):
        paths = parts.find_parts(folder)
        if paths and not folder.name.startswith(_UNFINISHED):
            for path in paths:
                with suppress(OSError, BackupDamaged), path.open("rb") as file:
                    header, _ = parts.read_header(file)
                    return FoundBackup(folder, header.created_ms, header)
            return FoundBackup(folder, folder.stat().st_mtime * 1000, None)
    return None


def _unfinished_folder(folder: Path, identity: Identity) -> Path:
    """Return the folder for a backup in progress. Each identity has and removes only its own."""
    return folder / f"{_UNFINISHED}{parts.derive_key(identity, b'unfinished')[1][:4].hex()}"


class EncryptedBackup(Backup):
    """One verified backup in a new subfolder of ``folder``; ``path`` is that subfolder."""

    version = parts.VERSION
    staging_folder = STAGING_FOLDER
    lock_file = BACKUP_LOCK_FILE

    def __init__(
        self,
        directory: Path,
        folder: Path,
        identity: Identity,
        *,
        program: str,
        now_ms: float,
        part_bytes_max: int = parts.PART_BYTES_MAX,
    ) -> None:
        staging = directory / self.staging_folder
        super().__init__(directory, staging, has_secret=False, program=program, now_ms=now_ms)
        salt = os.urandom(parts.SALT_BYTES)
        self._key, key_check = parts.derive_key(identity, salt)
        self._header = parts.Header(self.version, int(now_ms), salt, key_check)
        self._identity = identity
        self._part_bytes_max = part_bytes_max
        self._unfinished = _unfinished_folder(folder, identity)
        date = moment_at(now_ms / 1000).strftime("%Y-%m-%d-%H%M")
        self.path = folder / f"lichen-{date}-{salt[:4].hex()}"

    def run(self) -> Iterator[Progress]:
        """Make and verify the backup. On ``StoreError`` nothing of it is left."""
        self._check_source()
        with DirectoryLock(self._directory, self.lock_file), self._temporary_folders():
            with copying_to(self._directory):
                self._to.mkdir(0o700, exist_ok=True)
                manifest = yield from self._copy_databases()
            if manifest.feed not in (None, self._identity.id):
                raise WrongIdentity(manifest.feed, self._identity.id)
            try:
                with copying_to(self.path.parent):
                    yield from self._encrypt(manifest)
                    yield from self._finish()
            except StoreWriteFailed as error:
                error.hint = error.hint or parts.reconnect_hint(self.path.parent)
                raise

    @contextmanager
    def _temporary_folders(self) -> Iterator[None]:
        """Remove the temporary folders after the block, and those of a killed run before it."""
        self._remove_temporary()
        try:
            self._refuse_inside(self.path)
            with using_folder(self.path.parent, OTHER_PLACE_HINT):
                self._unfinished.mkdir(0o700, exist_ok=True)
            yield
        finally:
            self._remove_temporary()

    def _remove_temporary(self) -> None:
        with suppress(OSError):
            remove_copies(self._to)
        with suppress(OSError):
            for file in _files_of(self._unfinished):
                remove_file(file)
        remove_if_empty(self._to)
        remove_if_empty(self._unfinished)

    def _encrypt(self, manifest: Manifest) -> Iterator[Progress]:
        total = sum(file.bytes for file in manifest.files.values()) + self._packed_blob_bytes()
        with closing(self._pack(manifest)) as pieces:  # Windows deletes no open file
            for done in parts.write_parts(
                self._unfinished, self._header, self._key, pieces, self._part_bytes_max
            ):
                yield kib_progress("encrypt", done, total)
        flush_folder(self._unfinished)

    def _pack(self, manifest: Manifest) -> Generator[bytes]:
        """Yield the plain text: the databases, the blobs, and the manifest that counts them."""
        for name, file in manifest.files.items():
            if file.bytes:  # a log may lie in shared files
                yield file_entry(name, file.bytes)
                yield from read_pieces(self._to / name, parts.RECORD_BYTES_MAX)
        blobs, blob_bytes = yield from self._pack_blobs()
        manifest = msgspec.structs.replace(manifest, blobs=blobs, blob_bytes=blob_bytes)
        text = msgspec.json.encode(manifest)
        yield file_entry(MANIFEST_FILE, len(text)) + text

    def _packed_blob_bytes(self) -> int:
        return sum(size for _, _, size in find_blobs(self._directory / BLOBS_FOLDER))

    def _pack_blobs(self) -> Generator[bytes, None, tuple[int, int]]:
        """Yield the blobs, and return their number and size."""
        blobs = blob_bytes = 0
        for _, path, _ in find_blobs(self._directory / BLOBS_FOLDER):
            with suppress(FileNotFoundError), path.open("rb") as blob:  # or deleted meanwhile
                size = os.fstat(blob.fileno()).st_size
                yield file_entry(blob_name(path), size)
                while piece := blob.read(min(size, parts.RECORD_BYTES_MAX)):
                    yield piece
                blobs, blob_bytes = blobs + 1, blob_bytes + size
        return blobs, blob_bytes

    def _finish(self) -> Iterator[Progress]:
        lost = BackupRefused(
            N_("The disk of {path} did not return what was written.", path=self.path.parent),
            N_("Nothing was backed up. Connect it again, or use another disk."),
        )
        try:
            manifest = yield from ArchiveReader(self._unfinished, self._header, self._key).verify()
        except BackupDamaged as error:
            raise lost from error
        replace_file(self._unfinished, self.path)
        flush_folder(self.path.parent)
        if _look_at(self.path) is None:  # fusefat empties a folder that is renamed
            remove_if_empty(self.path)
            raise lost
        self.manifest = manifest


class BackupKind(Protocol):
    """Makes an ``EncryptedBackup``, or one of a subclass."""

    def __call__(
        self, directory: Path, folder: Path, identity: Identity, *, program: str, now_ms: float
    ) -> EncryptedBackup:
        """Return a backup that has not run yet."""


class Verification:
    """A check of one whole backup that writes nothing; ``manifest`` is set when it is done."""

    def __init__(self, path: Path, identity: Identity) -> None:
        self.manifest: Manifest
        self._path = path
        self._identity = identity
        self._found = _look_at(path)

    def run(self) -> Iterator[Progress]:
        """Read the backup. Raises ``BackupOfOtherKey``, ``BackupDamaged`` or ``BackupRefused``."""
        self.manifest = yield from self.open().verify()

    def open(self) -> ArchiveReader:
        """Return a new reader of the backup, for one pass over its files."""
        if self._found is None:
            raise no_backup(self._path)
        header = self._found.header
        if header is not None and header.version > max(parts.VERSIONS):
            raise newer_backup(self._path)
        if header is None:  # reading names the fault of the first part
            header = parts.Header(parts.VERSION, 0, b"", b"")
        elif not self._found.belongs_to(self._identity):
            raise BackupOfOtherKey(self._path, self._identity.id)
        return ArchiveReader(self._path, header, parts.derive_key(self._identity, header.salt)[0])


def rank_backups(
    backups: Sequence[FoundBackup], identity: Identity, plain: Sequence[Candidate] = ()
) -> list[Candidate]:
    """Return the backups that may be an identity's, best first. Blocks.

    If there is a choice, each encrypted one is read completely, since its manifest comes last.
    """
    own = [backup for backup in backups if backup.belongs_to(identity) or not backup.is_readable]
    if len(own) == 1 and not plain:
        return [Candidate(own[0].path, own[0].created_ms)]
    return rank([*(_read_candidate(backup, identity) for backup in own), *plain])


def earlier_backup(backup: Path, identity: Identity) -> Path | None:
    """Return the identity's best intact backup among the older ones in the same folder. Blocks."""
    older = dropwhile(lambda other: other.path != backup, find_backups(backup.parent))
    next(older, None)  # the backup itself
    ranked = rank([_read_candidate(other, identity) for other in older])
    return next(
        (candidate.path for candidate in ranked if candidate.own_sequence is not None), None
    )


def _read_candidate(backup: FoundBackup, identity: Identity) -> Candidate:
    check = Verification(backup.path, identity)
    try:
        for _ in check.run():
            pass
    except StoreError:
        return Candidate(backup.path, backup.created_ms)
    return Candidate(
        backup.path, backup.created_ms, check.manifest.own_sequence, check.manifest.messages
    )


class EncryptedRestore(Restore):
    """The restore of the backup at ``path``, or of the identity's best in that folder.

    ``backup`` is the one taken. Choosing it blocks. Shared pictures that the data folder
    ``neighbour`` has are linked with those, to save space.
    """

    def __init__(
        self, path: Path, directory: Path, identity: Identity, neighbour: Path | None = None
    ) -> None:
        backups = find_backups(path)
        ranked = rank_backups(backups, identity) or backups
        super().__init__(ranked[0].path if ranked else path, directory)
        self._path = path
        self._neighbour = neighbour
        self._identity = identity
        self._secret = encode_secret_file(identity).encode()
        self._verification = Verification(self.backup, identity)

    @cached_property
    def earlier(self) -> Path | None:
        """The backup to try if this one is damaged. Blocks."""
        return earlier_backup(self.backup, self._identity)

    def run(self) -> Iterator[Progress]:
        """Verify the backup, and then restore it with the secret. Raises ``StoreError``."""
        refuse_used_target(self._directory)
        try:
            yield from self._verification.run()
        except BackupOfOtherKey:
            raise BackupOfOtherKey(self._path, self._identity.id) from None
        except BackupDamaged as error:
            if self.earlier is not None:
                error.hint = N_(
                    "Nothing was restored. The backup before it is {path}", path=self.earlier
                )
            raise
        manifest = self._verification.manifest
        secret = BackupFile(len(self._secret), hashlib.sha256(self._secret).hexdigest())
        files = {**manifest.files, SECRET_FILE: secret}
        self.manifest = msgspec.structs.replace(manifest, has_secret=True, files=files)
        yield from self._fill_target()

    def _check_backup(self) -> Iterator[Progress]:
        return iter(())  # it was verified before the target was marked

    def _copy(self) -> Iterator[Progress]:
        reader = self._verification.open()
        for name, size in reader.files():
            yield from reader.progress("decrypt")
            if name in DATABASES:
                self._copy_file(name, reader.read(size))
            elif name == MANIFEST_FILE:
                b"".join(reader.read(size))
            elif name == INDEX_FILE:
                yield from self._copy_shared(parse_index(b"".join(reader.read(size)), self.backup))
            else:
                self._copy_blob(name, reader.read(size))
        self._copy_file(SECRET_FILE, [self._secret])
        flush_folders(self._directory)

    def _copy_shared(self, index: SharedIndex) -> Iterator[Progress]:
        folder = find_shared_folder(self.backup, index.folder)
        if index.log is not None:
            # The folder is made with its first file, and an empty log needs none.
            if folder is None and any(index.log.stretches.values()):
                raise BackupRefused(
                    N_("The backup is incomplete: {path} is missing.", path=index.folder),
                    N_("Restore from the whole backup folder, which has this folder in it."),
                )
            scratch = self._scratch_for(LOG_FILE)
            self.messages_unread = yield from rebuild_log(index.log, folder or self.backup, scratch)
            self._place(scratch, LOG_FILE)
        for number, (digest, key) in enumerate(index.pictures.items()):
            if number % BLOBS_AT_ONCE == 0:
                yield Progress("blobs", number, len(index.pictures))
            if self._neighbour and link_blob(digest, self._neighbour, self._directory):
                continue
            if folder is None or not os.path.exists(file_of(folder, key)):  # noqa: PTH110 (never raises)
                self.blobs_missing += 1
            elif not write_blob(digest, read_picture(folder, key), self._directory):
                self.blobs_damaged += 1
