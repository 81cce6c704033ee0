"""Blobs as files: pictures and other attachments, named by the hash of their bytes.

The layout is that of multiblob (npm), which JavaScript peers use: ``sha256/<first two hex
digits>/<the others>``. A blob is written under ``tmp``, hashed on the way, flushed and then
renamed. Whatever a crash leaves under ``tmp`` is removed at the next start.

File names are not trusted. A file is hashed when it is first read in a run, and again when its size
or time has changed. A corrupt file is deleted and counts as missing, so that it can be fetched
again. Data above the caller's limit, or with another hash than announced, is refused.

In the folder of a JavaScript peer, ``blobs`` is only read. Lichen then writes to ``lichen-blobs``,
where an empty file marks a blob of the other folder as removed.
"""

import hashlib
import os
import shutil
import threading
from binascii import a2b_hex
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Self

from lichen.feed.message import BlobId
from lichen.feed.refs import blob_id_from_bytes, blob_key_bytes
from lichen.store.errors import BlobMissing, BlobRefused, StoreReadFailed, reason_of, writing
from lichen.system.files import (
    create_file,
    flush,
    flush_folder,
    flush_folders,
    link_or_copy,
    remove_file,
    replace_file,
)
from lichen.system.permissions import is_exposed, restrict
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.store.shared_blobs import SharedBlobs

BLOBS_FOLDER = "blobs"
SEPARATE_FOLDER = "lichen-blobs"
EMPTY_BLOB = blob_id_from_bytes(hashlib.sha256(b"").digest())
"""The empty blob is always present, without a file."""

_ALGORITHM = "sha256"
_TEMPORARY = "tmp"


