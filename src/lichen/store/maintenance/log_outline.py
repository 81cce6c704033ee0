"""A log without its messages, which lie in shared files as stretches of their feeds.

Peers that hold the same messages cut their feeds at the same sequences, so each stretch is stored
once. The outline has the rest: the small tables, and the order and times of receipt. Both functions
block.
"""

import zlib
from collections import Counter, defaultdict
from collections.abc import Collection, Generator, Iterator, Mapping
from contextlib import closing
from itertools import accumulate, islice, pairwise
from pathlib import Path
from typing import Any

import apsw
import msgspec

from lichen.feed.message import FeedId
from lichen.store.errors import opening
from lichen.store.log import LOG_SCHEMA
from lichen.store.log.times import RECEIVED_STEPS_PER_MS
from lichen.store.maintenance.backup import Facts, gap_in
from lichen.store.maintenance.files import open_for_inspection
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.shared_files import SharedFiles, read_stretch
from lichen.store.schema import immediate, open_for_writing
from lichen.system.files import flush_file

STRETCH_MESSAGES_MAX = 256
"""About 200 kB. Each backup writes the last stretch of every feed that has grown."""
ROWS_AT_ONCE = 2000
"""Messages between two progress reports."""
_TABLES = ("meta", "feeds", "forks", "unaudited")
_Stretch = list[tuple[bytes, bytes]]
"""The key and text of each message."""
_Order = tuple[list[int], list[int], list[int]]
"""By message: its ``received_no``, its ``feed_no``, and its time of receipt in steps."""


class LogOutline(msgspec.Struct, frozen=True):
    """The data from which ``rebuild_log`` restores a log, apart from the messages themselves."""

    tables: dict[str, list[tuple[Any, ...]]]
    stretches: dict[int, list[bytes]]
    """The keys of each feed's shared files, by ``feed_no``."""
    order: bytes
    """An ``_Order`` whose numbers and times are differences, compressed."""


def read_ends(log: Path) -> dict[FeedId, int]:
    """Return the last sequence of each feed in a log. Raises ``StoreError``."""
    with opening(log), closing(open_for_inspection(log)) as db:
        ends = db.execute(
            "SELECT feed, (SELECT max(sequence) FROM messages m WHERE m.feed_no = f.feed_no)"
            " FROM feeds f"
        )
        return {FeedId(feed): last for feed, last in ends if last}


def store_log(
    log: Path, files: SharedFiles, ends: Mapping[FeedId, Collection[int]]
) -> Generator[Progress, None, tuple[LogOutline, Facts]]:
    """Store one snapshot of a log, which may be in use.

    ``ends`` has the sequences at which the feeds end in the other logs that share these files.
    Raises ``StoreError`` for the log, and ``OSError`` for the shared files.
    """
    with opening(log):
        db = open_for_inspection(log)
    with closing(db):
        with opening(log):
            db.execute("BEGIN")
            tables = {name: _read_table(db, name) for name in _TABLES}
            last_no = db.execute("SELECT max(received_no) FROM messages").get
        feeds = {number: FeedId(feed) for number, feed, _format in tables["feeds"]}
        splitter = _Splitter(files, feeds, ends)
        for rows in _read_messages(db, log):
            for row in rows:
                splitter.add(*row)
            yield Progress(log.name, rows[-1][0], last_no)
    own = dict(tables["meta"]).get("own")
    feed = None if own is None else FeedId(own.decode("utf-8", "replace"))
    counts = splitter.counts
    own_sequence = sum(count for number, count in counts.items() if feeds[number] == feed)
    outline = LogOutline(tables, splitter.finish(), _encode_order(splitter.order))
    return outline, Facts(feed, counts.total(), len(counts), own_sequence)


def _read_table(db: apsw.Connection, name: str) -> list[tuple[Any, ...]]:
    return db.execute(f"SELECT * FROM {name}").fetchall()  # noqa: S608 (fixed texts)


def _read_messages(db: apsw.Connection, log: Path) -> Iterator[list[tuple[Any, ...]]]:
    after = 0
    while True:
        with opening(log):
            rows: list[tuple[Any, ...]] = db.execute(
                "SELECT received_no, feed_no, sequence, key, received_ms, data FROM messages"
                " WHERE received_no > ? ORDER BY received_no LIMIT ?",
                (after, ROWS_AT_ONCE),
            ).fetchall()
        if not rows:
            return
        yield rows
        after = rows[-1][0]


