"""Drafts and read marks, stored in local.db.

Both are also held in memory, so they are bounded: the entries that were touched longest ago are
dropped. Reading is allowed from any thread and never blocks.
"""

from collections.abc import Callable
from concurrent.futures import Future
from itertools import islice
from typing import Protocol

import apsw
import msgspec

from lichen.feed.message import MsgId
from lichen.store.errors import DraftRefused
from lichen.store.schema import immediate

READ_MARKS_MAX = 20_000
"""Threads whose read mark is kept, some 4 MB in memory; beyond, those read longest ago go."""
READ_MARKS_KEPT = READ_MARKS_MAX * 9 // 10
"""How many marks stay when there are too many, so that pruning is rare."""
DRAFTS_MAX = 200
"""Drafts that are stored: more than anybody has in progress."""
DRAFT_BYTES_MAX = 65_536
"""Bytes of a draft: eight messages' worth, so that a text too long can be kept and shortened."""
DRAFT_AHEAD_MS_MIN = 60_000
"""How much later than now a draft must have been saved to be dated back."""
DRAFT_PLACE_CHARACTERS_MAX = 200
"""The longest key of a draft, which has room for an id and a word."""

Submit = Callable[[Callable[[], None]], "Future[None]"]
"""Runs a function in the writer thread, after all earlier writes."""


class Write(Protocol):
    """Executes one statement in the writer thread."""

    def __call__(self, sql: str, *bindings: str | float) -> Future[None]:
        """Return the future of the statement."""


class Draft(msgspec.Struct, frozen=True):
    """An unpublished text, and when it was last saved."""

    text: str
    saved_ms: float


class ReadMarks:
    """How far each thread has been read."""

    __slots__ = ("_db", "_read_marks", "_submit", "_write")

    def __init__(self, db: apsw.Connection, write: Write, submit: Submit) -> None:
        self._db = db
        self._write = write
        self._submit = submit
        self._read_marks: dict[MsgId, int] = dict(
            db.execute("SELECT thread, received_no FROM read_marks ORDER BY received_no")
        )

    def read_to(self, thread: MsgId) -> int:
        """Return the ``received_no`` up to which a thread was read, 0 if it never was."""
        return self._read_marks.get(thread, 0)

    def mark_read(self, thread: MsgId, received_no: int) -> Future[None]:
        """Note that a thread was read up to a message. A mark only ever moves forward."""
        if received_no <= self.read_to(thread):
            return _done()
        # Reinsert it, so that the most recently read thread is last.
        self._read_marks.pop(thread, None)
        self._read_marks[thread] = received_no
        if len(self._read_marks) > READ_MARKS_MAX:
            self._forget_marks()
        return self._write(
            "INSERT INTO read_marks VALUES(?,?) ON CONFLICT DO UPDATE"
            " SET received_no = max(received_no, excluded.received_no)",
            thread,
            received_no,
        )

    def clear(self) -> None:
        """Forget how far threads were read. Called before the writer thread starts."""
        self._read_marks.clear()
        self._db.execute("DELETE FROM read_marks")

    def _forget_marks(self) -> None:
        """Drop the marks of threads that were read longest ago."""
        read_first = list(islice(self._read_marks, len(self._read_marks) - READ_MARKS_KEPT))
        for thread in read_first:
            del self._read_marks[thread]

        def forget() -> None:
            with immediate(self._db):
                self._db.executemany(
                    "DELETE FROM read_marks WHERE thread = ?", [(thread,) for thread in read_first]
                )

        self._submit(forget)


class Drafts:
    """Texts that the owner has not published yet, each under a key such as ``APP THREAD``."""

    __slots__ = ("_drafts", "_write")

    def __init__(self, db: apsw.Connection, write: Write) -> None:
        self._write = write
        self._drafts = {
            key: Draft(text, saved_ms)
            for key, text, saved_ms in db.execute("SELECT place, text, saved_ms FROM drafts")
        }

    def get(self, place: str) -> Draft | None:
        """Return the draft for a key, or None."""
        return self._drafts.get(place)

    def all(self) -> dict[str, Draft]:
        """Return all drafts by key, the most recent first."""
        return dict(sorted(self._drafts.items(), key=lambda item: -item[1].saved_ms))

    def save(self, place: str, text: str, now_ms: float) -> Future[None]:
        """Save a draft; an empty text drops it. Raises ``DraftRefused``.

        If there are too many drafts, the oldest is dropped.
        """
        # A form can bring half a surrogate pair, which no file can hold.
        text = text.encode("utf-16", "surrogatepass").decode("utf-16", "replace")
        if len(text.encode()) > DRAFT_BYTES_MAX or len(place) > DRAFT_PLACE_CHARACTERS_MAX:
            raise DraftRefused(DRAFT_BYTES_MAX)
        if not text:
            return self.drop(place)
        self._date_back(now_ms)
        self._drafts.pop(place, None)  # of two saved at the same time the first is older
        self._drafts[place] = Draft(text, now_ms)
        while len(self._drafts) > DRAFTS_MAX:
            oldest = min(self._drafts, key=lambda other: self._drafts[other].saved_ms)
            self.drop(oldest)
        return self._write("REPLACE INTO drafts VALUES(?,?,?)", place, text, now_ms)

    def drop(self, place: str) -> Future[None]:
        """Delete a draft."""
        if self._drafts.pop(place, None) is None:
            return _done()
        return self._write("DELETE FROM drafts WHERE place = ?", place)

    def _date_back(self, now_ms: float) -> None:
        """Set the time of drafts from the future to now, or they would never be dropped."""
        ahead = [
            key
            for key, draft in self._drafts.items()
            if draft.saved_ms > now_ms + DRAFT_AHEAD_MS_MIN
        ]
        for key in ahead:
            self._drafts[key] = Draft(self._drafts[key].text, now_ms)
            self._write("UPDATE drafts SET saved_ms = ?2 WHERE place = ?1", key, now_ms)


def _done() -> Future[None]:
    """Return a finished future, for a change that needs no write."""
    done: Future[None] = Future()
    done.set_result(None)
    return done
