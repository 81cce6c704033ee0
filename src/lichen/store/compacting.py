"""Giving the free pages of the databases back to the disk.

SQLite's VACUUM rewrites a file in one transaction, through its write-ahead log. A kill or a full
disk therefore leaves the old file or the new one, and readers go on meanwhile. Rows keep their
``INTEGER PRIMARY KEY``, so ``received_no`` stays what views, read marks and programs know.
"""

import shutil
from contextlib import closing, suppress
from pathlib import Path

import apsw

from lichen.store.binding import LOG_FILE
from lichen.store.disk import flush_wholly
from lichen.store.errors import DISK_FULL, StoreWriteFailed
from lichen.store.keeping.files import VIEWS_FILE
from lichen.store.schema import connect
from lichen.store.views.private import PRIVATE_FILE
from lichen.words import N_

FILES = (PRIVATE_FILE, VIEWS_FILE, LOG_FILE)
"""The smallest first: it may make the room that the next one needs."""
SPARE_BYTES = 1 << 20
"""Left free while a file is compacted, for the other files."""


def disk_bytes(directory: Path) -> int:
    """Return what log and views take, with their write-ahead logs."""
    total = 0
    for name in FILES:
        for suffix in ("", "-wal"):
            with suppress(FileNotFoundError):
                total += (directory / f"{name}{suffix}").stat().st_size
    return total


def compact(directory: Path) -> None:
    """Compact log and views; nothing else may write meanwhile. Raises ``StoreWriteFailed``."""
    paths = [directory / name for name in FILES if (directory / name).exists()]
    for path in paths:  # this takes next to no room, and can free much
        with closing(_connect(path)) as db:
            _empty_write_ahead_log(db)
    for path in paths:
        with closing(_connect(path)) as db:
            _vacuum(db, path)


def _connect(path: Path) -> apsw.Connection:
    db = connect(path, apsw.SQLITE_OPEN_READWRITE)
    db.pragma("page_count")  # a connection knows of the write-ahead log once it has read
    flush_wholly(db)
    if path.name == PRIVATE_FILE:
        db.pragma("temp_store", "memory")  # decrypted text goes to no temporary file
    return db


def _vacuum(db: apsw.Connection, path: Path) -> None:
    used = (db.pragma("page_count") - db.pragma("freelist_count")) * db.pragma("page_size")
    needed = 2 * used + SPARE_BYTES  # a temporary copy, and the write-ahead log
    no_room = StoreWriteFailed(
        DISK_FULL,
        N_(
            "Compacting {path} needs {size} MiB of free space, half of it in the folder for "
            "temporary files. Until then, new messages use the unused space in the file.",
            path=path,
            size=needed >> 20,
        ),
    )
    if shutil.disk_usage(path.parent).free < needed:
        raise no_room
    try:
        db.execute("VACUUM")
    except apsw.FullError as error:
        raise no_room from error
    finally:
        _empty_write_ahead_log(db)


def _empty_write_ahead_log(db: apsw.Connection) -> None:
    """Move it into the file. A long read, such as a backup, or a full disk puts that off."""
    with suppress(apsw.BusyError, apsw.FullError):
        db.wal_checkpoint(mode=apsw.SQLITE_CHECKPOINT_TRUNCATE)
