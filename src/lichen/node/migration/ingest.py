"""Stores messages from a file in batches, with the checks that messages from peers get."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator, Iterator

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, Rejected
from lichen.feed.texts import likely_encoding
from lichen.node import limits
from lichen.node.context import Context
from lichen.node.migration.lines import READ_ERRORS, Batch, Block
from lichen.node.values import finish
from lichen.store.ingest import IngestResult
from lichen.store.verification.worker import Chained, chain_block, chain_records
from lichen.words import N_

REJECTED_LISTED_MAX = 100
OTHER_ID = N_("the id in the file does not match the text")
NOT_UTF_8 = N_("the text is not UTF-8; save the file as UTF-8")
CODE_PAGE = N_(
    "the text is not UTF-8 but looks like windows-1252; convert the file: "
    "iconv -f windows-1252 -t UTF-8 FILE"
)


class ImportCounts(msgspec.Struct):
    """The progress of an import, as reported to the caller.

    ``unaudited``: messages in the log whose signatures are not verified yet. ``cut``: how often
    since the start the audit has truncated a feed at an invalid signature.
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
        """Count a rejected message; ``text`` is its line."""
        entry: dict[str, JsonValue] = {"reason": _encoding_problem(text) or rejected.reason.value}
        if rejected.author is not None:
            entry |= {"author": rejected.author, "sequence": rejected.sequence}
        self.add_rejection(entry, line)

    def add_rejection(self, entry: dict[str, JsonValue], line: int = 0) -> None:
        """Count a rejection, and list it if it is among the first."""
        self.refused += 1
        if len(self.rejected) < REJECTED_LISTED_MAX:
            self.rejected.append(entry | {"line": line} if line else entry)


def _encoding_problem(text: bytes) -> str | None:
    try:
        text.decode()
    except UnicodeDecodeError:
        return str(CODE_PAGE if likely_encoding(text) else NOT_UTF_8)
    return None


class _Pending(msgspec.Struct):
    """A batch that is being ingested; ``last_no`` is the end of the log before it."""

    task: asyncio.Task[IngestResult]
    batch: Batch
    last_no: int


async def ingest_batches(
    context: Context, batches: AsyncIterator[Batch], counts: ImportCounts, verifies_all: bool
) -> AsyncIterator[Batch]:
    """Ingest batches, and yield each one once it is counted.

    Batches read before one of ``READ_ERRORS`` are ingested before it is raised.
    """
    loop = asyncio.get_running_loop()
    waiting: list[_Pending] = []
    failure: Exception | None = None
    while True:
        try:
            batch = await anext(batches, None)
        except READ_ERRORS as error:
            batch, failure = None, error
        while waiting and (batch is None or len(waiting) > 1):
            await _count(context, waiting[0], counts)
            yield waiting.pop(0).batch
        if batch is None:
            break
        counts.read += batch.read
        work = finish(context.ingest(batch.messages, verifies_all=verifies_all))
        waiting.append(_Pending(loop.create_task(work), batch, context.store.log.last_no))
    if failure is not None:
        raise failure


async def chain_blocks(
    context: Context, blocks: Iterator[Block], counts: ImportCounts
) -> AsyncIterator[Batch]:
    """Read blocks, and yield their messages, chained, in batches.

    Messages read before one of ``READ_ERRORS`` are yielded before it is raised.
    """
    loop = asyncio.get_running_loop()
    in_flight: deque[tuple[Block, asyncio.Future[Chained]]] = deque()
    batch, line = Batch(), 0
    failure: Exception | None = None
    is_more = True
    while is_more or in_flight:
        if is_more and len(in_flight) < limits.IMPORT_BLOCKS_AHEAD:
            try:
                block = await loop.run_in_executor(None, next, blocks, None)
            except READ_ERRORS as error:
                block, failure = None, error
            is_more = block is not None
            if block is not None:
                in_flight.append((block, _chain_block(context, block)))
            continue
        oldest, chained = in_flight.popleft()
        line += batch.add(oldest, await chained, line, context.format.parse, counts.refuse)
        size = min(max(line // 2, limits.IMPORT_BATCH_FIRST), limits.IMPORT_BATCH)
        if len(batch.messages) >= size:
            yield batch
            batch = Batch()
    if batch.read:
        yield batch
    if failure is not None:
        raise failure


def _chain_block(context: Context, block: Block) -> asyncio.Future[Chained]:
    chainer, loop = context.store.chainer, asyncio.get_running_loop()
    records = block.records
    future = chainer.chain_records(records) if records else chainer.chain_lines(block.lines)
    if future is not None:
        return asyncio.wrap_future(future)
    if records:
        return loop.run_in_executor(None, chain_records, records, context.format)
    return loop.run_in_executor(None, chain_block, block.lines, context.format)


async def _count(context: Context, pending: _Pending, counts: ImportCounts) -> None:
    result = await pending.task
    batch = pending.batch
    counts.accepted += sum(grown.last - grown.first + 1 for grown in result.progress)
    counts.duplicates += len(result.duplicates)
    counts.forks += len(result.forks)
    claimed = batch.claimed
    if result.rejected or result.forks:
        lines = {
            (raw.author, raw.sequence): n
            for raw, n in zip(batch.messages, batch.lines, strict=True)
        }
        for rejected in result.rejected:
            named = (rejected.author or FeedId(""), rejected.sequence)
            counts.refuse(rejected, lines.get(named, 0))
        refused = {(rejected.author, rejected.sequence) for rejected in result.rejected}
        forked = {fork.first.author for fork in result.forks}
        claimed = {
            index: key
            for index, key in claimed.items()
            if batch.messages[index].author not in forked
            and (batch.messages[index].author, batch.messages[index].sequence) not in refused
        }
    missing = set(context.store.log.missing(list(claimed.values()), after=pending.last_no))
    for index, key in claimed.items():
        if key in missing:
            counts.add_rejection({"key": key, "reason": str(OTHER_ID)}, batch.lines[index])
