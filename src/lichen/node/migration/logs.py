"""Reads and imports the logs of JavaScript peers, skipping damaged parts.

``LogReader`` turns a log into blocks for ``ingest.py``, which stores them. That module speaks of
line numbers; here the "line number" of a record is the offset at which it ends. ``LogImport``
drives the import, for ``features/migration`` and for ``predecessor.py``, which reads what is new in
an old folder before each own message. Both formats are only ever read:

``log.offset`` (flumelog-offset): each record is its length, its JSON, its length again and its end
offset, each number in four bytes, big endian.

``log.bipf`` (async-append-only-log, of ssb-db2): pages of 64 KiB, in which each binary record
follows its length in two bytes, little endian; length 0 ends a page.

In both, a deleted record is all zeros. A record has a message and the time of its receipt.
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
"""How often the position is saved, and so the most work that is repeated after a crash.

Saving is not free: it makes the store's writer bring its views up to date.
"""
DIGEST_BYTES = 1024
"""The bytes before an offset that are hashed to detect a rewritten log.

They span a signature, so other messages give another hash.
"""
_FRAME_BYTES = 12
"""The three numbers around a record in ``log.offset``."""
_RECORD_BEGINNING = b'{"key":"%'
"""How the JSON of a record begins. Reading resumes there after damage."""
_unpack_length = struct.Struct(">I").unpack_from


class LogReader:
    """Reads one log from the record boundary ``start``. A line's number is its end offset."""

    def __init__(self, file: BinaryIO, start: int = 0) -> None:
        self._file = file
        self._start = start
        self.unreadable: list[tuple[int, int]] = []
        """The start and end of each byte range that holds no valid record."""
        self.skipped = 0
        """How many records have a message in another format, or one fetched without its feed."""
        self.skipped_to: dict[str, int] = {}
        """The highest skipped sequence of each author."""
        self.times: dict[int, float] = {}
        """When each line's message was received, in ms; 0 if unknown. The caller pops entries."""

    def blocks(self) -> Iterator[Block]:
        """Yield the messages. Raises OSError."""
        self._file.seek(self._start)
        return self._read_pages() if self._file.name.endswith(".bipf") else self._read_frames()

    def _note_unreadable(self, start: int, end: int) -> None:
        """Record a damaged range, joined with the one before it if they touch."""
        if self.unreadable and self.unreadable[-1][1] == start:
            start = self.unreadable.pop()[0]
        self.unreadable.append((start, end))

    def _read_frames(self) -> Iterator[Block]:
        """Yield the records of a ``log.offset`` as lines."""
        data = b""
        data_offset = self._start
        is_last = False
        while not is_last:
            piece = self._file.read(BLOCK_BYTES)
            data += piece
            is_last = not piece
            # A record that starts before this offset is complete in the data, or never will be.
            limit = len(data) - (0 if is_last else LINE_BYTES_MAX + _FRAME_BYTES)
            lines = []
            ends = []
            position = 0
            size = len(data)
            while position < limit:
                length = _unpack_length(data, position)[0] if position + 4 <= size else 0
                end = position + length + _FRAME_BYTES
                # A frame is intact if it has the same length before and after the record.
                if length and end <= size and _unpack_length(data, end - 8)[0] == length:
                    record = data[position + 4 : end - 8]
                    if record[0] or any(record):  # not deleted; the first byte usually tells
                        # Only damage puts a line break there. It would shift the line numbers.
                        lines.append(record.replace(b"\n", b"\0"))
                        ends.append(data_offset + end)
                        self.times[data_offset + end] = _received_ms_in_json(record)
                else:
                    # Skip this record's own beginning, and resume at the length of the next.
                    next_json = data.find(_RECORD_BEGINNING, position + 5)
                    end = limit if next_json < 0 else next_json - 4
                    self._note_unreadable(data_offset + position, data_offset + end)
                position = end
            data = data[position:]
            data_offset += position
            if lines:
                yield Block(b"\n".join(lines), ends)

    def _read_pages(self) -> Iterator[Block]:
        """Yield the records of a ``log.bipf``."""
        offset = self._start
        records: list[bytes] = []
        ends: list[int] = []
        # An import can resume within a page, so the first read goes only to the end of that.
        while page := self._file.read(PAGE_BYTES - offset % PAGE_BYTES):
            self._read_page(page, offset, records, ends)
            offset += len(page)
            if records and offset % BLOCK_BYTES == 0:
                yield Block(b"", ends, records)
                records = []
                ends = []
        if records:
            yield Block(b"", ends, records)

    def _read_page(
        self, page: bytes, page_offset: int, records: list[bytes], ends: list[int]
    ) -> None:
        """Append the records of a page to ``records``, and their end offsets to ``ends``."""
        position = 0
        size = len(page)
        while position + 2 < size:
            end = position + 2 + page[position] + (page[position + 1] << 8)
            if end == position + 2 or end > size:
                break
            record = page[position + 2 : end]
            # A time for a message to import, ``NotInFeed`` for one to skip, and None for a record
            # that is damaged or deleted.
            receipt = received_ms(record) if record[0] else None
            if isinstance(receipt, float):
                records.append(record)
                ends.append(page_offset + end)
                self.times[page_offset + end] = receipt
            elif isinstance(receipt, NotInFeed):
                self.skipped += 1
                highest = self.skipped_to.get(receipt.author, 0)
                self.skipped_to[receipt.author] = max(highest, receipt.sequence)
            elif any(record):
                self._note_unreadable(page_offset + position, page_offset + end)
            position = end
        # The rest of an intact page is zeros.
        if page[position:].strip(b"\0"):
            self._note_unreadable(page_offset + position, page_offset + size)


