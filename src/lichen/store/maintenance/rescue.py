"""Building a new log from the valid messages of a damaged one.

Only the message texts are trusted. Each readable, chained and validly signed message goes into the
new log, in order of receipt and with its time. All other readable ones are written, with the
reason, to a JSON Lines file that ``lichen import`` can read. The old log's columns and indexes are
ignored, so damage there is repaired too.
"""

import shutil
from base64 import b64encode
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import closing, suppress
from pathlib import Path
from typing import BinaryIO

import apsw
import msgspec

from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.formats import FeedFormat
from lichen.feed.message import FeedId, Reason
from lichen.feed.refs import msg_key_bytes
from lichen.store.binding import is_binding
from lichen.store.log import LOG_SCHEMA
from lichen.store.log.times import Ahead, later, parse_ahead, received_ms
from lichen.store.maintenance.check import is_fork_proved
from lichen.store.maintenance.files import open_for_inspection
from lichen.store.maintenance.pages import TABLE_PAGE_TYPES, find_page_bytes
from lichen.store.maintenance.report import Cut, Progress
from lichen.store.maintenance.validator import ValidatedRow, Validator
from lichen.store.maintenance.walk import COLUMNS, UNREADABLE, Unread, last_number, walk
from lichen.store.schema import immediate, open_for_writing
from lichen.store.verification.signatures import SignatureThreads
from lichen.system.files import flush, flush_file, flush_folder

PAGE_COUNT_AT = 28
"""Offset of the page count in the first page (SQLite file format, 1.3)."""


class Rescued(msgspec.Struct):
    """The outcome of copying the messages of a damaged log."""

    messages: int = 0
    aside: int = 0
    unread: int = 0
    cuts: tuple[Cut, ...] = ()
    own: FeedId | None = None
    """The own feed, if the log names one and it has messages."""


