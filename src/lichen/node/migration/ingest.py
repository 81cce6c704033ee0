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
from lichen.node.migration.lines import READ_FAULTS, Batch, Block
from lichen.node.values import finish
from lichen.store.checking.work import Chained, chain_block, chain_records
from lichen.store.ingest import IngestResult
from lichen.words import N_

REJECTED_TOLD_MAX = 100
OTHER_ID = N_("the id in the file does not match the text")
NOT_UTF_8 = N_("the text is not UTF-8; save the file as UTF-8")
CODE_PAGE = N_(
    "the text is not UTF-8 but looks like windows-1252; convert the file: "
    "iconv -f windows-1252 -t UTF-8 FILE"
)


class Tally(msgspec.Struct):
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
        told: dict[str, JsonValue] = {"reason": _encoding_fault(text) or rejected.reason.value}
        if rejected.author is not None:
            told |= {"author": rejected.author, "sequence": rejected.sequence}
        self.tell(told, line)

    def tell(self, told: dict[str, JsonValue], line: int = 0) -> None:
        """Count a rejection, and list it if it is among the first."""
        self.refused += 1
        if len(self.rejected) < REJECTED_TOLD_MAX:
            self.rejected.append(told | {"line": line} if line else told)


def _encoding_fault(text: bytes) -> str | None:
    """Return the encoding problem of a text, or None."""
    try:
        text.decode()
    except UnicodeDecodeError:
        return str(CODE_PAGE if likely_encoding(text) else NOT_UTF_8)
    return None


class _Sent(msgspec.Struct):
    """A batch that is being ingested; ``last_no`` is the end of the log before it."""

    task: asyncio.Task[IngestResult]
    batch: Batch
    last_no: int


async def ingest_batches(
    context: Context, batches: AsyncIterator[Batch], tally: Tally, verifies_all: bool
) -> AsyncIterator[Batch]:
    """Ingest batches, and yield each one once it is counted.

    Batches read before one of ``READ_ERRORS`` are ingested before it is raised.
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
            await _settle(context, waiting[0], tally)
            yield waiting.pop(0).batch
        if batch is None:
            break
        tally.read += batch.read
        work = finish(_ingest(context, batch, verifies_all))
        waiting.append(_Sent(loop.create_task(work), batch, context.store.log.last_no))
    if fault is not None:
        raise fault


async def chain_blocks(
    context: Context, blocks: Iterator[Block], tally: Tally
) -> AsyncIterator[Batch]:
    """Read blocks, and yield their messages, chained, in batches.

    Messages read before one of ``READ_ERRORS`` are yielded before it is raised.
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
                under_way.append((block, _chain_block(context, block)))
            continue
        oldest, chained = under_way.popleft()
        line += batch.add(oldest, await chained, line, context.format.parse, tally.refuse)
        if len(batch.messages) >= min(
            max(line // 2, limits.IMPORT_BATCH_FIRST), limits.IMPORT_BATCH
        ):
            yield batch
            batch = Batch()
    if batch.read:
        yield batch
    if fault is not None:
        raise fault


def _chain_block(context: Context, block: Block) -> asyncio.Future[Chained]:
    chainer, loop = context.store.chainer, asyncio.get_running_loop()
    records = block.records
    future = chainer.chain_records(records) if records else chainer.chain_lines(block.lines)
    if future is not None:
        return asyncio.wrap_future(future)
    if records:
        return loop.run_in_executor(None, chain_records, records, context.format)
    return loop.run_in_executor(None, chain_block, block.lines, context.format)


async def _ingest(context: Context, batch: Batch, verifies_all: bool) -> IngestResult:
    """Ingest a batch and report the result to the core."""
    future = context.store.ingest(batch.messages, verifies_all=verifies_all)
    result = await asyncio.wrap_future(future)
    context.shell.ingested(result, None)
    return result


async def _settle(context: Context, sent: _Sent, tally: Tally) -> None:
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
    missing = set(context.store.log.missing(list(claimed.values()), after=sent.last_no))
    for place, key in claimed.items():
        if key in missing:
            tally.tell({"key": key, "reason": str(OTHER_ID)}, batch.lines[place])
