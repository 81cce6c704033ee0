"""Adds to a host's restored backup what its journal and all later ones have. Everything blocks.

A host runs the peers of its members. Each of its backups has a numbered journal (``file.py``),
which records the messages and pictures that arrived afterwards. ``hosting/restore.py`` first
restores a backup, which need not be the newest, and then uses ``Replay``.

Each message is validated as if a peer had sent it, so an entry that is repeated or out of place
changes nothing. Damage does not end the replay, since later entries can still continue other feeds.
But the moment that the restore *reaches*, up to which nothing is missing, is that of the last entry
before anything that could not be read or used.

An entry's *position* counts through all the journals that are read.
"""

import time
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing
from pathlib import Path

from lichen.features.hosting import records
from lichen.features.hosting.host_backup import shared_files
from lichen.features.hosting.journal.file import (
    Entry,
    JournalFile,
    Written,
    journals_below,
    journals_in,
)
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import FeedId, FeedState, Message, Rejected
from lichen.node.runtime.keyring import Keyring
from lichen.store.binding import LOG_FILE, read_binding
from lichen.store.log import LOG_SCHEMA, Log, LogWriter
from lichen.store.log.item_receipts import ItemReceipt, write_receipts
from lichen.store.maintenance import parts
from lichen.store.maintenance.encrypted import FoundBackup, find_backups
from lichen.store.maintenance.report import Progress, ReplayedJournal
from lichen.store.maintenance.restored_blobs import blob_file, link_blob, write_blob
from lichen.store.maintenance.shared_files import read_picture
from lichen.store.schema import durable, open_for_writing
from lichen.system.files import flush_folders

ENTRIES_AT_ONCE = 100
"""Entries between two progress reports."""


class Replay:
    """The journals that continue an encrypted backup, for the restored data folder ``to``.

    With ``feeds``, only those are added; that is for the restored folder of a single member. The
    methods raise ``StoreError`` or ``OSError`` only for ``to``. What cannot be read from the backup
    disk is counted in ``result``.
    """

    def __init__(
        self,
        backup: FoundBackup,
        keyring: Keyring,
        to: Path,
        feeds: Collection[FeedId] | None = None,
    ) -> None:
        self.reaches_s = backup.created_ms / 1000
        """The Unix time up to which nothing is missing. ``add_messages`` advances it."""
        self._folder = backup.path.parent
        self._keyring = keyring
        self._to = to
        self._feeds = feeds
        self._earlier_journals, self._journals = _find_journals(backup, keyring)
        self._entry_count = 0
        self._deleted_at: dict[FeedId, int] = {}
        """By feed, the position of the last entry that deletes it.

        Its messages before that are void.
        """
        self._ends: dict[FeedId, int] = {}
        """By feed, the last sequence that the journals say the host had."""
        self._pictures: dict[bytes, Sequence[str]] = {}
        """By hash, the ids of the members who held a picture."""
        self._receipts: dict[FeedId, dict[str, ItemReceipt]] = {}
        self._added_count = 0
        self._new_feed_count = 0
        self._messages_unread = 0
        self._pictures_unread = 0
        # A host's backup of this version is made with a journal, so a missing one is damage.
        is_shared = backup.header is not None and backup.header.version == parts.SHARED_VERSION
        self._is_damaged = is_shared and not journals_in(backup.path)

    @property
    def result(self) -> ReplayedJournal | None:
        """What was added and what was not; None if nothing was added, and nothing is missing."""
        result = ReplayedJournal(
            messages=self._added_count,
            feeds=self._new_feed_count,
            messages_unread=self._messages_unread,
            pictures_unread=self._pictures_unread,
            is_damaged=self._is_damaged,
        )
        has_added = result.messages or result.feeds
        has_lost = result.messages_unread or result.pictures_unread or result.is_damaged
        return result if has_added or has_lost else None

    def add_messages(self) -> Iterator[Progress]:
        """Append the messages to the restored log. Call it before the other methods."""
        # A first pass finds the deletions, since each voids messages that come before it.
        for position, (entry, _is_needed) in enumerate(self._read_entries()):
            self._entry_count = position + 1
            if entry is not None:
                self._deleted_at.update(dict.fromkeys(entry.deleted, position))
                for feed, receipts in entry.receipts.items():
                    self._receipts.setdefault(feed, {}).update(receipts)
        # The binding names the folder's network, whose HMAC key, if any, is needed to verify.
        binding = read_binding(self._to)
        feed_format = ClassicFormat(binding.hmac_key if binding else None)
        path = self._to / LOG_FILE
        with closing(open_for_writing(path, LOG_SCHEMA)) as db, closing(Log(path)) as log:
            writer = LogWriter(db, log)
            feeds_before = len(log.clock())
            for position, (entry, is_needed) in enumerate(self._read_entries()):
                if position % ENTRIES_AT_ONCE == 0:
                    yield Progress("journal", position, self._entry_count)
                if entry is not None:
                    wanted = [
                        message
                        for message in entry.messages
                        if self._is_wanted(message.feed, position)
                    ]
                    self._added_count += _append(wanted, feed_format, log, writer)
                if is_needed:
                    self._check_entry(entry, position, log)
            writer.flush()
            self._new_feed_count = len(log.clock()) - feeds_before
            lacking = (last - log.received(feed) for feed, last in self._ends.items())
            self._messages_unread = sum(count for count in lacking if count > 0)

    def add_receipts(self, feed: FeedId, folder: Path) -> None:
        """Tell the log in ``folder`` which items of the outboxes of ``feed`` are published.

        A browser repeats an item until its peer confirms it. Without the receipt, a repeat after
        the restore would be published twice.
        """
        if receipts := self._receipts.get(feed):
            with closing(open_for_writing(folder / LOG_FILE, LOG_SCHEMA)) as db, durable(db):
                write_receipts(db, receipts)

    def add_pictures(self) -> Iterator[Progress]:
        """Give the pictures to the host, and to the restored members who held them."""
        files = shared_files(self._folder, self._keyring)
        member_folders = {folder.name: folder for folder in records.member_folders(self._to)}
        for number, (digest, member_ids) in enumerate(self._pictures.items()):
            yield Progress("blobs", number, len(self._pictures))
            pieces = read_picture(files.path, files.key_of(digest))
            if not (blob_file(digest, self._to).exists() or write_blob(digest, pieces, self._to)):
                self._pictures_unread += 1
            for folder in filter(None, map(member_folders.get, member_ids)):
                if not blob_file(digest, folder).exists():
                    link_blob(digest, self._to, folder)
        flush_folders(self._to)

    def _read_entries(self) -> Iterator[tuple[Entry | None, bool]]:
        """Yield each entry, or None for damage, and whether the restore depends on its journal.

        It does not depend on the journal before the backup's own, so damage there is not reported.
        """
        for path in (*self._earlier_journals, *self._journals):
            is_needed = path in self._journals
            entry = None
            try:
                for entry, _end in JournalFile(path, self._keyring).read():
                    yield entry, is_needed
            except OSError:
                entry = None
            # Report a file that failed, or is empty and so has lost its first entry.
            if entry is None:
                yield None, is_needed

    def _is_wanted(self, feed: FeedId, position: int) -> bool:
        """Return whether to restore a feed's messages from the entry at a position."""
        is_selected = self._feeds is None or feed in self._feeds
        return is_selected and position > self._deleted_at.get(feed, -1)

    def _check_entry(self, entry: Entry | None, position: int, log: Log) -> None:
        """Note what the host had at an entry, and advance ``reaches_s`` if it is restored."""
        if entry is None:
            self._is_damaged = True
            return
        ends = {
            feed: last for feed, last in entry.all_ends().items() if self._is_wanted(feed, position)
        }
        self._ends.update(ends)
        self._pictures.update(entry.pictures)
        self._is_damaged |= any(log.received(feed) < last for feed, last in ends.items())
        if not self._is_damaged:
            self.reaches_s = entry.at_s


