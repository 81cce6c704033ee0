"""A server's SQLite file, which the server and commands may use at the same time.

Each thread has its own connection. A running server reads on its event loop and writes in one
thread, so no tunnel waits for the disk. A change is durable when its transaction ends.

On a full disk SQLite may be unable even to read the file, because it first has to create the index
of the write-ahead log. A thread then reads a *stand-in*: a copy in memory that refuses changes. So
a room starts, and knows its members. The thread returns to the file as soon as that opens.
"""

import threading
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from time import monotonic
from typing import Any, NamedTuple

import apsw

from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.store.errors import DAMAGES, DISK_FULL, NotWritable, reason_of
from lichen.store.maintenance.servers import SERVER_FORMAT
from lichen.store.schema import open_file, open_immutable
from lichen.system.files import enable_full_fsync
from lichen.words import N_, phrase_of

FORMAT = SERVER_FORMAT
_SCHEMA = f"""
CREATE TABLE settings (name TEXT PRIMARY KEY, value TEXT NOT NULL);
CREATE TABLE members (id TEXT PRIMARY KEY, role TEXT NOT NULL, note TEXT NOT NULL,
    since INTEGER NOT NULL DEFAULT (unixepoch()), invite TEXT);
CREATE TABLE bans (id TEXT PRIMARY KEY, comment TEXT NOT NULL,
    since INTEGER NOT NULL DEFAULT (unixepoch()));
CREATE TABLE aliases (name TEXT PRIMARY KEY, owner TEXT NOT NULL, signature TEXT NOT NULL);
CREATE INDEX aliases_by_owner ON aliases (owner);
CREATE TABLE invites (number INTEGER PRIMARY KEY AUTOINCREMENT, key TEXT NOT NULL UNIQUE,
    maker TEXT NOT NULL, note TEXT NOT NULL, uses INTEGER NOT NULL, expires INTEGER NOT NULL,
    is_revoked INTEGER NOT NULL DEFAULT 0);
CREATE INDEX invites_by_maker ON invites (maker);
CREATE TABLE notices (name TEXT, language TEXT, text TEXT NOT NULL, PRIMARY KEY (name, language));
CREATE TABLE sessions (digest BLOB PRIMARY KEY, owner TEXT NOT NULL, expires INTEGER NOT NULL);
CREATE INDEX sessions_by_owner ON sessions (owner);
PRAGMA user_version = {FORMAT};
"""
_ADDED_SCHEMA = """
CREATE TABLE IF NOT EXISTS links (key TEXT PRIMARY KEY, maker TEXT NOT NULL,
    expires INTEGER NOT NULL, box TEXT NOT NULL);
CREATE INDEX IF NOT EXISTS links_by_maker ON links (maker);
CREATE INDEX IF NOT EXISTS links_by_expiry ON links (expires);
CREATE TABLE IF NOT EXISTS guests (link TEXT, id TEXT, UNIQUE (link, id));
CREATE INDEX IF NOT EXISTS guests_by_id ON guests (id);
CREATE TRIGGER IF NOT EXISTS link_removed AFTER DELETE ON links
    BEGIN DELETE FROM guests WHERE link = old.key; END;
CREATE TABLE IF NOT EXISTS names (label TEXT PRIMARY KEY, owner TEXT,
    since INTEGER NOT NULL DEFAULT (unixepoch()));
CREATE TABLE IF NOT EXISTS unpublished (number INTEGER PRIMARY KEY AUTOINCREMENT,
    id TEXT NOT NULL UNIQUE, changed_ms INTEGER NOT NULL);
CREATE TABLE IF NOT EXISTS unlogged (number INTEGER PRIMARY KEY AUTOINCREMENT,
    event TEXT NOT NULL, id TEXT NOT NULL, changed_s INTEGER NOT NULL DEFAULT (unixepoch()));
CREATE TRIGGER IF NOT EXISTS member_added AFTER INSERT ON members
    BEGIN INSERT INTO unlogged (event, id) VALUES ('joined', new.id); END;
CREATE TRIGGER IF NOT EXISTS member_removed AFTER DELETE ON members
    BEGIN INSERT INTO unlogged (event, id) VALUES ('removed', old.id); END;
CREATE TRIGGER IF NOT EXISTS role_changed AFTER UPDATE OF role ON members WHEN new.role <> old.role
    BEGIN INSERT INTO unlogged (event, id) VALUES ('role-' || new.role, new.id); END;
CREATE TRIGGER IF NOT EXISTS ban_added BEFORE INSERT ON bans
    WHEN NOT EXISTS (SELECT 1 FROM bans WHERE id = new.id)
    BEGIN INSERT INTO unlogged (event, id) VALUES ('banned', new.id); END;
CREATE TRIGGER IF NOT EXISTS ban_lifted AFTER DELETE ON bans
    BEGIN INSERT INTO unlogged (event, id) VALUES ('unbanned', old.id); END;
"""
"""The tables that are created in every file that lacks them.

A version that does not know these tables can still use the file, so ``FORMAT`` stays the same.
"""
FREE_UP_SPACE = N_("Free up space on the disk of the server. It needs no restart.")
Value = str | int | float | bytes | None
_CHANGES = frozenset({apsw.SQLITE_INSERT, apsw.SQLITE_UPDATE, apsw.SQLITE_DELETE})


