"""Database files: opening, versioning, transactions and pools of read connections.

Files are created private. ``application_id`` identifies the kind of file, ``user_version`` its
format. An older format is migrated in one transaction; a newer one, or a foreign file, is refused
and left untouched.

A commit goes to the file's *write-ahead log*, and a *checkpoint* copies it into the file. Even a
deletion needs space in that log, so a full disk must not prevent the checkpoint that empties it.
Large writers therefore extend the file before they commit (``allocate_pages``), and checkpoints
come sooner as the disk fills.
"""

import os
import shutil
import threading
import time
from array import array
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any, Literal

import apsw
import msgspec

from lichen.store.errors import (
    DAMAGED,
    NewerFormat,
    NotWritable,
    StoreReadFailed,
    Unreadable,
    opening,
    reading,
)
from lichen.store.member_folders import is_in_member_folder
from lichen.system.files import enable_full_fsync, open_descriptor, remove_file
from lichen.system.names import is_text, sqlite_uri
from lichen.words import N_, phrase_of

BUSY_WAIT_MS_MAX = 5_000
"""How long to wait for another program that reads or copies one of the files."""
LOAN_WAIT_S_MAX = 2.0
"""How long closing waits for reads in other threads."""
LOAN_POLL_S = 0.002
WRITE_CACHE_KIB = 16_384
"""Page cache of the writing connection: the inner index pages of a million messages."""
READ_CACHE_KIB = 8_192
"""Page cache of each reading connection: the inner pages of a query over a million messages.

SQLite's default of 2 MB makes a page of people three times as slow there.
"""
CHECKPOINT_BYTES = 32 * 1024 * 1024
"""Size of the write-ahead log that triggers a checkpoint.

It is large, because a sync rewrites most index pages many times, and only the last is copied.
"""
CHECKPOINT_BYTES_MIN = 64 * 1024
"""A smaller write-ahead log is not worth a checkpoint, however full the disk is."""
CHECKPOINT_FREE_SHARE = 1 / 8
"""A write-ahead log with this share of the free disk space is due too: a folder has four."""
CHECKPOINT_WAIT_MS_MAX = 500
"""How long a checkpoint waits for readers: longer than a page's query, shorter than a backup."""
WARM_READERS = 2
"""Idle connections of a file that keep their page cache."""
SMALL_CACHE_KIB = 256
"""Page cache of each connection of a small store, which relies on the system's cache instead."""
SMALL_CHECKPOINT_BYTES = 2 * 1024 * 1024
"""The size at which a small store checkpoints a write-ahead log.

With the usual size, the write-ahead logs of fifty stores would take 6 GB.
"""
SMALL_PAGE_BYTES = 1024
"""Page size of a hosted member's new files.

A chat message changes a page in about twenty tables and indexes, and each is written whole.
"""


FORMAT_MAX = 1_000
"""A higher format number means damage, not a newer version."""

OnError = Callable[[StoreReadFailed], None]

_WAL_UNREADABLE = N_(
    "its newest part is in the -wal file next to it, which can only be read with write access"
)


class Schema(msgspec.Struct, frozen=True):
    """One kind of file. ``steps[n]`` is the SQL that migrates format n to n + 1.

    ``page_bytes`` is the usual page size of a new file: bigger pages waste less space after long
    rows. A hosted member's file may have another, so ask an open file for its ``page_size``.
    """

    name: str
    application_id: int
    steps: tuple[str, ...]
    page_bytes: int = 4096

    @property
    def version(self) -> int:
        """Return the format that this version of the program writes."""
        return len(self.steps)

    def is_newer(self, version: int) -> bool:
        """Return whether a format number is that of a later version of this program."""
        return self.version < version <= FORMAT_MAX


def open_file(
    name: Path | str, flags: int = apsw.SQLITE_OPEN_READWRITE | apsw.SQLITE_OPEN_CREATE
) -> apsw.Connection:
    """Like ``apsw.Connection``, also for a name that is not UTF-8."""
    if is_text(name):
        return apsw.Connection(str(name), flags=flags)
    return apsw.Connection(sqlite_uri(name), flags=flags | apsw.SQLITE_OPEN_URI)


