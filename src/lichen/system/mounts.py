"""What a process sees of the file systems, where that differs from what others see.

On Linux, a systemd unit or a container has its own table of mounts. A path such as ``/var/tmp``
then leads to another folder than it does for the person at the terminal. Other systems have no
such tables, and the functions here find nothing there. All of them block.
"""

import os
import re
from pathlib import Path
from typing import NamedTuple

from lichen.system.drives import unescape_mount_field

OWN_TABLE = Path("/proc/self/mountinfo")
SYSTEM_TABLE = Path("/proc/1/mountinfo")
"""The table of the first process. Inside a container, that is the container's own."""
_SYSTEM_FOLDER = re.compile(r"/(boot|dev|etc|proc|run(?!/media/)|sys|tmp|usr|var/tmp)(/|$)")


class _Mount(NamedTuple):
    """The folder ``source`` of the file system on ``device`` appears at ``point``."""

    device: str
    source: Path
    point: Path
    kind: str


def is_hidden_from_system(path: Path) -> bool:
    """Return whether a path leads elsewhere for this process than for the rest of the computer."""
    own_origin = _origin_of(path, OWN_TABLE)
    system_origin = _origin_of(path, SYSTEM_TABLE)
    return None not in (own_origin, system_origin) and own_origin != system_origin


def is_in_container_layer(path: Path) -> bool:
    """Return whether a path is in no volume of a container, and so is deleted with it."""
    mount = _mount_of(Path(os.path.realpath(path)), OWN_TABLE)
    return mount is not None and mount.kind == "overlay" and mount.point == Path("/")


def lasting_mount_points() -> list[Path]:
    """Return where disks, volumes and the folders that a unit may write to are mounted."""
    return [
        mount.point
        for mount in _read_table(OWN_TABLE)
        # Looking into an automatic mount could wait for a disk or a server.
        if mount.kind not in {"tmpfs", "ramfs", "autofs"} and mount.point != Path("/")
        if not _SYSTEM_FOLDER.match(str(mount.point))
    ]


def _origin_of(path: Path, table: Path) -> tuple[str, Path] | None:
    """Return the device that holds a path, and the path on that device; None if unknown."""
    real = Path(os.path.realpath(path))
    mount = _mount_of(real, table)
    return mount and (mount.device, mount.source / real.relative_to(mount.point))


def _mount_of(real: Path, table: Path) -> _Mount | None:
    # Of two mounts at one place, the later one is visible.
    around = [mount for mount in reversed(_read_table(table)) if real.is_relative_to(mount.point)]
    return max(around, key=lambda mount: len(mount.point.parts), default=None)


def _read_table(table: Path) -> list[_Mount]:
    """Parse a ``mountinfo`` file, see proc(5). Return nothing if it cannot be read."""
    try:
        lines = table.read_bytes().splitlines()
    except OSError:
        return []
    mounts = []
    for line in lines:
        fields = [unescape_mount_field(field) for field in line.split(b" ")]
        kind = fields[fields.index("-") + 1]
        mounts.append(_Mount(fields[2], Path(fields[3]), Path(fields[4]), kind))
    return mounts
