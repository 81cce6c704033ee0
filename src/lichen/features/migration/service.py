"""Imports messages from a file in batches, with the same checks as messages from peers.

Signatures that a later message covers may be audited later. None is trusted unchecked, because the
file may have been altered.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing
from pathlib import Path

from msgspec.structs import asdict

from lichen.api.call import own_methods
from lichen.api.requests.health import Pause
from lichen.features.migration import api
from lichen.node.errors import ApiError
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
from lichen.words import N_

AUDIT_REPORT_S = 0.5
OLD_LOGS = (".offset", ".bipf")


async def import_file(
    service: Service, request: api.ImportFile
) -> AsyncIterator[api.ImportReport | api.FolderReport]:
    """Import a file or a folder. Raises ApiError."""
    path = request.path
    counts: ImportCounts
    report: type[api.ImportReport]
    if can_import(Path(path)) or path.endswith(OLD_LOGS):
        from lichen.features.migration.importer import FolderImport  # noqa: PLC0415 (rarely needed)

        work = FolderImport(service, request)
        counts = work.counts
        report = api.FolderReport
        steps = work.run()
    else:
        counts = ImportCounts()
        report = api.ImportReport
        steps = _read_and_ingest(service, Path(path), counts, request.verify == "all")
    failure: Exception | None = None
    cuts = service.store.log.cuts
    if request.no_views:
        service.store.hold_folding(is_held=True)
    try:
        try:
            async with aclosing(steps):
                async for _ in steps:
                    yield report(**asdict(counts), done=False, paused=None)
        except READ_ERRORS as error:
            failure = error
        if request.wait_audit:
            async for _ in _await_audit(service, counts, cuts):
                yield report(**asdict(counts), done=False, paused=None)
    finally:
        if service.listeners is not None:
            # Without a running peer, the next start resumes folding.
            service.store.hold_folding(is_held=False)
    if failure is not None:
        raise ApiError(
            "partly-done" if counts.accepted else "failed",
            N_("{path} cannot be read completely: {reason}.", path=path, reason=failure),
            N_("What was read so far is kept; import the file again once it is complete."),
        ) from failure
    _update_audit(service, counts, cuts)
    yield report(**asdict(counts), done=True, paused=Pause.of(service.store.pause))


async def _read_and_ingest(
    service: Service, path: Path, counts: ImportCounts, verifies_all: bool
) -> AsyncGenerator[None]:
    service.store.chainer.start()
    with open_lines(path) as file:
        batches = chain_blocks(service.context, read_blocks(file), counts)
        async for _ in ingest_batches(service.context, batches, counts, verifies_all):
            yield


async def _await_audit(service: Service, counts: ImportCounts, cuts: int) -> AsyncIterator[None]:
    """Wait until every signature is checked. Yields after each update of ``counts``."""
    audited = asyncio.wrap_future(service.store.wait_audited())
    while not audited.done():
        await wait_at_most(AUDIT_REPORT_S, asyncio.shield(audited))
        _update_audit(service, counts, cuts)
        yield
    audited.result()


def _update_audit(service: Service, counts: ImportCounts, cuts: int) -> None:
    counts.unaudited = service.store.log.unaudited_count()
    counts.cut = service.store.log.cuts - cuts


METHODS = own_methods(import_file)