def connect(name: Path | str, flags: int = apsw.SQLITE_OPEN_READONLY) -> apsw.Connection:
    """Open a connection that waits for other programs."""
    db = open_file(name, flags)
    db.set_busy_timeout(BUSY_WAIT_MS_MAX)
    # Otherwise plans may depend on bound values, and a query with LIMIT ? is compiled at every use.
    db.config(apsw.SQLITE_DBCONFIG_ENABLE_QPSG, 1)
    return db


def page_bytes_at(path: Path, schema: Schema) -> int:
    """Return the page size that a new file gets at a path."""
    return SMALL_PAGE_BYTES if is_in_member_folder(path) else schema.page_bytes


def open_for_writing(
    path: Path, schema: Schema, *, page_bytes: int | None = None
) -> apsw.Connection:
    """Open or create a file, migrate it, and return its one writing connection.

    A new file gets ``page_bytes``, by default ``page_bytes_at`` its path. An existing file keeps
    its pages.

    Raises ``NewerFormat``, ``Unreadable``, ``NotWritable`` or ``StoreWriteFailed``.
    """
    with opening(path), ExitStack() as opened:
        os.close(open_descriptor(path, os.O_RDWR | os.O_CREAT))
        db = connect(path, apsw.SQLITE_OPEN_READWRITE)
        opened.callback(db.close, True)
        db.pragma("page_size", page_bytes or page_bytes_at(path, schema))
        _check_and_migrate(db, path, schema)
        # Switching to WAL goes through a journal, which can be torn without full flushes.
        db.pragma("synchronous", "full")
        db.pragma("journal_mode", "wal")
        db.pragma("synchronous", "normal")
        enable_full_fsync(db)
        db.pragma("cache_size", -WRITE_CACHE_KIB)
        _checkpoint_when_due(db, CHECKPOINT_BYTES)
        opened.pop_all()
    return db


def make_small(db: apsw.Connection) -> None:
    """Give a writing connection a small cache and a small write-ahead log."""
    db.pragma("cache_size", -SMALL_CACHE_KIB)
    db.pragma("cache_spill", -WRITE_CACHE_KIB)  # a transaction still writes each page once
    db.pragma("cache_spill", "on")  # SQLite reads some numbers as "off"
    db.pragma("journal_size_limit", SMALL_CHECKPOINT_BYTES)
    _checkpoint_when_due(db, SMALL_CHECKPOINT_BYTES)


def _checkpoint_when_due(db: apsw.Connection, bytes_max: int) -> None:
    """Checkpoint after the commit that brings the write-ahead log to a size, or crowds the disk."""
    page_bytes = db.pragma("page_size")

    def after_commit(db: apsw.Connection, _name: str, pages: int) -> int:
        if pages * page_bytes >= bytes_max or _crowds_disk(db, pages * page_bytes):
            _try_checkpoint(db)
        return apsw.SQLITE_OK

    db.set_wal_hook(after_commit)


def _crowds_disk(db: apsw.Connection, log_bytes: int) -> bool:
    """Return whether a write-ahead log of this size is too large for the free space of its disk."""
    if log_bytes < CHECKPOINT_BYTES_MIN:
        return False
    try:
        return log_bytes >= shutil.disk_usage(_path_of(db).parent).free * CHECKPOINT_FREE_SHARE
    except OSError:  # the commit has succeeded in any case
        return False


def _path_of(db: apsw.Connection) -> Path:
    """Return the path of an open file. Unlike ``db.filename``, it need not be UTF-8."""
    name = db.execute("SELECT CAST(file AS BLOB) FROM pragma_database_list WHERE seq = 0").get
    return Path(os.fsdecode(name))


