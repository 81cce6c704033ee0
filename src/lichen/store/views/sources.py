
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Protocol

import msgspec

from lichen.feed.revisions import REVISES, original_of
from lichen.store.log import Log
from lichen.store.views.intervals import Interval
from lichen.store.views.rows import FoldRow, View, decode_row


class Source(Protocol):
    """Supplies the rows for an interval of the log, omitting messages that it cannot read.

    It is called in the writer thread, and answers at once or later from another thread. An answered
    interval counts as folded. A stale request is cancelled and repeated. It fails only with a
    ``StoreError`` that quotes no message.
    """

    def __call__(
        self, log: Log, interval: Interval, types: Sequence[str] | None
    ) -> Future[list[FoldRow]]:
        """Return the rows, oldest first; with ``types``, rows of others may be left out."""
        ...


class ViewsFile(msgspec.Struct, frozen=True):
    """An extra file of views in a data directory, with its own source of rows.

    View names are unique across files. ``on_written`` is called in the writer thread after each
    commit.
    """

    name: str
    views: Sequence[View]
    source: Source
    on_written: Callable[[], None] | None = None


def log_rows(log: Log, interval: Interval, types: Sequence[str] | None) -> Future[list[FoldRow]]:
    """The source of views.db: the messages as stored, without delay."""
    rows: Future[list[FoldRow]] = Future()
    # Read first: the traceback of a decoding error would keep the connection borrowed.
    read = [decode_row(stored) for stored in list(log.between(*interval, types))]
    rows.set_result([_with_original(log, row) if row.type in REVISES else row for row in read])
    return rows


def _with_original(log: Log, row: FoldRow) -> FoldRow:
    """Attach its original to a revision. That is earlier in the same feed, so it is stored."""
    key = original_of(row.content) if isinstance(row.content, dict) else None
    stored = None if key is None else log.get(key)
    if stored is None or stored.feed != row.feed:
        return row
    original = decode_row(stored)
    if original.type not in REVISES[row.type]:
        return row
    return msgspec.structs.replace(row, original=original)