class Blobs:
    """The blobs of one data folder. Thread-safe; methods that touch files may block."""

    __slots__ = (
        "_checked", "_directory", "_draft_last", "_flushed", "_given", "_lock", "_naming",
        "_reserve_bytes", "_shared", "_sizes", "_total_bytes",
    )  # fmt: skip

    def __init__(self, directory: Path) -> None:
        """Use ``open`` instead."""
        self._given = directory
        self._directory = written_folder(directory)
        self._lock = threading.Lock()
        self._naming = threading.RLock()
        """Held while a blob's file is renamed or removed; unlike ``_lock``, during disk I/O."""
        self._sizes: dict[BlobId, int] = {}
        self._checked: dict[BlobId, tuple[int, int]] = {}
        """Size and time of files that were hashed in this run."""
        self._total_bytes = 0
        self._draft_last = 0
        self._flushed: set[str] = set()
        """Blob folders whose own directory entries are flushed."""
        self._shared: SharedBlobs | None = None
        self._reserve_bytes = 0

    @classmethod
    def open(cls, directory: Path) -> Blobs:
        """Open or create the folder, remove leftovers of a crash, and list the blobs."""
        blobs = cls(directory)
        directory = blobs._directory
        for path in (directory / _TEMPORARY).glob("*"):
            if path.name.isdecimal():
                with suppress(OSError):
                    remove_file(path)
        for folder in (directory, directory / _TEMPORARY, directory / _ALGORITHM):
            folder.mkdir(mode=0o700, parents=True, exist_ok=True)
            with suppress(OSError):  # some file systems have no permissions
                if is_exposed(folder):
                    restrict(folder)
        # A blob survives a power cut only if the entries of all its parent folders do.
        for folder in (directory.parent, directory, directory / _ALGORITHM):
            flush_folder(folder)
        blobs._flushed.update(entry.name for entry in os.scandir(directory / _ALGORITHM))
        for blob, _, size in find_blobs(blobs._given):
            blobs._sizes[blob] = size
            blobs._total_bytes += size
        return blobs

    def share_disk(self, folder: Path, reserve_bytes: int) -> None:
        """Share the disk space of equal blobs with other peers, by hard links in ``folder``.

        ``reserve_bytes`` is the space that ``has_room`` wants to stay free.
        """
        from lichen.store.shared_blobs import SharedBlobs  # noqa: PLC0415 (only hosts)

        self._shared = SharedBlobs(folder)
        self._reserve_bytes = reserve_bytes

    def has_room(self, size: int) -> bool:
        """Return whether a blob would leave the reserve free. Raises ``StoreWriteFailed``."""
        if not self._reserve_bytes:
            return True
        with writing():
            return shutil.disk_usage(self._directory).free - size >= self._reserve_bytes

    @property
    def total_bytes(self) -> int:
        """Return the size of all blobs together."""
        return self._total_bytes

    @property
    def count(self) -> int:
        """Return how many blobs are here, not counting the empty one."""
        return len(self._sizes)

    def size(self, blob: BlobId) -> int | None:
        """Return the size of a blob, None if it is not here. Never touches the disk."""
        return 0 if blob == EMPTY_BLOB else self._sizes.get(blob)

    def sizes(self) -> dict[BlobId, int]:
        """Return every blob that is here, with its size."""
        with self._lock:
            return dict(self._sizes)

    def arrivals(self) -> dict[BlobId, tuple[int, float]]:
        """Return the size and arrival time, in seconds, of every blob. Scans all files."""
        arrivals = {}
        for blob, path, size in find_blobs(self._given):
            with suppress(FileNotFoundError):  # deleted meanwhile
                arrivals[blob] = (size, path.stat().st_mtime)
        return arrivals

    def add(self, data: bytes, bytes_max: int) -> BlobId:
        """Store bytes durably; return their id. Raises ``BlobRefused``, ``StoreWriteFailed``."""
        with self.begin(bytes_max) as draft:
            draft.write(data)
            return draft.finish()

    def begin(self, bytes_max: int) -> BlobDraft:
        """Start writing a blob of at most ``bytes_max`` bytes in pieces."""
        return BlobDraft(self, self._scratch(), bytes_max)

    def _scratch(self) -> Path:
        with self._lock:
            self._draft_last += 1
            return self._directory / _TEMPORARY / str(self._draft_last)

    def adopt(self, blob: BlobId, source: Path) -> bool:
        """Link or copy ``source`` into the store; False if it is unreadable or not that blob.

        ``flush_names`` makes the blob durable. Raises ``StoreWriteFailed``.
        """
        try:
            with source.open("rb") as file:
                if hashlib.file_digest(file, _ALGORITHM).digest() != blob_key_bytes(blob):
                    return False
        except OSError:
            return False
        scratch = self._scratch()
        path = _file_in(self._directory, blob)
        with writing():
            link_or_copy(source.resolve(), scratch)
            path.parent.mkdir(mode=0o700, exist_ok=True)
            with self._naming:
                replace_file(scratch, path)
                self._count(blob, path)
        return True

    def flush_names(self) -> None:
        """Flush the directory entries of all blobs. Raises ``StoreWriteFailed``."""
        with writing():
            flush_folders(self._directory)

    def read(self, blob: BlobId, start: int = 0, end: int | None = None) -> bytes:
        """Return the bytes from ``start`` up to ``end``, by default to the end of the blob.

        Raises ``BlobMissing``, also for a corrupt file, which is then deleted. Raises
        ``StoreReadFailed`` on disk errors.
        """
        if blob == EMPTY_BLOB:
            return b""
        path = self.file(blob)
        try:
            with path.open("rb") as file:
                status = os.fstat(file.fileno())
                size_and_time = (status.st_size, status.st_mtime_ns)
                if size_and_time != self._checked.get(blob):
                    if hashlib.file_digest(file, _ALGORITHM).digest() != blob_key_bytes(blob):
                        file.close()
                        self._remove_unless_renewed(blob, status)
                        raise BlobMissing(blob)
                    self._checked[blob] = size_and_time
                file.seek(start)
                return file.read(-1 if end is None else max(0, end - start))
        except FileNotFoundError as error:
            if blob in self._sizes:
                self._remove_unless_renewed(blob, None)
            raise BlobMissing(blob) from error
        except OSError as error:
            raise StoreReadFailed(reason_of(error)) from error

    def beginning(self, blob: BlobId, size: int) -> bytes | None:
        """Return the first bytes of a blob without checking its file; None if it is not here."""
        if blob == EMPTY_BLOB:
            return b""
        try:
            with self.file(blob).open("rb") as file:
                return None if self.size(blob) is None else file.read(size)
        except OSError:
            return None

    def remove(self, blob: BlobId) -> bool:
        """Delete a blob; return whether it was present. Raises ``StoreWriteFailed``."""
        with self._naming, writing():
            with self._lock:
                size = self._sizes.pop(blob, None)
                self._total_bytes -= size or 0
                self._checked.pop(blob, None)
            remove_blob_file(self._given, blob, self._directory)
        if self._shared:
            self._shared.release(blob_key_bytes(blob))
        return size is not None

    def _remove_unless_renewed(self, blob: BlobId, corrupt: os.stat_result | None) -> None:
        """Remove a blob whose file was corrupt or missing, unless it was replaced since.

        ``corrupt`` is the status of the corrupt file; None if the file was missing.
        """
        with self._naming, writing():
            with suppress(FileNotFoundError):
                current = self.file(blob).stat()
                if corrupt is None or not os.path.samestat(current, corrupt):
                    return
            self.remove(blob)

    def file(self, blob: BlobId) -> Path:
        """Return where a blob's file is, or would be."""
        path = _file_in(self._directory, blob)
        is_own = self._directory is self._given or path.exists()
        return path if is_own else _file_in(self._given, blob)

    def _place(self, draft: Path, blob: BlobId) -> None:
        """Rename a flushed file into place, durably."""
        path = _file_in(self._directory, blob)
        folder = path.parent
        if folder.name not in self._flushed or not folder.exists():
            # Another thread may have created it without flushing its entry yet.
            folder.mkdir(mode=0o700, exist_ok=True)
            flush_folder(folder.parent)
            self._flushed.add(folder.name)
        with self._naming:
            replace_file(draft, path)
            flush_folder(folder)
            self._count(blob, path)

    def _count(self, blob: BlobId, path: Path) -> None:
        status = path.stat()
        size = status.st_size
        with self._lock:
            self._total_bytes += size - self._sizes.get(blob, 0)
            self._sizes[blob] = size
            self._checked[blob] = (status.st_size, status.st_mtime_ns)