def _received_ms_in_json(record: bytes) -> float:
    """Return the last member of a JSON record, its time of receipt; 0 if that is no number."""
    try:
        return float(record[record.rfind(b":") + 1 : -1])
    except ValueError:
        return 0.0


class FolderCounts(ImportCounts, dict=True):
    """The progress of a folder's import. ``step`` is ``messages`` or ``blobs``.

    ``dict=True`` allows the attribute ``stops``, which is no field, and so not in the report.
    """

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
        """Record a rejected message; ``line`` is the end offset of its record.

        After one invalid message, the rest of its feed is rejected too. So those with a known
        author and sequence go into ``stops``, and ``LogImport.read`` reports one range for each
        feed.
        """
        if rejected.author is None or not rejected.sequence:
            self.add_rejection(Rejection(reason=rejected.reason.value), line)
        else:
            reason, last = self.stops.get(rejected.author, (rejected.reason, 0))
            self.stops[rejected.author] = (reason, max(last, rejected.sequence))

    def add_rejection(self, rejection: Rejection, line: int = 0) -> None:
        """Count a rejection, and list it with its offset."""
        super().add_rejection(msgspec.structs.replace(rejection, byte=line))


class LogImport:
    """One import of logs. ``predecessor`` is what earlier imports know of their folder.

    The import resumes at the position saved there, and updates it. That is saved only for a folder
    that has the owner's key. With ``verifies_all``, no signature is left to be verified later.

    A feed stops before its first invalid message. That is reported once per feed, and not at all if
    our log already has the rest.
    """

    def __init__(
        self, predecessors: Predecessors, predecessor: Predecessor, verifies_all: bool = False
    ) -> None:
        self._predecessors = predecessors
        self._context = predecessors.context
        self._predecessor = predecessor
        self._verifies_all = verifies_all
        self._save_at = time.monotonic() + SAVED_EVERY_S
        self.counts = FolderCounts()

    @property
    def _is_own_folder(self) -> bool:
        """Whether the folder is one of the predecessors, which have the owner's key."""
        return self._predecessor is self._predecessors.known.get(self._predecessor.folder)

    async def read_folder(self) -> AsyncIterator[None]:
        """Read the folder's logs, yielding whenever the counts change. Raises ApiError."""
        predecessor = self._predecessor
        # Our log has lost messages since the last import, so everything is read again.
        if not predecessor.is_kept(self._context):
            predecessor.read_to = {}
        # No earlier import has stored anything.
        if predecessor.newest is None:
            predecessor.imported_ms = time.time() * 1000
        # Taken before reading, so that a log which changes meanwhile does not count as read.
        stamps = log_stamps(Path(predecessor.folder))
        async for _ in self.read([Path(predecessor.folder, name) for name in stamps]):
            yield
        predecessor.stamps = stamps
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
            stored_sequence = self._context.store.log.received(feed)
            if stored_sequence < last:
                counts.refused += last - stored_sequence
                counts.rejected.append(
                    Rejection(
                        reason=reason.value, author=feed, sequence=stored_sequence + 1, last=last
                    )
                )
        del counts.rejected[REJECTED_LISTED_MAX:], counts.unreadable[REJECTED_LISTED_MAX:]

    async def _read(self, file: BinaryIO, name: str) -> AsyncIterator[None]:
        """Import one log, yielding after each batch."""
        context = self._context
        predecessor = self._predecessor
        counts = self.counts
        start, digest = predecessor.read_to.get(name, (0, ""))
        # If the bytes before the saved offset have changed, the log was rewritten.
        reader = LogReader(file, start if digest == _digest_before(file, start) else 0)
        size = os.fstat(file.fileno()).st_size
        context.store.chainer.start()
        chained = chain_blocks(context, reader.blocks(), counts)
        batches = (
            self._pass_times(self._check_own_feed(batch, reader), reader) async for batch in chained
        )
        async for batch in ingest_batches(context, batches, counts, self._verifies_all):
            # The log removes the time of each message that it stores. Remove those of the rest.
            if counts.duplicates or counts.stops:
                for message in batch.messages:
                    context.store.log.earlier_ms.pop((message.author, message.sequence), None)
            if batch.lines:
                end = batch.lines[-1]
                predecessor.read_to[name] = (end, _digest_before(file, end))
                counts.percent = 100 * end // max(size, end)
                self._note_newest()
                if time.monotonic() >= self._save_at:
                    await self.save()
            yield
        # Own messages that were skipped or rejected after the last batch still count.
        self._check_own_feed(Batch(), reader)
        counts.skipped += reader.skipped
        for first, end in reader.unreadable:
            counts.unreadable.append(UnreadableRange(file.name, first, end))

    def _pass_times(self, batch: Batch, reader: LogReader) -> Batch:
        """Give our log the old times of receipt of a batch, and return the batch.

        The owner's programs resume their streams from such times, so the messages keep them.
        """
        times = [*map(reader.times.pop, batch.lines)]
        if self._is_own_folder:
            positions = [(message.author, message.sequence) for message in batch.messages]
            self._context.store.log.earlier_ms.update(zip(positions, times, strict=True))
        return batch

    def _check_own_feed(self, batch: Batch, reader: LogReader) -> Batch:
        """Record the length of the own feed, and drop messages that contradict our copy.

        The other branch may never have reached a peer. Storing it would certainly fork the feed: it
        would have two messages at one sequence. The length includes skipped and rejected messages,
        since Lichen must not sign their sequences again. Returns the changed batch.
        """
        context = self._context
        predecessor = self._predecessor
        own = self._context.keyring.id
        indexes = [index for index, message in enumerate(batch.messages) if message.author == own]
        stored_sequence = context.store.log.received(own)
        dropped = []
        predecessor.own_sequence = max(
            predecessor.own_sequence,
            reader.skipped_to.get(own, 0),
            self.counts.stops.get(own, (None, 0))[1],
            *(batch.messages[index].sequence for index in indexes),
        )
        for index in indexes:
            message = batch.messages[index]
            is_past_difference = 0 < predecessor.differs_from < message.sequence
            if message.sequence <= stored_sequence and not is_past_difference:
                self._compare_with_stored(message)
            if 0 < predecessor.differs_from <= message.sequence:
                dropped.append(index)
        self.counts.refused += len(dropped)
        for index in reversed(dropped):
            del batch.messages[index], batch.lines[index]
        # The file's ids go unchecked: a changed text fails its signature, and would be reported
        # twice.
        batch.claimed = {}
        return batch

    def _compare_with_stored(self, message: Candidate) -> None:
        """Compare an own message of the old log with ours, and update ``differs_from``.

        A differing message counts only if it is validly signed. Otherwise it is damage, and no
        fork.
        """
        context = self._context
        predecessor = self._predecessor
        ours = context.store.log.at(message.author, message.sequence)
        theirs = context.format.chain_text(message.data)
        if ours is None or isinstance(theirs, Rejected):
            return
        if ours.key == theirs.key and predecessor.differs_from == message.sequence:
            # The old program has started over, and fetched our version of the feed.
            predecessor.differs_from = 0
        elif ours.key != theirs.key and context.format.is_signed(theirs.author, theirs.data):
            predecessor.differs_from = message.sequence

    def _note_newest(self) -> None:
        """Remember the newest message of our log, by which a later loss is detected."""
        log = self._context.store.log
        self._predecessor.newest = next(
            (stored.key for stored in log.before(log.last_no + 1, 1)), None
        )

    async def save(self) -> None:
        """Save how far the logs were read, so that the next import resumes there."""
        self._save_at = time.monotonic() + SAVED_EVERY_S
        if self._is_own_folder:
            await self._predecessors.save()


def _digest_before(file: BinaryIO, end: int) -> str:
    """Return a short hash of the bytes before the offset ``end``."""
    count = min(end, DIGEST_BYTES)
    return hashlib.sha256(read_at(file.fileno(), end - count, count)).hexdigest()[:16]
