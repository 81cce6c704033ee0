"""Reads the logs of JavaScript peers as blocks of messages, skipping damaged parts.

``log.offset`` (flumelog-offset): each record is its length, its JSON, its length again and its end
offset, each number in four bytes, big endian. ``log.bipf`` (async-append-only-log): pages of 64
KiB, in which each record follows its length in two bytes, little endian; length 0 ends a page. In
both, a deleted record is all zeros.
"""

import struct
from collections.abc import Iterator
from typing import BinaryIO

from lichen.feed.lines import LINE_BYTES_MAX
from lichen.node.migration.lines import BLOCK_BYTES, Block
from lichen.store.verification.bipf import NotInFeed, received_ms

PAGE_BYTES = 64 * 1024
_FRAME_BYTES = 12
_RECORD_BEGINNING = b'{"key":"%'
_length = struct.Struct(">I").unpack_from


class LogReader:
    """Reads one log from the record boundary ``start``. A line's number is its end offset."""

    def __init__(self, file: BinaryIO, start: int = 0) -> None:
        self._file = file
        self._start = start
        self.unreadable: list[tuple[int, int]] = []
        """The start and end of each byte range that holds no valid record."""
        self.skipped = 0
        """The count of records that belong to no classic feed."""
        self.skipped_to: dict[str, int] = {}
        """The highest skipped sequence of each author."""
        self.times: dict[int, float] = {}
        """The receive time of each line, 0 if it has none. The caller removes the entries."""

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
            # A record that starts before this offset is complete in the data, or never will be.
            limit = len(data) - (0 if is_last else LINE_BYTES_MAX + _FRAME_BYTES)
            lines, ends, at, size = [], [], 0, len(data)
            while at < limit:
                length = _length(data, at)[0] if at + 4 <= size else 0
                end = at + length + _FRAME_BYTES
                if length and end <= size and _length(data, end - 8)[0] == length:
                    record = data[at + 4 : end - 8]
                    if record[0] or any(record):
                        lines.append(record.replace(b"\n", b"\0"))  # only damage puts one there
                        ends.append(base + end)
                        self.times[base + end] = _last_number(record)
                else:
                    found = data.find(_RECORD_BEGINNING, at + 5)
                    end = limit if found < 0 else found - 4
                    self._lose(base + at, base + end)
                at = end
            data, base = data[at:], base + at
            if lines:
                yield Block(b"\n".join(lines), ends)

    def _read_pages(self) -> Iterator[Block]:
        base = self._start
        records: list[bytes] = []
        ends: list[int] = []
        while page := self._file.read(PAGE_BYTES - base % PAGE_BYTES):
            self._read_page(page, base, records, ends)
            base += len(page)
            if records and base % BLOCK_BYTES == 0:
                yield Block(b"", ends, records)
                records, ends = [], []
        if records:
            yield Block(b"", ends, records)

    def _read_page(self, page: bytes, base: int, records: list[bytes], ends: list[int]) -> None:
        at, size = 0, len(page)
        while at + 2 < size:
            end = at + 2 + page[at] + (page[at + 1] << 8)
            if end == at + 2 or end > size:
                break
            record = page[at + 2 : end]
            found = received_ms(record) if record[0] else None
            if isinstance(found, float):
                records.append(record)
                ends.append(base + end)
                self.times[base + end] = found
            elif isinstance(found, NotInFeed):
                self.skipped += 1
                highest = self.skipped_to.get(found.author, 0)
                self.skipped_to[found.author] = max(highest, found.sequence)
            elif any(record):
                self._lose(base + at, base + end)
            at = end
        if page[at:].strip(b"\0"):
            self._lose(base + at, base + size)


def _last_number(record: bytes) -> float:
    try:
        return float(record[record.rfind(b":") + 1 : -1])
    except ValueError:
        return 0.0
