"""Durable file operations, with fallbacks for limited file systems.

A file's data and its name reach the disk separately: a name is durable once its folder is flushed,
and the folder's name once its parent is. On macOS ``fsync`` returns when the data is in the drive's
cache; only ``F_FULLFSYNC`` waits for the disk itself.

FAT, exFAT and some network file systems have no hard links, and some cannot flush a folder.
"""

import errno
import fcntl
import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

if TYPE_CHECKING:
    import apsw

COPY_BYTES = 1 << 20
_UNSUPPORTED = frozenset({errno.EINVAL, errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOTTY})
"""The errors of a file system that does not support a kind of flush."""


def flush(descriptor: int) -> None:
    """Flush an open file's data, or an open folder's entries, to the disk."""
    wholly = getattr(fcntl, "F_FULLFSYNC", None)
    if wholly is not None:
        try:
            fcntl.fcntl(descriptor, wholly)
        except OSError as error:
            if error.errno not in _UNSUPPORTED:
                raise
        else:
            return
    os.fsync(descriptor)


def flush_file(path: Path) -> None:
    """Flush a file's data to the disk."""
    descriptor = os.open(path, os.O_RDONLY)
    try:
        flush(descriptor)
    finally:
        os.close(descriptor)


def flush_folder(path: Path) -> None:
    """Flush a folder's entries to the disk, where that is supported."""
    try:
        flush_file(path)
    except PermissionError:
        pass  # a folder can be writable but not readable
    except OSError as error:
        if error.errno not in _UNSUPPORTED:
            raise


def flush_folders(path: Path) -> None:
    """Flush the entries of a folder and all its subfolders."""
    for folder, _, _ in os.walk(path):
        flush_folder(Path(folder))


def enable_full_fsync(db: "apsw.Connection") -> None:
    """Make SQLite flush a database as ``flush`` does. This matters only on macOS."""
    db.pragma("fullfsync", 1)
    db.pragma("checkpoint_fullfsync", 1)


def make_folder(path: Path) -> None:
    """Create a private folder and its missing parents, durably."""
    path = path.absolute()
    missing = [folder for folder in (path, *path.parents) if not folder.exists()]
    path.mkdir(mode=0o700, parents=True, exist_ok=True)
    for folder in reversed(missing):
        flush_folder(folder.parent)


@contextmanager
def new_file(path: Path, mode: int = 0o600) -> Iterator[BinaryIO]:
    """Create a file, and flush its data when the block ends.

    Use ``flush_folder`` to make its name durable.
    """
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    with os.fdopen(descriptor, "wb") as file:
        yield file
        file.flush()
        flush(file.fileno())


def copy_file(path: Path, to: Path, mode: int = 0o600) -> None:
    """Copy a file's bytes into a new one, and flush them."""
    with path.open("rb") as file, new_file(to, mode) as copy:
        shutil.copyfileobj(file, copy, COPY_BYTES)


def link_or_copy(path: Path, to: Path) -> None:
    """Hard-link a file, or copy it where that is impossible."""
    try:
        os.link(path, to)
    except (FileNotFoundError, FileExistsError):
        raise
    except OSError:
        copy_file(path, to)
