"""Compaction: returning the free pages of the databases to the file system.

SQLite's VACUUM rewrites a file in one transaction, through its write-ahead log. A kill or a full
disk therefore leaves the old file or the new one, and readers continue meanwhile. Rows keep their
``INTEGER PRIMARY KEY``, so the ``received_no`` known to views, read marks and programs stay valid.
"""

import shutil
from contextlib import closing, suppress
from pathlib import Path

import apsw

from lichen.store.binding import LOG_FILE
from lichen.store.errors import DISK_FULL, StoreWriteFailed
from lichen.store.maintenance.files import LOCAL_FILE, VIEWS_FILE
from lichen.store.schema import checkpoint, connect
from lichen.store.views.private import PRIVATE_FILE
from lichen.system.files import enable_full_fsync
from lichen.words import N_

FILES = (LOG_FILE, VIEWS_FILE, PRIVATE_FILE)
SPARE_BYTES = 1 << 20
"""Left free while a file is compacted, for the other files."""


def disk_bytes(directory: Path) -> int:
    """Return the size of log and views, with their write-ahead logs."""
    total = 0
    for name in FILES:
        for suffix in ("", "-wal"):
            with suppress(FileNotFoundError):
                total += (directory / f"{name}{suffix}").stat().st_size
    return total


def empty_write_ahead_logs(directory: Path) -> None:
    """Empty the write-ahead logs, which take disk space and hold earlier versions of pages."""
    # The log goes last: its file may have to grow for own messages, into the space of the others.
    names = (PRIVATE_FILE, VIEWS_FILE, LOCAL_FILE, LOG_FILE)
    for path in filter(Path.exists, (directory / name for name in names)):
        with closing(_connect(path)) as db:
            _empty_write_ahead_log(db)


def compact(directory: Path) -> None:
    """Compact log and views; nothing else may write meanwhile. Raises ``StoreWriteFailed``."""
    empty_write_ahead_logs(directory)  # needs almost no space, and can free much
    needed: dict[Path, int] = {}
    for path in filter(Path.exists, (directory / name for name in FILES)):
        with closing(_connect(path)) as db:
            used = (db.pragma("page_count") - db.pragma("freelist_count")) * db.pragma("page_size")
        needed[path] = 2 * used + SPARE_BYTES  # a temporary copy, and the write-ahead log
    for path in sorted(needed, key=needed.__getitem__):  # each may free space for the next
        if shutil.disk_usage(directory).free < needed[path] or not _vacuum(path):
            hint = N_(
                "Compacting needs {size} MiB of free space, half of it in the folder for temporary "
                "files. Until then, new messages fill the unused space.",
                size=max(needed.values()) >> 20,
            )
            raise StoreWriteFailed(DISK_FULL, hint)


def _connect(path: Path) -> apsw.Connection:
    db = connect(path, apsw.SQLITE_OPEN_READWRITE)
    db.pragma("page_count")  # a connection sees the write-ahead log after a first read
    enable_full_fsync(db)
    if path.name == PRIVATE_FILE:
        db.pragma("temp_store", "memory")  # decrypted text goes to no temporary file
    return db


def _vacuum(path: Path) -> bool:
    """Rewrite a file; return whether there was enough disk space."""
    with closing(_connect(path)) as db:
        try:
            db.execute("VACUUM")
        except apsw.FullError:
            return False
        finally:
            _empty_write_ahead_log(db)
    return True


def _empty_write_ahead_log(db: apsw.Connection) -> None:
    """Checkpoint and truncate, unless a long read (a backup) or a full disk prevents it."""
    with suppress(apsw.BusyError, apsw.FullError):
        checkpoint(db, "TRUNCATE")
