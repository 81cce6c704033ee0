"""The files that the backups of a host and its members share. Everything blocks.

Each picture and each stretch of a feed is stored once, under a key of its own that follows from its
content and the host's secret. A backup has the keys of what its peer held, and so opens nothing
else. Beside its parts lies the list of the files that it needs, which the host can read without the
member's key. ``docs/explanation/storage.md`` specifies the format.
"""

import errno
import hashlib
import hmac
import os
import re
import zlib
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from pathlib import Path

from nacl.exceptions import CryptoError
from nacl.secret import SecretBox

from lichen.store.errors import BackupDamaged
from lichen.store.maintenance import parts
from lichen.system.files import (
    atomic_file,
    drop_from_cache,
    flush_folder,
    remove_file,
    remove_if_empty,
    write_file,
)

FOLDER_NAME = re.compile("lichen-files-[0-9a-f]{8}")
NEEDS_NAME = re.compile(r"needs-[0-9a-f]{8}\.(lichen|new)")
TURNS = 7
"""Each backup verifies one of so many pictures: all of them in a week of daily backups."""
DEPTH_MAX = 5
"""How many folders deep backups are looked for. Those of members lie three deep."""
_NAME_BYTES = 16
_is_own_name = re.compile(r"[0-9a-f]{32}|\.lichen-[0-9a-f]{12}\.new").fullmatch


class SourceDamagedError(Exception):
    """The file that should be stored cannot be read, or does not match its hash."""


class SharedFiles:
    """One host's shared files in a backup folder, during one backup or one step of its journal.

    ``turn`` selects the pictures that are verified if they are stored already. With None, none is.
    """

    def __init__(self, folder: Path, secret: bytes, turn: int | None = None) -> None:
        tag = hmac.digest(secret, b"folder", "sha256")[:4].hex()
        self.path = folder / f"lichen-files-{tag}"
        self._needs_file = f"needs-{tag}.lichen"
        self._secret = secret
        self._box = SecretBox(hmac.digest(secret, b"needs", "sha256"))
        self._turn = turn
        self._intact: set[bytes] = set()

    def key_of(self, digest: bytes) -> bytes:
        """Return the key of the picture with a SHA-256 hash."""
        return hmac.digest(self._secret, b"picture" + digest, "sha256")

    def store_picture(self, digest: bytes, source: Path, size: int) -> bytes | None:
        """Store a blob unless it is there, and return its key; None if its file is damaged or gone.

        Raises ``OSError`` for the disk of the backups.
        """
        key = self.key_of(digest)
        is_due = self._turn is not None and key[0] % TURNS == self._turn % TURNS
        with suppress(OSError):
            if key in self._intact or (not is_due and self._file(key).stat().st_size > size):
                return key
        try:
            self._store(key, lambda: _read_source(source, digest))
        except SourceDamagedError:
            return None
        return key

    def store_stretch(self, data: bytes) -> bytes:
        """Store messages unless they are there and intact. Return the key. Raises ``OSError``."""
        key = hmac.digest(self._secret, b"stretch" + hashlib.sha256(data).digest(), "sha256")
        self._store(key, lambda: [zlib.compress(data)])
        return key

    def write_needs(self, backup: Path, keys: Iterable[bytes]) -> None:
        """Note in a backup's folder which files must stay for it. Raises ``OSError``."""
        write_file(backup / self._needs_file, self._box.encrypt(b"".join(map(_name_of, keys))))

    def find_backups(self) -> list[Path]:
        """Return the folders, of any name, that need some of these files. Raises ``OSError``."""
        return list(_folders_with(self._needs_file, self.path.parent, DEPTH_MAX))

    def delete_unneeded(self, backups: Iterable[Path], others: Collection[bytes]) -> None:
        """Delete the files that neither the backups nor the keys in ``others`` name.

        If a backup's list is damaged, it may need any file, so all stay. Raises ``OSError``.
        """
        needed = set(map(_name_of, others))
        for backup in backups:
            try:
                names = self._box.decrypt((backup / self._needs_file).read_bytes())
            except CryptoError, ValueError:
                return
            needed.update(names[at : at + _NAME_BYTES] for at in range(0, len(names), _NAME_BYTES))
        needed_names = {name.hex() for name in needed}
        for branch in list(self.path.glob("[0-9a-f]")):
            for file in list(branch.iterdir()):
                if _is_own_name(file.name) and file.name not in needed_names:
                    remove_file(file)
            remove_if_empty(branch)
        remove_if_empty(self.path)

    def _file(self, key: bytes) -> Path:
        return file_of(self.path, key)

    def _store(self, key: bytes, content: Callable[[], Iterable[bytes]]) -> None:
        if key in self._intact or self._is_intact(key):
            return
        file = self._file(key)
        for folder in (self.path, file.parent):
            if not folder.is_dir():
                folder.mkdir(0o700, exist_ok=True)  # no parents: the disk may have been removed
                flush_folder(folder.parent)
        with atomic_file(file) as opened:
            parts.write_stream(opened, key, content())
        if not self._is_intact(key):
            raise OSError(errno.EIO, os.strerror(errno.EIO))

    def _is_intact(self, key: bytes) -> bool:
        with suppress(OSError, BackupDamaged), self._file(key).open("rb") as file:
            drop_from_cache(self._file(key))
            for _record in parts.read_stream(file, key):
                pass
            self._intact.add(key)
        return key in self._intact


def find_shared_folder(backup: Path, name: str) -> Path | None:
    """Return the folder ``name`` with shared files, or None if it is not found.

    It is looked for in the backup's folder, and then in up to ``DEPTH_MAX`` folders above.
    """
    above = (backup, *backup.resolve().parents[:DEPTH_MAX])
    return next(filter(os.path.isdir, (folder / name for folder in above)), None)


def file_of(folder: Path, key: bytes) -> Path:
    """Return the shared file with a key. Sixteen subfolders keep each below the limit of FAT."""
    name = _name_of(key).hex()
    return folder / name[0] / name


def read_picture(folder: Path, key: bytes) -> Iterator[bytes]:
    """Yield a picture in pieces, as far as it can be read. The caller checks its hash."""
    with suppress(OSError, BackupDamaged), file_of(folder, key).open("rb") as file:
        yield from parts.read_stream(file, key)


def read_stretch(folder: Path, key: bytes) -> bytes | None:
    """Return stored messages, or None if their file is missing or damaged."""
    with suppress(OSError, BackupDamaged, zlib.error), file_of(folder, key).open("rb") as file:
        return zlib.decompress(b"".join(parts.read_stream(file, key)))
    return None


def _name_of(key: bytes) -> bytes:
    return hashlib.sha256(key).digest()[:_NAME_BYTES]


def _read_source(source: Path, digest: bytes) -> Iterator[bytes]:
    hasher = hashlib.sha256()
    try:
        with source.open("rb") as file:
            while piece := file.read(parts.RECORD_BYTES_MAX):
                hasher.update(piece)
                yield piece
    except OSError as error:
        raise SourceDamagedError from error
    if hasher.digest() != digest:
        raise SourceDamagedError


def _folders_with(name: str, folder: Path, depth: int) -> Iterator[Path]:
    try:
        entries = list(os.scandir(folder))
    except PermissionError:  # such as lost+found: Lichen has written no backup there
        return
    for entry in entries:
        if entry.name == name:
            yield folder
        elif (
            depth and entry.is_dir(follow_symlinks=False) and not FOLDER_NAME.fullmatch(entry.name)
        ):
            yield from _folders_with(name, Path(entry.path), depth - 1)