def _try_checkpoint(db: apsw.Connection) -> None:
    """Checkpoint as far as readers and the disk allow, without waiting."""
    with suppress(apsw.Error):  # the commit has succeeded in any case
        checkpoint(db, "PASSIVE")


def allocate_pages(db: apsw.Connection) -> None:
    """Extend a file to the size that the open transaction gives it.

    Raises ``apsw.FullError`` if the disk has no space for that.
    """
    page_bytes = db.pragma("page_size")
    file_bytes = db.pragma("page_count") * page_bytes
    # SQLite has to do it: closing another descriptor of the file would drop the locks on it.
    # It follows the hint only while it has a chunk size.
    _control_file(db, apsw.SQLITE_FCNTL_CHUNK_SIZE, array("i", [page_bytes]))
    try:
        _control_file(db, apsw.SQLITE_FCNTL_SIZE_HINT, array("q", [file_bytes]))
    except apsw.IOError as error:
        # SQLite has one error for a full disk and for a file system that cannot allocate ahead.
        path = _path_of(db)
        if shutil.disk_usage(path.parent).free < file_bytes - path.stat().st_size:
            raise apsw.exception_for(apsw.SQLITE_FULL) from error
    finally:
        _control_file(db, apsw.SQLITE_FCNTL_CHUNK_SIZE, array("i", [0]))


def _control_file(db: apsw.Connection, operation: int, argument: array[int]) -> None:
    address, _length = argument.buffer_info()
    db.file_control("main", operation, address)


def bound_write_ahead_log(db: apsw.Connection, bytes_max: int | None = None) -> None:
    """Make checkpoints wait briefly for readers.

    SQLite's own checkpoints do not wait, so the log grows for as long as reads overlap.

    A commit that exceeds ``bytes_max`` by itself is part of a backlog, whose next commit writes
    most of its pages again. After such a commit, the limit is ``CHECKPOINT_BYTES``.
    """
    page_bytes = db.pragma("page_size")
    backlog_pages_max = CHECKPOINT_BYTES // page_bytes
    pages_max = (bytes_max or CHECKPOINT_BYTES) // page_bytes
    tried_at = 0
    pages_before = 0

    def after_commit(db: apsw.Connection, _name: str, pages: int) -> int:
        nonlocal tried_at, pages_before
        is_backlog = pages - pages_before >= pages_max
        pages_before = pages
        if pages < tried_at:
            tried_at = 0
        if pages >= tried_at + (backlog_pages_max if is_backlog else pages_max):
            tried_at = pages
            db.set_busy_timeout(CHECKPOINT_WAIT_MS_MAX)
            with suppress(apsw.Error):  # the commit has succeeded in any case
                tried_at = 0 if checkpoint(db, "RESTART") else pages
            pages_before = tried_at
            db.set_busy_timeout(BUSY_WAIT_MS_MAX)
        elif _crowds_disk(db, pages * page_bytes):
            _try_checkpoint(db)
        return apsw.SQLITE_OK

    db.set_wal_hook(after_commit)


def checkpoint(db: apsw.Connection, mode: Literal["PASSIVE", "RESTART", "TRUNCATE"]) -> bool:
    """Copy the write-ahead log into its file; return False if readers prevented that.

    In older versions of apsw, ``wal_checkpoint`` holds the GIL while it waits for those readers.
    """
    [(is_busy, _, _)] = db.execute(f"PRAGMA wal_checkpoint({mode})")
    return not is_busy


def refuse_newer(path: Path, schema: Schema) -> None:
    """Raise ``NewerFormat`` if a later version of this program wrote a file; nothing is touched."""
    if is_absent(path):
        return
    try:
        with closing(connect(path)) as db:
            application_id = db.pragma("application_id")
            version = db.pragma("user_version")
    except apsw.Error:
        return  # opening it for writing reports the problem
    if application_id == schema.application_id and schema.is_newer(version):
        raise NewerFormat(path, version, schema.version)


def is_absent(path: Path) -> bool:
    """Return whether a file is missing or empty, as a crash can leave it."""
    return not path.exists() or path.stat().st_size == 0


