"""Encrypted backups that keep their pictures, and perhaps their messages, in shared files."""

from collections.abc import Collection, Generator, Iterator, Mapping
from pathlib import Path

import msgspec

from lichen.feed.identity import Identity
from lichen.feed.message import FeedId
from lichen.feed.refs import blob_key_bytes
from lichen.store.binding import LOG_FILE
from lichen.store.blobs import BLOBS_FOLDER, find_blobs
from lichen.store.log import LOG_SCHEMA
from lichen.store.maintenance import parts
from lichen.store.maintenance.archive import file_entry
from lichen.store.maintenance.backup import Facts
from lichen.store.maintenance.encrypted import EncryptedBackup
from lichen.store.maintenance.log_outline import LogOutline, store_log
from lichen.store.maintenance.manifest import BackupFile, Manifest, copying_to
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.restore import BLOBS_AT_ONCE
from lichen.store.maintenance.shared_files import SharedFiles
from lichen.store.maintenance.shared_index import INDEX_FILE, SharedIndex


class SharedBackup(EncryptedBackup):
    """An encrypted backup whose pictures are stored in the shared ``files``.

    With ``ends`` (see ``store_log``), its messages lie there too. Otherwise it has its own log.
    """

    version = parts.SHARED_VERSION

    def __init__(
        self,
        directory: Path,
        folder: Path,
        identity: Identity,
        *,
        program: str,
        now_ms: float,
        files: SharedFiles,
        ends: Mapping[FeedId, Collection[int]] | None = None,
    ) -> None:
        super().__init__(directory, folder, identity, program=program, now_ms=now_ms)
        self._files = files
        self._ends = ends
        self._outline: LogOutline | None = None
        self._pictures: dict[bytes, bytes] = {}
        self._picture_bytes = 0

    def _copy_log(self) -> Generator[Progress, None, tuple[BackupFile, Facts]]:
        if self._ends is None:
            return (yield from super()._copy_log())
        with copying_to(self._files.path.parent):
            log = self._directory / LOG_FILE
            self._outline, facts = yield from store_log(log, self._files, self._ends)
        return BackupFile(0, "", LOG_SCHEMA.version), facts

    def _encrypt(self, manifest: Manifest) -> Iterator[Progress]:
        yield from self._store_pictures()
        self._files.write_needs(self._unfinished, self._index().keys())
        yield from super()._encrypt(manifest)

    def _store_pictures(self) -> Iterator[Progress]:
        blob_files = list(find_blobs(self._directory / BLOBS_FOLDER))
        for number, (blob, path, size) in enumerate(blob_files):
            if number % BLOBS_AT_ONCE == 0:
                yield Progress("blobs", number, len(blob_files))
            digest = blob_key_bytes(blob)
            if key := self._files.store_picture(digest, path, size):
                self._pictures[digest] = key
                self._picture_bytes += size

    def _index(self) -> SharedIndex:
        return SharedIndex(self._files.path.name, self._pictures, self._outline)

    def _packed_blob_bytes(self) -> int:
        return 0

    def _pack_blobs(self) -> Generator[bytes, None, tuple[int, int]]:
        data = msgspec.msgpack.encode(self._index())
        yield file_entry(INDEX_FILE, len(data)) + data
        return len(self._pictures), self._picture_bytes
