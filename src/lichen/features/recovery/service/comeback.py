"""The API methods that take in an existing identity, and report what of it has come back.

``comeback.py`` and ``progress.py`` do the work. The first is imported only when it is used.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import aclosing
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import asdict

from lichen.api.call import own_methods
from lichen.features.maintenance.service import restore_result
from lichen.features.recovery.api.comeback import GetIdentityStatus, IdentityStatus
from lichen.features.recovery.api.handover import ImportedBackup, ImportIdentity
from lichen.features.recovery.handover import refuse_if_used
from lichen.features.recovery.progress import read_identity_status
from lichen.node.later import later
from lichen.node.runtime.service import Service
from lichen.store.maintenance.report import Progress

if TYPE_CHECKING:
    from lichen.features.recovery import comeback
    from lichen.store.maintenance.restore import Restore
else:
    comeback = later("lichen.features.recovery.comeback")


async def import_identity(
    service: Service, request: ImportIdentity
) -> AsyncIterator[Progress | ImportedBackup]:
    """Restore the backup if there is one, and restart as the identity. Raises ApiError.

    It yields the progress of the restore and last its result; nothing without a backup.
    """
    # ``take_in`` would replace an identity that still waits for its feed. Here the caller must ask
    # for that.
    refuse_if_used(service, replaces_guarded=request.replaces_guarded)
    identity = comeback.parse_key_file(request.secret.encode(errors="replace"), "secret").identity
    arrival = comeback.Arrival(identity, request.has_words)
    if request.backup:
        arrival = await asyncio.to_thread(comeback.add_backup, arrival, Path(request.backup))
    # ``take_in`` is a generator, so it passes its finished restore, if any, to a callback.
    restored: list[Restore] = []
    async with aclosing(comeback.take_in(service, arrival, restored.append)) as steps:
        async for progress in steps:
            yield progress
    for work in restored:
        yield ImportedBackup(**asdict(restore_result(work, service.home)))


async def identity_status(service: Service, request: GetIdentityStatus) -> IdentityStatus:
    """Return what has come back, and request the missing own blobs."""
    return await read_identity_status(service, decrypts=request.private)


METHODS = own_methods(import_identity, identity_status)