class DatabaseFault(ApiError):  # noqa: N818 (the name states the problem)
    """The file cannot be read or written. Its texts are for the operator, who alone can help."""


class _StandIn(NamedTuple):
    """A copy of the file in memory, for one thread."""

    connection: apsw.Connection
    file_stamp: tuple[int, int]
    """The ``_file_stamp`` from before the copy was made."""
    retry_at: float
    """When the thread next tries to open the file itself, by the monotonic clock."""


class Database:
    """The open file. Every method raises ``DatabaseFault`` if the disk fails."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._connections: dict[int, apsw.Connection] = {}
        self._stand_ins: dict[int, _StandIn] = {}
        self._has_tables = False
        with self._explaining_errors():
            self._connection()

    @property
    def version(self) -> int:
        """Return a number that changes when another thread or process has written."""
        data_version = int(self.one("PRAGMA data_version"))
        stand_in = self._stand_ins.get(threading.get_ident())
        # A new connection counts from the start, so its number may equal that of the previous one.
        return data_version if stand_in is None else -sum(stand_in.file_stamp)

    def _connection(self, *, retries_now: bool = False) -> apsw.Connection:
        """Return the connection of this thread: to the file if possible, else to a stand-in."""
        thread = threading.get_ident()
        if thread in self._connections:
            return self._connections[thread]
        if stand_in := self._stand_ins.get(thread):
            is_due = retries_now or monotonic() >= stand_in.retry_at
            if stand_in.connection.in_transaction or not is_due:
                return stand_in.connection
        try:
            self._connections[thread] = self._open_file()
        except apsw.Error as error:
            if not (_may_lack_space(error) and self._path.exists() and self._path.stat().st_size):
                raise
            self._stand_ins[thread] = self._renewed(stand_in)
            return self._stand_ins[thread].connection
        if stand_in is not None:
            self._stand_ins.pop(thread).connection.close()
        return self._connections[thread]

    def _open_file(self) -> apsw.Connection:
        with ExitStack() as on_failure:
            connection = on_failure.enter_context(closing(open_file(self._path)))
            connection.set_busy_timeout(limits.BUSY_MS_MAX)
            connection.pragma("journal_mode", "wal")
            connection.pragma("synchronous", "full")
            enable_full_fsync(connection)
            connection.pragma("user_version")  # a read, for which the index must exist
            if not self._has_tables:
                self._create_tables(connection)
                self._has_tables = True
            on_failure.pop_all()
        return connection

    def _create_tables(self, connection: apsw.Connection) -> None:
        """Create the tables that are missing. After an error, the caller closes the connection."""
        connection.execute("BEGIN IMMEDIATE")
        file_format = connection.pragma("user_version")
        if file_format > FORMAT:
            message = N_("A newer Lichen wrote {file}. Upgrade Lichen.", file=self._path.name)
            raise ApiError("refused", message)
        if not file_format:
            connection.execute(_SCHEMA)
        connection.execute(_ADDED_SCHEMA)
        connection.execute("COMMIT")

    def _renewed(self, stand_in: _StandIn | None) -> _StandIn:
        """Return a stand-in with the file's content. A command may have found space to write."""
        file_stamp = _file_stamp(self._path)
        retry_at = monotonic() + limits.REOPEN_S
        if stand_in is not None and stand_in.file_stamp == file_stamp:
            return stand_in._replace(retry_at=retry_at)
        copy = apsw.Connection(":memory:")
        with (
            closing(_open_without_space(self._path)) as source,
            copy.backup("main", source, "main") as backup,
        ):
            backup.step(-1)
        self._create_tables(copy)
        # Not ``query_only``, which also refuses a transaction that finds nothing to change.
        copy.authorizer = _refuse_changes
        if stand_in is not None:
            stand_in.connection.close()
        return _StandIn(copy, file_stamp, retry_at)

    @contextmanager
    def _explaining_errors(self) -> Iterator[None]:
        try:
            yield
        except (apsw.Error, NotWritable) as error:
            is_stand_in = isinstance(error, apsw.AuthError)
            reason = DISK_FULL if is_stand_in else reason_of(error)
            message = N_(
                "{file} cannot be used: {words}.", file=self._path.name, words=phrase_of(reason)
            )
            if reason == DISK_FULL:
                raise DatabaseFault("limit", message, FREE_UP_SPACE) from error
            hint = N_("Check the disk of the server, or restore the file from a copy.")
            slug = "damaged" if reason in DAMAGES else "failed"
            raise DatabaseFault(slug, message, hint) from error

    def run(self, sql: str, *values: Value) -> list[Any]:
        """Run a statement and return its rows."""
        with self._explaining_errors():
            return self._connection().execute(sql, values).fetchall()

    def one(self, sql: str, *values: Value) -> Any:
        """Return the first value of the first row, None without a row."""
        rows = self.run(sql, *values)
        return rows[0][0] if rows else None

    @contextmanager
    def transaction(self) -> Iterator[None]:
        """Run a block in a write transaction."""
        with self._explaining_errors():
            connection = self._connection(retries_now=True)
            connection.execute("BEGIN IMMEDIATE")
        try:
            yield
            self.run("COMMIT")
        finally:
            if connection.in_transaction:
                self.run("ROLLBACK")

    def close(self) -> None:
        """Close all connections."""
        for connection in self._connections.values():
            connection.close()
        for stand_in in self._stand_ins.values():
            stand_in.connection.close()


