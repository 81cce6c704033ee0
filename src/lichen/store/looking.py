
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
    """Open a database without changing anything. Raises ``NotWritable`` or an apsw error.

    Its writer is not disturbed, and no file is left behind. A file in WAL mode needs two more
    files. If they are missing, a writable connection creates them and the last one removes them; if
    they cannot be created, the file is opened as immutable.
    """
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
    """Open a database in a folder that cannot be written. Raises ``NotWritable``."""
    if _is_waiting(path):
        raise NotWritable(path, _WAITING)
    name = f"file:{quote(str(path))}?immutable=1"
    return connect(name, apsw.SQLITE_OPEN_READONLY | apsw.SQLITE_OPEN_URI)


def _is_waiting(path: Path) -> bool:
    """Return whether a database has a non-empty write-ahead log."""
    try:
        return Path(f"{path}-wal").stat().st_size > 0
    except FileNotFoundError:
        return False


def copy_database(path: Path, copy: Path) -> None:
    """Copy a snapshot of a database, even while another process writes to it."""
    with (
        closing(open_to_read(path)) as source,
        closing(apsw.Connection(str(copy))) as target,
        target.backup("main", source, "main") as work,
    ):
        work.step(-1)


class Lookers(Readers):
    """A pool of ``open_to_read`` connections, for a file that another process may own."""

    __slots__ = ()

    def _open(self) -> apsw.Connection:
        if self._is_closed:
            raise apsw.ConnectionClosedError
        db = open_to_read(self._path)
        db.pragma("cache_size", -READ_CACHE_KIB)
        return db
