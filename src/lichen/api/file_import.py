"""Bringing a log in from a file: checked like what peers send, in batches, with progress.

Signatures that a later one binds may wait for their audit, as with messages from peers: the file
may have been altered on its way here, and so it is audited like everything else.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing, suppress
from pathlib import Path
from typing import TYPE_CHECKING

from lichen.api.call import OwnCall
from lichen.node.app import Item
from lichen.node.errors import ApiError
from lichen.node.migration.folder import can_import
from lichen.node.migration.ingest import ImportCounts, chain_blocks, ingest_batches
from lichen.node.migration.lines import READ_ERRORS, open_lines, read_blocks
from lichen.node.values import pause_json, to_json
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.service import Service

AUDIT_TOLD_EVERY_S = 0.5
VERIFY = ("chain", "all")
OLD_LOGS = (".offset", ".bipf")


async def import_file(call: OwnCall) -> AsyncIterator[Item]:
    """Import a file of messages in JSON, also gzip, or the folder or log of a JavaScript peer.

    ``{path, noViews, verify: "chain" | "all", waitAudit, onlyNew}``. Streams its progress.
    """
    options = call.options()
    path, verify = options.get("path"), options.get("verify") or "chain"
    if not isinstance(path, str) or verify not in VERIFY:
        raise ApiError("usage", N_("{method} takes the path of a file.", method="importFile"))
    service = call.service
    if can_import(Path(path)) or path.endswith(OLD_LOGS):
        from lichen.node.migration.importer import FolderImport  # noqa: PLC0415 (it imports this module)

        move = FolderImport(service, Path(path), options)
        tally: ImportCounts = move.report
        steps = move.run()
    else:
        tally = ImportCounts()
        steps = _read_and_ingest(service, Path(path), tally, verify == "all")
    fault: Exception | None = None
    cuts = service.store.log.cuts
    if options.get("noViews"):
        service.store.hold_folding(is_held=True)
    try:
        try:
            async with aclosing(steps):
                async for _ in steps:
                    yield to_json(tally)
        except READ_ERRORS as error:
            fault = error
        if options.get("waitAudit"):
            async for _ in _await_audit(service, tally, cuts):
                yield to_json(tally)
    finally:
        if service.listeners is not None:
            # A running peer goes on folding; without one, the next run does.
            service.store.hold_folding(is_held=False)
    if fault is not None:
        raise ApiError(
            "partly-done" if tally.accepted else "failed",
            N_("{path} cannot be read completely: {reason}.", path=path, reason=fault),
            N_("What was read so far is kept; import the file again once it is complete."),
        ) from fault
    tally.done, tally.paused = True, pause_json(service.store.pause)
    _look_at_audit(service, tally, cuts)
    yield to_json(tally)


async def _read_and_ingest(
    service: "Service", path: Path, tally: ImportCounts, verifies_all: bool
) -> AsyncGenerator[None, None]:
    service.store.chainer.start()
    with open_lines(path) as file:
        batches = chain_blocks(service.context, read_blocks(file), tally)
        async for _ in ingest_batches(service.context, batches, tally, verifies_all):
            yield


async def _await_audit(service: "Service", tally: ImportCounts, cuts: int) -> AsyncIterator[None]:
    """Wait until every signature is checked; yields whenever it was counted how many are left."""
    audited = asyncio.wrap_future(service.store.wait_audited())
    while not audited.done():
        with suppress(TimeoutError):
            await asyncio.wait_for(asyncio.shield(audited), AUDIT_TOLD_EVERY_S)
        _look_at_audit(service, tally, cuts)
        yield
    audited.result()


def _look_at_audit(service: "Service", tally: ImportCounts, cuts: int) -> None:
    tally.unaudited = service.store.log.unaudited_count()
    tally.cut = service.store.log.cuts - cuts
