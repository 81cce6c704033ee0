"""The read side of the log: stored messages, fork proofs, and the clock in memory."""

# ruff: noqa: S608 (only fixed texts and question marks are put into SQL)
import math
from binascii import Error as Base64Error
from binascii import a2b_base64
from bisect import bisect_left, bisect_right
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from types import MappingProxyType
from typing import Literal

import apsw
import msgspec
import orjson

from lichen.feed.canonical import encode_string
from lichen.feed.marks import feed_mark, message_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.store.ingest.values import Unaudited
from lichen.store.log.item_receipts import ItemReceipt, read_receipts
from lichen.store.log.stretches import Stretches, count, possible, with_stretches
from lichen.store.log.times import Ahead, last_no_at, parse_ahead, received_ms
from lichen.store.schema import OnError, Readers

_COLUMNS = "received_no, feed_no, sequence, m.key, received_ms, data"
_BY_KEY = "substr(key, 1, 8) = substr(?1, 1, 8) AND key = ?1"
"""The index holds only key prefixes: it is written in random order, so it must be small.

In files with an index of whole keys, the same query uses that.
"""
LogRow = tuple[int, int, int, bytes, float, bytes]
Texts = list[tuple[bytes, bytes]]


class Stored(msgspec.Struct, frozen=True):
    """A message in the log.

    ``key`` is its id, ``author`` its feed, and ``sequence`` its position there, from 1.
    ``received_no`` numbers all messages in the order in which this peer received them; use it for
    paging, but never publish it. ``received_ms`` is the time of receipt in milliseconds since the
    epoch. ``data`` is the message value as compact JSON, with private content still encrypted.
    """

    received_no: int
    key: MsgId
    author: FeedId
    sequence: int
    received_ms: float
    data: bytes
    format: str = "classic"

    @property
    def signed(self) -> Stored:
        """The message as it was signed, before any edit or deletion."""
        return self


class Revised(Stored, frozen=True, kw_only=True):
    """A message as apps see it after its author edited or deleted it ``by`` a later one.

    ``data`` has the current content and no signature.
    """

    original: Stored
    by: Stored
    change: Literal["edited", "deleted"]

    @property
    def signed(self) -> Stored:
        """The message as it was signed."""
        return self.original


class StoredFork(msgspec.Struct, frozen=True):
    """Two conflicting messages of one feed: the one in the log, and the other."""

    feed: FeedId
    sequence: int
    first_key: MsgId
    first: bytes
    second_key: MsgId
    second: bytes


