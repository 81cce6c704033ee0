"""Reading a partly unreadable log, skipping the damaged rows.

SQLite stores the log's rows in pages ordered by ``received_no``. A damaged leaf hides its own rows
and a damaged inner page all below it; every other row can still be found by its number. Each slice
is a separate statement, so that a running peer can checkpoint in between.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path

import apsw
import msgspec

from lichen.store.log.reader import LogRow

SLICE_ROWS = 500
"""Rows read at once: about 20 ms of work, so that a running peer is not starved."""
ROW_BYTES_MIN = 256
"""The smallest possible row; bounds the numbers to probe when no index is readable."""
PROBES_MAX = 2_000_000
"""Numbers probed in a row, about 10 s: a damaged log may claim any last number."""

UNREADABLE = (
    apsw.CorruptError,
    apsw.NotADBError,
    apsw.IOError,
    apsw.SQLError,
    apsw.MismatchError,
    UnicodeDecodeError,
)
"""The errors raised for unreadable parts, including corrupt text."""
_KINDS = (int, int, int, bytes, float, bytes)
COLUMNS = "received_no, feed_no, sequence, key, received_ms, data"


class Unread(msgspec.Struct, frozen=True):
    """An inclusive range of ``received_no`` whose rows cannot be read."""

    first: int
    last: int


def last_number(db: apsw.Connection, path: Path) -> int:
    """Return the last ``received_no``, or an upper bound if that is unreadable."""
    for source in ("messages", "messages INDEXED BY messages_by_feed"):
        with suppress(*UNREADABLE):
            last_no: int = db.execute(f"SELECT ifnull(max(received_no), 0) FROM {source}").get  # noqa: S608 (fixed texts)
            return last_no
    return path.stat().st_size // ROW_BYTES_MIN


def walk(
    db: apsw.Connection, last: int, rows_max: int = SLICE_ROWS
) -> Iterator[list[LogRow] | Unread]:
    """Yield all rows up to ``last`` in slices, and the unreadable ranges between them."""
    number = 1
    while number <= last:
        rows, is_broken = _slice(db, number, last, rows_max)
        if rows:
            yield rows
            number = rows[-1][0] + 1
        if is_broken or not rows:
            # A scan misses the rows after a corrupted number, but a direct lookup finds them.
            end = min(last, number + PROBES_MAX)
            readable_no = _next_readable(db, number + is_broken, end)
            if is_broken or readable_no <= end:
                yield Unread(number, readable_no - 1)
            if readable_no > end:
                return
            number = readable_no


def places(db: apsw.Connection, unread: Iterable[Unread]) -> dict[int, int]:
    """Return the first unreadable sequence of each affected feed number.

    This uses the index by feed, as far as that is readable.
    """
    first_unread: dict[int, int] = {}
    spans = [range(span.first, span.last + 1) for span in unread]
    with suppress(*UNREADABLE):
        for number, feed_no, sequence in db.execute(
            "SELECT received_no, feed_no, sequence FROM messages INDEXED BY messages_by_feed"
            " WHERE feed_no > 0 ORDER BY feed_no, sequence"
        ):
            if feed_no not in first_unread and any(number in span for span in spans):
                first_unread[feed_no] = sequence
    return first_unread


def _slice(db: apsw.Connection, first: int, last: int, rows_max: int) -> tuple[list[LogRow], bool]:
    """Return rows in order, and whether the next one cannot be read."""
    rows: list[LogRow] = []
    number = first - 1
    try:
        for row in db.execute(
            f"SELECT {COLUMNS} FROM messages"  # noqa: S608 (fixed texts)
            " WHERE received_no BETWEEN ? AND ? ORDER BY received_no LIMIT ?",
            (first, last, rows_max),
        ):
            if not _is_row(row):
                return rows, True
            if row[0] <= number:
                # Of two rows out of order, one has a corrupted number.
                if rows and row[0] > (rows[-2][0] if len(rows) > 1 else first - 1):
                    rows.pop()
                return rows, True
            number = row[0]
            rows.append(row)
    except UNREADABLE:
        return rows, True
    return rows, False


def _next_readable(db: apsw.Connection, first: int, last: int) -> int:
    """Return the first number from ``first`` on with a readable row, else ``last + 1``."""
    for number in range(first, last + 1):
        with suppress(*UNREADABLE):
            row = db.execute(
                f"SELECT {COLUMNS} FROM messages WHERE received_no = ?",  # noqa: S608 (fixed texts)
                (number,),
            ).fetchone()
            if row is not None and _is_row(row):
                return number
    return last + 1


def _is_row(row: tuple[object, ...]) -> bool:
    """Return whether the columns have the right types; a damaged page may hold anything."""
    return len(row) == len(_KINDS) and all(map(isinstance, row, _KINDS, strict=False))
