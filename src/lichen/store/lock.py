"""One process per data folder: a lock on a file that names its holder.

Two programs writing one identity's feed would fork it, so the lock is taken before anything is
opened. The system drops it when the process ends, however it ends; the file itself stays.
"""

import os
from contextlib import suppress
from pathlib import Path

from lichen.store.errors import NO_LOCKS, DataDirLocked, NotWritable, opening
from lichen.system.files import open_descriptor
from lichen.system.locks import lock

LOCK_FILE = "lock"
REPAIR_LOCK_FILE = "lock.healer"
"""Held by a repair for which a running peer pauses; the peer resumes once it is released."""


class DirectoryLock:
    """Holds a data folder until ``release``, or to the end of a ``with``."""

    __slots__ = ("_descriptor",)

    def __init__(self, directory: Path, file: str = LOCK_FILE) -> None:
        """Take the lock, or raise ``DataDirLocked`` with the holder's process id.

        Raises ``NotWritable`` where nothing can be written.
        """
        with opening(directory):
            descriptor = open_descriptor(directory / file, os.O_RDWR | os.O_CREAT)
        try:
            lock(descriptor)
        except BlockingIOError:
            pid = _holder(descriptor)
            os.close(descriptor)
            raise DataDirLocked(directory, pid) from None
        except OSError as error:  # some network file systems have no locks
            os.close(descriptor)
            raise NotWritable(directory, NO_LOCKS) from error
        except BaseException:
            os.close(descriptor)
            raise
        with suppress(OSError):  # on a full disk the lock still holds, without the pid
            os.ftruncate(descriptor, 0)
            os.write(descriptor, f"{os.getpid()}\n".encode())
        self._descriptor = descriptor

    def __enter__(self) -> None:
        """Do nothing: the constructor has taken the lock."""

    def __exit__(self, *_error: object) -> None:
        self.release()

    def release(self) -> None:
        """Let another process have the directory."""
        with suppress(OSError):
            os.ftruncate(self._descriptor, 0)
        os.close(self._descriptor)


def is_locked(directory: Path, file: str = LOCK_FILE) -> bool:
    """Return whether a process holds a lock."""
    try:
        with (directory / file).open("r+b") as opened:
            lock(opened.fileno())
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False


def holder_of(directory: Path) -> int | None:
    """Return the id of the process that holds a data folder; None if it is free or names none."""
    if not is_locked(directory):
        return None
    with (directory / LOCK_FILE).open("rb") as opened:
        return _holder(opened.fileno())


def _holder(descriptor: int) -> int | None:
    text = os.read(descriptor, 32).strip()
    return int(text) if text.isdigit() else None
