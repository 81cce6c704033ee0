"""Reads an exported log in blocks of lines, and stores it in batches with the usual checks.

``features/migration`` imports a file in three stages, which overlap in time:

    read_blocks      cuts the file into blocks of lines, with one message a line
    chain_blocks     has the blocks *chained*, and collects their messages in batches
    ingest_batches   *ingests* the batches: the store checks and appends them

``logs.py`` supplies blocks from the log of a JavaScript peer to the last two stages. To chain a
message is to parse it, check its form and compute its id, without regard to its feed. Unless
``verifies_all`` is set, the store leaves some signatures to the *audit*, which verifies them in the
background.

A bad line is counted and reported, and the import goes on. If the file cannot be read to its end,
each stage passes on what it has before it raises, so that everything up to there is stored.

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
from lichen.node.tasks import finish
from lichen.store.ingest import IngestResult
from lichen.store.verification.bipf import message_text
from lichen.store.verification.worker import Chained, chain_block, chain_records
from lichen.words import N_

READ_ERRORS = (OSError, EOFError, zlib.error)
"""What reading a file can raise. The last two come from a truncated or damaged gzip file."""
GZIP_MAGIC = b"\x1f\x8b"
BLOCK_BYTES = 1 << 20
"""The most that is read and parsed at once: a few thousand lines."""
REJECTED_LISTED_MAX = 100
"""The most rejections that a report lists; further ones are only counted."""
OTHER_ID = N_("the id in the file does not match the text")
NOT_UTF_8 = N_("the text is not UTF-8; save the file as UTF-8")
CODE_PAGE = N_(
    "the text is not UTF-8 but looks like windows-1252; convert the file: "
    "iconv -f windows-1252 -t UTF-8 FILE"
)


Parse = Callable[[bytes], RawMessage | Rejected]
Refuse = Callable[[Rejected, int, bytes], None]
"""Takes a rejection, its line number and the text of the line."""


class Block(msgspec.Struct):
    """Lines of a file, joined by line breaks."""

    lines: bytes
    numbers: Sequence[int] = ()
    """The number of each line in the source; empty if they just continue from the last block."""
    records: Sequence[bytes] = ()
    """Binary records from a log of ssb-db2, instead of lines."""


class Batch(msgspec.Struct):
    """Messages of a file that are ingested together."""

    messages: list[Candidate] = []
    lines: list[int] = []
    """The line number of each message."""
    claimed: dict[int, MsgId] = {}
    """The ids that the file gives and that may be wrong, by index in ``messages``."""
    read: int = 0
    """How many lines were read: the messages and the rejected lines, but no blank ones."""

    def add(
        self, block: Block, chained: Chained, lines_before: int, parse: Parse, refuse: Refuse
    ) -> int:
        """Add the messages of a block, and return its number of lines.

        ``chained`` is the result of chaining the block. ``refuse`` is called for each line that is
        neither blank nor a message.
        """
        messages = chained.found()
        numbers = block.numbers or range(lines_before + 1, lines_before + len(messages) + 1)
        # The usual case: every line is a message, and has no wrong id.
        if None not in chained.messages and not chained.claimed:
            self.messages += cast("list[Candidate]", messages)
            self.lines += numbers
            self.read += len(messages)
            return len(messages)
        lines = [*map(message_text, block.records)] or block.lines.split(b"\n")
        for index, message in enumerate(messages):
            candidate: Candidate | Rejected | None = message
            claimed_id = chained.claimed.get(index)
            # Chaining gives None for a blank, unusual or invalid line. ``open_line`` tells which.
            if candidate is None:
                opened = open_line(lines[index], parse)
                if opened is None:
                    continue
                candidate, claimed_id = opened
            self.read += 1
            if isinstance(candidate, Rejected):
                refuse(candidate, numbers[index], lines[index])
                continue
            if claimed_id:
                self.claimed[len(self.messages)] = MsgId(claimed_id)
            self.messages.append(candidate)
            self.lines.append(numbers[index])
        return len(lines)


class ImportCounts(msgspec.Struct):
    """The progress of an import."""

    read: int = 0
    accepted: int = 0
    duplicates: int = 0
    forks: int = 0
    refused: int = 0
    """How many messages were rejected. ``rejected`` lists the first of them."""
    rejected: list[Rejection] = []
    unaudited: int = 0
    """Messages in the log whose signatures are not verified yet."""
    cut: int = 0
    """How often since the start the audit has truncated a feed at an invalid signature."""

    def refuse(self, rejected: Rejected, line: int = 0, text: bytes = b"") -> None:
        """Count a rejected message. ``line`` is its line number or 0, and ``text`` the line."""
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
    """Return advice for a line that is not UTF-8, to report as its reason; else None."""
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
    # Each batch in progress, with its task and the end of the log before it.
    waiting: list[tuple[Batch, asyncio.Task[IngestResult], int]] = []
    failure: Exception | None = None
    while True:
        try:
            batch = await anext(batches, None)
        except READ_ERRORS as error:
            batch = None
            failure = error
        # Up to two batches are in progress, so that the store has work while the next one is read.
        # At the end of the file, all are awaited.
        while waiting and (batch is None or len(waiting) > 1):
            oldest, task, last_no = waiting.pop(0)
            _count_batch(context, oldest, await task, last_no=last_no, counts=counts)
            yield oldest
        if batch is None:
            break
        counts.read += batch.read
        # ``finish`` completes the batch even if the import is cancelled, so that the core, which
        # replicates, learns of the stored messages.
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
    line_count = 0
    failure: Exception | None = None
    has_more = True
    while has_more or in_flight:
        if has_more and len(in_flight) < limits.IMPORT_BLOCKS_AHEAD:
            try:
                block = await loop.run_in_executor(None, next, blocks, None)
            except READ_ERRORS as error:
                block = None
                failure = error
            has_more = block is not None
            if block is not None:
                in_flight.append((block, _chain_block(context, block)))
            continue
        oldest, chained = in_flight.popleft()
        line_count += batch.add(
            oldest,
            await chained,
            lines_before=line_count,
            parse=context.format.parse,
            refuse=counts.refuse,
        )
        # The first batches are small, so that writing starts soon.
        batch_size = min(max(line_count // 2, limits.IMPORT_BATCH_FIRST), limits.IMPORT_BATCH)
        if len(batch.messages) >= batch_size:
            yield batch
            batch = Batch()
    if batch.read:
        yield batch
    if failure is not None:
        raise failure


def _chain_block(context: Context, block: Block) -> asyncio.Future[Chained]:
    """Start chaining a block: in the store's worker process if that is ready, else in a thread."""
    chainer = context.store.chainer
    loop = asyncio.get_running_loop()
    records = block.records
    future = chainer.chain_records(records) if records else chainer.chain_lines(block.lines)
    if future is not None:
        return asyncio.wrap_future(future)
    if records:
        return loop.run_in_executor(None, chain_records, records, context.format)
    return loop.run_in_executor(None, chain_block, block.lines, context.format)


