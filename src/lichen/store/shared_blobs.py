"""A folder of hard links, through which the equal blobs of several peers share disk space.

No peer reads a blob from it. A peer gets a link only in exchange for a file with the same bytes, so
it gains nothing that it did not have. Blobs are never changed in place, and deleting one removes
only that peer's link. Without hard links, each peer keeps its own file.
"""

import hashlib
import os
from contextlib import suppress
from pathlib import Path

from lichen.system.files import remove_file, replace_file


class SharedBlobs:
    """The shared folder of hard links, as the blob store of one peer uses it."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def swap_for_link(self, file: Path, digest: bytes) -> bool:
        """Replace a file by a link to an intact equal one, and return whether there is one."""
        link = file.with_name(f"0{file.name}")
        try:
            link.hardlink_to(self._folder / digest.hex())
            with link.open("rb") as opened:
                if hashlib.file_digest(opened, "sha256").digest() != digest:
                    return False
            os.utime(link)  # eviction goes by the time of arrival
            replace_file(link, file)
        except OSError, NotImplementedError:
            return False
        finally:
            remove_file(link)
        return True

    def offer_link(self, file: Path, digest: bytes) -> None:
        """Make a flushed file the one that other peers link to."""
        with suppress(OSError, NotImplementedError):
            self._folder.mkdir(mode=0o700, exist_ok=True)
            remove_file(self._folder / digest.hex())
            (self._folder / digest.hex()).hardlink_to(file)

    def release(self, digest: bytes) -> None:
        """Free a blob's space, unless another peer has it."""
        _drop_if_unused(self._folder / digest.hex())


def _drop_if_unused(link: Path) -> int:
    """Delete a file of the folder that no peer has, and return the bytes freed."""
    with suppress(OSError):
        status = link.stat()
        if status.st_nlink == 1:
            remove_file(link)
            return status.st_size
    return 0


def sweep_shared_blobs(folder: Path) -> int:
    """Delete the files that no peer has any more, and return the bytes freed. Blocks."""
    return sum(map(_drop_if_unused, folder.glob("?" * 64)))
