"""The plain text of an encrypted backup: a sequence of named files, with the manifest last."""

import re
import struct
from collections.abc import Generator, Iterator
from contextlib import suppress
from pathlib import Path

from lichen.store.errors import BackupDamaged
from lichen.store.maintenance import parts
from lichen.store.maintenance.backup import DATABASES
from lichen.store.maintenance.manifest import (
    MANIFEST_BYTES_MAX,
    MANIFEST_FILE,
    Manifest,
    parse_manifest,
)
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.restore import check_manifest
from lichen.store.maintenance.shared_index import INDEX_FILE

_ENTRY = struct.Struct(">BQ")
"""Precedes each file: the length of its name, and its size."""
_BLOB_NAME = re.compile(r"blobs/sha256/[0-9a-f]{2}/[0-9a-f]{62}")


def file_entry(name: str, size: int) -> bytes:
    """Return the header that precedes a file in the plain text of a backup."""
    return _ENTRY.pack(len(name), size) + name.encode()


def kib_progress(stage: str, done_bytes: int, total_bytes: int) -> Progress:
    """Return a progress that counts KiB."""
    return Progress(stage, min(done_bytes, total_bytes) // 1024, total_bytes // 1024)


class ArchiveReader:
    """One pass over the files in a backup."""

    def __init__(self, path: Path, header: parts.Header, key: bytes) -> None:
        self._path = path
        self._records = filter(None, parts.read_parts(path, header, key))
        self._names = DATABASES if header.version == parts.VERSION else (*DATABASES, INDEX_FILE)
        self._rest = memoryview(b"")
        self._done = self._reported = self._total = 0
        with suppress(OSError):  # reading will name the cause
            self._total = sum(part.stat().st_size for part in path.glob(parts.PART_PATTERN))

    def files(self) -> Iterator[tuple[str, int]]:
        """Yield each file's name and size; the caller must ``read`` it before the next."""
        name = ""
        while name != MANIFEST_FILE:
            name_bytes, size = _ENTRY.unpack(b"".join(self.read(_ENTRY.size)))
            name = b"".join(self.read(name_bytes)).decode("latin-1")
            is_manifest = name == MANIFEST_FILE and size <= MANIFEST_BYTES_MAX
            if not (is_manifest or name in self._names or _BLOB_NAME.fullmatch(name)):
                raise BackupDamaged(self._path)
            yield name, size
        if self._rest or any(self._records):
            raise BackupDamaged(self._path)

    def read(self, size: int) -> Iterator[memoryview]:
        """Yield the next ``size`` bytes in pieces."""
        while size:
            if not self._rest:
                self._rest = memoryview(next(self._records, b""))
                self._done += len(self._rest)
            piece = self._rest[:size]
            self._rest = self._rest[size:]
            if not piece:
                raise BackupDamaged(self._path)
            size -= len(piece)
            yield piece

    def progress(self, stage: str) -> Iterator[Progress]:
        """Yield the progress, if a record was read since the last time."""
        if self._reported < self._done:
            self._reported = self._done
            yield kib_progress(stage, self._done, self._total)

    def verify(self) -> Generator[Progress, None, Manifest]:
        """Authenticate every byte, and return the manifest."""
        sizes = {}
        text = b""
        for name, size in self.files():
            if name in DATABASES:
                sizes[name] = size
            for piece in self.read(size):
                text += piece if name == MANIFEST_FILE else b""
                yield from self.progress("verify")
        manifest = parse_manifest(text, self._path)
        check_manifest(manifest, self._path)
        if sizes != {name: file.bytes for name, file in manifest.files.items() if file.bytes}:
            raise BackupDamaged(self._path)
        return manifest
