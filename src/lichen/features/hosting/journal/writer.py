"""Brings a journal up to date with the host's log and everybody's pictures. Everything blocks.

A host runs the peers of its members, and its own log has their messages too. The journal
(``file.py``) records on the backup disk what has arrived since the newest backup. Pictures, which
here means all blobs, are stored beside it as shared files, and the journal names them.
``keeper.py`` calls the writer from threads.

There is no queue of things to write. What the journal lacks follows from comparing it with the log.
So it catches up by itself after a kill, an absent disk or a failed write.
"""

import heapq
import os
import time
from collections.abc import Iterator, Mapping
from contextlib import suppress
from operator import attrgetter
from pathlib import Path

from lichen.features.hosting import limits
from lichen.features.hosting.journal.file import Entry, JournalFile, Written, naming_pictures
from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import blob_id_from_bytes, blob_key_bytes
from lichen.store.blobs import Blobs
from lichen.store.errors import StoreError
from lichen.store.log import Log, Stored
from lichen.store.log.item_receipts import ItemReceipt
from lichen.store.maintenance.shared_files import SharedFiles

_RUN_BYTES = 1 << 14
"""How much is read from a feed at once.

It is small because all feeds with new messages are read side by side, and a first sync can have
thousands.
"""


class JournalWriter:
    """Writes one journal. Call ``resume`` first. The methods raise ``OSError``.

    After a failed write its state is unreliable, so the caller has to make a new writer.
    """

    def __init__(self, file: JournalFile, files: SharedFiles, log: Log) -> None:
        self.path = file.path
        self._file = file
        self._files = files
        self._log = log
        self._cuts = 0
        """How often the log had truncated a feed at the last look.

        It begins at 0, as the log's count does, so a cut from before this writer is noticed too.
        """
        self._size = 0
        """The bytes of the file, up to the end of the last good entry."""
        self._ends: dict[FeedId, int] = {}
        """By feed, the last sequence that the backup and the journal have together."""
        self._log_state: object = None
        """A summary of the log when it was last written in full, to skip an unchanged one."""
        self._saved_pictures: set[BlobId] = set()
        """The pictures that the backup or the journal has."""
        self._unsaved_pictures: dict[BlobId, set[str]] = {}
        """The other pictures, each with the ids of its holders (see ``write_pictures``)."""
        self._blob_states: dict[str, object] = {}
        """By holder, the number and size of their blobs, to skip listing unchanged ones."""

    def resume(self) -> None:
        """Read what the journal has, and cut it off at the first unreadable entry.

        What came after that entry counts as not written, and so is written again.
        """
        with suppress(FileNotFoundError):
            for entry, end in self._file.read():
                if entry is None:
                    break
                self._note(entry, end)
            os.truncate(self.path, self._size)

    def is_unchanged(self) -> bool:
        """Return whether the file is as this writer left it."""
        with suppress(FileNotFoundError):
            return self.path.stat().st_size == self._size
        return self._size == 0

    def write_messages(self, authors: Mapping[FeedId, Log]) -> Iterator[Path]:
        """Append the verified messages that the journal lacks. Yields after each entry.

        ``authors`` has the logs of the host and the running members, for their item receipts.
        """
        log = self._log
        # The audit verifies signatures in the background. Its progress makes more messages fit to
        # be written, even if none has arrived.
        state = (log.last_no, log.cuts, log.unaudited_count())
        if state == self._log_state:
            return
        if deleted := self._deleted_feeds():
            self._append(Entry(time.time(), deleted=deleted))
        for batch in _batches(self._new_messages()):
            messages = [
                Written(stored.author, stored.sequence, stored.received_ms, stored.data)
                for stored in batch
            ]
            self._append(Entry(time.time(), messages=messages, receipts=_receipts(batch, authors)))
            yield self.path
        self._log_state = state

    def write_pictures(self, holders: Mapping[str, Blobs]) -> bool:
        """Save some of the pictures that the journal lacks, and return whether more are left.

        ``holders`` has the blob stores of the running members by their id, and the host's under "".
        One call saves a limited amount, so that messages do not wait long behind pictures.
        """
        self._find_pictures(holders)
        new_pictures = {}
        saved_bytes = 0
        # Until an entry names a stored picture, a backup's clean-up would delete it as unneeded.
        with naming_pictures:
            while self._unsaved_pictures and saved_bytes < limits.JOURNAL_PICTURE_BYTES_MAX:
                blob, holder_ids = self._unsaved_pictures.popitem()
                stores = [holders[holder_id] for holder_id in holder_ids if holder_id in holders]
                if size := self._store_picture(blob, stores):
                    new_pictures[blob_key_bytes(blob)] = sorted(holder_ids - {""})
                    saved_bytes += size
            if new_pictures:
                self._append(Entry(time.time(), pictures=new_pictures))
        return bool(self._unsaved_pictures)

    def _deleted_feeds(self) -> list[FeedId]:
        """Return the feeds that the host has deleted or truncated since they were written.

        A power cut can also leave a feed shorter in the log than in the journal. Its entries must
        stay valid, so a shorter feed counts only if it is empty, or the log has made a cut.
        """
        log = self._log
        was_cut = log.cuts != self._cuts
        self._cuts = log.cuts
        shorter = (feed for feed, last in self._ends.items() if log.received(feed) < last)
        return [feed for feed in shorter if was_cut or not log.received(feed)]

    def _new_messages(self) -> Iterator[Stored]:
        """Return the verified messages that the journal lacks, in order of receipt.

        Chats are shown in that order, so a restore has to keep it.
        """
        log = self._log
        grown_feeds = [feed for feed, last in log.clock().items() if last > self._ends.get(feed, 0)]
        runs = [
            self._read_feed(feed, self._ends.get(feed, 0) + 1, log.audited(feed))
            for feed in grown_feeds
        ]
        return heapq.merge(*runs, key=attrgetter("received_no"))

    def _read_feed(self, feed: FeedId, first: int, last: int) -> Iterator[Stored]:
        """Yield a feed's messages from the sequence ``first`` to ``last``, both included."""
        while first <= last and (messages := self._log.run(feed, first, last, _RUN_BYTES)):
            yield from messages
            first = messages[-1].sequence + 1

    def _find_pictures(self, holders: Mapping[str, Blobs]) -> None:
        """Add the holders' new blobs to the pictures that wait to be saved."""
        for holder_id, blobs in holders.items():
            state = (blobs.count, blobs.total_bytes)
            if state != self._blob_states.get(holder_id):
                self._blob_states[holder_id] = state
                for blob in blobs.sizes().keys() - self._saved_pictures:
                    self._unsaved_pictures.setdefault(blob, set()).add(holder_id)

    def _store_picture(self, blob: BlobId, holders: list[Blobs]) -> int:
        """Store a picture from the first intact copy, and return its size; 0 if there is none."""
        for blobs in holders:
            size = blobs.size(blob)
            if size and self._files.store_picture(blob_key_bytes(blob), blobs.file(blob), size):
                return size
        return 0

    def _append(self, entry: Entry) -> None:
        self._note(entry, self._file.append(entry))

    def _note(self, entry: Entry, size: int) -> None:
        """Update what the journal is known to have, after an entry that ends at ``size`` bytes."""
        self._size = size
        self._ends.update(entry.all_ends())
        for feed in entry.deleted:
            self._ends.pop(feed, None)
        self._saved_pictures.update(map(blob_id_from_bytes, (*entry.saved, *entry.pictures)))


def _receipts(
    batch: list[Stored], authors: Mapping[FeedId, Log]
) -> dict[FeedId, dict[str, ItemReceipt]]:
    """Return the receipts of the outbox items that some messages publish, by author and item.

    A browser repeats an item of its outbox until its peer confirms it. Without the receipt, a
    repeat after a restore would be published twice.
    """
    keys = {message.key for message in batch if message.author in authors}
    receipts: dict[FeedId, dict[str, ItemReceipt]] = {}
    for feed in authors.keys() & {message.author for message in batch}:
        with suppress(StoreError):  # one member's closed or damaged log must not stop the journal
            for item, receipt in authors[feed].item_receipts().items():
                if receipt.key in keys:
                    receipts.setdefault(feed, {})[item] = receipt
    return receipts


def _batches(messages: Iterator[Stored]) -> Iterator[list[Stored]]:
    """Group messages into entries of limited size, since a damaged line loses its whole entry."""
    batch: list[Stored] = []
    size = 0
    for message in messages:
        batch.append(message)
        size += len(message.data)
        if size >= limits.JOURNAL_ENTRY_BYTES_MAX:
            yield batch
            batch = []
            size = 0
    if batch:
        yield batch
