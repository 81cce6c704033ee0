"""Makes sure that a command and the running peer mean the same place by a path.

They can see different files: a systemd unit has its own ``/tmp`` and no ``/home``, and a container
has only its volumes. A backup to such a path would be reported as written, and be lost.

So a request declares each member that is a path as ``PathToRead`` or ``PathToWrite``. Before it is
sent to a running peer, both sides look the path up, and compare device and inode. These are the
same for one file in every mount namespace, so nothing has to be written to find out.
"""

import os
from contextlib import suppress
from pathlib import Path

import msgspec

from lichen.node.errors import ApiError
from lichen.node.interface.requests import Caller, PathUse, Request
from lichen.system.drives import is_read_only
from lichen.words import N_


class Place(msgspec.Struct, frozen=True, rename="camel"):
    """Where a path leads for one process."""

    file_id: str
    """``DEVICE:INODE`` of the path, or else of the nearest folder above it that exists."""
    missing_names: int
    """How many names at the end of the path do not exist, or cannot be looked up."""
    is_read_only: bool
    """The place is mounted read-only."""

    def is_same_as(self, other: Place) -> bool:
        """Return whether both are one file or folder, or would be once it is created."""
        return (self.file_id, self.missing_names) == (other.file_id, other.missing_names)


class LocatePath(Request[Place]):
    """Return where a path leads for the peer, which can have its own ``/tmp`` or be in a container.

    Compare it with your own ``stat`` before you rely on a file that the peer reads or writes.
    """

    METHOD = "lichen.locatePath"
    READS = "always"

    path: str


class ListWritableFolders(Request[list[str]]):
    """Return some lasting folders outside the data folder that the peer can write to."""

    METHOD = "lichen.writableFolders"
    READS = "always"


def locate(path: str) -> Place:
    """Return where a path leads for this process. It reads the file system, so it blocks."""
    # A NUL would raise ValueError. With this character in its place, the name is just missing.
    real = Path(os.path.realpath(path.replace("\0", "\ufffd")))
    for missing_names, existing in enumerate((real, *real.parents)):
        with suppress(OSError):
            status = existing.stat()
            return Place(f"{status.st_dev}:{status.st_ino}", missing_names, is_read_only(existing))
    return Place("", len(real.parts), is_read_only=False)  # a drive that Windows does not have


async def require_shared(peer: Caller, path: str, use: PathUse) -> None:
    """Raise ApiError unless the running peer can use a path as the caller means it."""
    own_place = locate(path)
    # The caller does not see the file, so it cannot mean one of its own. The peer may be the only
    # one with access, as to the key of a certificate; otherwise it reports the file as missing.
    if use is not PathUse.WRITE and own_place.missing_names:
        return
    peers_place = await LocatePath(path).call(peer)
    if not peers_place.is_same_as(own_place):
        raise ApiError("refused", not_shared(path), await _remedy_hint(peer))
    # If the place is read-only for the caller too, the peer's mounts are not the cause.
    if use is PathUse.WRITE and peers_place.is_read_only and not own_place.is_read_only:
        message = N_("For the running Lichen, {path} is read-only.", path=path)
        raise ApiError("refused", message, await _remedy_hint(peer))


async def is_shared(peer: Caller, path: str) -> bool:
    """Return whether a path leads to the same place for the peer. Raises ApiError."""
    peers_place = await LocatePath(path).call(peer)
    return peers_place.is_same_as(locate(path))


def not_shared(path: Path | str) -> str:
    """Return the message for a path that is another place for the peer than for its owner."""
    return N_(
        "The running Lichen does not see the same {path} as you. A service or a container has "
        "folders of its own.",
        path=path,
    )


def suggest_folder(folder: Path | str) -> str:
    """Return the hint that names a folder which the peer and its owner share."""
    return N_("Use a place that you both see, such as {path}.", path=folder)


async def _remedy_hint(peer: Caller) -> str:
    """Return the hint for a refused path: a folder that both see, or else how to share one."""
    for folder in await ListWritableFolders().call(peer):
        if await is_shared(peer, folder):
            return suggest_folder(folder)
    return N_(
        "Stop Lichen and run this command again, or let Lichen use the folder: with "
        "ReadWritePaths= in its unit, or as a volume of its container at the same path."
    )