def delete_database(path: Path) -> None:
    """Delete a database with its write-ahead log."""
    for suffix in ("", "-wal", "-shm", "-journal"):
        remove_file(Path(f"{path}{suffix}"))


def _check_and_migrate(db: apsw.Connection, path: Path, schema: Schema) -> None:
    application_id = db.pragma("application_id")
    version = db.pragma("user_version")
    # A crash while the file was being made leaves it empty, which is as good as new.
    is_empty = (
        application_id == 0
        and version == 0
        and not db.execute("SELECT count(*) FROM sqlite_schema").get
    )
    if not is_empty and application_id != schema.application_id:
        raise Unreadable(path, N_("it is not a {name} file of this program", name=schema.name))
    if schema.is_newer(version):
        raise NewerFormat(path, version, schema.version)
    if not 0 <= version <= schema.version:
        raise Unreadable(path, phrase_of(DAMAGED))
    if version == schema.version:
        return
    # All steps or none, flushed: a crash at any instant leaves the old format as it was.
    with durable(db):
        for step in schema.steps[version:]:
            db.execute(step)
        db.pragma("application_id", schema.application_id)
        db.pragma("user_version", schema.version)


def only_row(db: apsw.Connection, sql: str) -> tuple[Any, ...]:
    """Return the row of a single-row table. Raises ``StoreReadFailed`` if it is missing."""
    row: tuple[Any, ...] | None = db.execute(sql).fetchone()
    if row is None:
        raise StoreReadFailed(DAMAGED)
    return row


@contextmanager
def immediate(db: apsw.Connection) -> Iterator[None]:
    """Run a block as one write transaction, rolled back on any error."""
    db.execute("BEGIN IMMEDIATE")
    try:
        yield
        db.execute("COMMIT")
    except BaseException:
        # A full disk may have ended the transaction already.
        if db.in_transaction:
            db.execute("ROLLBACK")
        raise


@contextmanager
def durable(db: apsw.Connection) -> Iterator[None]:
    """Run a block as one write transaction that is flushed to the disk when it ends."""
    db.pragma("synchronous", "full")
    try:
        with immediate(db):
            yield
    finally:
        db.pragma("synchronous", "normal")


class Readers:
    """A thread-safe pool of read-only connections to one file."""

    __slots__ = (
        "_all", "_generation", "_idle", "_is_closed", "_on_error", "_opening", "_path", "is_small",
    )  # fmt: skip

    def __init__(
        self, path: Path, on_error: OnError | None = None, *, is_small: bool = False
    ) -> None:
        """``on_error`` is called with each read error, in the thread that hit it."""
        self.is_small = is_small
        """Whether caches are small, and only a few idle connections stay open."""
        self._path = path
        self._on_error = on_error
        self._idle: deque[tuple[int, apsw.Connection]] = deque()
        self._all: set[apsw.Connection] = set()
        """The open connections, idle or lent."""
        self._generation = 0
        self._is_closed = False
        self._opening = threading.Lock()

    @property
    def path(self) -> Path:
        """The file."""
        return self._path

    def lend(self) -> _Loan:
        """Lend a connection; database errors within become ``StoreReadFailed``."""
        return _Loan(self)

    @contextmanager
    def reporting_errors(self) -> Iterator[None]:
        """Turn database errors into ``StoreReadFailed``, and report them to ``on_error``."""
        try:
            with reading():
                yield
        except StoreReadFailed as error:
            if self._on_error is not None:
                self._on_error(error)
            raise

    @contextmanager
    def replacing(self) -> Iterator[None]:
        """Drop all connections and delay new ones: Windows deletes no file that is open."""
        with self._opening:
            self.renew()
            yield

    def renew(self) -> None:
        """Drop all connections; those that are lent are closed when they are returned."""
        self._generation += 1
        with suppress(IndexError):  # none is left
            while True:
                self._close(self._idle.pop()[1])

    def close(self) -> None:
        """Close all connections, and wait a while for those that are lent.

        The writer has to close last, or the newest rows stay in the write-ahead log.
        """
        with self._opening:
            self._is_closed = True
        self.renew()
        deadline = time.monotonic() + LOAN_WAIT_S_MAX
        while self._all and time.monotonic() < deadline:
            time.sleep(LOAN_POLL_S)
            self.renew()

    def _open(self) -> apsw.Connection:
        with self._opening:
            if self._is_closed:
                raise apsw.ConnectionClosedError
            db = connect(self._path, apsw.SQLITE_OPEN_READONLY | apsw.SQLITE_OPEN_URI)
            db.pragma("cache_size", -(SMALL_CACHE_KIB if self.is_small else READ_CACHE_KIB))
            self._all.add(db)
        return db

    def _close(self, db: apsw.Connection) -> None:
        db.close(True)
        self._all.discard(db)


