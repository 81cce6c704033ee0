"""The rows of private.db: private messages that the owner can read, opened beside the writer.

The file is the only place where their text lies. The store has no keys: whoever has them gives the
function that opens messages, after the store was opened. Rows that are asked for earlier wait.
"""

import time
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Final

import apsw
import msgspec

from lichen.feed.boxes.opener import Unsealed
from lichen.store.errors import StoreClosed
from lichen.store.log import Log, Stored, feed_mark
from lichen.store.views.groups import GroupsView
from lichen.store.views.intervals import Interval
from lichen.store.views.rows import FoldRow, View, decode_row, decode_value
from lichen.words import N_

PRIVATE_FILE: Final = "private.db"
BOXED_MARK: Final = b',"content":"'
"""Stands in every message whose content is private text; in few others."""
ENVELOPE_MARK: Final = b'.box2"'

PAUSE_SHARE: Final = 3
"""While messages come in, this thread rests so much longer than it works: both need the one lock of
Python, and trying a message with the keys of 100 groups holds it for a millisecond or two."""

SHARED_FROM: Final = 20
"""Messages from which on a second thread is worth its start: some milliseconds of work."""

Open = Callable[[Stored], Unsealed | None]
"""Opens a message; None for what is for others."""


class PrivateView:
    """Which messages of the log are private and can be read here, and which of them are contacts.

    What these say is kept in no table: somebody is blocked there in secret.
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
        """Note each message."""
        db.executemany(
            "INSERT OR IGNORE INTO private_messages VALUES(?)", [(row.received_no,) for row in rows]
        )
        db.executemany(
            "INSERT OR IGNORE INTO private_contacts VALUES(?,?)",
            [(feed_mark(row.feed), row.received_no) for row in rows if row.type == "contact"],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Forget messages."""
        gone = [(number,) for number in numbers]
        db.executemany("DELETE FROM private_messages WHERE received_no = ?", gone)
        db.executemany("DELETE FROM private_contacts WHERE received_no = ?", gone)


class PrivateRows:
    """Opens messages for the views of private.db, in threads of its own.

    Most of the work on a ``.box`` is one long call of libsodium, so two threads share those when
    nothing comes in. A ``.box2`` takes many short calls: two threads need three times as long.
    """

    __slots__ = ("_is_busy", "_open", "_second", "_thread")

    def __init__(self) -> None:
        self._is_busy: Callable[[], bool] = bool
        self._open: Future[Open] = Future()
        self._thread = ThreadPoolExecutor(1, "private")
        self._second = ThreadPoolExecutor(1, "private-second")

    def __call__(
        self, log: Log, interval: Interval, types: Sequence[str] | None
    ) -> Future[list[FoldRow]]:
        """Return the rows of an interval, once they are opened."""
        return self._thread.submit(self._rows, log, interval)

    def open_with(self, open_message: Open, is_busy: Callable[[], bool] = bool) -> None:
        """Say how messages are opened, and what tells that messages come in. Once."""
        self._is_busy = is_busy
        self._open.set_result(open_message)

    def close(self) -> None:
        """End the thread, after the store was closed."""
        if not self._open.done():
            self._open.set_exception(StoreClosed())
        self._thread.shutdown(cancel_futures=True)
        self._second.shutdown(cancel_futures=True)

    def _rows(self, log: Log, interval: Interval) -> list[FoldRow]:
        open_message = self._open.result()
        boxed = [each for each in log.between(*interval) if BOXED_MARK in each.data]
        if len(boxed) < SHARED_FROM or self._is_busy():
            return self._open_all(boxed, open_message)
        envelopes = [each for each in boxed if ENVELOPE_MARK in each.data]
        boxes = [each for each in boxed if ENVELOPE_MARK not in each.data]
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


def private_base_views() -> list[View]:
    """Return the views of private.db that every peer has."""
    return [PrivateView(), GroupsView()]


def opened_row(stored: Stored, opened: Unsealed) -> FoldRow:
    """Return a private message as the views of private.db see it."""
    row, content = decode_row(stored), decode_value(opened.content.data)
    kind = content.get("type")
    return msgspec.structs.replace(
        row,
        content=content,
        type=kind if isinstance(kind, str) else None,
        group=opened.group,
        is_envelope=str(row.content).endswith(".box2"),
    )