class Rescue:
    """Reads one log and writes a new one next to it."""

    def __init__(
        self,
        old: Path,
        new: Path,
        aside: Path,
        formats: Mapping[str, FeedFormat],
        threads: SignatureThreads,
    ) -> None:
        self.result = Rescued()
        self._old = old
        self._new = new
        self._aside = aside
        self._formats = formats
        self._threads = threads
        self._feed_nos: dict[FeedId, int] = {}
        self._last_no = 0
        self._last_ms = 0.0
        self._ahead: tuple[Ahead, ...] = ()
        self._newest_read: dict[int, int] = {}
        self._newest_kept: dict[FeedId, int] = {}
        self._with_aside: set[int] = set()
        """Numbers of the feeds under which the old log filed a message that is set aside."""
        self._counts: Counter[FeedId] = Counter()

    def run(self) -> Iterator[Progress]:
        """Copy the messages; both new files are flushed at the end."""
        with (
            closing(open_for_writing(self._new, LOG_SCHEMA)) as new,
            closing(_open_damaged(self._old, self._new.with_suffix(".read"))) as old,
            self._aside.open("xb") as aside,
        ):
            new.pragma("synchronous", "off")  # flushed once, below
            yield from self._copy(old, new, aside)
            aside.flush()
            flush(aside.fileno())
        flush_file(self._new)
        flush_folder(self._new.parent)

    def _copy(
        self, old: apsw.Connection, new: apsw.Connection, aside: BinaryIO
    ) -> Iterator[Progress]:
        format_names = _format_names(old)
        validator = Validator(self._formats, format_names, self._threads)
        last = last_number(old, self._old)
        with suppress(*UNREADABLE):
            self._ahead = parse_ahead(
                old.execute("SELECT value FROM meta WHERE name = 'ahead'").get
            )
        for rows in walk(old, last):
            if isinstance(rows, Unread):
                self.result.unread += rows.last - rows.first + 1
                continue
            validated = validator.validate(rows, checks_signatures=True)
            with immediate(new):
                self._keep(new, validated)
            for checked in validated:
                _, feed_no, sequence, *_ = checked.row
                self._newest_read[feed_no] = max(sequence, self._newest_read.get(feed_no, 0))
                if checked.message is None:
                    self._put_aside(aside, checked)
                    self._with_aside.add(feed_no)
                else:
                    self._newest_kept[checked.message.author] = checked.message.sequence
            yield Progress("rescue", rows[-1][0], last)
        self._find_missing(old, validator)
        with immediate(new):
            self._keep_facts(old, new)
            self._keep_forks(old, new, aside)
        self.result.cuts = tuple(
            # A damaged page may hold a value of any type in place of the id.
            Cut(FeedId(str(feed)), sequence, self._counts[feed])
            for feed, sequence in validator.ended.items()
        )

    def _find_missing(self, old: apsw.Connection, validator: Validator) -> None:
        """Find the feeds whose last indexed messages were unreadable or dropped.

        A damaged text may name no author, or a wrong one.
        """
        missing = 0
        with suppress(*UNREADABLE):
            for feed_no, feed, newest in old.execute(
                "SELECT feed_no, feed, max(sequence) FROM messages INDEXED BY messages_by_feed"
                " JOIN feeds USING (feed_no) GROUP BY feed_no"
            ):
                newest_read = self._newest_read.get(feed_no, 0)
                if isinstance(newest, int) and newest_read < newest:
                    missing += newest - newest_read
                    validator.ended.setdefault(feed, newest_read + 1)
                newest_kept = self._newest_kept.get(feed, 0)
                if feed_no in self._with_aside and newest_kept < newest_read:
                    validator.ended.setdefault(feed, newest_kept + 1)
        self.result.unread = max(self.result.unread, missing)

    def _keep(self, new: apsw.Connection, validated: list[ValidatedRow]) -> None:
        rows = []
        for checked in validated:
            message = checked.message
            if message is None:
                continue
            self._last_no += 1
            step = later(self._last_ms, 1)
            at_ms = received_ms(self._ahead, checked.row[0], checked.row[4])
            self._last_ms = max(at_ms, step) if 0 < at_ms < 1e15 else step
            rows.append((
                self._last_no, self._feed_no(new, message.author, message.format),
                message.sequence, msg_key_bytes(message.key), self._last_ms, message.data,
            ))  # fmt: skip
        new.executemany("INSERT INTO messages VALUES(?,?,?,?,?,?)", rows)
        self.result.messages += len(rows)

    def _feed_no(self, new: apsw.Connection, feed: FeedId, name: str) -> int:
        number = self._feed_nos.get(feed)
        if number is None:
            new.execute("INSERT INTO feeds(feed, format) VALUES(?,?)", (feed, name))
            number = self._feed_nos[feed] = new.last_insert_rowid()
        return number

    def _put_aside(self, aside: BinaryIO, validated: ValidatedRow) -> None:
        _, _, _, key, received_ms, data = validated.row
        reason = validated.reason or Reason.NOT_JSON
        aside.write(_line(key, data, received_ms, reason.value))
        self.result.aside += 1
        if validated.author is not None:
            self._counts[validated.author] += 1

    def _keep_facts(self, old: apsw.Connection, new: apsw.Connection) -> None:
        """Copy the log's metadata, as far as it is valid.

        Without an own feed, the next start binds the log to the feed of the secret file.
        """
        facts: dict[apsw.SQLiteValue, apsw.SQLiteValue] = {}
        with suppress(*UNREADABLE):
            facts.update(old.execute("SELECT name, value FROM meta"))
        own = facts.pop("own", None)
        if isinstance(own, bytes) and own.decode("utf-8", "replace") in self._feed_nos:
            self.result.own = FeedId(own.decode())
            new.execute("REPLACE INTO meta VALUES('own', ?)", (own,))
        network_key = facts.get("network_key")
        hmac_key = facts.get("hmac_key", b"")
        if is_binding(network_key, hmac_key):
            new.execute("REPLACE INTO meta VALUES('network_key', ?)", (network_key,))
            new.execute("REPLACE INTO meta VALUES('hmac_key', ?)", (hmac_key,))

    def _keep_forks(self, old: apsw.Connection, new: apsw.Connection, aside: BinaryIO) -> None:
        names = _format_names(old)
        with suppress(*UNREADABLE):
            for feed, number, sequence, *halves in old.execute(
                "SELECT feed, feed_no, sequence, first_key, first_data, second_key, second_data"
                " FROM forks JOIN feeds USING (feed_no)"
            ):
                name = names.get(number, "")
                if is_fork_proved(halves, self._formats.get(name), feed):
                    new.execute(
                        "INSERT INTO forks VALUES(?,?,?,?,?,?)",
                        (self._feed_no(new, feed, name), sequence, *halves),
                    )
                    continue
                for key, data in (halves[:2], halves[2:]):
                    if isinstance(key, bytes) and isinstance(data, bytes):
                        aside.write(_line(key, data, 0.0, Reason.FORKED.value))
                        self.result.aside += 1


