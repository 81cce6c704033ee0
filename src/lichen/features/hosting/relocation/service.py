"""The methods of a move to another computer."""

import asyncio
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

from lichen.features.hosting.api import CheckHostMove, HostMoved, MoveHost
from lichen.features.recovery.backups import Backups
from lichen.node.later import later
from lichen.node.runtime.service import Service
from lichen.node.values import finish
from lichen.store.maintenance.report import Progress

if TYPE_CHECKING:
    from lichen.features.hosting.relocation import departure
else:  # most peers host nobody
    departure = later("lichen.features.hosting.relocation.departure")

REPORT_S = 0.2
"""The interval between progress records."""


async def check_host_move(service: Service, request: CheckHostMove) -> bool:
    """Return whether the data folder is retired already. Raises ApiError if it cannot be."""
    if error := departure.obstacle(service):
        raise error
    departure.require_folder(service, request.folder)
    return service.home.is_retired


async def move_host(service: Service, request: MoveHost) -> AsyncIterator[Progress | HostMoved]:
    """Move. A running peer goes on with it if the caller leaves. Raises ApiError."""
    work = departure.depart(service, request.folder)
    task = asyncio.create_task(finish(work) if service.context.is_listening else work)
    try:
        while not task.done():
            if progress := Backups.of(service).progress:
                yield progress
            await asyncio.wait([task], timeout=REPORT_S)
    finally:
        task.cancel()
        await asyncio.wait([task])
    yield task.result()