class _Splitter:
    """Takes a log's messages in order of receipt, and stores each stretch when it is complete."""

    def __init__(
        self,
        files: SharedFiles,
        feeds: Mapping[int, FeedId],
        ends: Mapping[FeedId, Collection[int]],
    ) -> None:
        self.counts: Counter[int] = Counter()
        self.order: _Order = ([], [], [])
        self._files = files
        self._feeds = feeds
        self._ends = ends
        self._open: defaultdict[int, _Stretch] = defaultdict(list)
        self._keys: defaultdict[int, list[bytes]] = defaultdict(list)

    def add(
        self, number: int, feed_no: int, sequence: int, key: bytes, at_ms: float, data: bytes
    ) -> None:
        feed = self._feeds.get(feed_no)
        self.counts[feed_no] += 1
        if feed is None or sequence != self.counts[feed_no]:
            raise gap_in(feed or "?")
        numbers, feed_nos, steps = self.order
        numbers.append(number)
        feed_nos.append(feed_no)
        steps.append(round(at_ms * RECEIVED_STEPS_PER_MS))
        self._open[feed_no].append((key, data))
        if sequence % STRETCH_MESSAGES_MAX == 0 or sequence in self._ends.get(feed, ()):
            self._store(feed_no)

    def finish(self) -> dict[int, list[bytes]]:
        for feed_no in list(self._open):
            self._store(feed_no)
        return dict(self._keys)

    def _store(self, feed_no: int) -> None:
        data = msgspec.msgpack.encode(self._open.pop(feed_no))
        self._keys[feed_no].append(self._files.store_stretch(data))


def _encode_order(order: _Order) -> bytes:
    numbers, feed_nos, steps = order
    encoded = msgspec.msgpack.encode((_differences(numbers), feed_nos, _differences(steps)))
    return zlib.compress(encoded)


def _differences(numbers: list[int]) -> list[int]:
    return [later - earlier for earlier, later in pairwise([0, *numbers])]


def rebuild_log(outline: LogOutline, folder: Path, to: Path) -> Generator[Progress, None, int]:
    """Write a new, flushed log. Return how many messages could not be read.

    A feed ends before its first unreadable stretch. Errors are raised only for ``to``.
    """
    numbers, feed_nos, steps = msgspec.msgpack.decode(zlib.decompress(outline.order), type=_Order)
    feeds = {number: _read_feed(folder, keys) for number, keys in outline.stretches.items()}
    order = zip(accumulate(numbers), feed_nos, accumulate(steps), strict=True)
    unread = 0
    with closing(open_for_writing(to, LOG_SCHEMA)) as db:
        db.pragma("synchronous", "off")  # flushed once, below
        with immediate(db):
            _write_tables(db, outline, last_no=sum(numbers))
        for done in range(0, len(numbers), ROWS_AT_ONCE):
            yield Progress("log.db", done, len(numbers))
            rows = []
            for number, feed_no, step in islice(order, ROWS_AT_ONCE):
                if message := next(feeds[feed_no], None):
                    sequence, (key, data) = message
                    at_ms = step / RECEIVED_STEPS_PER_MS
                    rows.append((number, feed_no, sequence, key, at_ms, data))
                else:
                    unread += 1
            with immediate(db):
                db.executemany("INSERT INTO messages VALUES(?,?,?,?,?,?)", rows)
    flush_file(to)
    return unread


def _write_tables(db: apsw.Connection, outline: LogOutline, last_no: int) -> None:
    for name in _TABLES:
        for row in outline.tables[name]:
            db.execute(f"REPLACE INTO {name} VALUES({','.join('?' * len(row))})", row)
    # Read marks refer to these numbers, so those of unreadable messages must not be used again.
    cut_no = dict(outline.tables["meta"]).get("last_no", 0)
    db.execute("REPLACE INTO meta VALUES('last_no', ?)", (max(cut_no, last_no),))


def _read_feed(folder: Path, keys: list[bytes]) -> Iterator[tuple[int, tuple[bytes, bytes]]]:
    """Yield a feed's messages with their sequences, up to the first unreadable stretch."""
    first = 1
    for key in keys:
        if (data := read_stretch(folder, key)) is None:
            return
        stretch = msgspec.msgpack.decode(data, type=_Stretch)
        yield from enumerate(stretch, first)
        first += len(stretch)
