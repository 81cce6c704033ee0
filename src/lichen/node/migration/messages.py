"""Imports the messages of an old log, resuming where the last import ended.

A feed stops before its first invalid message. That is reported once per feed, and not at all if our
log already has the rest.
"""

import hashlib
import os
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import BinaryIO

from lichen.feed.canonical import JsonValue
from lichen.feed.message import Candidate, FeedId, Reason, Rejected
from lichen.node.errors import cannot_read
from lichen.node.migration.folder import log_stamps
from lichen.node.migration.ingest import (
    REJECTED_LISTED_MAX,
    ImportCounts,
    chain_blocks,
    ingest_batches,
)
from lichen.node.migration.lines import Batch
from lichen.node.migration.logs import LogReader
from lichen.node.migration.predecessor import Predecessor, Predecessors

SAVED_EVERY_S = 2.0
"""The most work that is repeated after a crash. Each save makes the writer fold the views."""
MARK_BYTES = 1024
"""The bytes before an offset that are hashed to detect a rewritten log; they span a signature."""


class Report(ImportCounts, rename="camel", dict=True):
    """The progress of a folder's import. ``step`` is ``messages`` or ``blobs``."""

    step: str = "messages"
    percent: int = 0
    skipped: int = 0
    unreadable: list[dict[str, JsonValue]] = []  # noqa: RUF012 (msgspec copies it)
    blobs: int = 0
    damaged_blobs: int = 0
    addresses: int = 0
    notes: list[JsonValue] = []  # noqa: RUF012

    def __post_init__(self) -> None:
        self.stops: dict[FeedId, tuple[Reason, int]] = {}
        """For each feed, the first rejection's reason and the last rejected sequence."""

    def refuse(self, rejected: Rejected, line: int = 0, text: bytes = b"") -> None:
        """Record a rejected message; ``line`` is the end offset of its record."""
        if rejected.author is None or not rejected.sequence:
            self.add_rejection({"reason": rejected.reason.value}, line)
        else:
            reason, last = self.stops.get(rejected.author, (rejected.reason, 0))
            self.stops[rejected.author] = (reason, max(last, rejected.sequence))

    def add_rejection(self, entry: dict[str, JsonValue], line: int = 0) -> None:
        """Count a rejection, and list it with its offset."""
        super().add_rejection(entry | {"byte": line})


class LogImport:
    """One import of logs. Its position is stored in ``before``, and saved for the own folder."""

    def __init__(
        self, predecessors: Predecessors, before: Predecessor, verifies_all: bool = False
    ) -> None:
        self._predecessors = predecessors
        self._context = predecessors.context
        self._before = before
        self._verifies_all = verifies_all
        self._save_at = time.monotonic() + SAVED_EVERY_S
        self.report = Report()

    @property
    def _is_own(self) -> bool:
        return self._before is self._predecessors.known.get(self._before.folder)

    async def read_folder(self) -> AsyncIterator[None]:
        """Read the folder's logs, yielding whenever the report changes. Raises ApiError."""
        before = self._before
        if not before.is_kept(self._context):
            before.read_to = {}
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
        report = self.report
        for feed, (reason, last) in report.stops.items():
            held = self._context.store.log.received(feed)
            if held < last:
                report.refused += last - held
                report.rejected.append(
                    {"reason": reason.value, "author": feed, "sequence": held + 1, "last": last}
                )
        del report.rejected[REJECTED_LISTED_MAX:], report.unreadable[REJECTED_LISTED_MAX:]

    async def _read(self, file: BinaryIO, name: str) -> AsyncIterator[None]:
        context, before, report = self._context, self._before, self.report
        start, mark = before.read_to.get(name, (0, ""))
        reader = LogReader(file, start if mark == _mark(file, start) else 0)
        size = os.fstat(file.fileno()).st_size
        context.store.chainer.start()
        chained = chain_blocks(context, reader.blocks(), report)
        batches = (
            self._pass_times(self._check_own(batch, reader), reader) async for batch in chained
        )
        async for batch in ingest_batches(context, batches, report, self._verifies_all):
            if report.duplicates or report.stops:  # the log has not used their times
                for each in batch.messages:
                    context.store.log.earlier_ms.pop((each.author, each.sequence), None)
            if batch.lines:
                end = batch.lines[-1]
                before.read_to[name] = (end, _mark(file, end))
                report.percent = 100 * end // max(size, end)
                self._note_newest()
                if time.monotonic() >= self._save_at:
                    await self.save()
            yield
        self._check_own(Batch(), reader)
        report.skipped += reader.skipped
        for first, end in reader.unreadable:
            report.unreadable.append({"file": file.name, "from": first, "to": end})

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
        context, before, own = self._context, self._before, self._context.keyring.id
        indexes = [index for index, each in enumerate(batch.messages) if each.author == own]
        held, dropped = context.store.log.received(own), []
        before.own_sequence = max(
            before.own_sequence,
            reader.skipped_to.get(own, 0),
            self.report.stops.get(own, (None, 0))[1],
            *(batch.messages[index].sequence for index in indexes),
        )
        for index in indexes:
            message = batch.messages[index]
            is_after = 0 < before.differs_from < message.sequence
            if message.sequence <= held and not is_after:
                self._compare(message)
            if 0 < before.differs_from <= message.sequence:
                dropped.append(index)
        self.report.refused += len(dropped)
        for index in reversed(dropped):
            del batch.messages[index], batch.lines[index]
        batch.claimed = {}  # a changed text fails its signature, and would be reported twice
        return batch

    def _compare(self, message: Candidate) -> None:
        context, before = self._context, self._before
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
    return hashlib.sha256(os.pread(file.fileno(), count, end - count)).hexdigest()[:16]
