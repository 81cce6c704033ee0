"""The rows and basic views of private.db: the private messages that the owner can decrypt.

No other database holds their plaintext. Decryption runs outside the writer thread. The store has no
keys: their holder supplies the decrypting function after the store is opened, and earlier requests
for rows wait for it.
"""

import hashlib
import re
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Final

import apsw
import msgspec
import orjson

from lichen.feed.boxes.groups import cloaked_id
from lichen.feed.boxes.later_keys import KEY
from lichen.feed.boxes.opener import Unsealed
from lichen.feed.boxes.private_box import count_recipients
from lichen.feed.boxes.texts import named_readers, read_recps
from lichen.feed.canonical import JsonValue
from lichen.feed.foreign import TOMBSTONE
from lichen.feed.group_access import INIT, Visibility
from lichen.feed.intervals import Interval
from lichen.feed.marks import feed_mark, link_mark, message_mark
from lichen.feed.message import BlobId, FeedId
from lichen.feed.posts import TYPE as POST
from lichen.feed.refs import KEY_PATTERN
from lichen.feed.revisions import DELETIONS, EDITS, REVISES, original_of
from lichen.feed.votes import VOTE, parse_vote
from lichen.store.errors import StoreClosed
from lichen.store.log import Log, Stored
from lichen.store.views.access import AccessView
from lichen.store.views.groups import GroupsView
from lichen.store.views.queries import Views
from lichen.store.views.rows import FoldRow, View, decode_row, decode_value, delete_rows
from lichen.store.views.tangles import TanglesView
from lichen.text.expressions import plain_expression
from lichen.words import N_

PRIVATE_FILE: Final = "private.db"
BOXED_MARK: Final = b',"content":"'
"""Occurs in every message with encrypted content, and in few others."""
ENVELOPE_MARK: Final = b'.box2"'

PAUSE_SHARE: Final = 3
"""While messages arrive, a decrypting thread sleeps so many times as long as it works.

Trying a message with the keys of 100 groups holds the GIL for a millisecond or two.
"""

SHARED_FROM: Final = 20
"""Messages from which a second thread pays off: a few milliseconds of work."""

Open = Callable[[Stored], Unsealed | None]
"""Decrypts a message; returns None if it is for others."""

REFUSALS: Final = frozenset({"market/cancel", "market/account-limit"})
"""Types with which a proposal is declined. They do not count as writing to somebody."""

_BOXED = "WHERE received_no BETWEEN ? AND ? AND instr(data, ?) ORDER BY received_no"
_BOXED_AMONG = (
    "WHERE received_no IN (SELECT value FROM json_each(?)) AND instr(data, ?) ORDER BY received_no"
)
_BLOB = re.compile(rf"&{KEY_PATTERN}\.sha256")


