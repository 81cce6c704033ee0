"""Reads and imports the logs of JavaScript peers, skipping damaged parts.

``log.offset`` (flumelog-offset): each record is its length, its JSON, its length again and its end
offset, each number in four bytes, big endian. ``log.bipf`` (async-append-only-log): pages of 64
KiB, in which each record follows its length in two bytes, little endian; length 0 ends a page. In
both, a deleted record is all zeros.
"""

import hashlib
import os
import struct
import time
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import BinaryIO

import msgspec

from lichen.feed.lines import LINE_BYTES_MAX
from lichen.feed.message import Candidate, FeedId, Reason, Rejected
from lichen.node.errors import cannot_read
from lichen.node.migration.findings import ImportNote, Rejection, UnreadableRange
from lichen.node.migration.folder import log_stamps
from lichen.node.migration.ingest import (
    BLOCK_BYTES,
    REJECTED_LISTED_MAX,
    Batch,
    Block,
    ImportCounts,
    chain_blocks,
    ingest_batches,
)
from lichen.node.migration.predecessor import Predecessor, Predecessors
from lichen.store.verification.bipf import NotInFeed, received_ms
from lichen.system.files import read_at

PAGE_BYTES = 64 * 1024
SAVED_EVERY_S = 2.0
"""The most work that is repeated after a crash. Each save makes the writer fold the views."""
MARK_BYTES = 1024
"""The bytes before an offset that are hashed to detect a rewritten log; they span a signature."""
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
        data = b""
        base = self._start
        is_last = False
        while not is_last:
            piece = self._file.read(BLOCK_BYTES)
            data, is_last = data + piece, not piece
            # A record that starts before this offset is complete in the data, or never will be.
            limit = len(data) - (0 if is_last else LINE_BYTES_MAX + _FRAME_BYTES)
            lines = []
            ends = []
            at = 0
            size = len(data)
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
                records = []
                ends = []
        if records:
            yield Block(b"", ends, records)

    def _read_page(self, page: bytes, base: int, records: list[bytes], ends: list[int]) -> None:
        at = 0
        size = len(page)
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


class FolderCounts(ImportCounts, dict=True):
    """The progress of a folder's import. ``step`` is ``messages`` or ``blobs``."""

    step: str = "messages"
    percent: int = 0
    skipped: int = 0
    unreadable: list[UnreadableRange] = []  # noqa: RUF012 (msgspec copies it)
    blobs: int = 0
    damaged_blobs: int = 0
    addresses: int = 0
    notes: list[ImportNote] = []  # noqa: RUF012

    def __post_init__(self) -> None:
        self.stops: dict[FeedId, tuple[Reason, int]] = {}
        """For each feed, the first rejection's reason and the last rejected sequence."""

    def refuse(self, rejected: Rejected, line: int = 0, text: bytes = b"") -> None:
        """Record a rejected message; ``line`` is the end offset of its record."""
        if rejected.author is None or not rejected.sequence:
            self.add_rejection(Rejection(reason=rejected.reason.value), line)
        else:
            reason, last = self.stops.get(rejected.author, (rejected.reason, 0))
            self.stops[rejected.author] = (reason, max(last, rejected.sequence))

    def add_rejection(self, rejection: Rejection, line: int = 0) -> None:
        """Count a rejection, and list it with its offset."""
        super().add_rejection(msgspec.structs.replace(rejection, byte=line))


