"""A pub's *reserve*: a file that keeps disk space for the operator, since members can fill a disk.

A pub cannot open its store, or delete from it, without writing. So the whole reserve is released
for a start, and for a deletion on a full disk. The steps before a deletion, such as the ban, only
*draw* on it, because a running pub fills any free space with what its members send. Nothing that a
stranger or an ordinary member does may use the reserve. The ``Monitor`` writes it again.
"""

import errno
import os
from contextlib import suppress
from pathlib import Path

from lichen.rooms import limits
from lichen.system.drives import has_space
from lichen.system.files import remove_file

RESERVE_FILE = "reserve"


def release_reserve(directory: Path) -> None:
    """Give the space of a pub's reserve back to the disk."""
    with suppress(OSError):  # opening the store explains a folder that cannot be written
        remove_file(directory / RESERVE_FILE)


def release_reserve_if_needed(directory: Path) -> None:
    """Release a pub's reserve if the disk has less free space than the reserve holds."""
    try:
        require_space(directory, limits.PUB_RESERVE_BYTES)
    except OSError:
        release_reserve(directory)


def draw_on_reserve(directory: Path) -> None:
    """On a full disk, free enough of the reserve for one change of the server's database."""
    reserve = directory / RESERVE_FILE
    with suppress(OSError):  # a room has no reserve, and the change explains a disk that fails
        if not has_space(directory, limits.DISK_FREE_BYTES_MIN):
            os.truncate(reserve, max(reserve.stat().st_size - limits.DISK_FREE_BYTES_MIN, 0))


def fill_reserve(directory: Path) -> None:
    """Write what is missing of the reserve. Raises ``OSError``."""
    with (directory / RESERVE_FILE).open("ab") as reserve:
        missing_bytes = limits.PUB_RESERVE_BYTES - reserve.tell()
        if missing_bytes <= 0:
            return
        # A mere attempt would take the last space from the store.
        require_space(directory, missing_bytes + limits.DISK_FREE_BYTES_MIN)
        reserve.write(os.urandom(missing_bytes))  # zeros might be compressed


def require_space(directory: Path, size: int) -> None:
    """Raise ``OSError`` unless the disk of a folder has space for a new file of this size."""
    if not has_space(directory, size):
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