def _line(key: bytes, data: bytes, received_ms: float, reason: str) -> bytes:
    """Return a message as a JSON line, with its bytes in base64 if they are not JSON."""
    head: dict[str, JsonValue] = {
        "key": f"%{b64encode(key).decode()}.sha256",
        "timestamp": received_ms,
        "reason": reason,
    }
    try:
        msgspec.json.decode(data)
    except msgspec.DecodeError, UnicodeDecodeError:
        return encode_compact({**head, "bytes": b64encode(data).decode()}).encode() + b"\n"
    return encode_compact(head).encode()[:-1] + b',"value":' + data + b"}\n"


def _format_names(db: apsw.Connection) -> dict[int, str]:
    with suppress(*UNREADABLE):
        return dict(db.execute("SELECT feed_no, format FROM feeds"))
    return {}


def _open_damaged(path: Path, scratch: Path) -> apsw.Connection:
    """Open a log. If its schema is lost, open a copy with the schema of a new log.

    The schema says at which page each table begins. It lies in the first page, and in a log with
    small pages in two further ones.
    """
    db = open_for_inspection(path)
    with suppress(*UNREADABLE):
        db.execute(f"SELECT {COLUMNS} FROM messages LIMIT 1").fetchall()  # noqa: S608 (fixed texts)
        return db
    db.close(True)
    page_bytes = find_page_bytes(path, LOG_SCHEMA)
    schema_pages = _make_schema_pages(path, scratch, page_bytes)
    with path.open("rb") as damaged, scratch.open("wb") as repaired:
        shutil.copyfileobj(damaged, repaired)
        page_count = max(-(-repaired.tell() // page_bytes), *schema_pages)
        repaired.truncate(page_count * page_bytes)
        for number, page in schema_pages.items():
            repaired.seek((number - 1) * page_bytes)
            repaired.write(page)
        repaired.seek(PAGE_COUNT_AT)
        repaired.write(page_count.to_bytes(4, "big"))
    return open_for_inspection(scratch)


def _make_schema_pages(path: Path, scratch: Path, page_bytes: int) -> dict[int, bytes]:
    """Return, by their numbers, the pages of the schema that the log at ``path`` must have had.

    Every log is made by the same statements, so logs with one page size have their tables and
    schema at the same pages. Compacting puts them in another order, which is the same in every
    compacted log.
    """
    with closing(open_for_writing(scratch, LOG_SCHEMA, page_bytes=page_bytes)) as empty:
        if _is_compacted(path, empty):
            empty.execute("VACUUM")
        roots = {number for (number,) in empty.execute("SELECT rootpage FROM sqlite_schema")}
    content = scratch.read_bytes()
    # In an empty log, each table and index has one page. The others are those of the schema.
    return {
        number: content[offset : offset + page_bytes]
        for number, offset in enumerate(range(0, len(content), page_bytes), 1)
        if number not in roots
    }


def _is_compacted(path: Path, empty: apsw.Connection) -> bool:
    """Return whether a table begins where a new log has its first index of messages."""
    page = empty.execute("SELECT rootpage FROM sqlite_schema WHERE name = 'messages_by_key'").get
    with path.open("rb") as file:
        file.seek((page - 1) * empty.pragma("page_size"))
        return int.from_bytes(file.read(1)) in TABLE_PAGE_TYPES
