"""The API methods for automatic backups. ``Backups`` has the schedule, and makes them."""

import asyncio
from collections.abc import AsyncIterator

from msgspec.structs import asdict

from lichen.api.call import own_methods
from lichen.api.requests.backups import BackupStatus
from lichen.features.recovery.api import backups as api
from lichen.features.recovery.backup_status import backup_status
from lichen.features.recovery.backups import Backups
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from lichen.store.maintenance.report import Progress
from lichen.words import N_

REPORT_S = 0.2
"""The interval between progress records."""


async def get_backups(service: Service, _request: api.GetBackups) -> BackupStatus:
    """Return the state of automatic backups."""
    return backup_status(service)


async def set_backups(service: Service, request: api.SetBackups) -> BackupStatus:
    """Change the schedule. Raises ApiError."""
    if request.is_on:
        await Backups.of(service).choose(request.folder, request.every)
    else:
        await Backups.of(service).turn_off()
    return backup_status(service)


async def back_up_now(
    service: Service, request: api.BackUpNow
) -> AsyncIterator[Progress | api.FinalBackupStatus]:
    """Make a backup, or follow the one that is being made. Raises ApiError.

    It yields the progress, and last the state of backups. With ``if_due``, it yields only that
    state if no backup begins. The backup is a task of the peer, and goes on if the caller leaves.
    """
    backups = Backups.of(service)
    task = await backups.begin_if_due() if request.if_due else backups.begin()
    if task is not None:
        while not task.done():
            if backups.progress is not None:
                yield backups.progress
            await asyncio.wait([task], timeout=REPORT_S)
        # The peer is closing, or the owner has turned backups off or chosen another folder.
        if task.cancelled():
            raise ApiError("failed", N_("The backup was stopped."))
        if error := task.result():
            raise error
    yield api.FinalBackupStatus(**asdict(backup_status(service)))


METHODS = own_methods(get_backups, set_backups, back_up_now)