def _count_batch(
    context: Context, batch: Batch, result: IngestResult, last_no: int, counts: ImportCounts
) -> None:
    """Add the outcome of an ingested batch to ``counts``, and report wrong ids in the file.

    ``last_no`` is the end of the log before the batch, after which its messages are searched first.
    """
    counts.accepted += sum(grown.last - grown.first + 1 for grown in result.progress)
    counts.duplicates += len(result.duplicates)
    counts.forks += len(result.forks)
    claimed = batch.claimed
    if result.rejected or result.forks:
        line_of = {
            (message.author, message.sequence): line
            for message, line in zip(batch.messages, batch.lines, strict=True)
        }
        for rejected in result.rejected:
            position = (rejected.author or FeedId(""), rejected.sequence)
            counts.refuse(rejected, line_of.get(position, 0))
        # Rejected messages and those of a forked feed may be missing whatever their id.
        refused = {(rejected.author, rejected.sequence) for rejected in result.rejected}
        forked = {fork.first.author for fork in result.forks}
        claimed = {
            index: key
            for index, key in claimed.items()
            if batch.messages[index].author not in forked
            and (batch.messages[index].author, batch.messages[index].sequence) not in refused
        }
    # The log has each message under its real id, so a claimed id that it lacks was wrong.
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
    cut = _cut_lines if is_one_a_line(first) else _cut_values
    yield from cut(first, pieces)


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
    """Yield blocks of a file that has one message a line. ``block`` is its first piece."""
    piece: bytes | None = b""
    while piece is not None:
        end = block.rfind(b"\n")
        if end >= 0:
            yield Block(block[:end])
            block = block[end + 1 :]
        piece = next(pieces, None)
        # What is left is an unfinished line. One byte too many suffices to have it rejected, so a
        # file without line breaks cannot fill the memory.
        block = block[: LINE_BYTES_MAX + 1] + (piece or b"")
    if block:
        yield Block(block)


def _cut_values(piece: bytes | None, pieces: Iterator[bytes]) -> Iterator[Block]:
    """Yield blocks of a file in another layout, with each JSON object made into one line."""
    cutter = ValueCutter()
    while piece is not None:
        cut = cutter.cut(piece)
        if cut.lines:
            yield Block(b"\n".join(cut.lines), cut.numbers)
        piece = next(pieces, None)
    cut = cutter.cut(b"", is_last=True)
    if cut.lines:
        yield Block(b"\n".join(cut.lines), cut.numbers)
