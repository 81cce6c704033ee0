"""Reading complete views in place, in a file that belongs to another process.

The reader's own file gets only the records of what is folded, so its engine has nothing to do.
Queries find the tables in the other file, which is attached. Views that the reader adds or rebuilds
get tables in its own file, where SQLite looks first.
"""

from collections.abc import Sequence
from contextlib import closing
from pathlib import Path

import apsw

from lichen.store.log import Log
from lichen.store.schema import READ_CACHE_KIB, immediate, open_for_writing, open_to_read
from lichen.store.views.cursors import agreed
from lichen.store.views.rows import LATE, View
from lichen.store.views.tables import RECORDS, VIEWS_SCHEMA, ViewReaders
from lichen.system.names import sqlite_uri


def share_views(
    original: Path, own: Path, views: Sequence[View], log: Log, *, is_writable: bool
) -> ViewReaders | None:
    """Create the file ``own``, and return readers that find the views' tables in ``original``.

    Returns None unless all views are complete in ``original``. Also returns None if the folder
    ``is_writable`` and no process has ``original`` open.
    """
    is_open = Path(f"{original}-shm").exists()
    if is_writable and not is_open:
        return None  # reading would leave files behind, and a writer may come at any time
    with closing(open_to_read(original)) as db, db:
        if not all(_is_complete(db, view, log) for view in views):
            return None
        sql = "SELECT * FROM {} WHERE view NOT GLOB ?"
        records = {
            table: db.execute(sql.format(table), (f"{LATE}*",)).fetchall() for table in RECORDS
        }
    with closing(open_for_writing(own, VIEWS_SCHEMA)) as db, immediate(db):
        for table, rows in records.items():
            for row in rows:
                db.execute(f"INSERT INTO {table} VALUES({','.join('?' * len(row))})", row)
    mode = "mode=ro" if is_open else "immutable=1"
    return _SharedReaders(own, f"{sqlite_uri(original)}?{mode}")


def _is_complete(db: apsw.Connection, view: View, log: Log) -> bool:
    version = db.execute("SELECT version FROM view_versions WHERE view = ?", (view.name,)).get
    held = agreed(db, view.name, log, {}) if version == view.version else None
    return held is not None and held[0] == ((1, log.last_no),)


class _SharedReaders(ViewReaders):
    __slots__ = ("_original",)

    def __init__(self, own: Path, original: str) -> None:
        super().__init__(own)
        self._original = original

    def _open(self) -> apsw.Connection:
        db = super()._open()
        db.execute("ATTACH ? AS original", (self._original,))
        db.pragma("cache_size", -READ_CACHE_KIB, schema="original")
        return db
