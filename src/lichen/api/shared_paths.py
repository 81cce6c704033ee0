"""The peer's answers when a command checks a path; see ``node/interface/shared_paths.py``."""

import asyncio
import os
from pathlib import Path

from lichen.api.call import own_methods
from lichen.node.interface.shared_paths import ListWritableFolders, LocatePath, Place, locate
from lichen.node.runtime.service import Service
from lichen.system import mounts

UNIT_BACKUP_FOLDER = Path("/var/lib/lichen-backups")
"""The systemd units in ``deploy/`` provide this folder."""


async def locate_path(_service: Service, request: LocatePath) -> Place:
    """Return where a path leads for this process."""
    return await asyncio.to_thread(locate, request.path)


async def list_writable_folders(service: Service, _request: ListWritableFolders) -> list[str]:
    """Return the folders to suggest in place of one that a command and the peer do not share."""
    folders = await asyncio.to_thread(writable_folders, service.home.directory)
    return [str(folder) for folder in folders]


def writable_folders(data_folder: Path) -> list[Path]:
    """Return lasting folders outside the data folder that this process can write to. Blocks."""
    points = mounts.lasting_mount_points()
    # On a backup disk, the manual gives only the folder "lichen" to the service's user.
    meant_for_lichen = [*(point / "lichen" for point in points), UNIT_BACKUP_FOLDER]
    user_folder = Path(os.path.expanduser("~"))  # noqa: PTH111 (never raises)
    candidates = [*meant_for_lichen, *points, user_folder]
    real_data_folder = data_folder.resolve()
    return [
        folder
        for folder in dict.fromkeys(candidates)
        if os.path.isdir(folder) and os.access(folder, os.W_OK)  # noqa: PTH112 (never raises)
        if not folder.is_relative_to(real_data_folder) and not is_private_place(folder, data_folder)
    ]


def is_private_place(path: Path, data_folder: Path) -> bool:
    """Return whether a path is in a place that only the peer's service or container has. Blocks.

    If the data folder is in such a place too, the owner works there as well, as in a sandbox.
    """
    tests = (mounts.is_hidden_from_system, mounts.is_in_container_layer)
    return any(is_private(path) and not is_private(data_folder) for is_private in tests)


METHODS = own_methods(locate_path, list_writable_folders)
