"""A read-only store, for a directory that another process holds or that cannot be written.

The log is read in place, and so are the views if they are complete. local.db and incomplete views
are copied to a temporary folder, where the views are brought up to date. So answers are complete,
and nothing in the directory is created, migrated or repaired.
"""

import tempfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any, Self

import apsw

from lichen.feed.formats import FeedFormat
from lichen.feed.formats.sealing import OwnContent
from lichen.feed.identity import Identity
from lichen.feed.message import BlobId, Candidate, FeedId, Message
from lichen.store import origin
from lichen.store.binding import LOG_FILE
from lichen.store.blobs import BLOBS_FOLDER, Blobs, find_blobs
from lichen.store.errors import (
    READ_ONLY,
    NewerFormat,
    NotWritable,
    StoreError,
    StoreWriteFailed,
    opening,
    reading,
)
from lichen.store.ingest import IngestResult
from lichen.store.local import LOCAL_SCHEMA, Local, LogEnd
from lichen.store.log import LOG_SCHEMA, Log, Stored
from lichen.store.log.item_receipts import ItemLabel
from lichen.store.log.reader import LogRow
from lichen.store.log.skew import correct_receive_times
from lichen.store.maintenance.files import LOCAL_FILE, VIEWS_FILE
from lichen.store.maintenance.trouble import Trouble, TroubleWatch
from lichen.store.schema import (
    PassiveReaders,
    Readers,
    copy_database,
    is_absent,
    open_for_writing,
    open_to_read,
)
from lichen.store.store import Store
from lichen.store.views.engine import FoldEngine
from lichen.store.views.queries import Views
from lichen.store.views.rows import View
from lichen.store.views.shared_readers import share_views
from lichen.words import N_


class ReadOnlyStore(Store):
    """A store that answers queries and refuses writes."""

    @classmethod
    def look(
        cls,
        directory: Path,
        formats: Mapping[str, FeedFormat],
        views: Sequence[View],
        *,
        is_writable: bool,
    ) -> Self:
        """Open a directory that has a log. Raises ``StoreError``.

        Unless ``is_writable``, ``trouble`` reports that the directory is read-only.
        """
        store = cls(directory, formats)
        store.health = TroubleWatch(store._clock_ms, None)
        if not is_writable:
            store.health.now = Trouble(READ_ONLY, store._clock_ms())
        with ExitStack() as opened:
            with opening(Path(tempfile.gettempdir())):
                scratch = opened.enter_context(tempfile.TemporaryDirectory(prefix="lichen-"))
            store._look(Path(scratch), views, opened, is_writable=is_writable)
            store._writer.start()
            opened.callback(store._writer.close)
            store._opened = opened.pop_all()
        return store

    def ingest(
        self,
        batch: Sequence[Candidate],
        *,
        source: FeedId | None = None,
        verifies_all: bool = True,
        is_from_host: bool = False,
    ) -> Future[IngestResult]:
        """Refuse messages."""
        return _refused()

    def publish(
        self,
        contents: Sequence[OwnContent],
        identity: Identity,
        now_ms: float,
        item: ItemLabel | None = None,
    ) -> Future[list[Message]]:
        """Refuse to publish: only the directory's holder knows the end of the own feed."""
        return _refused()

    def empty_write_ahead_logs(self) -> Future[None]:
        """Refuse to change the files of the directory's holder."""
        return _refused()

    def follow_clock(self) -> None:
        """Do nothing: receive times were corrected when the log was opened."""

    def _look(
        self, scratch: Path, views: Sequence[View], opened: ExitStack, *, is_writable: bool
    ) -> None:
        directory = self.directory
        with opening(directory / LOG_FILE):
            self._own = self._read_own()
            readers = PassiveReaders(directory / LOG_FILE, self.health.note_error)
            opened.callback(readers.close)
            self.log = _LogSnapshot(directory / LOG_FILE, readers=readers)
        with opening(directory / LOCAL_FILE):
            if not is_absent(directory / LOCAL_FILE):
                copy_database(directory / LOCAL_FILE, scratch / LOCAL_FILE)
            db = open_for_writing(scratch / LOCAL_FILE, LOCAL_SCHEMA)
            opened.callback(db.close, True)
            local_readers = Readers(scratch / LOCAL_FILE)
            opened.callback(local_readers.close)
            self.local = Local(db, local_readers, self._submit, lambda: LogEnd(0, ""))
        self._is_copy = origin.is_copy(directory, self.local, adopts=False)
        self.blobs = _ReadOnlyBlobs(directory / BLOBS_FOLDER)
        original = directory / VIEWS_FILE
        own = scratch / VIEWS_FILE
        shared = None
        with suppress(apsw.Error, StoreError):  # views that cannot be read are rebuilt
            if not is_absent(original):
                if correct_receive_times(self.log, self._own, self._clock_ms()) is None:
                    shared = share_views(original, own, views, self.log, is_writable=is_writable)
                if shared is None:
                    copy_database(original, own)
                    # Views that are ahead of the log would be rebuilt from nothing.
                    self.log = _LogSnapshot(directory / LOG_FILE, readers=readers)
        with opening(scratch):
            self._engine = FoldEngine(
                own,
                self.log,
                views,
                lambda _notice: None,  # it concerns only the temporary copy
                self.own,
                self.health.note_error,
                readers=shared,
            )
            opened.callback(self._engine.close)
            correction = correct_receive_times(self.log, self._own, self._clock_ms())
            if correction is not None:
                self._engine.fold_again((correction[0], self.log.last_no))
                self.log._ahead = correction[1]
        self.views = Views(
            self.log, self._engine, self._folding.fold_soon, on_read=self._folding.catch_up
        )

    def _read_own(self) -> FeedId | None:
        """Return the log's owner. Refuse older formats, which only the holder migrates.

        Raises ``NewerFormat`` or ``NotWritable``.
        """
        path = self.directory / LOG_FILE
        with closing(open_to_read(path)) as db:
            version = db.pragma("user_version")
            if LOG_SCHEMA.is_newer(version):
                raise NewerFormat(path, version, LOG_SCHEMA.version)
            if version != LOG_SCHEMA.version:
                raise NotWritable(path, N_("it has an older format and must be upgraded first"))
            own: bytes | None = db.execute("SELECT value FROM meta WHERE name = 'own'").get
        return None if own is None else FeedId(own.decode())


def _refused() -> Future[Any]:
    refused: Future[Any] = Future()
    refused.set_exception(StoreWriteFailed(READ_ONLY))
    return refused


class _LogSnapshot(Log):
    """A snapshot of the log that ignores messages appended after it was opened."""

    __slots__ = ()

    def before(self, received_no: int, limit: int) -> list[Stored]:
        """Return up to ``limit`` messages received before ``received_no``, newest first."""
        return super().before(min(received_no, self._last_no + 1), limit)

    def _stored(self, rows: Iterable[LogRow]) -> Iterator[Stored]:
        return super()._stored(row for row in rows if row[0] <= self._last_no)


class _ReadOnlyBlobs(Blobs):
    """The blobs of a directory, unchanged; corrupt files are left to its holder."""

    __slots__ = ()

    def __init__(self, directory: Path) -> None:
        super().__init__(directory)
        with reading():
            self._sizes = {blob: size for blob, _, size in find_blobs(directory)}
        self._total_bytes = sum(self._sizes.values())

    def remove(self, blob: BlobId) -> bool:
        """Count a blob as missing."""
        self._total_bytes -= self._sizes.get(blob, 0)
        return self._sizes.pop(blob, None) is not None