def _append(
    messages: Sequence[Written], feed_format: ClassicFormat, log: Log, writer: LogWriter
) -> int:
    """Append the messages that continue their feeds, and return how many."""
    states: dict[FeedId, FeedState] = {}
    valid = []
    for written in messages:
        state = states.get(written.feed) or writer.state(written.feed)
        is_next = written.sequence == (state.sequence if state else 0) + 1
        if is_next and (message := _validate(written, state, feed_format)):
            states[written.feed] = FeedState(message.sequence, message.key)
            # The message keeps the time at which the host first received it.
            log.earlier_ms[written.feed, written.sequence] = written.received_ms
            valid.append(message)
    writer.append(valid, now_ms=time.time() * 1000)
    return len(valid)


def _validate(
    written: Written, state: FeedState | None, feed_format: ClassicFormat
) -> Message | None:
    """Return the message if it is correctly signed and follows ``state``, or else None."""
    raw = feed_format.parse(written.data)
    if isinstance(raw, Rejected) or raw.author != written.feed:
        return None
    chained = feed_format.chain(raw, state)
    message = chained if isinstance(chained, Rejected) else feed_format.verify(chained)
    return None if isinstance(message, Rejected) else message


def _find_journals(backup: FoundBackup, keyring: Keyring) -> tuple[list[Path], list[Path]]:
    """Return the journal before a backup's own, and those from its own on, each as a list in order.

    The one before has what was written while the backup was being made, in case its own lacks that.
    If its own is lost, the replay begins with that of the next later backup.
    """
    own_journals = journals_in(backup.path)
    numbers = journals_below(backup.path.parent)
    made_ms = {}
    for other in find_backups(backup.path.parent):
        made_ms[other.path] = other.created_ms
        # Another identity keeps its backups in the same folder, and this key cannot read its
        # journals.
        if other.is_readable and not other.belongs_to(keyring.identity):
            numbers = {
                path: number for path, number in numbers.items() if path.parent != other.path
            }
    ordered = sorted(numbers, key=lambda path: (numbers[path], path))
    later_numbers = [
        numbers[path] for path in ordered if made_ms.get(path.parent, 0) > backup.created_ms
    ]
    if not (own_journals or later_numbers):
        return [], []
    first_number = min(own_journals.values() or later_numbers)
    earlier = [path for path in ordered if numbers[path] == first_number - 1]
    return earlier, [path for path in ordered if numbers[path] >= first_number]
