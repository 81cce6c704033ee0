"""Durable file operations, alike on every system and on limited file systems.

A file's data and its name reach the disk separately: a name is durable once its folder is flushed,
and the folder's name once its parent is. On macOS ``fsync`` returns when the data is in the drive's
cache; only ``F_FULLFSYNC`` waits for the disk itself.

FAT, exFAT, Android and some network file systems have no hard links, and some cannot flush a
folder. Windows neither deletes nor replaces a file that is read-only or open, and virus scanners
open every new file for a moment.
"""

import errno
import os
import shutil
import stat
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

from lichen.system import android
from lichen.system.permissions import is_exposed, restrict

if sys.platform != "win32":
    import fcntl
if TYPE_CHECKING:
    import apsw

COPY_BYTES = 1 << 20
HAS_BUSY_FILES = sys.platform == "win32"
BUSY_PAUSES_S = (0, 0.01, 0.05, 0.2, 0.5, 1, 1)
"""The pauses between attempts on a file that another program holds open."""
_BINARY = getattr(os, "O_BINARY", 0)
_UNSUPPORTED = frozenset({errno.EINVAL, errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOTTY})
"""The errors of a file system that does not support a kind of flush."""
_NO_LINKS = frozenset({errno.EPERM, errno.EACCES, errno.ENOSYS, *_UNSUPPORTED})


def _retry[Result](operation: Callable[[], Result], writable: Path | None = None) -> Result:
    """Repeat an operation while Windows refuses it; clear the read-only flag of ``writable``."""
    for pause_s in BUSY_PAUSES_S if HAS_BUSY_FILES else ():
        with suppress(PermissionError):
            return operation()
        with suppress(OSError):
            if writable is not None and writable.is_file():
                writable.chmod(stat.S_IREAD | stat.S_IWRITE)
        time.sleep(pause_s)
    return operation()


def open_descriptor(path: Path, flags: int, mode: int = 0o600) -> int:
    """Like ``os.open``, without translating line ends, and without making a read-only file."""
    if sys.platform == "win32":
        mode |= stat.S_IWRITE
    return _retry(lambda: os.open(path, flags | _BINARY, mode))


def create_file(path: Path, mode: int = 0o600, buffering: int = -1) -> BinaryIO:
    """Create a file that must not exist, by default for its owner only."""
    descriptor = open_descriptor(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, mode)
    if sys.platform == "win32" and not mode & 0o077:
        with suppress(OSError):  # FAT and some shares have no permissions
            if is_exposed(path):
                restrict(path)
    return open(path, "wb", buffering, opener=lambda *_: descriptor)  # so that it has a name


def read_at(descriptor: int, start: int, count: int) -> bytes:
    """Read from an open file, and leave its position as it is."""
    if sys.platform != "win32":
        return os.pread(descriptor, count, start)
    position = os.lseek(descriptor, 0, os.SEEK_CUR)
    try:
        os.lseek(descriptor, start, os.SEEK_SET)
        return os.read(descriptor, count)
    finally:
        os.lseek(descriptor, position, os.SEEK_SET)


def replace_file(path: Path, to: Path) -> None:
    """Rename a file or folder; a file takes the place of an existing one in one step."""
    _retry(lambda: path.replace(to), to)


def remove_file(path: Path) -> None:
    """Delete a file if it exists."""
    _retry(lambda: path.unlink(missing_ok=True), path)


def remove_folder(path: Path) -> None:
    """Delete a folder and its content, as far as possible. Not for one that the user chose."""
    shutil.rmtree(path, ignore_errors=True)
    if HAS_BUSY_FILES and path.is_dir():
        with suppress(OSError):
            for folder, _, names in os.walk(path):
                for name in names:
                    remove_file(Path(folder, name))
        shutil.rmtree(path, ignore_errors=True)


def remove_if_empty(folder: Path) -> None:
    """Delete a folder if it exists and has nothing in it."""
    with suppress(OSError):
        _retry(folder.rmdir)


def flush(descriptor: int) -> None:
    """Flush an open file's data, or an open folder's entries, to the disk."""
    if sys.platform != "win32" and (wholly := getattr(fcntl, "F_FULLFSYNC", None)) is not None:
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
    flags = os.O_RDWR if sys.platform == "win32" else os.O_RDONLY
    descriptor = _retry(lambda: os.open(path, flags | _BINARY), path)
    try:
        flush(descriptor)
    finally:
        os.close(descriptor)


