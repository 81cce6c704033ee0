"""Reads an exported log in blocks of lines, and stores it in batches with the usual checks.

Other layouts are converted while reading: UTF-16, a byte order mark, objects that span lines, and a
single list of all messages. JSON lines pass through unchanged.
"""

import asyncio
import codecs
import gzip
import zlib
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from io import BufferedIOBase
from pathlib import Path
from typing import cast

import msgspec

from lichen.feed.lines import LINE_BYTES_MAX, open_line
from lichen.feed.message import Candidate, FeedId, MsgId, RawMessage, Rejected
from lichen.feed.texts import MARK, SAMPLE_BYTES, UTF_8, find_encoding, likely_encoding
from lichen.feed.values import ValueCutter, is_one_a_line
from lichen.node.errors import cannot_read
from lichen.node.migration.findings import Rejection
from lichen.node.runtime import limits
from lichen.node.runtime.context import Context
from lichen.node.values import finish
from lichen.store.ingest import IngestResult
from lichen.store.verification.bipf import message_text
from lichen.store.verification.worker import Chained, chain_block, chain_records
from lichen.words import N_

READ_ERRORS = (OSError, EOFError, zlib.error)
GZIP_MAGIC = b"\x1f\x8b"
BLOCK_BYTES = 1 << 20
"""The most that is read and parsed at once: a few thousand lines."""
REJECTED_LISTED_MAX = 100
OTHER_ID = N_("the id in the file does not match the text")
NOT_UTF_8 = N_("the text is not UTF-8; save the file as UTF-8")
CODE_PAGE = N_(
    "the text is not UTF-8 but looks like windows-1252; convert the file: "
    "iconv -f windows-1252 -t UTF-8 FILE"
)


Parse = Callable[[bytes], RawMessage | Rejected]
Refuse = Callable[[Rejected, int, bytes], None]


class Block(msgspec.Struct):
    """Lines of a file. ``numbers`` has their original line numbers, unless they are consecutive."""

    lines: bytes
    numbers: Sequence[int] = ()
    records: Sequence[bytes] = ()
    """Records of ssb-db2, instead of lines."""


class Batch(msgspec.Struct):
    """Messages of a file, with their line numbers.

    ``claimed``: the unverified ids that the file gives, by index in the batch. ``read`` also counts
    the lines that are not messages.
    """

    messages: list[Candidate] = []
    lines: list[int] = []
    claimed: dict[int, MsgId] = {}
    read: int = 0

    def add(self, block: Block, chained: Chained, before: int, parse: Parse, refuse: Refuse) -> int:
        """Add the messages of a block that follows ``before`` lines; return its line count.

        ``refuse`` is called for each line that is not a message.
        """
        found = chained.found()
        numbers = block.numbers or range(before + 1, before + len(found) + 1)
        if None not in chained.messages and not chained.claimed:
            self.messages += cast("list[Candidate]", found)
            self.lines += numbers
            self.read += len(found)
            return len(found)
        lines = [*map(message_text, block.records)] or block.lines.split(b"\n")
        for index, message in enumerate(found):
            candidate: Candidate | Rejected | None = message
            key = chained.claimed.get(index)
            if candidate is None:
                opened = open_line(lines[index], parse)
                if opened is None:
                    continue
                candidate, key = opened
            self.read += 1
            if isinstance(candidate, Rejected):
                refuse(candidate, numbers[index], lines[index])
                continue
            if key:
                self.claimed[len(self.messages)] = MsgId(key)
            self.messages.append(candidate)
            self.lines.append(numbers[index])
        return len(lines)


class ImportCounts(msgspec.Struct):
    """The progress of an import.

    ``unaudited``: messages in the log whose signatures are not verified yet. ``cut``: how often
    since the start the audit has truncated a feed at an invalid signature.
    """

    read: int = 0
    accepted: int = 0
    duplicates: int = 0
    forks: int = 0
    refused: int = 0
    rejected: list[Rejection] = []
    unaudited: int = 0
    cut: int = 0

    def refuse(self, rejected: Rejected, line: int = 0, text: bytes = b"") -> None:
        """Count a rejected message; ``text`` is its line."""
        rejection = Rejection(
            reason=_encoding_problem(text) or rejected.reason.value,
            author=rejected.author,
            sequence=None if rejected.author is None else rejected.sequence,
        )
        self.add_rejection(rejection, line)

    def add_rejection(self, rejection: Rejection, line: int = 0) -> None:
        """Count a rejection, and list it if it is among the first."""
        self.refused += 1
        if len(self.rejected) < REJECTED_LISTED_MAX:
            self.rejected.append(msgspec.structs.replace(rejection, line=line or None))


def _encoding_problem(text: bytes) -> str | None:
    try:
        text.decode()
    except UnicodeDecodeError:
        return str(CODE_PAGE if likely_encoding(text) else NOT_UTF_8)
    return None


