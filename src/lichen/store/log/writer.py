"""The write side of the log: transactions, and the in-memory state that mirrors them."""

from collections.abc import Callable, Iterator, Mapping, Sequence

import apsw

from lichen.feed.message import FeedId, FeedState, ForkProof, MsgId
from lichen.feed.refs import is_feed_id, msg_id_from_bytes, msg_key_bytes
from lichen.store.errors import DAMAGED, StoreReadFailed
from lichen.store.ingest.values import Kept, Unaudited
from lichen.store.log.item_receipts import ItemReceipt, delete_receipts, write_receipts
from lichen.store.log.reader import Log, LogRow
from lichen.store.log.skew import AHEAD_MS_MIN, correct_receive_times
from lichen.store.log.stretches import Stretches, with_stretches, without
from lichen.store.log.times import (
    RECEIVED_STEPS_PER_MS,
    encode_ahead,
    kept_times,
    received_ms,
)
from lichen.store.schema import Schema, allocate_pages, durable, immediate

__all__ = ["LOG_SCHEMA", "RECEIVED_STEPS_PER_MS", "LogWriter", "is_possible"]

# A repair puts the schema of a new log in place of a lost one (maintenance/rescue.py). A schema
# fills three small pages, whose numbers depend on the order and length of these statements.
LOG_SCHEMA = Schema(
    name="log",
    application_id=0x4C63_6C6F,
    page_bytes=8192,
    steps=(
        """
        CREATE TABLE meta(name TEXT PRIMARY KEY, value ANY NOT NULL) STRICT, WITHOUT ROWID;
        CREATE TABLE feeds(
            feed_no INTEGER PRIMARY KEY, feed TEXT NOT NULL UNIQUE, format TEXT NOT NULL) STRICT;
        CREATE TABLE messages(
            received_no INTEGER PRIMARY KEY,
            feed_no INTEGER NOT NULL,
            sequence INTEGER NOT NULL,
            key BLOB NOT NULL,
            received_ms REAL NOT NULL,
            data BLOB NOT NULL) STRICT;
        CREATE INDEX messages_by_key ON messages(substr(key, 1, 8));
        CREATE UNIQUE INDEX messages_by_feed ON messages(feed_no, sequence);
        CREATE TABLE forks(
            feed_no INTEGER PRIMARY KEY, sequence INTEGER NOT NULL,
            first_key BLOB NOT NULL, first_data BLOB NOT NULL,
            second_key BLOB NOT NULL, second_data BLOB NOT NULL) STRICT;
        """,
        """
        CREATE TABLE unaudited(
            feed_no INTEGER NOT NULL, first INTEGER NOT NULL, last INTEGER NOT NULL,
            source TEXT, PRIMARY KEY(feed_no, first)) STRICT, WITHOUT ROWID;
        """,
    ),
)

NUMBERS_FREE = 1_000_000
"""Allowance for unused ``received_no`` in a log of any length."""
CUT_NO_MAX = 1_000_000_000
"""The highest plausible number at a truncation; more implies a terabyte of messages."""


