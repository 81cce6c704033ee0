"""Bringing a log in from a file: checked like what peers send, in batches, with progress.

Signatures that a later one binds may wait for their audit, as with messages from peers: the file
may have been altered on its way here, and so it is audited like everything else.
"""

import asyncio
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import aclosing, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, Rejected
from lichen.feed.texts import likely_encoding
from lichen.node import limits
from lichen.node.api.lines import READ_FAULTS, Batch, Block, open_lines, read_blocks
from lichen.node.app import Item, OwnCall, finish, to_json
from lichen.node.errors import ApiError
from lichen.node.moving.folder import can_import
from lichen.node.pause import pause_json
from lichen.store.ingest import IngestResult
from lichen.store.verification.worker import Chained, chain_block, chain_records
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.service import Service

REJECTED_TOLD_MAX = 100
AUDIT_TOLD_EVERY_S = 0.5
VERIFY = ("chain", "all")
OLD_LOGS = (".offset", ".bipf")
OTHER_ID = N_("the id in the file does not match the text")
NOT_UTF_8 = N_("the text is not UTF-8; save the file as UTF-8")
CODE_PAGE = N_(
    "the text is not UTF-8 but looks like windows-1252; convert the file: "
    "iconv -f windows-1252 -t UTF-8 FILE"
)


class Tally(msgspec.Struct):
    """How far an import is, as it is told to the caller.

    ``unaudited``: messages in the log whose signatures are still to be checked. ``cut``: how often
    since the beginning the audit had to end a feed before a wrong signature.
    """

    read: int = 0
    accepted: int = 0
    duplicates: int = 0
    forks: int = 0
    refused: int = 0
    rejected: list[dict[str, JsonValue]] = []
    unaudited: int = 0
    cut: int = 0
    done: bool = False
    paused: JsonValue = None

    def refuse(self, rejected: Rejected, line: int = 0, text: bytes = b"") -> None:
        """Count a refusal, and tell the first ones; ``text`` is what stands in the line."""
        told: dict[str, JsonValue] = {"reason": _encoding_fault(text) or rejected.reason.value}
        if rejected.author is not None:
            told |= {"author": rejected.author, "sequence": rejected.sequence}
        self.tell(told, line)

    def tell(self, told: dict[str, JsonValue], line: int = 0) -> None:
        """Count a refusal in the words given."""
        self.refused += 1
        if len(self.rejected) < REJECTED_TOLD_MAX:
            self.rejected.append(told | {"line": line} if line else told)


def _encoding_fault(text: bytes) -> str | None:
    """Return what is wrong with the encoding of a text, None for nothing."""
    try:
        text.decode()
    except UnicodeDecodeError:
        return str(CODE_PAGE if likely_encoding(text) else NOT_UTF_8)
    return None


class _Sent(msgspec.Struct):
    """A batch that is being decided; ``last_no`` is where the log ended before it."""

    task: asyncio.Task[IngestResult]
    batch: Batch
    last_no: int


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
        from lichen.node.moving.importing import Move  # noqa: PLC0415 (it imports this module)

        move = Move(service, Path(path), options)
        tally: Tally = move.report
        steps = move.run()
    else:
        tally = Tally()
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
        except READ_FAULTS as error:
            fault = error
        if options.get("waitAudit"):
            async for _ in _await_audit(service, tally, cuts):
                yield to_json(tally)
    finally:
        if service.doors is not None:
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
    service: "Service", path: Path, tally: Tally, verifies_all: bool
) -> AsyncGenerator[None, None]:
    service.store.chainer.start()
    with open_lines(path) as file:
        batches = chain_blocks(service, read_blocks(file), tally)
        async for _ in ingest_batches(service, batches, tally, verifies_all):
            yield


async def ingest_batches(
    service: "Service", batches: AsyncIterator[Batch], tally: Tally, verifies_all: bool
) -> AsyncIterator[Batch]:
    """Have batches decided, and yield each one when the tally has grown by it.

    What was read before a fault (``READ_FAULTS``) is decided before it is raised.
    """
    loop = asyncio.get_running_loop()
    waiting: list[_Sent] = []
    fault: Exception | None = None
    while True:
        try:
            batch = await anext(batches, None)
        except READ_FAULTS as error:
            batch, fault = None, error
        while waiting and (batch is None or len(waiting) > 1):
            await _settle(service, waiting[0], tally)
            yield waiting.pop(0).batch
        if batch is None:
            break
        tally.read += batch.read
        work = finish(_ingest(service, batch, verifies_all))
        waiting.append(_Sent(loop.create_task(work), batch, service.store.log.last_no))
    if fault is not None:
        raise fault


