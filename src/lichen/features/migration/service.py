"""Imports messages from a file in batches, with the same checks as messages from peers.

Signatures that a later message covers may be audited later. None is trusted unchecked, because the
file may have been altered.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing
from pathlib import Path

from lichen.api.call import OwnCall
from lichen.node.errors import ApiError
from lichen.node.interface.app import Item, source
from lichen.node.migration.folder import can_import
from lichen.node.migration.ingest import (
    READ_ERRORS,
    ImportCounts,
    chain_blocks,
    ingest_batches,
    open_lines,
    read_blocks,
)
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.node.values import pause_json, to_json
from lichen.words import N_

AUDIT_REPORT_S = 0.5
VERIFY = ("chain", "all")
OLD_LOGS = (".offset", ".bipf")


async def run_import(call: OwnCall) -> AsyncIterator[Item]:
    """Import a file of JSON messages, also gzipped, or the folder or log of a JavaScript peer.

    Takes ``{path, noViews, waitAudit}`` as ``lichen import`` does. ``verify: "all"`` checks every
    signature at once, and ``onlyNew`` reads only what a folder has gained since its import. Streams
    ``{read, accepted, duplicates, forks, refused, rejected, unaudited, cut, paused, done}``.
    """
    options = call.options()
    path, verify = options.get("path"), options.get("verify") or "chain"
    if not isinstance(path, str) or verify not in VERIFY:
        raise ApiError("usage", N_("{method} takes the path of a file.", method="importFile"))
    service = call.service
    if can_import(Path(path)) or path.endswith(OLD_LOGS):
        from lichen.features.migration.importer import FolderImport  # noqa: PLC0415 (rarely needed)

        move = FolderImport(service, Path(path), options)
        tally: ImportCounts = move.report
        steps = move.run()
    else:
        tally = ImportCounts()
        steps = _read_and_ingest(service, Path(path), tally, verify == "all")
    failure: Exception | None = None
    cuts = service.store.log.cuts
    if options.get("noViews"):
        service.store.hold_folding(is_held=True)
    try:
        try:
            async with aclosing(steps):
                async for _ in steps:
                    yield to_json(tally)
        except READ_ERRORS as error:
            failure = error
        if options.get("waitAudit"):
            async for _ in _await_audit(service, tally, cuts):
                yield to_json(tally)
    finally:
        if service.listeners is not None:
            # Without a running peer, the next start resumes folding.
            service.store.hold_folding(is_held=False)
    if failure is not None:
        raise ApiError(
            "partly-done" if tally.accepted else "failed",
            N_("{path} cannot be read completely: {reason}.", path=path, reason=failure),
            N_("What was read so far is kept; import the file again once it is complete."),
        ) from failure
    tally.done, tally.paused = True, pause_json(service.store.pause)
    _update_audit(service, tally, cuts)
    yield to_json(tally)


async def _read_and_ingest(
    service: Service, path: Path, tally: ImportCounts, verifies_all: bool
) -> AsyncGenerator[None, None]:
    service.store.chainer.start()
    with open_lines(path) as file:
        batches = chain_blocks(service.context, read_blocks(file), tally)
        async for _ in ingest_batches(service.context, batches, tally, verifies_all):
            yield


async def _await_audit(service: Service, tally: ImportCounts, cuts: int) -> AsyncIterator[None]:
    """Wait until every signature is checked. Yields after each update of ``tally``."""
    audited = asyncio.wrap_future(service.store.wait_audited())
    while not audited.done():
        await wait_at_most(AUDIT_REPORT_S, asyncio.shield(audited))
        _update_audit(service, tally, cuts)
        yield
    audited.result()


def _update_audit(service: Service, tally: ImportCounts, cuts: int) -> None:
    tally.unaudited = service.store.log.unaudited_count()
    tally.cut = service.store.log.cuts - cuts


METHODS = {"lichen.importFile": source(run_import)}