class Log:
    """Read access to the stored messages, by id, by feed or in order of receipt.

    Every method may be called from any thread. Those that read the disk may raise
    ``StoreReadFailed``.
    """

    __slots__ = (
        "_ahead", "_clock", "_cuts", "_feed_nos", "_feeds", "_forked", "_last_no", "_marked",
        "_readers", "_unaudited", "earlier_ms",
    )  # fmt: skip

    def __init__(
        self, path: Path, on_error: OnError | None = None, readers: Readers | None = None
    ) -> None:
        self._readers = readers or Readers(path, on_error)
        self._clock: dict[FeedId, int] = {}
        self._feeds: dict[int, tuple[FeedId, str]] = {}
        self._feed_nos: dict[FeedId, int] = {}
        self._marked: dict[int, FeedId] = {}
        self._forked: set[FeedId] = set()
        self._unaudited: dict[FeedId, Stretches] = {}
        self._cuts = 0
        self._last_no = 0
        self._ahead: tuple[Ahead, ...] = ()
        self.earlier_ms: dict[tuple[FeedId, int], float] = {}
        """By feed and sequence: when the owner's previous program received an imported message."""
        with self._readers.lend() as db:
            for number, feed, name, last in db.execute(
                "SELECT feed_no, feed, format, (SELECT max(sequence) + 0"
                " FROM messages m WHERE m.feed_no = f.feed_no) FROM feeds f"
            ):
                self._feeds[number] = (FeedId(feed), name)
                self._feed_nos[FeedId(feed)] = number
                if last is not None:
                    self._clock[FeedId(feed)] = last
            forks = db.execute("SELECT feed FROM forks JOIN feeds USING (feed_no)")
            self._forked.update(FeedId(feed) for (feed,) in forks)
            waiting = (
                Unaudited(FeedId(feed), first, last, source)
                for feed, first, last, source in db.execute(
                    "SELECT feed, first, last, source FROM unaudited JOIN feeds USING (feed_no)"
                    " ORDER BY feed_no, first"
                )
            )
            self._unaudited.update(with_stretches({}, possible(waiting, self._clock)))
            # The numbers of truncated messages are never reused.
            self._last_no = db.execute(
                "SELECT max(ifnull((SELECT max(received_no) FROM messages), 0),"
                " ifnull((SELECT value FROM meta WHERE name = 'last_no'), 0))"
            ).get
            self._ahead = parse_ahead(db.execute("SELECT value FROM meta WHERE name = 'ahead'").get)

    @property
    def last_no(self) -> int:
        """The ``received_no`` of the newest message, 0 for an empty log."""
        return self._last_no

    def received(self, feed: FeedId) -> int:
        """Return the sequence of a feed's last stored message, 0 for none. Never blocks."""
        return self._clock.get(feed, 0)

    def is_emptied(self, feed: FeedId) -> bool:
        """Return whether a feed has had messages here, and all were deleted. Never blocks."""
        return feed in self._feed_nos and feed not in self._clock

    def clock(self) -> Mapping[FeedId, int]:
        """Return a snapshot of the last stored sequence of each feed. Never blocks."""
        return MappingProxyType(self._clock.copy())

    def audited(self, feed: FeedId) -> int:
        """Return the sequence up to which a feed's signatures are verified. Never blocks."""
        received = self._clock.get(feed, 0)
        stretches = self._unaudited.get(feed)
        if stretches:
            return stretches[0].first - 1
        # A concurrent truncation lowers the clock first.
        return min(received, self._clock.get(feed, 0))

    def is_audited(self, feed: FeedId, sequence: int) -> bool:
        """Return whether the audit has passed a stored message. Never blocks."""
        stretches = self._unaudited.get(feed, ())
        return not any(stretch.first <= sequence <= stretch.last for stretch in stretches)

    def is_checked(self, stored: Stored) -> bool:
        """Return whether a message's signature was verified, by the audit or on receipt."""
        if isinstance(stored, Revised):
            return self.is_checked(stored.original) and self.is_checked(stored.by)
        return self.is_audited(stored.author, stored.sequence) or not stored.data.isascii()

    @property
    def cuts(self) -> int:
        """How often a feed was truncated since the log was opened."""
        return self._cuts

    def unaudited_feeds(self) -> list[FeedId]:
        """Return the feeds that have unaudited messages."""
        return list(self._unaudited.copy())

    def unaudited(self, feed: FeedId) -> Stretches:
        """Return the unaudited ranges of a feed, in order."""
        return self._unaudited.get(feed, ())

    def format_of(self, feed: FeedId) -> str:
        """Return the format of a feed in the log."""
        return self._feeds[self._feed_nos[feed]][1]

    def unaudited_count(self) -> int:
        """Return the number of unaudited messages. Never blocks."""
        return count(self._unaudited.copy().values())

    def count(self) -> int:
        """Return how many messages are in the log. Never blocks."""
        return sum(self._clock.copy().values())

    def is_forked(self, feed: FeedId) -> bool:
        """Return whether a feed is proved to be forked, and so cannot grow."""
        return feed in self._forked

    def item_receipts(self) -> dict[str, ItemReceipt]:
        """Return the receipts of published items, by their ids."""
        with self._readers.lend() as db:
            return read_receipts(db)

    def forked(self) -> frozenset[FeedId]:
        """Return all feeds with a proved fork."""
        return frozenset(self._forked)

    def fork(self, feed: FeedId) -> StoredFork | None:
        """Return the proof that a feed is forked, or None."""
        with self._readers.lend() as db:
            row = db.execute(
                "SELECT sequence, first_key, first_data, second_key, second_data FROM forks"
                " WHERE feed_no = ?",
                (self._feed_nos.get(feed),),
            ).fetchone()
        if row is None:
            return None
        sequence, first, first_data, second, second_data = row
        first_key = msg_id_from_bytes(first)
        second_key = msg_id_from_bytes(second)
        return StoredFork(feed, sequence, first_key, first_data, second_key, second_data)

    def get(self, key: MsgId) -> Stored | None:
        """Return the message with this id; None if it is not stored."""
        messages = self._select(f"WHERE {_BY_KEY}", (msg_key_bytes(key),))
        return messages[0] if messages else None

    def at(self, feed: FeedId, sequence: int) -> Stored | None:
        """Return a feed's message with this sequence; None if it is not stored."""
        return next(iter(self.run(feed, sequence, sequence, 0)), None)

    def run(self, feed: FeedId, first: int, last: int, bytes_max: int) -> list[Stored]:
        """Return a feed's messages with the sequences ``first`` to ``last``, in order.

        Stops before ``bytes_max`` is exceeded, but always includes the first message.
        """
        number = self._feed_nos.get(feed)
        if number is None:
            return []
        name = self._feeds[number][1]
        messages: list[Stored] = []
        size = 0
        with self._readers.lend() as db:
            for no, sequence, key, noted_ms, data in db.execute(
                "SELECT received_no, sequence, key, received_ms, data FROM messages"
                " WHERE feed_no = ? AND sequence BETWEEN ? AND ? ORDER BY sequence",
                (number, first, last),
            ):
                size += len(data)
                if messages and size > bytes_max:
                    break
                at_ms = received_ms(self._ahead, no, noted_ms) if self._ahead else noted_ms
                messages.append(
                    Stored(no, msg_id_from_bytes(key), feed, sequence, at_ms, data, name)
                )
        return messages

    def run_texts(self, feed: FeedId, first: int, last: int, bytes_max: int) -> Texts:
        """Return only the keys and JSON texts of the messages that ``run`` would return."""
        texts: Texts = []
        size = 0
        with self._readers.lend() as db:
            for key, data in db.execute(
                "SELECT key, data FROM messages"
                " WHERE feed_no = ? AND sequence BETWEEN ? AND ? ORDER BY sequence",
                (self._feed_nos.get(feed), first, last),
            ):
                size += len(data)
                if texts and size > bytes_max:
                    break
                texts.append((key, data))
        return texts

    def size(self, feed: FeedId, first: int, last: int) -> int:
        """Return the size in bytes of a feed's messages ``first`` to ``last``."""
        with self._readers.lend() as db:
            size: int = db.execute(
                "SELECT ifnull(sum(length(data)), 0) FROM messages"
                " WHERE feed_no = ? AND sequence BETWEEN ? AND ?",
                (self._feed_nos.get(feed), first, last),
            ).get
        return size

    def file_bytes(self) -> tuple[int, int]:
        """Return the size of all pages of the log, and of its free ones."""
        with self._readers.lend() as db:
            page_bytes = db.pragma("page_size")
            return db.pragma("page_count") * page_bytes, db.pragma("freelist_count") * page_bytes

    def since(self, received_no: int, limit: int) -> list[Stored]:
        """Return up to ``limit`` messages received after ``received_no``, oldest first."""
        where = "WHERE received_no > ? ORDER BY received_no LIMIT ?"
        return self._select(where, (received_no, limit))

    def before(self, received_no: int, limit: int) -> list[Stored]:
        """Return up to ``limit`` messages received before ``received_no``, newest first."""
        where = "WHERE received_no < ? ORDER BY received_no DESC LIMIT ?"
        return self._select(where, (received_no, limit))

    def at_numbers(self, numbers: Sequence[int]) -> list[Stored]:
        """Return the stored messages with these ``received_no``, in the given order."""
        if not numbers:
            return []
        # One statement for all costs a quarter of one for each.
        with self._readers.lend() as db:
            rows = db.execute(
                f"SELECT {_COLUMNS} FROM json_each(?) n"
                " CROSS JOIN messages m ON received_no = n.value",
                (orjson.dumps(numbers).decode(),),
            )
            return list(self._stored(rows))

    def with_keys(self, keys: Collection[MsgId]) -> dict[MsgId, Stored]:
        """Return the stored messages with these ids, by id."""
        messages = self.with_marks(list(map(message_mark, keys))).values()
        return {stored.key: stored for stored in messages if stored.key in keys}

    def with_marks(self, marks: Collection[bytes]) -> dict[bytes, Stored]:
        """Return the stored messages with these marks (see ``message_mark``), by mark."""
        if not marks:
            return {}
        with self._readers.lend() as db:
            rows: Iterable[LogRow] = db.execute(
                f"SELECT {_COLUMNS} FROM json_each(?) k CROSS JOIN messages m"
                " ON substr(m.key, 1, 8) = unhex(substr(k.value, 1, 16))"
                " AND substr(m.key, 1, 16) = unhex(k.value)",
                (orjson.dumps([mark.hex() for mark in marks]).decode(),),
            )
            return {message_mark(stored.key): stored for stored in self._stored(rows)}

    def between(
        self, first: int, last: int, types: Sequence[str] | None = None
    ) -> Iterator[Stored]:
        """Yield messages by ``received_no``, both ends included, oldest first.

        ``types`` is a fast prefilter that matches the type anywhere in the text, so check the type
        of each result.
        """
        sieve = ""
        patterns = [type_pattern(kind) for kind in types or ()]
        if types is not None:
            sieve = f"AND ({' OR '.join(['CAST(data AS TEXT) GLOB ?'] * len(types)) or 'FALSE'})"
        with self._readers.lend() as db:
            yield from self._stored(
                db.execute(
                    f"SELECT {_COLUMNS} FROM messages m"
                    f" WHERE received_no BETWEEN ? AND ? {sieve} ORDER BY received_no",
                    (first, last, *patterns),
                )
            )

    def numbers_of(
        self, feed: FeedId, *, after: int, before: int, limit: int, newest_first: bool
    ) -> list[int]:
        """Return the ``received_no`` of a feed's messages between two exclusive bounds."""
        direction = "DESC" if newest_first else "ASC"
        feed_no = self._feed_nos.get(feed)
        last = self._clock.get(feed, 0)
        with self._readers.lend() as db:

            def number_of(sequence: int) -> int:
                received_no: int | None = db.execute(
                    "SELECT received_no FROM messages INDEXED BY messages_by_feed"
                    " WHERE feed_no = ? AND sequence = ?",
                    (feed_no, sequence),
                ).get
                return 0 if received_no is None else received_no

            # A feed's ``received_no`` grow with its sequence, so the bounds are found by bisection,
            # however long the feed is.
            feed_sequences = range(1, last + 1)
            first = bisect_right(feed_sequences, after, key=number_of) + 1 if after else 1
            if before <= self._last_no:
                last = bisect_left(feed_sequences, before, key=number_of)
            rows = db.execute(
                "SELECT received_no FROM messages INDEXED BY messages_by_feed"
                " WHERE feed_no = ? AND sequence BETWEEN ? AND ?"
                f" ORDER BY sequence {direction} LIMIT ?",
                (feed_no, first, last, limit),
            )
            return [number for (number,) in rows]

    def missing(self, keys: Sequence[MsgId], *, after: int | None = None) -> list[MsgId]:
        """Return those ids whose messages are not in the log.

        With ``after``, the messages received after that number are searched first.
        """
        wanted = {msg_key_bytes(key).hex().upper(): key for key in keys}
        if not wanted:
            return []
        # One database step for all of them: between steps, another thread may take the GIL.
        with self._readers.lend() as db:
            if after is not None:
                recent: str | None = db.execute(
                    "SELECT group_concat(hex(key)) FROM messages WHERE received_no > ?", (after,)
                ).get
                for held in (recent or "").split(","):
                    wanted.pop(held, None)
            rows = db.execute(
                "SELECT value FROM json_each(?) WHERE NOT EXISTS (SELECT 1 FROM messages"
                " WHERE substr(key, 1, 8) = unhex(substr(value, 1, 16)) AND key = unhex(value))",
                (orjson.dumps([*wanted]).decode(),),
            )
            return [wanted[key] for (key,) in rows]

    def last_no_at(self, received_ms: float) -> int:
        """Return the ``received_no`` of the last message received at or before a time, or 0.

        A time handed out while the clock was ahead still finds its message.
        """
        with self._readers.lend() as db:

            def noted(first: int, last: int) -> tuple[int, float]:
                row: tuple[int, float] | None = db.execute(
                    "SELECT received_no, received_ms FROM messages"
                    " WHERE received_no BETWEEN ? AND ? ORDER BY received_no LIMIT 1",
                    (first, last),
                ).fetchone()
                return (first, math.inf) if row is None else row

            return last_no_at(self._ahead, self._last_no, received_ms, noted)

    def ids_with_prefix(self, prefix: str, limit: int) -> list[MsgId]:
        """Return up to ``limit`` message ids that start with ``prefix``; ``%`` is optional."""
        wanted = prefix.removeprefix("%")
        base64 = wanted.removesuffix(".sha256")[:43]
        try:
            low = a2b_base64(base64.ljust(43, "A") + "=")
            high = a2b_base64(base64.ljust(43, "/") + "=")
        except Base64Error, ValueError:
            return []
        with self._readers.lend() as db:
            keys = [
                msg_id_from_bytes(key)
                for (key,) in db.execute(
                    "SELECT key FROM messages"
                    " WHERE substr(key, 1, 8) BETWEEN substr(?1, 1, 8) AND substr(?2, 1, 8)"
                    " AND key BETWEEN ?1 AND ?2 ORDER BY key LIMIT ?3",
                    (low, high, limit),
                )
            ]
        return [key for key in keys if key[1:].startswith(wanted)]

    def feeds_with_prefix(self, prefix: str, limit: int) -> list[FeedId]:
        """Return up to ``limit`` stored feeds that start with ``prefix``; ``@`` is optional."""
        wanted = "@" + prefix.removeprefix("@")
        return sorted(feed for feed in self._clock.copy() if feed.startswith(wanted))[:limit]

    def feed_of(self, mark: int) -> FeedId | None:
        """Return the stored feed with this mark (see ``feed_mark``), or None. Never blocks."""
        if mark not in self._marked:
            self._marked = {feed_mark(feed): feed for feed, _ in self._feeds.copy().values()}
        return self._marked.get(mark)

    def damage(self) -> str:
        """Check the whole file; return a description of its damage, empty if there is none."""
        with self._readers.lend() as db:
            findings = [str(finding) for (finding,) in db.execute("PRAGMA quick_check(3)")]
        return "" if findings == ["ok"] else "; ".join(findings)

    def close(self) -> None:
        """Close the reading connections."""
        self._readers.close()

    def _catch_up(self, ahead: tuple[Ahead, ...]) -> None:
        """Learn what ``between`` needs in a process that does not write: new feeds and times."""
        self._ahead, known = ahead, next(reversed(self._feeds), 0)
        with self._readers.lend() as db:
            sql = "SELECT feed_no, feed, format FROM feeds WHERE feed_no > ? ORDER BY feed_no"
            for number, feed, name in db.execute(sql, (known,)):
                self._feeds[number] = (FeedId(feed), name)

    def _select(self, where: str, bindings: tuple[int | str | bytes, ...]) -> list[Stored]:
        with self._readers.lend() as db:
            rows = db.execute(f"SELECT {_COLUMNS} FROM messages m {where}", bindings)
            return list(self._stored(rows))

    def _stored(self, rows: Iterable[LogRow]) -> Iterator[Stored]:
        try:
            for no, feed_no, sequence, key, at_ms, data in rows:
                feed, name = self._feeds[feed_no]
                if self._ahead:
                    at_ms = received_ms(self._ahead, no, at_ms)  # noqa: PLW2901 (hot loop)
                yield Stored(no, msg_id_from_bytes(key), feed, sequence, at_ms, data, name)
        except (KeyError, TypeError) as error:
            raise apsw.CorruptError from error  # the row's feed number is unknown


@lru_cache(1_024)
def type_pattern(kind: str) -> str:
    """Return a GLOB pattern for canonical texts that have this type somewhere.

    It begins at a rare letter, to which SQLite skips: four times as fast as ``instr``.
    """
    value = "".join(f"[{sign}]" if sign in "*?[" else sign for sign in encode_string(kind))
    return f'*ype":{value}*'
