"""A server's SQLite file, which the server and commands may use at the same time.

Each thread has its own connection. A running server reads on its event loop and writes in one
thread, so no tunnel waits for the disk. A change is durable when its transaction ends.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import apsw

from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.store.errors import DAMAGES, DISK_FULL, reason_of
from lichen.store.maintenance.servers import SERVER_FORMAT
from lichen.store.schema import open_file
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
    id TEXT NOT NULL UNIQUE);
"""
"""A version that does not know these tables can still use the file, so the format is the same."""
Value = str | int | float | bytes | None


class Database:
    """The open file. Every method raises ApiError if the disk fails."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._connections: dict[int, apsw.Connection] = {}
        with self.transaction():
            found = self.one("PRAGMA user_version")
            if not found:
                self.run(_SCHEMA)
            if found <= FORMAT:
                self.run(_ADDED_SCHEMA)
        if found > FORMAT:
            words = N_("A newer Lichen wrote {file}. Upgrade Lichen.", file=path.name)
            raise ApiError("refused", words)

    def _connection(self) -> apsw.Connection:
        thread = threading.get_ident()
        if thread not in self._connections:
            made = open_file(self._path)
            made.set_busy_timeout(limits.BUSY_MS_MAX)
            made.pragma("journal_mode", "wal")
            made.pragma("synchronous", "full")
            enable_full_fsync(made)
            self._connections[thread] = made
        return self._connections[thread]

    def run(self, sql: str, *values: Value) -> list[Any]:
        """Run a statement and return its rows."""
        try:
            return self._connection().execute(sql, values).fetchall()
        except apsw.Error as error:
            reason = reason_of(error)
            raise ApiError(
                "limit" if reason == DISK_FULL else "damaged" if reason in DAMAGES else "failed",
                N_(
                    "{file} cannot be used: {words}.", file=self._path.name, words=phrase_of(reason)
                ),
                N_("Check the disk of the server, or restore the file from a copy."),
            ) from error

    def one(self, sql: str, *values: Value) -> Any:
        """Return the first value of the first row, None without a row."""
        rows = self.run(sql, *values)
        return rows[0][0] if rows else None

    @contextmanager
    def transaction(self) -> Iterator[None]:
        """Run a block in a write transaction."""
        self.run("BEGIN IMMEDIATE")
        try:
            yield
            self.run("COMMIT")
        finally:
            if self._connection().in_transaction:
                self.run("ROLLBACK")

    def close(self) -> None:
        """Close all connections."""
        for connection in self._connections.values():
            connection.close()
