"""Folders that the owner chooses for backups: typed paths, and the drives that are plugged in."""

import os
from pathlib import Path
from urllib.parse import unquote

from lichen.node.errors import ApiError
from lichen.words import N_

DRIVE_FOLDERS = ("/media/", "/run/media/", "/mnt/", "/Volumes/")
"""Where Linux and macOS mount sticks and other added disks."""


def parse_path(typed: str) -> Path:
    """Return the absolute path of a text with quotes, ``~`` or ``file://``. Raises ApiError."""
    text = typed.strip().strip("\"'“”„")
    if text.startswith("file://"):  # as file managers copy it
        text = unquote(text.removeprefix("file://"))
    # Unlike Path's methods, the functions of os.path do not raise for a long or forbidden name.
    path = Path(os.path.expanduser(text.replace("\0", "\ufffd")))  # noqa: PTH111
    if not path.is_absolute():
        raise ApiError("usage", N_("A backup needs the full path of its folder."))
    return path


def parse_folder(typed: str) -> Path:
    """Like ``parse_path``, for a folder that exists. Blocks."""
    path = parse_path(typed)
    if not os.path.isdir(path):  # noqa: PTH112
        raise ApiError(
            "not-found",
            N_("There is no folder {path}.", path=path),
            N_("Check the spelling, and that the disk is connected."),
        )
    return path


def find_drives(*, is_writable: bool = False) -> list[Path]:
    """Return where sticks and other added disks are mounted, or only the writable ones. Blocks."""
    import psutil  # noqa: PLC0415 (slow, and rarely needed)

    try:
        mounts = psutil.disk_partitions(all=True)
    except OSError:
        return []
    usable = (each for each in mounts if not (is_writable and "ro" in each.opts.split(",")))
    points = {mount.mountpoint for mount in usable if mount.fstype != "autofs"}
    return sorted(Path(point) for point in points if point.startswith(DRIVE_FOLDERS))