async def ingest_batches(
    context: Context, batches: AsyncIterator[Batch], counts: ImportCounts, verifies_all: bool
) -> AsyncIterator[Batch]:
    """Ingest batches, and yield each one once it is counted.

    Batches read before one of ``READ_ERRORS`` are ingested before it is raised.
    """
    loop = asyncio.get_running_loop()
    waiting: list[tuple[Batch, asyncio.Task[IngestResult], int]] = []
    failure: Exception | None = None
    while True:
        try:
            batch = await anext(batches, None)
        except READ_ERRORS as error:
            batch = None
            failure = error
        while waiting and (batch is None or len(waiting) > 1):
            oldest, task, last_no = waiting.pop(0)
            _count(context, oldest, await task, last_no, counts)
            yield oldest
        if batch is None:
            break
        counts.read += batch.read
        work = finish(context.ingest(batch.messages, verifies_all=verifies_all))
        waiting.append((batch, loop.create_task(work), context.store.log.last_no))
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
    batch = Batch()
    line = 0
    failure: Exception | None = None
    is_more = True
    while is_more or in_flight:
        if is_more and len(in_flight) < limits.IMPORT_BLOCKS_AHEAD:
            try:
                block = await loop.run_in_executor(None, next, blocks, None)
            except READ_ERRORS as error:
                block = None
                failure = error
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
    chainer = context.store.chainer
    loop = asyncio.get_running_loop()
    records = block.records
    future = chainer.chain_records(records) if records else chainer.chain_lines(block.lines)
    if future is not None:
        return asyncio.wrap_future(future)
    if records:
        return loop.run_in_executor(None, chain_records, records, context.format)
    return loop.run_in_executor(None, chain_block, block.lines, context.format)


def _count(
    context: Context, batch: Batch, result: IngestResult, last_no: int, counts: ImportCounts
) -> None:
    """Count an ingested batch; ``last_no`` is the end of the log before it."""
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
    missing = set(context.store.log.missing(list(claimed.values()), after=last_no))
    for index, key in claimed.items():
        if key in missing:
            counts.add_rejection(Rejection(key=key, reason=str(OTHER_ID)), batch.lines[index])


def open_lines(path: Path) -> BufferedIOBase:
    """Open a file, whether or not it is compressed. Raises ApiError."""
    try:
        with path.open("rb") as file:
            is_gzip = file.read(2) == GZIP_MAGIC
        return cast("BufferedIOBase", gzip.open(path, "rb") if is_gzip else path.open("rb"))
    except OSError as error:
        raise cannot_read(path, error) from error


def read_blocks(file: BufferedIOBase) -> Iterator[Block]:
    """Read a file in blocks of whole lines, truncating lines that are too long for a message.

    Blocks read before one of ``READ_ERRORS`` are yielded before it is raised.
    """
    pieces = _gather(_read_text(file))
    first = next(pieces, b"")
    yield from (_cut_lines if is_one_a_line(first) else _cut_values)(first, pieces)


def _read_text(file: BufferedIOBase) -> Iterator[bytes]:
    """Read a file in any Unicode encoding as UTF-8 without a byte order mark."""
    first = b""
    while len(first) < SAMPLE_BYTES and (piece := file.read1(BLOCK_BYTES)):
        first += piece
    encoding = find_encoding(first[:SAMPLE_BYTES])
    if encoding == UTF_8:
        yield first.removeprefix(codecs.BOM_UTF8)
        while piece := file.read1(BLOCK_BYTES):
            yield piece
        return
    # A lone surrogate is passed through, so that only its line is rejected.
    decode = codecs.getincrementaldecoder(encoding)("surrogatepass").decode
    yield decode(first).removeprefix(MARK).encode(UTF_8, "surrogatepass")
    while piece := file.read1(BLOCK_BYTES):
        yield decode(piece).encode(UTF_8, "surrogatepass")


def _gather(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """Join pieces until each but the last has at least ``BLOCK_BYTES``."""
    gathered = b""
    try:
        for piece in pieces:
            gathered += piece
            if len(gathered) >= BLOCK_BYTES:
                yield gathered
                gathered = b""
    except READ_ERRORS:
        yield gathered
        raise
    yield gathered


def _cut_lines(block: bytes, pieces: Iterator[bytes]) -> Iterator[Block]:
    piece: bytes | None = b""
    while piece is not None:
        end = block.rfind(b"\n")
        if end >= 0:
            yield Block(block[:end])
            block = block[end + 1 :]
        piece = next(pieces, None)
        block = block[: LINE_BYTES_MAX + 1] + (piece or b"")
    if block:
        yield Block(block)


def _cut_values(piece: bytes | None, pieces: Iterator[bytes]) -> Iterator[Block]:
    cutter = ValueCutter()
    while piece is not None:
        cut = cutter.cut(piece)
        if cut.lines:
            yield Block(b"\n".join(cut.lines), cut.numbers)
        piece = next(pieces, None)
    cut = cutter.cut(b"", is_last=True)
    if cut.lines:
        yield Block(b"\n".join(cut.lines), cut.numbers)