async def chain_blocks(
    service: "Service", blocks: Iterator[Block], tally: Tally
) -> AsyncIterator[Batch]:
    """Read blocks and yield what stands in them, chained, in batches.

    What was read before a fault (``READ_FAULTS``) is yielded before it is raised.
    """
    loop = asyncio.get_running_loop()
    under_way: deque[tuple[Block, asyncio.Future[Chained]]] = deque()
    batch, line = Batch(), 0
    fault: Exception | None = None
    is_more = True
    while is_more or under_way:
        if is_more and len(under_way) < limits.IMPORT_BLOCKS_AHEAD:
            try:
                block = await loop.run_in_executor(None, next, blocks, None)
            except READ_FAULTS as error:
                block, fault = None, error
            is_more = block is not None
            if block is not None:
                under_way.append((block, _chain_block(service, block)))
            continue
        oldest, chained = under_way.popleft()
        line += batch.add(oldest, await chained, line, service.format.parse, tally.refuse)
        if len(batch.messages) >= min(
            max(line // 2, limits.IMPORT_BATCH_FIRST), limits.IMPORT_BATCH
        ):
            yield batch
            batch = Batch()
    if batch.read:
        yield batch
    if fault is not None:
        raise fault


def _chain_block(service: "Service", block: Block) -> asyncio.Future[Chained]:
    chainer, loop = service.store.chainer, asyncio.get_running_loop()
    records = block.records
    future = chainer.chain_records(records) if records else chainer.chain_lines(block.lines)
    if future is not None:
        return asyncio.wrap_future(future)
    if records:
        return loop.run_in_executor(None, chain_records, records, service.format)
    return loop.run_in_executor(None, chain_block, block.lines, service.format)


async def _await_audit(service: "Service", tally: Tally, cuts: int) -> AsyncIterator[None]:
    """Wait until every signature is checked; yields whenever it was counted how many are left."""
    audited = asyncio.wrap_future(service.store.wait_audited())
    while not audited.done():
        with suppress(TimeoutError):
            await asyncio.wait_for(asyncio.shield(audited), AUDIT_TOLD_EVERY_S)
        _look_at_audit(service, tally, cuts)
        yield
    audited.result()


def _look_at_audit(service: "Service", tally: Tally, cuts: int) -> None:
    tally.unaudited = service.store.log.unaudited_count()
    tally.cut = service.store.log.cuts - cuts


async def _ingest(service: "Service", batch: Batch, verifies_all: bool) -> IngestResult:
    """Have a batch decided and the core told of it."""
    future = service.store.ingest(batch.messages, verifies_all=verifies_all)
    result = await asyncio.wrap_future(future)
    service.shell.ingested(result, None)
    return result


async def _settle(service: "Service", sent: _Sent, tally: Tally) -> None:
    result = await sent.task
    batch = sent.batch
    tally.accepted += sum(grown.last - grown.first + 1 for grown in result.progress)
    tally.duplicates += len(result.duplicates)
    tally.forks += len(result.forks)
    claimed = batch.claimed
    if result.rejected or result.forks:
        lines = {
            (raw.author, raw.sequence): n
            for raw, n in zip(batch.messages, batch.lines, strict=True)
        }
        for rejected in result.rejected:
            named = (rejected.author or FeedId(""), rejected.sequence)
            tally.refuse(rejected, lines.get(named, 0))
        refused = {(rejected.author, rejected.sequence) for rejected in result.rejected}
        forked = {fork.first.author for fork in result.forks}
        claimed = {
            place: key
            for place, key in claimed.items()
            if batch.messages[place].author not in forked
            and (batch.messages[place].author, batch.messages[place].sequence) not in refused
        }
    missing = set(service.store.log.missing(list(claimed.values()), after=sent.last_no))
    for place, key in claimed.items():
        if key in missing:
            tally.tell({"key": key, "reason": str(OTHER_ID)}, batch.lines[place])