class BlobDraft:
    """A blob being written. As a context manager it is discarded unless finished."""

    __slots__ = ("_blobs", "_bytes_max", "_file", "_hash", "_path", "size")

    def __init__(self, blobs: Blobs, path: Path, bytes_max: int) -> None:
        self._blobs = blobs
        self._path = path
        self._bytes_max = bytes_max
        self._hash = hashlib.sha256()
        self.size = 0
        with writing():
            self._file = create_file(path, buffering=0)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self.discard()

    def write(self, data: bytes) -> None:
        """Add bytes. Raises ``BlobRefused`` above the limit, or ``StoreWriteFailed``."""
        self.size += len(data)
        if self.size > self._bytes_max:
            raise BlobRefused(N_("A blob can have at most {most} bytes.", most=self._bytes_max))
        self._hash.update(data)
        with writing():
            self._write_out(data)

    def _write_out(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[self._file.write(rest) :]

    def finish(self, expected: BlobId | None = None) -> BlobId:
        """Store the written bytes durably, and return their id.

        Raises ``BlobRefused`` if that is not the expected one, or ``StoreWriteFailed``.
        """
        blob = blob_id_from_bytes(self._hash.digest())
        if expected is not None and blob != expected:
            raise BlobRefused(
                N_("The data belongs to {blob}, not to {wanted}.", blob=blob, wanted=expected)
            )
        if blob == EMPTY_BLOB:
            return blob
        shared = self._blobs._shared
        digest = self._hash.digest()
        with writing():
            if not (shared and shared.swap_for_link(self._path, digest)):
                flush(self._file.fileno())
                if shared:
                    shared.offer_link(self._path, digest)
            self._file.close()
            self._blobs._place(self._path, blob)
        return blob

    def discard(self) -> None:
        """Remove the temporary file; harmless after ``finish``."""
        with suppress(OSError):  # leftovers are removed at the next start
            self._file.close()
            remove_file(self._path)


def has_javascript_log(folder: Path) -> bool:
    """Return whether ssb-db or ssb-db2 keeps its data in a folder."""
    return any(map(os.path.isdir, (folder / "flume", folder / "db2")))


def written_folder(directory: Path) -> Path:
    """Return the folder for new blobs: ``directory``, unless it is another program's."""
    separate = directory.parent / SEPARATE_FOLDER
    return separate if has_javascript_log(directory.parent) or separate.is_dir() else directory


def remove_blob_file(directory: Path, blob: BlobId, written: Path | None = None) -> None:
    """Remove a blob from a blobs folder; ``written`` is its ``written_folder``, if known."""
    path = _file_in(written or written_folder(directory), blob)
    remove_file(path)
    if _file_in(directory, blob).exists():
        path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        path.touch(0o600)


def _file_in(directory: Path, blob: BlobId) -> Path:
    digits = blob_key_bytes(blob).hex()
    return directory / _ALGORITHM / digits[:2] / digits[2:]


def find_blobs(directory: Path) -> Iterable[tuple[BlobId, Path, int]]:
    """Yield the id, path and size of every blob in a folder, without hashing."""
    written = written_folder(directory)
    own = {} if written is directory else {file[0]: file for file in _files(written)}
    yield from (file for file in own.values() if file[2])
    yield from (file for file in _files(directory) if file[0] not in own)


def _files(directory: Path) -> Iterable[tuple[BlobId, Path, int]]:
    folder = directory / _ALGORITHM
    for branch in os.scandir(folder) if folder.is_dir() else ():
        if not branch.is_dir():
            continue
        for entry in os.scandir(branch):
            blob = _blob_at(branch.name + entry.name)
            if blob is not None and entry.is_file():
                yield blob, Path(entry.path), entry.stat().st_size


def _blob_at(digits: str) -> BlobId | None:
    """Return the blob id for a file name; None if it is not a hash."""
    if len(digits) != 64 or digits != digits.lower():
        return None
    try:
        return blob_id_from_bytes(a2b_hex(digits))
    except ValueError:
        return None
