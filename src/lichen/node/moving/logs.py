"""The logs of JavaScript peers as blocks of JSON lines. Reading goes on after damage.

``log.offset`` (flumelog-offset): each record is its length, its JSON, its length again and the
place of its end, the numbers in four bytes, big endian. ``log.bipf`` (async-append-only-log): pages
of 64 KiB, in which each record follows its length in two bytes, little endian; length 0 ends a
page. In both, a deleted record is all zeros.
"""

import struct
from collections.abc import Iterator
from typing import BinaryIO

from lichen.feed.lines import LINE_BYTES_MAX
from lichen.node.api.lines import BLOCK_BYTES, Block
from lichen.node.moving.bipf import message_text

PAGE_BYTES = 64 * 1024
_FRAME_BYTES = 12
_RECORD_BEGINNING = b'{"key":"%'
_length = struct.Struct(">I").unpack_from


class LogReader:
    """Reads one log from ``start``, where a record ends. Lines are numbered by where they end."""

    def __init__(self, file: BinaryIO, start: int = 0) -> None:
        self._file = file
        self._start = start
        self.unreadable: list[tuple[int, int]] = []
        """Beginning and end of each stretch of bytes that holds no record."""
        self.skipped = 0
        """Records that are no part of a classic feed."""

    def blocks(self) -> Iterator[Block]:
        """Yield the messages. Raises OSError."""
        self._file.seek(self._start)
        return self._read_pages() if self._file.name.endswith(".bipf") else self._read_frames()

    def _lose(self, start: int, end: int) -> None:
        if self.unreadable and self.unreadable[-1][1] == start:
            start = self.unreadable.pop()[0]
        self.unreadable.append((start, end))

    def _read_frames(self) -> Iterator[Block]:
        data, base, is_last = b"", self._start, False
        while not is_last:
            piece = self._file.read(BLOCK_BYTES)
            data, is_last = data + piece, not piece
            # A record that begins before this place is whole in the data, or never will be.
            limit = len(data) - (0 if is_last else LINE_BYTES_MAX + _FRAME_BYTES)
            lines, ends, at, size = [], [], 0, len(data)
            while at < limit:
                length = _length(data, at)[0] if at + 4 <= size else 0
                end = at + length + _FRAME_BYTES
                if length and end <= size and _length(data, end - 8)[0] == length:
                    record = data[at + 4 : end - 8]
                    if record[0] or any(record):
                        lines.append(record)
                        ends.append(base + end)
                else:
                    found = data.find(_RECORD_BEGINNING, at + 5)
                    end = limit if found < 0 else found - 4
                    self._lose(base + at, base + end)
                at = end
            data, base = data[at:], base + at
            yield from _block(lines, ends)

    def _read_pages(self) -> Iterator[Block]:
        base = self._start
        lines: list[bytes] = []
        ends: list[int] = []
        while page := self._file.read(PAGE_BYTES - base % PAGE_BYTES):
            self._read_page(page, base, lines, ends)
            base += len(page)
            if base % BLOCK_BYTES == 0:
                yield from _block(lines, ends)
                lines, ends = [], []
        yield from _block(lines, ends)

    def _read_page(self, page: bytes, base: int, lines: list[bytes], ends: list[int]) -> None:
        at, size = 0, len(page)
        while at + 2 < size:
            end = at + 2 + page[at] + (page[at + 1] << 8)
            if end == at + 2 or end > size:
                break
            record = page[at + 2 : end]
            try:
                text = message_text(record) if record[0] or any(record) else b""
            except ValueError:
                self._lose(base + at, base + end)
            else:
                if text:
                    lines.append(text)
                    ends.append(base + end)
                elif text is None:
                    self.skipped += 1
            at = end
        if page[at:].strip(b"\0"):
            self._lose(base + at, base + size)


def _block(lines: list[bytes], ends: list[int]) -> Iterator[Block]:
    if lines:  # only damage puts a line end into a record
        whole = [line if 10 not in line else line.replace(b"\n", b"\0") for line in lines]
        yield Block(b"\n".join(whole), ends)
