"""The method ``lichen.importFile``: imports messages with the same checks as those from peers.

A file of JSON messages is read here, in batches. The folder or log of a JavaScript peer, such as
``~/.ssb``, goes to ``importer.py``. Both update a ``counts`` object and yield after each step, and
each step becomes a report to the caller, usually ``lichen import``.

Each message names the hash of the one before it, so a later signature covers the earlier messages.
Their own signatures may be left to a background check, the *audit*, which *cuts* a feed before an
invalid one. None is trusted unchecked, because the file may have been altered.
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
"""The interval between reports while an import waits for the audit."""
OLD_LOGS = (".offset", ".bipf")
"""The endings of a JavaScript peer's logs: those of ssb-db and of ssb-db2."""


async def import_file(
    service: Service, request: api.ImportFile
) -> AsyncIterator[api.ImportReport | api.FolderReport]:
    """Import a file or a folder, and yield reports, of which the last has ``done``.

    If the input cannot be read to its end, what was read stays stored, and ApiError takes the place
    of the last report.
    """
    path = request.path
    counts: ImportCounts
    report_type: type[api.ImportReport]
    # ``can_import``: the path is a folder with a secret file or a JavaScript peer's log.
    if can_import(Path(path)) or path.endswith(OLD_LOGS):
        from lichen.features.migration.importer import FolderImport  # noqa: PLC0415 (rarely needed)

        folder_import = FolderImport(service, request)
        counts = folder_import.counts
        report_type = api.FolderReport
        steps = folder_import.run()
    else:
        counts = ImportCounts()
        report_type = api.ImportReport
        steps = _read_and_ingest(service, Path(path), counts, verifies_all=request.verify == "all")
    read_error: Exception | None = None
    # ``cuts`` also counts earlier ones, so the reports subtract this.
    cuts_before = service.store.log.cuts
    # Folding builds the views, the indexes of the log. Holding it leaves that work for later.
    if request.no_views:
        service.store.hold_folding(is_held=True)
    try:
        try:
            async with aclosing(steps):
                async for _ in steps:
                    yield report_type(**asdict(counts), done=False, paused=None)
        except READ_ERRORS as error:
            # Raised below, so that ``wait_audit`` still covers what was stored.
            read_error = error
        if request.wait_audit:
            async for _ in _await_audit(service, counts, cuts_before):
                yield report_type(**asdict(counts), done=False, paused=None)
    finally:
        # Only a running peer has listeners. Otherwise the next start resumes folding.
        if service.listeners is not None:
            service.store.hold_folding(is_held=False)
    if read_error is not None:
        raise ApiError(
            "partly-done" if counts.accepted else "failed",
            N_("{path} cannot be read completely: {reason}.", path=path, reason=read_error),
            N_("What was read so far is kept; import the file again once it is complete."),
        ) from read_error
    _update_audit(service, counts, cuts_before)
    # Publishing may be paused, for example because the import has shown a fork of the own feed.
    yield report_type(**asdict(counts), done=True, paused=Pause.of(service.store.pause))


async def _read_and_ingest(
    service: Service, path: Path, counts: ImportCounts, verifies_all: bool
) -> AsyncGenerator[None]:
    """Store the valid messages of a JSON file, yielding after each batch.

    With ``verifies_all``, no signature is left to the audit.
    """
    # The chainer is a second process that parses the messages.
    service.store.chainer.start()
    with open_lines(path) as file:
        batches = chain_blocks(service.context, read_blocks(file), counts)
        async for _ in ingest_batches(service.context, batches, counts, verifies_all):
            yield


async def _await_audit(
    service: Service, counts: ImportCounts, cuts_before: int
) -> AsyncIterator[None]:
    """Wait until every signature is checked. Yields after each update of ``counts``."""
    audited = asyncio.wrap_future(service.store.wait_audited())
    while not audited.done():
        # The shield keeps a timeout from cancelling ``audited``.
        await wait_at_most(AUDIT_REPORT_S, asyncio.shield(audited))
        _update_audit(service, counts, cuts_before)
        yield
    # Raise the error, if the wait has failed.
    audited.result()


def _update_audit(service: Service, counts: ImportCounts, cuts_before: int) -> None:
    """Copy the audit's state into ``counts``. ``cuts_before`` is the log's count at the start."""
    counts.unaudited = service.store.log.unaudited_count()
    counts.cut = service.store.log.cuts - cuts_before


METHODS = own_methods(import_file)