class LogWriter:
    """Writes the log and updates the ``Log``'s in-memory state. Writer thread only."""

    __slots__ = ("_db", "_last_ms", "_log", "_states", "is_clock_wrong")

    def __init__(self, db: apsw.Connection, log: Log) -> None:
        self._db = db
        db.pragma("secure_delete", "on")  # deleted messages are overwritten with zeros
        self._log = log
        self._states: dict[FeedId, FeedState] = {}
        self.is_clock_wrong = False
        """Whether the last ``follow_clock`` blamed the clock, not the log. From any thread."""
        cut_no = db.execute("SELECT value FROM meta WHERE name = 'last_no'").get or 0
        is_sound = is_possible(log.last_no, log.count(), cut_no)
        if not is_sound or not all(is_feed_id(feed) for feed, _ in log._feeds.values()):
            raise StoreReadFailed(DAMAGED)
        newest = db.execute(
            "SELECT received_no, received_ms FROM messages ORDER BY received_no DESC LIMIT 1"
        ).fetchone()
        self._last_ms = 0.0 if newest is None else received_ms(log._ahead, *newest)

    def state(self, feed: FeedId) -> FeedState | None:
        """Return the state of a feed in the log, None if it is empty."""
        state = self._states.get(feed)
        if state is not None:
            return state
        sequence = self._log._clock.get(feed, 0)
        if sequence == 0:
            return None
        key = self._db.execute(
            "SELECT key FROM messages WHERE feed_no = ? AND sequence = ?",
            (self._log._feed_nos[feed], sequence),
        ).get
        state = self._states[feed] = FeedState(sequence, msg_id_from_bytes(key))
        return state

    def is_audited(self, feed: FeedId, sequence: int) -> bool:
        """Return whether the signature of a message in the log was checked."""
        return self._log.is_audited(feed, sequence)

    def has_unaudited(self, feed: FeedId) -> bool:
        """Return whether messages of a feed wait for the audit of their signatures."""
        return bool(self._log.unaudited(feed))

    def is_forked(self, feed: FeedId) -> bool:
        """Return whether a fork of this feed is proved."""
        return feed in self._log._forked

    def held(self, feed: FeedId, sequence: int) -> tuple[MsgId, bytes] | None:
        """Return key and text of a message in the log."""
        row = self._db.execute(
            "SELECT key, data FROM messages WHERE feed_no = ? AND sequence = ?",
            (self._log._feed_nos.get(feed), sequence),
        ).fetchone()
        return None if row is None else (msg_id_from_bytes(row[0]), row[1])

    def append(
        self,
        messages: Sequence[Kept],
        forks: Sequence[ForkProof] = (),
        unaudited: Sequence[Unaudited] = (),
        *,
        now_ms: float,
        is_durable: bool = False,
        receipts: Mapping[str, ItemReceipt] | None = None,
    ) -> None:
        """Write messages, each the next of its feed, and fork proofs in one transaction.

        ``unaudited``: the ranges of these messages with unverified signatures. ``is_durable``:
        flush before returning. ``receipts``: those of the items that these messages publish.
        """
        if not messages and not forks:
            return
        log = self._log
        number = log._last_no
        times = self._times(messages, now_ms)
        with durable(self._db) if is_durable else immediate(self._db):
            new_feeds = self._add_feeds(messages, forks)
            feed_nos = {**log._feed_nos, **new_feeds} if new_feeds else log._feed_nos
            rows: list[LogRow] = [
                (
                    number + offset, feed_nos[message.author], message.sequence,
                    msg_key_bytes(message.key), next(times), message.data,
                )
                for offset, message in enumerate(messages, 1)
            ]  # fmt: skip
            self._db.executemany("INSERT INTO messages VALUES(?,?,?,?,?,?)", rows)
            self._db.executemany(
                "INSERT OR IGNORE INTO forks VALUES(?,?,?,?,?,?)",
                [_fork_row(feed_nos, fork) for fork in forks],
            )
            stretches = with_stretches(log._unaudited, unaudited)
            self._write_stretches(feed_nos, stretches)
            if receipts:
                write_receipts(self._db, receipts)
            # Own messages may use the last space, since a block comes before a removal.
            if not is_durable:
                allocate_pages(self._db)
        if rows:
            self._last_ms = rows[-1][4]
        log._feed_nos.update(new_feeds)
        # Before the clock, so that new messages never appear audited.
        self._remember_stretches(stretches)
        self._remember(messages, forks, number + len(rows))

    def _times(self, messages: Sequence[Kept], now_ms: float) -> Iterator[float]:
        if earlier := self._log.earlier_ms:
            known = [earlier.pop((message.author, message.sequence), None) for message in messages]
            return kept_times(known, self._last_ms, now_ms)
        last_step = round(self._last_ms * RECEIVED_STEPS_PER_MS)
        first = max(round(now_ms * RECEIVED_STEPS_PER_MS), last_step + 1)
        return (step / RECEIVED_STEPS_PER_MS for step in range(first, first + len(messages)))

    def is_ahead(self, now_ms: float) -> bool:
        """Return whether the newest message was received well after now. From any thread."""
        return self._last_ms >= now_ms + AHEAD_MS_MIN

    def follow_clock(self, now_ms: float, fold_again: Callable[[tuple[int, int]], None]) -> None:
        """Correct the receive times that lie in the future (``correct_receive_times``).

        ``fold_again`` gets their range first, so that an interrupted correction is repeated in
        full.
        """
        if not self.is_ahead(now_ms):
            self.is_clock_wrong = False
            return
        log = self._log
        own = self.meta("own")
        correction = correct_receive_times(
            log, None if own is None else FeedId(own.decode()), now_ms
        )
        self.is_clock_wrong = correction is None
        if correction is not None:
            first, ahead = correction
            self.flush()  # see ``FoldEngine.fold_again``
            fold_again((first, log.last_no))
            self.set_meta(ahead=encode_ahead(ahead))
            log._ahead = ahead
            self._last_ms = received_ms(ahead, log.last_no, now_ms)

    def mark_audited(self, checked: Sequence[tuple[FeedId, int, int]]) -> None:
        """Mark ranges of feeds, given as feed, first and last, as audited."""
        log = self._log
        changed: dict[FeedId, Stretches] = {}
        for feed, first, last in checked:
            held = changed[feed] if feed in changed else log.unaudited(feed)
            changed[feed] = without(held, first, last)
        with immediate(self._db):
            self._write_stretches(log._feed_nos, changed)
        self._remember_stretches(changed)

    def numbers_from(self, feed: FeedId, sequence: int) -> list[int]:
        """Return the ``received_no`` of a feed's messages from ``sequence`` on."""
        rows = self._db.execute(
            "SELECT received_no FROM messages WHERE feed_no = ? AND sequence >= ?"
            " ORDER BY sequence",
            (self._log._feed_nos[feed], sequence),
        )
        return [number for (number,) in rows]

    def newest_but(self, feed: FeedId, sequence: int) -> tuple[int, MsgId] | None:
        """Return ``received_no`` and key of the newest message that a truncation would leave.

        The truncation deletes the messages of ``feed`` from ``sequence`` on. Returns None if the
        log would be empty.
        """
        row = self._db.execute(
            "SELECT received_no, key FROM messages WHERE feed_no <> ? OR sequence < ?"
            " ORDER BY received_no DESC LIMIT 1",
            (self._log._feed_nos[feed], sequence),
        ).fetchone()
        return None if row is None else (row[0], msg_id_from_bytes(row[1]))

    def cut(self, feed: FeedId, sequence: int) -> None:
        """Delete a feed's messages from ``sequence`` on, durably.

        A fork proof in that range is deleted too, so the feed can be received again up to the fork.
        """
        log = self._log
        number = log._feed_nos[feed]
        left = without(log.unaudited(feed), sequence, log.received(feed))
        with durable(self._db):
            self._db.execute("REPLACE INTO meta VALUES('last_no', ?)", (log._last_no,))
            self._db.execute(
                "DELETE FROM messages WHERE feed_no = ? AND sequence >= ?", (number, sequence)
            )
            self._db.execute(
                "DELETE FROM forks WHERE feed_no = ? AND sequence >= ?", (number, sequence)
            )
            is_forked = self._db.execute("SELECT 1 FROM forks WHERE feed_no = ?", (number,)).get
            self._write_stretches(log._feed_nos, {feed: left})
        self._states.pop(feed, None)
        if not is_forked:
            log._forked.discard(feed)
        # Lower the clock first, so that deleted messages never appear audited.
        if sequence > 1:
            log._clock[feed] = sequence - 1
        else:
            log._clock.pop(feed, None)
        log._cuts += 1
        self._remember_stretches({feed: left})

    def forget_fork(self, feed: FeedId) -> None:
        """Drop the proof of a fork, durably, so that the feed can grow again."""
        with durable(self._db):
            self._db.execute("DELETE FROM forks WHERE feed_no = ?", (self._log._feed_nos[feed],))
        self._log._forked.discard(feed)

    def flush(self) -> None:
        """Flush every message in the log to the disk."""
        # A durable transaction flushes the whole write-ahead log.
        with durable(self._db):
            self._db.execute("REPLACE INTO meta VALUES('flushed_at', ?)", (self._last_ms,))

    def meta(self, name: str) -> bytes | None:
        """Return one item of the log's metadata."""
        value: bytes | None = self._db.execute("SELECT value FROM meta WHERE name = ?", (name,)).get
        return value

    def set_meta(self, **facts: bytes) -> None:
        """Write items of the log's metadata, durably."""
        with durable(self._db):
            self._db.executemany("REPLACE INTO meta VALUES(?,?)", facts.items())

    def forget_items(self, ids: Sequence[str]) -> None:
        """Delete the receipts of some items."""
        with immediate(self._db):
            delete_receipts(self._db, ids)

    def _write_stretches(
        self, feed_nos: Mapping[FeedId, int], changed: Mapping[FeedId, Stretches]
    ) -> None:
        """Update the table to the new ranges of some feeds."""
        gone: list[tuple[int, int]] = []
        rows: list[tuple[int, int, int, FeedId | None]] = []
        for feed, stretches in changed.items():
            number = feed_nos[feed]
            before = self._log._unaudited.get(feed, ())
            firsts = {stretch.first for stretch in stretches}
            gone += [(number, stretch.first) for stretch in before if stretch.first not in firsts]
            rows += [
                (number, stretch.first, stretch.last, stretch.source)
                for stretch in stretches
                if stretch not in before
            ]
        self._db.executemany("DELETE FROM unaudited WHERE feed_no = ? AND first = ?", gone)
        self._db.executemany("INSERT OR REPLACE INTO unaudited VALUES(?,?,?,?)", rows)

    def _remember_stretches(self, changed: Mapping[FeedId, Stretches]) -> None:
        for feed, stretches in changed.items():
            if stretches:
                self._log._unaudited[feed] = stretches
            else:
                self._log._unaudited.pop(feed, None)

    def _add_feeds(self, messages: Sequence[Kept], forks: Sequence[ForkProof]) -> dict[FeedId, int]:
        known = self._log._feed_nos
        new = {message.author: message.format for message in messages}
        new.update({fork.first.author: fork.first.format for fork in forks})
        added: dict[FeedId, int] = {}
        for feed, name in new.items():
            if feed not in known:
                self._db.execute("INSERT INTO feeds(feed, format) VALUES(?,?)", (feed, name))
                number = added[feed] = self._db.last_insert_rowid()
                # Readers may see the new rows as soon as they are committed. After a rollback, the
                # next new feed reuses the number and overwrites this entry.
                self._log._feeds[number] = (feed, name)
        return added

    def _remember(self, messages: Sequence[Kept], forks: Sequence[ForkProof], last_no: int) -> None:
        log = self._log
        for author, newest in {message.author: message for message in messages}.items():
            self._states[author] = FeedState(newest.sequence, newest.key)
            log._clock[author] = newest.sequence
        log._forked.update(fork.first.author for fork in forks)
        log._last_no = last_no


def is_possible(last_no: int, messages: int, cut_no: int = 0) -> bool:
    """Return whether the last ``received_no`` is plausible for so many messages.

    Numbers are consecutive, except that a truncation leaves gaps and records the last number,
    ``cut_no``. Folding walks through the gaps, so their size is limited.
    """
    return 0 <= cut_no <= CUT_NO_MAX and 0 <= last_no <= cut_no + 10 * messages + NUMBERS_FREE


def _fork_row(feed_nos: Mapping[FeedId, int], fork: ForkProof) -> tuple[int | bytes, ...]:
    return (
        feed_nos[fork.first.author], fork.first.sequence,
        msg_key_bytes(fork.first.key), fork.first.data,
        msg_key_bytes(fork.second.key), fork.second.data,
    )  # fmt: skip
