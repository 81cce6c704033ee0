"""Reads an exported log: cuts the file into blocks of lines, and these into batches.

Other layouts are converted while reading: UTF-16, a byte order mark, objects that span lines, and a
single list of all messages. JSON lines pass through unchanged.
"""

import codecs
import gzip
import zlib
from collections.abc import Callable, Iterator, Sequence
from io import BufferedIOBase
from pathlib import Path
from typing import cast

import msgspec

from lichen.feed.lines import LINE_BYTES_MAX, open_line
from lichen.feed.message import Candidate, MsgId, RawMessage, Rejected
from lichen.feed.texts import MARK, SAMPLE_BYTES, UTF_8, find_encoding
from lichen.feed.values import ValueCutter, is_one_a_line
from lichen.node.errors import cannot_read
from lichen.store.verification.bipf import message_text
from lichen.store.verification.worker import Chained

READ_ERRORS = (OSError, EOFError, zlib.error)
GZIP_MAGIC = b"\x1f\x8b"
BLOCK_BYTES = 1 << 20
"""The most that is read and parsed at once: a few thousand lines."""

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
