"""The messages of an old log are brought in as those of any file, from where reading last ended.

A feed stops before its first invalid message. That is told once for the feed, and not at all if
this log has the rest from elsewhere.
"""

import hashlib
import os
from collections.abc import AsyncIterator
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

from lichen.feed.canonical import JsonValue
from lichen.feed.message import ChainedMessage, FeedId, Message, Reason, Rejected
from lichen.node.api.files import REJECTED_TOLD_MAX, Tally, chain_blocks, ingest_batches
from lichen.node.api.lines import Batch
from lichen.node.errors import cannot_read
from lichen.node.moving.folder import log_stamps
from lichen.node.moving.logs import LogReader
from lichen.node.moving.predecessor import Predecessor

if TYPE_CHECKING:
    from lichen.node.service import Service

MARK_BYTES = 1024
"""So many bytes before a place tell whether a log was rewritten: they include a signature."""


class Report(Tally, rename="camel", dict=True):
    """How far the import of a folder is. ``step``: ``messages`` or ``blobs``."""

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
        """For each feed its first fault, and the sequence of its last refused message."""

    def refuse(self, rejected: Rejected, line: int = 0, text: bytes = b"") -> None:
        """Note a refusal; ``line`` is the place where its record ends."""
        if rejected.author is None or not rejected.sequence:
            self.tell({"reason": rejected.reason.value}, line)
        else:
            reason, last = self.stops.get(rejected.author, (rejected.reason, 0))
            self.stops[rejected.author] = (reason, max(last, rejected.sequence))

    def tell(self, told: dict[str, JsonValue], line: int = 0) -> None:
        """Count a refusal in the words given."""
        super().tell(told | {"byte": line})


class Reading:
    """One import of logs. It is remembered in ``before``, and saved if that is the peer's."""

    def __init__(self, service: "Service", before: Predecessor, verifies_all: bool = False) -> None:
        self._service = service
        self._before = before
        self._verifies_all = verifies_all
        self.report = Report()

    async def read_folder(self) -> AsyncIterator[None]:
        """Read the logs of the folder; yields whenever the report has grown. Raises ApiError."""
        before = self._before
        if not before.is_kept(self._service):
            before.read_to = {}
        stamps = log_stamps(Path(before.folder))
        async for _ in self.read([Path(before.folder, name) for name in stamps]):
            yield
        before.stamps = stamps
        await self._save()

    async def read(self, paths: list[Path]) -> AsyncIterator[None]:
        """Do the same with some logs."""
        for path in paths:
            try:
                with path.open("rb") as file:
                    async for _ in self._read(file, path.name):
                        yield
            except OSError as error:
                raise cannot_read(path, error) from error
        report = self.report
        for feed, (reason, last) in report.stops.items():
            held = self._service.store.log.received(feed)
            if held < last:
                report.refused += last - held
                report.rejected.append(
                    {"reason": reason.value, "author": feed, "sequence": held + 1, "last": last}
                )
        del report.rejected[REJECTED_TOLD_MAX:], report.unreadable[REJECTED_TOLD_MAX:]

    async def _read(self, file: BinaryIO, name: str) -> AsyncIterator[None]:
        service, before, report = self._service, self._before, self.report
        start, mark = before.read_to.get(name, (0, ""))
        reader = LogReader(file, start if mark == _mark(file, start) else 0)
        size = os.fstat(file.fileno()).st_size
        service.store.chainer.start()
        chained = chain_blocks(service, reader.blocks(), report)
        batches = (self._check_own(batch) async for batch in chained)
        async for batch in ingest_batches(service, batches, report, self._verifies_all):
            if batch.lines:
                end = batch.lines[-1]
                before.read_to[name] = (end, _mark(file, end))
                report.percent = 100 * end // max(size, end)
                await self._save()
            yield
        report.skipped += reader.skipped
        for first, end in reader.unreadable:
            report.unreadable.append({"file": file.name, "from": first, "to": end})

    def _check_own(self, batch: Batch) -> Batch:
        """Note how far the own feed goes, and leave out what contradicts the one here.

        The other branch may never have reached a peer. Stored, it would end the feed for certain.
        """
        service, before, own = self._service, self._before, self._service.keyring.id
        places = [place for place, each in enumerate(batch.messages) if each.author == own]
        held, dropped = service.store.log.received(own), set()
        for place in places:
            message = batch.messages[place]
            before.own_sequence = max(before.own_sequence, message.sequence)
            if 0 < before.differs_from <= message.sequence:
                dropped.add(place)
            elif message.sequence <= held and isinstance(message, ChainedMessage | Message):
                ours = service.store.log.at(own, message.sequence)
                if ours and ours.key != message.key and service.format.is_signed(own, message.data):
                    before.differs_from = message.sequence
                    dropped.add(place)
        self.report.refused += len(dropped)
        kept = [place for place in range(len(batch.lines)) if place not in dropped]
        # Without the claimed ids: a changed text fails its signature, and would be told twice.
        return Batch(
            [batch.messages[at] for at in kept], [batch.lines[at] for at in kept], read=batch.read
        )

    async def _save(self) -> None:
        log = self._service.store.log
        self._before.newest = next((each.key for each in log.before(log.last_no + 1, 1)), None)
        if self._before is self._service.predecessor:
            await self._before.save(self._service)


def _mark(file: BinaryIO, end: int) -> str:
    count = min(end, MARK_BYTES)
    return hashlib.sha256(os.pread(file.fileno(), count, end - count)).hexdigest()[:16]