def flush_folder(path: Path) -> None:
    """Flush a folder's entries to the disk, where that is supported."""
    try:
        _flush_entries(path)
    except PermissionError:
        pass  # a folder can be writable but not readable
    except OSError as error:
        if error.errno not in _UNSUPPORTED:
            raise


if sys.platform == "win32":
    import win32file

    from lichen.system.windows import os_errors

    def _flush_entries(path: Path) -> None:
        sharing = win32file.FILE_SHARE_READ | win32file.FILE_SHARE_WRITE
        with os_errors(path):
            folder = win32file.CreateFile(
                str(path),
                win32file.GENERIC_WRITE,
                sharing | win32file.FILE_SHARE_DELETE,
                None,
                win32file.OPEN_EXISTING,
                win32file.FILE_FLAG_BACKUP_SEMANTICS,
                None,
            )
            try:
                win32file.FlushFileBuffers(folder.handle)
            finally:
                folder.Close()

else:
    _flush_entries = flush_file


def flush_folders(path: Path) -> None:
    """Flush the entries of a folder and all its subfolders."""
    for folder, _, _ in os.walk(path):
        flush_folder(Path(folder))


def drop_from_cache(path: Path) -> None:
    """Make the next read of a flushed file come from its disk, where the system allows that."""
    if sys.platform == "linux":
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def enable_full_fsync(db: "apsw.Connection") -> None:
    """Make SQLite flush a database as ``flush`` does. This matters only on macOS."""
    db.pragma("fullfsync", 1)
    db.pragma("checkpoint_fullfsync", 1)


def make_folder(path: Path) -> None:
    """Create a private folder and its missing parents, durably."""
    path = path.absolute()
    missing = [folder for folder in (path, *path.parents) if not folder.exists()]
    path.mkdir(mode=0o700, parents=True, exist_ok=True)
    if sys.platform == "win32" and missing:
        with suppress(OSError):
            restrict(path)
    for folder in reversed(missing):
        flush_folder(folder.parent)


@contextmanager
def new_file(path: Path, mode: int = 0o600) -> Iterator[BinaryIO]:
    """Create a file, and flush its data when the block ends.

    Use ``flush_folder`` to make its name durable.
    """
    with create_file(path, mode) as file:
        yield file
        file.flush()
        flush(file.fileno())


def write_file(path: Path, data: bytes) -> None:
    """Create or replace a private file in one step, durably."""
    scratch = path.with_suffix(".new")
    remove_file(scratch)
    with new_file(scratch) as file:
        file.write(data)
    replace_file(scratch, path)
    flush_folder(path.parent)


@contextmanager
def atomic_file(path: Path) -> Iterator[BinaryIO]:
    """Open a private file that appears at ``path`` only once it is complete and on disk.

    The folder may be the user's, so the temporary name is unique and does not stay.
    """
    scratch = path.with_name(f".lichen-{os.urandom(6).hex()}.new")
    try:
        with new_file(scratch) as file:
            yield file
        replace_file(scratch, path)
        flush_folder(path.parent)
    finally:
        with suppress(OSError):
            remove_file(scratch)


def copy_file(path: Path, to: Path, mode: int = 0o600) -> None:
    """Copy a file's bytes into a new one, and flush them."""
    with path.open("rb") as file, new_file(to, mode) as copy:
        shutil.copyfileobj(file, copy, COPY_BYTES)


def link_or_copy(path: Path, to: Path) -> None:
    """Hard-link a file, or copy it where that is impossible."""
    try:
        _link(path, to)
    except FileNotFoundError, FileExistsError:
        raise
    except OSError:
        copy_file(path, to)


def place_file(path: Path, to: Path) -> None:
    """Rename a file. Raises ``FileExistsError`` instead of replacing another."""
    try:
        _link(path, to)  # unlike a rename, this fails if the file has appeared meanwhile
    except OSError as error:
        if error.errno not in _NO_LINKS:
            raise
        if to.exists():
            raise FileExistsError(errno.EEXIST, os.strerror(errno.EEXIST), str(to)) from error
        replace_file(path, to)
    remove_file(path)


def _link(path: Path, to: Path) -> None:
    # Termux has no os.link. proot would move the file into a hidden folder of its container and
    # leave symbolic links, so a backup that is taken out of the container would lack the file.
    if android.IS_ANDROID or not hasattr(os, "link"):
        raise OSError(errno.ENOSYS, os.strerror(errno.ENOSYS))
    os.link(path, to)