class _Loan:
    """A borrowed connection. A class, because every query needs one and generators are slow."""

    __slots__ = ("_db", "_generation", "_readers")

    def __init__(self, readers: Readers) -> None:
        self._readers = readers

    def __enter__(self) -> apsw.Connection:
        readers = self._readers
        try:
            self._generation, self._db = readers._idle.pop()
        except IndexError:
            with readers.reporting_errors():
                self._generation, self._db = readers._generation, readers._open()
        return self._db

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        readers = self._readers
        if readers._is_closed or self._generation != readers._generation:
            readers._close(self._db)
        elif len(readers._idle) < WARM_READERS:
            readers._idle.append((self._generation, self._db))
        elif readers.is_small:
            readers._close(self._db)
        else:
            self._db.release_memory()
            readers._idle.appendleft((self._generation, self._db))
        if isinstance(error, apsw.Error | UnicodeDecodeError):
            with readers.reporting_errors():
                raise error


def open_to_read(path: Path) -> apsw.Connection:
    """Open a database without changing anything. Raises ``NotWritable`` or an apsw error.

    Its writer is not disturbed, and no file is left behind. A file in WAL mode needs two more
    files. If they are missing, a writable connection creates them and the last one removes them; if
    they cannot be created, the file is opened as immutable.
    """
    is_tidy = not _has_write_ahead_log(path) and os.access(path.parent, os.W_OK)
    db = connect(path, apsw.SQLITE_OPEN_READWRITE if is_tidy else apsw.SQLITE_OPEN_READONLY)
    try:
        db.pragma("query_only", True)
        db.execute("SELECT count(*) FROM sqlite_schema").fetchall()
    except apsw.CantOpenError:
        db.close(True)
        return open_immutable(path)
    except BaseException:
        db.close(True)
        raise
    return db


def open_immutable(path: Path) -> apsw.Connection:
    """Open a database in a folder that cannot be written. Raises ``NotWritable``."""
    if _has_write_ahead_log(path):
        raise NotWritable(path, _WAL_UNREADABLE)
    name = f"{sqlite_uri(path)}?immutable=1"
    return connect(name, apsw.SQLITE_OPEN_READONLY | apsw.SQLITE_OPEN_URI)


def _has_write_ahead_log(path: Path) -> bool:
    """Return whether a database has a non-empty write-ahead log."""
    try:
        return Path(f"{path}-wal").stat().st_size > 0
    except FileNotFoundError:
        return False


def copy_database(path: Path, copy: Path) -> None:
    """Copy a snapshot of a database, even while another process writes to it."""
    with (
        closing(open_to_read(path)) as source,
        closing(open_file(copy)) as target,
        target.backup("main", source, "main") as work,
    ):
        work.step(-1)


class PassiveReaders(Readers):
    """A pool of ``open_to_read`` connections, for a file that another process may own."""

    __slots__ = ()

    def _open(self) -> apsw.Connection:
        if self._is_closed:
            raise apsw.ConnectionClosedError
        db = open_to_read(self._path)
        db.pragma("cache_size", -READ_CACHE_KIB)
        return db
