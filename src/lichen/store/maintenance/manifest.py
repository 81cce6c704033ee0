"""The manifest of a backup: its files with sizes and hashes, and a summary of their content.

``manifest.json`` is written last, so an interrupted backup has none.
"""

import hashlib
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import msgspec

from lichen.feed.message import FeedId
from lichen.store.errors import (
    FREE_SPACE_HINT,
    BackupDamaged,
    BackupRefused,
    StoreError,
    StoreWriteFailed,
    writing,
)
from lichen.system.files import COPY_BYTES, write_file
from lichen.words import N_, phrase_of

MANIFEST_FILE = "manifest.json"
MANIFEST_BYTES_MAX = 1 << 20
BACKUP_VERSION = 1
SERVER_BACKUP_VERSION = 2
"""The version of a backup with a server's database, which releases up to 0.5.0 cannot restore."""
BACKUP_KIND = "lichen-backup"


class BackupFile(msgspec.Struct, frozen=True):
    """One file of a backup."""

    bytes: int
    sha256: str
    """Empty in an encrypted backup, whose parts are authenticated."""
    format: int = 0
    """The data format of a database, 0 for other files."""


class Manifest(msgspec.Struct, frozen=True):
    """The content of ``manifest.json``."""

    kind: str
    version: int
    created_ms: float
    program: str
    feed: FeedId | None
    messages: int
    feeds: int
    own_sequence: int
    blobs: int
    blob_bytes: int
    has_secret: bool
    files: dict[str, BackupFile]


def read_manifest(folder: Path) -> Manifest:
    """Read a manifest. Raises ``BackupRefused`` if it is missing, damaged or too new."""
    try:
        data = (folder / MANIFEST_FILE).read_bytes()[:MANIFEST_BYTES_MAX]
    except OSError as error:
        raise no_backup(folder) from error
    return parse_manifest(data, folder)


def has_manifest(folder: Path) -> bool:
    """Return whether a folder has a file ``manifest.json``."""
    return os.path.isfile(folder / MANIFEST_FILE)  # noqa: PTH113 (never raises)


def find_plain_backups(folder: Path) -> dict[Path, Manifest]:
    """Return the folder if it is an unencrypted backup, or else such backups inside it."""
    with suppress(StoreError):  # other programs have files of that name, too
        return {folder: read_manifest(folder)}
    manifests = {}
    with suppress(OSError):
        for path in filter(has_manifest, folder.iterdir()):
            with suppress(StoreError):
                manifests[path] = read_manifest(path)
    return manifests


def parse_manifest(data: bytes, folder: Path) -> Manifest:
    """Parse the manifest of a folder. Raises ``BackupRefused`` if it is damaged or too new."""
    path = folder / MANIFEST_FILE
    try:
        head = msgspec.json.decode(data)
        if isinstance(head, dict) and head.get("kind") == BACKUP_KIND:
            version = head.get("version")
            if isinstance(version, int) and version > SERVER_BACKUP_VERSION:
                raise newer_backup(folder)
        manifest = msgspec.convert(head, Manifest)
    except (msgspec.DecodeError, UnicodeDecodeError, msgspec.ValidationError) as error:
        raise BackupDamaged(path) from error
    if manifest.kind != BACKUP_KIND:
        raise BackupDamaged(path)
    return manifest


def no_backup(folder: Path) -> BackupRefused:
    """Return the error for a folder without a finished backup."""
    return BackupRefused(
        N_("{path} is not a backup, or was never finished.", path=folder),
        N_("Specify the folder of a backup: it contains a file manifest.json or part-0001.lichen."),
    )


def newer_backup(folder: Path) -> BackupRefused:
    """Return the error for a backup in a format that this version does not know."""
    return BackupRefused(
        N_("The backup {path} was made by a newer version.", path=folder),
        N_("Install the newer version, and restore it with that."),
    )


def write_manifest(folder: Path, manifest: Manifest) -> None:
    """Write a manifest durably, which completes the backup."""
    text = msgspec.json.format(msgspec.json.encode(manifest), indent=2)
    write_file(folder / MANIFEST_FILE, text + b"\n")


def read_pieces(path: Path, size: int = COPY_BYTES) -> Iterator[bytes]:
    """Yield the bytes of a file in pieces."""
    with path.open("rb") as file:
        while piece := file.read(size):
            yield piece


def hash_file(path: Path, data_format: int = 0) -> BackupFile:
    """Return size and hash of a file."""
    with path.open("rb") as file:
        digest = hashlib.file_digest(file, "sha256").hexdigest()
    return BackupFile(path.stat().st_size, digest, data_format)


@contextmanager
def copying_to(folder: Path) -> Iterator[None]:
    """Turn database and system errors into ``StoreWriteFailed``, with no promise of a retry."""
    try:
        with writing():
            yield
    except StoreWriteFailed as error:
        if error.hint == FREE_SPACE_HINT:
            error.hint = N_("Free up space on the disk of {path}, and start again.", path=folder)
        raise


@contextmanager
def using_folder(folder: Path, hint: str) -> Iterator[None]:
    """Turn system errors about a folder into ``BackupRefused`` with this hint."""
    try:
        yield
    except OSError as error:
        reason = phrase_of((error.strerror or str(error)).lower())
        raise BackupRefused(
            N_("The folder {path} cannot be used: {words}.", path=folder, words=reason), hint
        ) from error
