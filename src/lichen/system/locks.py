"""Locks between processes. The system drops a lock when its file is closed or its holder ends."""

import errno
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

if sys.platform == "win32":
    import hashlib
    import msvcrt
    from typing import Any

    import pywintypes
    import win32con
    import win32event
    import win32file

    from lichen.system.windows import os_errors

    _LOCKED_BYTE = 1 << 30
    """Nobody else can read a locked byte, so it lies far beyond the end of the file."""
    _LOCK_VIOLATION = 33

    def lock(descriptor: int) -> None:
        """Lock an open file. Raises ``BlockingIOError`` if it is locked already."""
        _lock(descriptor, win32con.LOCKFILE_EXCLUSIVE_LOCK)

    @contextmanager
    def keep_out_leveldb(path: Path) -> Iterator[None]:
        """Share a ``LOCK`` file of LevelDB. Raises ``BlockingIOError`` if that is open."""
        try:
            file = path.open("rb", buffering=0)
        except PermissionError as error:  # older versions open it exclusively
            raise BlockingIOError(errno.EAGAIN, error.strerror) from error
        with file:
            _lock(file.fileno(), 0)
            yield

    def _lock(descriptor: int, kind: int) -> None:
        region = pywintypes.OVERLAPPED()
        handle = msvcrt.get_osfhandle(descriptor)
        region.Offset = _LOCKED_BYTE
        try:
            with os_errors():
                win32file.LockFileEx(
                    handle, kind | win32con.LOCKFILE_FAIL_IMMEDIATELY, 1, 0, region
                )
        except OSError as error:
            if error.winerror == _LOCK_VIOLATION:
                raise BlockingIOError(errno.EAGAIN, error.strerror) from error
            raise

    @contextmanager
    def take_turn(folder: Path) -> Iterator[None]:
        """Wait until no other process is in such a block for this folder."""
        name = hashlib.sha256(os.fsencode(os.path.normcase(folder.resolve()))).hexdigest()
        with os_errors(folder):
            mutex: Any = win32event.CreateMutex(None, False, f"lichen-{name}")  # type: ignore[arg-type]
            win32event.WaitForSingleObject(mutex, win32event.INFINITE)
        try:
            yield
        finally:
            win32event.ReleaseMutex(mutex)

else:
    import fcntl

    def lock(descriptor: int) -> None:
        """Lock an open file. Raises ``BlockingIOError`` if it is locked already."""
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)

    @contextmanager
    def keep_out_leveldb(path: Path) -> Iterator[None]:
        """Share a ``LOCK`` file of LevelDB. Raises ``BlockingIOError`` if that is open."""
        with path.open("rb", buffering=0) as file:
            fcntl.lockf(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
            yield

    @contextmanager
    def take_turn(folder: Path) -> Iterator[None]:
        """Wait until no other process is in such a block for this folder."""
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            with suppress(OSError):  # network file systems may not lock folders
                fcntl.flock(descriptor, fcntl.LOCK_EX)
            yield
        finally:
            os.close(descriptor)