def _may_lack_space(error: apsw.Error) -> bool:
    """Return whether a full disk explains an error. Without free inodes, no file can be created."""
    return reason_of(error) == DISK_FULL or isinstance(error, apsw.CantOpenError)


def _file_stamp(path: Path) -> tuple[int, int]:
    """Return what a write changes: the time of the file, and the size of its write-ahead log."""
    log_bytes = 0
    with suppress(FileNotFoundError):
        log_bytes = Path(f"{path}-wal").stat().st_size
    return path.stat().st_mtime_ns, log_bytes


def _open_without_space(path: Path) -> apsw.Connection:
    """Open a file for reading, by the first means that needs no space on the disk.

    The usual one works if the index of the write-ahead log exists. With an exclusive lock, SQLite
    keeps that index in memory. The last one works if not even an empty log can be created.
    """
    for locking_mode in ("normal", "exclusive"):
        connection = open_file(path, apsw.SQLITE_OPEN_READWRITE)
        connection.set_busy_timeout(limits.BUSY_MS_MAX)
        try:
            connection.pragma("locking_mode", locking_mode)
            connection.pragma("user_version")
        except apsw.Error as error:
            connection.close()
            if not _may_lack_space(error):
                raise
        else:
            return connection
    return open_immutable(path)


def _refuse_changes(action: int, *_details: str | None) -> int:
    return apsw.SQLITE_DENY if action in _CHANGES else apsw.SQLITE_OK