class PrivateView:
    """Which private messages can be decrypted here, and which of them are contacts.

    The content of those contacts is in no table, because it holds secret blocks.
    """

    name = "private"
    title = N_("Private messages")
    version = 2
    schema = """
        CREATE TABLE private_messages(received_no INTEGER PRIMARY KEY);
        CREATE TABLE private_contacts(
            feed INTEGER NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY(feed, received_no)) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index each message."""
        numbers = orjson.dumps([row.received_no for row in rows]).decode()
        db.execute(
            "INSERT OR IGNORE INTO private_messages SELECT value FROM json_each(?)", (numbers,)
        )
        db.executemany(
            "INSERT OR IGNORE INTO private_contacts VALUES(?,?)",
            [(feed_mark(row.author), row.received_no) for row in rows if row.type == "contact"],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Forget messages."""
        delete_rows(db, numbers, "private_messages", "private_contacts")


class PrivateRevisionsView:
    """Each valid edit and deletion of a private post, as in ``RevisionsView``."""

    name = "private_revisions"
    title = N_("Private messages")
    version = 2
    types = frozenset({*EDITS, *DELETIONS})
    schema = """
        CREATE TABLE private_revisions(
            received_no INTEGER PRIMARY KEY, original INTEGER NOT NULL,
            is_deletion INTEGER NOT NULL) STRICT;
        CREATE INDEX private_revisions_by_original
            ON private_revisions(original, is_deletion, received_no);
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add revisions."""
        db.executemany(
            "INSERT OR IGNORE INTO private_revisions VALUES(?,?,?)",
            [
                (row.received_no, row.original.received_no, row.type in DELETIONS)
                for row in rows
                if row.original is not None
            ],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Forget revisions. An original never leaves the log without them."""
        delete_rows(db, numbers, "private_revisions")


class PrivateVotesView:
    """Each author's latest private vote on a message, for each set of readers.

    A vote can arrive before its message, so queries compare the readers. A withdrawal has no
    expression.
    """

    name = "private_votes"
    title = N_("Private messages")
    version = 2
    types = frozenset({VOTE})
    schema = """
        CREATE TABLE private_votes(
            target BLOB NOT NULL, readers BLOB NOT NULL, author INTEGER NOT NULL,
            sequence INTEGER NOT NULL, expression TEXT,
            PRIMARY KEY(target, readers, author)) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Store each vote unless a later one is already stored."""
        db.executemany(
            "INSERT INTO private_votes VALUES(?,?,?,?,?) ON CONFLICT DO UPDATE"
            " SET sequence = excluded.sequence, expression = excluded.expression"
            " WHERE excluded.sequence > sequence",
            [
                (
                    message_mark(vote.link),
                    readers_mark(_readers(row)),
                    feed_mark(row.author),
                    row.sequence,
                    plain_expression(vote.expression) if vote.value > 0 else None,
                )
                for row in rows
                if (vote := parse_vote(row.content)) is not None
            ],
        )


class PrivateReadersView:
    """The sets of people to whom each author has written directly, as ``readers_mark``.

    Each set is stored with and without the author, since some programs omit the reader from the
    ``recps`` of their reply.
    """

    name = "private_readers"
    title = N_("Private messages")
    version = 2
    visibilities = frozenset(Visibility)
    """The view stores nothing of groups, so silence must not rebuild it."""
    schema = """
        CREATE TABLE private_readers(
            feed INTEGER NOT NULL, readers BLOB NOT NULL,
            PRIMARY KEY(feed, readers)) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add the readers of each message outside groups."""
        direct = {
            (row.author, frozenset(_readers(row)))
            for row in rows
            if row.group is None and row.type not in REFUSALS and row.type != KEY
        }
        db.executemany(
            "INSERT OR IGNORE INTO private_readers VALUES(?,?)",
            [
                (feed_mark(author), readers_mark(variant))
                for author, readers in direct
                for variant in (readers, readers - {author})
            ],
        )


def readers_of(author: FeedId, content: Mapping[str, JsonValue], group: str | None) -> set[str]:
    """Return whom a message is for: the group that decrypted it, or its author and recipients."""
    return {group} if group else {author, *read_recps(named_readers(content))}


def readers_mark(readers: Iterable[str]) -> bytes:
    """Return the stored form of ``readers_of``."""
    return hashlib.sha256("\n".join(sorted(readers)).encode()).digest()


def _readers(row: FoldRow) -> set[str]:
    return readers_of(row.author, row.content if isinstance(row.content, dict) else {}, row.group)


class PrivateRows:
    """Decrypts messages for the views of private.db, in its own threads.

    A ``.box`` is mostly one long call to libsodium, so two threads share those while nothing
    arrives. A ``.box2`` takes many short calls, for which two threads need three times as long.
    """

    __slots__ = ("_has_one_thread", "_is_busy", "_open", "_second", "_thread")

    def __init__(self, *, has_one_thread: bool = False) -> None:
        self._has_one_thread = has_one_thread
        self._is_busy: Callable[[], bool] = bool
        self._open: Future[Open] = Future()
        self._thread = ThreadPoolExecutor(1, "private")
        self._second = ThreadPoolExecutor(1, "private-second")

    def __call__(
        self, log: Log, interval: Interval, types: Sequence[str] | None, skipped: Collection[int]
    ) -> Future[list[FoldRow]]:
        """Return a future of the decrypted rows of an interval, apart from ``skipped``."""
        return self._thread.submit(self._rows, log, interval, skipped)

    def open_with(self, open_message: Open, is_busy: Callable[[], bool] = bool) -> None:
        """Set, once, how to decrypt and how to detect that messages are arriving."""
        self._is_busy = is_busy
        self._open.set_result(open_message)

    def close(self) -> None:
        """End the thread, after the store was closed."""
        if not self._open.done():
            self._open.set_exception(StoreClosed())
        self._thread.shutdown(cancel_futures=True)
        self._second.shutdown(cancel_futures=True)

    def _rows(self, log: Log, interval: Interval, skipped: Collection[int]) -> list[FoldRow]:
        open_message = self._open.result()
        boxed = _boxed(log, interval, skipped)
        return [
            _with_original(log, open_message, row) if row.type in REVISES else row
            for row in self._open_shared(boxed, open_message)
        ]

    def _open_shared(self, boxed: Sequence[Stored], open_message: Open) -> list[FoldRow]:
        if self._has_one_thread or len(boxed) < SHARED_FROM or self._is_busy():
            return self._open_all(boxed, open_message)
        envelopes = [stored for stored in boxed if ENVELOPE_MARK in stored.data]
        boxes = [stored for stored in boxed if ENVELOPE_MARK not in stored.data]
        second = self._second.submit(self._open_all, boxes[1::2], open_message)
        rows = [*self._open_all(boxes[::2], open_message), *second.result()]
        rows += self._open_all(envelopes, open_message)
        return sorted(rows, key=lambda row: row.received_no)

    def _open_all(self, boxed: Sequence[Stored], open_message: Open) -> list[FoldRow]:
        rows: list[FoldRow] = []
        for stored in boxed:
            began = time.monotonic()
            opened = open_message(stored)
            if opened is not None:
                rows.append(opened_row(stored, opened))
            if self._is_busy():
                time.sleep(PAUSE_SHARE * (time.monotonic() - began))
        return rows


def _boxed(log: Log, interval: Interval, skipped: Collection[int]) -> list[Stored]:
    if not skipped:
        return log._select(_BOXED, (*interval, BOXED_MARK))
    first, last = interval
    numbers = [number for number in range(first, last + 1) if number not in skipped]
    return log._select(_BOXED_AMONG, (orjson.dumps(numbers).decode(), BOXED_MARK))


def _with_original(log: Log, open_message: Open, row: FoldRow) -> FoldRow:
    """Attach its original to a revision, if that is the same author's post for the same readers."""
    key = original_of(row.content) if isinstance(row.content, dict) else None
    stored = None if key is None else log.get(key)
    opened = open_message(stored) if stored and stored.author == row.author else None
    if stored is None or opened is None:
        return row
    original = opened_row(stored, opened)
    if _names_no_readers(row):
        is_for_same = _has_as_many_readers(log.get(row.key), opened, open_message)
    else:
        is_for_same = _readers(original) == _readers(row)
    is_valid = original.type == POST and is_for_same
    return msgspec.structs.replace(row, original=original) if is_valid else row


def _names_no_readers(row: FoldRow) -> bool:
    """Return whether a row is a tombstone as Oasis writes it, without ``recps`` or ``to``."""
    is_direct = row.type == TOMBSTONE and row.group is None
    return is_direct and isinstance(row.content, dict) and named_readers(row.content) is None


def _has_as_many_readers(stored: Stored | None, original: Unsealed, open_message: Open) -> bool:
    """Compare the number of recipients, which is all that a ``.box`` reveals about them."""
    opened = open_message(stored) if stored else None
    count = count_recipients(opened.key) if opened else None
    return count is not None and count == count_recipients(original.key)


def private_base_views() -> list[View]:
    """Return the views of private.db that every peer has."""
    changes = PrivateRevisionsView(), PrivateVotesView(), PrivateReadersView()
    return [PrivateView(), GroupsView(), TanglesView(), AccessView(), *changes]


def opened_row(stored: Stored, opened: Unsealed) -> FoldRow:
    """Return a private message as the views of private.db see it."""
    row = decode_row(stored)
    content = decode_value(opened.content.data)
    kind = content.get("type")
    return msgspec.structs.replace(
        row,
        content=content,
        type=kind if isinstance(kind, str) else None,
        group=opened.group,
        is_envelope=str(row.content).endswith(".box2"),
        key_hash=opened.key_hash,
        is_group_root=kind == INIT and cloaked_id(stored.key, opened.key) == opened.group,
    )


class PrivateFilesView:
    """The marks of the blobs that private messages mention, which decides their retention."""

    name = "private_files"
    title = N_("Files in private messages")
    version = 1
    schema = """
        CREATE TABLE private_files(
            target INTEGER NOT NULL, received_no INTEGER NOT NULL,
            PRIMARY KEY(target, received_no)) STRICT, WITHOUT ROWID;
        """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index the blobs that each message mentions."""
        db.executemany(
            "INSERT OR IGNORE INTO private_files VALUES(?,?)",
            [
                (link_mark(blob), row.received_no)
                for row in rows
                for blob in _BLOB.findall(orjson.dumps(row.content).decode())
            ],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove the rows of these messages; the table is small."""
        delete_rows(db, numbers, "private_files")


def is_private_file(views: Views, blob: BlobId) -> bool:
    """Return whether some private message links a blob."""
    sql = "SELECT 1 FROM private_files WHERE target = ? LIMIT 1"
    return bool(views.read(sql, (link_mark(blob),)))