class LogImport:
    """One import of logs. It resumes at the position in ``before``, saved for the own folder.

    A feed stops before its first invalid message. That is reported once per feed, and not at all if
    our log already has the rest.
    """

    def __init__(
        self, predecessors: Predecessors, before: Predecessor, verifies_all: bool = False
    ) -> None:
        self._predecessors = predecessors
        self._context = predecessors.context
        self._before = before
        self._verifies_all = verifies_all
        self._save_at = time.monotonic() + SAVED_EVERY_S
        self.counts = FolderCounts()

    @property
    def _is_own(self) -> bool:
        return self._before is self._predecessors.known.get(self._before.folder)

    async def read_folder(self) -> AsyncIterator[None]:
        """Read the folder's logs, yielding whenever the counts change. Raises ApiError."""
        before = self._before
        if not before.is_kept(self._context):
            before.read_to = {}
        if before.newest is None:
            before.imported_ms = time.time() * 1000
        stamps = log_stamps(Path(before.folder))
        async for _ in self.read([Path(before.folder, name) for name in stamps]):
            yield
        before.stamps = stamps
        self._note_newest()
        await self.save()

    async def read(self, paths: list[Path]) -> AsyncIterator[None]:
        """Like ``read_folder``, for the given logs."""
        for path in paths:
            try:
                with path.open("rb") as file:
                    async for _ in self._read(file, path.name):
                        yield
            except OSError as error:
                raise cannot_read(path, error) from error
        counts = self.counts
        for feed, (reason, last) in counts.stops.items():
            held = self._context.store.log.received(feed)
            if held < last:
                counts.refused += last - held
                counts.rejected.append(
                    Rejection(reason=reason.value, author=feed, sequence=held + 1, last=last)
                )
        del counts.rejected[REJECTED_LISTED_MAX:], counts.unreadable[REJECTED_LISTED_MAX:]

    async def _read(self, file: BinaryIO, name: str) -> AsyncIterator[None]:
        context = self._context
        before = self._before
        counts = self.counts
        start, mark = before.read_to.get(name, (0, ""))
        reader = LogReader(file, start if mark == _mark(file, start) else 0)
        size = os.fstat(file.fileno()).st_size
        context.store.chainer.start()
        chained = chain_blocks(context, reader.blocks(), counts)
        batches = (
            self._pass_times(self._check_own(batch, reader), reader) async for batch in chained
        )
        async for batch in ingest_batches(context, batches, counts, self._verifies_all):
            if counts.duplicates or counts.stops:  # the log has not used their times
                for each in batch.messages:
                    context.store.log.earlier_ms.pop((each.author, each.sequence), None)
            if batch.lines:
                end = batch.lines[-1]
                before.read_to[name] = (end, _mark(file, end))
                counts.percent = 100 * end // max(size, end)
                self._note_newest()
                if time.monotonic() >= self._save_at:
                    await self.save()
            yield
        self._check_own(Batch(), reader)
        counts.skipped += reader.skipped
        for first, end in reader.unreadable:
            counts.unreadable.append(UnreadableRange(file.name, first, end))

    def _pass_times(self, batch: Batch, reader: LogReader) -> Batch:
        """Pass the old receive times to the log: the owner's programs resume from them."""
        times = [*map(reader.times.pop, batch.lines)]
        if self._is_own:
            names = [(each.author, each.sequence) for each in batch.messages]
            self._context.store.log.earlier_ms.update(zip(names, times, strict=True))
        return batch

    def _check_own(self, batch: Batch, reader: LogReader) -> Batch:
        """Record the length of the own feed, and drop messages that contradict our copy.

        The other branch may never have reached a peer. Storing it would certainly fork the feed.
        """
        context = self._context
        before = self._before
        own = self._context.keyring.id
        indexes = [index for index, each in enumerate(batch.messages) if each.author == own]
        held = context.store.log.received(own)
        dropped = []
        before.own_sequence = max(
            before.own_sequence,
            reader.skipped_to.get(own, 0),
            self.counts.stops.get(own, (None, 0))[1],
            *(batch.messages[index].sequence for index in indexes),
        )
        for index in indexes:
            message = batch.messages[index]
            is_after = 0 < before.differs_from < message.sequence
            if message.sequence <= held and not is_after:
                self._compare(message)
            if 0 < before.differs_from <= message.sequence:
                dropped.append(index)
        self.counts.refused += len(dropped)
        for index in reversed(dropped):
            del batch.messages[index], batch.lines[index]
        batch.claimed = {}  # a changed text fails its signature, and would be reported twice
        return batch

    def _compare(self, message: Candidate) -> None:
        context = self._context
        before = self._before
        ours = context.store.log.at(message.author, message.sequence)
        theirs = context.format.chain_text(message.data)
        if ours is None or isinstance(theirs, Rejected):
            return
        if ours.key == theirs.key and before.differs_from == message.sequence:
            before.differs_from = 0  # that log was fetched again
        elif ours.key != theirs.key and context.format.is_signed(theirs.author, theirs.data):
            before.differs_from = message.sequence

    def _note_newest(self) -> None:
        log = self._context.store.log
        self._before.newest = next((each.key for each in log.before(log.last_no + 1, 1)), None)

    async def save(self) -> None:
        """Save how far the logs were read, so that the next import resumes there."""
        self._save_at = time.monotonic() + SAVED_EVERY_S
        if self._is_own:
            await self._predecessors.save()


def _mark(file: BinaryIO, end: int) -> str:
    count = min(end, MARK_BYTES)
    return hashlib.sha256(read_at(file.fileno(), end - count, count)).hexdigest()[:16]
