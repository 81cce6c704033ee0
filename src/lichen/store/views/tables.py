"""A file of views: opening it, and creating and dropping the tables of each view."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import apsw

from lichen.store.errors import NewerFormat, Unreadable, opening, reason_of
from lichen.store.log import Log
from lichen.store.schema import Readers, Schema, delete_database, immediate
from lichen.store.views.cursors import Cursor, agreed
from lichen.store.views.rows import LATE, View

VIEWS_SCHEMA = Schema(
    name="views",
    application_id=0x4C63_7677,
    steps=(
        """
        CREATE TABLE view_versions(view TEXT PRIMARY KEY, version INTEGER NOT NULL);
        CREATE TABLE view_tables(name TEXT PRIMARY KEY, view TEXT NOT NULL);
        CREATE TABLE view_folded(
            view TEXT NOT NULL, first INTEGER NOT NULL, first_key BLOB NOT NULL,
            last INTEGER NOT NULL, last_key BLOB NOT NULL, PRIMARY KEY(view, first));
        CREATE TABLE view_faults(
            view TEXT NOT NULL, received_no INTEGER NOT NULL, fault TEXT NOT NULL,
            PRIMARY KEY(view, received_no));
        """,
        # Tangles got their own view. Rebuilding that of groups would have every key tried again.
        """
        DROP TABLE IF EXISTS group_tangles;
        DELETE FROM view_tables WHERE name = 'group_tangles';
        """,
    ),
)
RECORDS = ("view_tables", "view_folded", "view_faults", "view_versions")
"""The tables that describe the views."""


def create_tables(db: apsw.Connection, view: View) -> None:
    """Create a view's tables and record that they belong to it."""
    before = _tables(db)
    db.execute(view.schema)
    db.executemany(
        "INSERT INTO view_tables VALUES(?,?)",
        [(name, view.name) for name in sorted(_tables(db) - before)],
    )
    db.execute("INSERT INTO view_versions VALUES(?,?)", (view.name, view.version))


def drop_tables(db: apsw.Connection, name: str) -> None:
    """Drop a view's tables; a virtual table drops its shadow tables with it."""
    kinds = db.execute(
        "SELECT s.name, s.type FROM sqlite_schema s JOIN view_tables t ON t.name = s.name"
        " WHERE t.view = ? ORDER BY s.sql LIKE 'CREATE VIRTUAL%' DESC",
        (name,),
    ).fetchall()
    for table, kind in kinds:
        if table in _tables(db):
            db.execute(f'DROP {kind} "{table}"')
    for record_table in RECORDS:
        db.execute(f"DELETE FROM {record_table} WHERE view = ?", (name,))  # noqa: S608 (fixed names)


def table_owners(db: apsw.Connection) -> dict[str, str]:
    """Return the name of the view that owns each table."""
    return dict(db.execute("SELECT name, view FROM view_tables"))


@contextmanager
def savepoint(db: apsw.Connection) -> Iterator[None]:
    """Roll back the block if it fails, without ending the transaction."""
    db.execute("SAVEPOINT fold")
    try:
        yield
        db.execute("RELEASE fold")
    except BaseException:
        if db.in_transaction:
            db.execute("ROLLBACK TO fold")
            db.execute("RELEASE fold")
        raise


def _tables(db: apsw.Connection) -> set[str]:
    rows = db.execute("SELECT name FROM sqlite_schema WHERE type IN ('table', 'view')")
    return {name for (name,) in rows}


class Opener:
    """Opens one file and positions the cursors; rebuilds what disagrees with the log."""

    __slots__ = ("_connect", "_cursors", "_log", "_on_notice", "_path")

    def __init__(
        self,
        path: Path,
        connect: Callable[[Path], apsw.Connection],
        log: Log,
        cursors: Sequence[Cursor],
        on_notice: Callable[[str], None],
    ) -> None:
        self._path = path
        self._connect = connect
        self._log = log
        self._cursors = cursors
        self._on_notice = on_notice

    def open(self) -> apsw.Connection:
        """Open the file, recreating it if it cannot be read."""
        try:
            db = self._connect(self._path)
        except (Unreadable, NewerFormat) as error:
            return self.recreate(str(error))
        try:
            self._prepare(db)
        except (apsw.CorruptError, apsw.NotADBError, apsw.SQLError) as error:
            db.close(True)
            return self.recreate(f"The views cannot be read: {reason_of(error)}.")
        except BaseException:
            db.close(True)
            raise
        return db

    def recreate(self, words: str) -> apsw.Connection:
        """Report the reason, delete the file, and start an empty one."""
        self._on_notice(f"{words} The views are rebuilt from the log.")
        with opening(self._path):
            delete_database(self._path)
        db = self._connect(self._path)
        self._prepare(db)
        return db

    def add(self, db: apsw.Connection, view: View) -> Cursor:
        """Return the cursor of a late view, positioned at its stored progress."""
        assert view.name.startswith(LATE), "the next start would drop it"
        cursor = Cursor(view)
        self._resume(db, cursor, {})
        self._cursors = (*self._cursors, cursor)
        return cursor

    def drop_unused(self, db: apsw.Connection) -> None:
        """Drop the late views not added in this run, which would miss changes to old rows."""
        for name in self._unused(db):
            drop_tables(db, name)

    def _prepare(self, db: apsw.Connection) -> None:
        """Create each view's tables, unless they have its version and agree with the log.

        Tables of a view that no app brings any more are dropped.
        """
        for name in self._unused(db):
            if not name.startswith(LATE):
                with immediate(db):
                    drop_tables(db, name)
        checked: dict[int, bytes] = {}
        for cursor in self._cursors:
            self._resume(db, cursor, checked)

    def _unused(self, db: apsw.Connection) -> set[str]:
        held = {str(name) for (name,) in db.execute("SELECT view FROM view_versions")}
        return held - {cursor.view.name for cursor in self._cursors}

    def _resume(self, db: apsw.Connection, cursor: Cursor, checked: dict[int, bytes]) -> None:
        view = cursor.view
        version = db.execute("SELECT version FROM view_versions WHERE view = ?", (view.name,)).get
        held = agreed(db, view.name, self._log, checked) if version == view.version else None
        if held is not None:
            cursor.restart(*held)
            return
        if version == view.version:
            self._on_notice(f"View {view.name} disagrees with the log and is rebuilt.")
        make_view(db, cursor)


class ViewReaders(Readers):
    """Read connections that sort in memory, so that no rows reach temporary files."""

    __slots__ = ()

    def _open(self) -> apsw.Connection:
        db = super()._open()
        db.pragma("temp_store", "memory")
        return db


def make_view(db: apsw.Connection, cursor: Cursor) -> None:
    """Replace a view's tables with empty ones."""
    folded, cursor.folded = cursor.folded, ()  # before a reader can see the empty tables
    try:
        with immediate(db):
            drop_tables(db, cursor.view.name)
            create_tables(db, cursor.view)
    except apsw.Error:
        cursor.folded = folded
        raise
    cursor.restart()
