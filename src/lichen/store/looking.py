"""Reading database files that may belong to somebody else, or that nobody can write.

Whoever writes them is not disturbed, and nothing is left behind. Next to a file in write-ahead mode
SQLite wants two others: where they are not, a connection that could write makes them, and the last
one takes them away again; where they cannot be made, the file is read as it lies there.
"""

import os
from contextlib import closing
from pathlib import Path
from urllib.parse import quote

import apsw

from lichen.store.errors import NotWritable
from lichen.store.schema import READ_CACHE_KIB, Readers, connect
from lichen.words import N_

_WAITING = N_(
    "its newest part is in the -wal file next to it, which can only be read with write access"
)


def open_to_read(path: Path) -> apsw.Connection:
    """Open a database of which nothing can be changed. Raises ``NotWritable`` or an apsw error."""
    is_tidy = not _is_waiting(path) and os.access(path.parent, os.W_OK)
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
    """Open a database beside which no file can be made. Raises ``NotWritable``."""
    if _is_waiting(path):
        raise NotWritable(path, _WAITING)
    name = f"file:{quote(str(path))}?immutable=1"
    return connect(name, apsw.SQLITE_OPEN_READONLY | apsw.SQLITE_OPEN_URI)


def _is_waiting(path: Path) -> bool:
    """Tell whether a part of a database lies in its write-ahead log."""
    try:
        return Path(f"{path}-wal").stat().st_size > 0
    except FileNotFoundError:
        return False


def copy_database(path: Path, copy: Path) -> None:
    """Copy a database as it is at this moment, whoever writes to it."""
    with (
        closing(open_to_read(path)) as source,
        closing(apsw.Connection(str(copy))) as target,
        target.backup("main", source, "main") as work,
    ):
        work.step(-1)


class Lookers(Readers):
    """Connections for questions to such a file."""

    __slots__ = ()

    def _open(self) -> apsw.Connection:
        if self._is_closed:
            raise apsw.ConnectionClosedError
        db = open_to_read(self._path)
        db.pragma("cache_size", -READ_CACHE_KIB)
        return db
