"""The API methods that move a host, with its members' peers, to another computer.

``departure.py`` does the work: it *retires* the data folder, so that nothing is signed here again,
makes the last backup and stops the peer.
"""

import asyncio
from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

from lichen.features.hosting.api import CheckHostMove, HostMoved, MoveHost
from lichen.features.recovery.backups import Backups
from lichen.node.later import later
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish
from lichen.store.maintenance.report import Progress

if TYPE_CHECKING:
    from lichen.features.hosting.relocation import departure
else:  # most peers host nobody
    departure = later("lichen.features.hosting.relocation.departure")

REPORT_S = 0.2
"""The interval between progress records."""


async def check_host_move(service: Service, request: CheckHostMove) -> bool:
    """Return whether a move has begun, so that the folder is retired.

    Raises ApiError if a move cannot begin, or has no folder for its backup. Changes nothing.
    """
    if error := departure.obstacle(service):
        raise error
    departure.require_folder(service, request.folder)
    return service.home.is_retired


async def move_host(service: Service, request: MoveHost) -> AsyncIterator[Progress | HostMoved]:
    """Move, yield the backup's progress, and last the result. Raises ApiError.

    A listening peer goes on with the move if the caller leaves. One that was opened only for this
    call cancels it, and the move can be repeated.
    """
    work = departure.depart(service, request.folder)
    # ``finish`` shields the work from the cancellation below.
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
