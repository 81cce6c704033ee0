"""Where the rows of a file of views come from: for views.db the messages of the log as they are."""

from collections.abc import Callable, Sequence
from concurrent.futures import Future
from typing import Protocol

import msgspec

from lichen.feed.revisions import REVISES, original_of
from lichen.store.log import Log
from lichen.store.views.intervals import Interval
from lichen.store.views.rows import FoldRow, View, decode_row


class Source(Protocol):
    """Gives the rows of an interval of the log: none for messages that it has no content of.

    It is asked in the writer thread, and answers at once, or later from another thread. What it has
    answered counts as folded. An answer that is not wanted any more is cancelled, and asked for
    again. It fails only with a ``StoreError``, whose words quote no message.
    """

    def __call__(
        self, log: Log, interval: Interval, types: Sequence[str] | None
    ) -> Future[list[FoldRow]]:
        """Return the rows, oldest first; with ``types``, rows of others may be left out."""
        ...


class ViewsFile(msgspec.Struct, frozen=True):
    """A further file of views in a data directory, folded from rows of its own.

    Its views have names that no view of another file has. ``on_written`` is told, from the writer
    thread, that readers may see other rows than before.
    """

    name: str
    views: Sequence[View]
    source: Source
    on_written: Callable[[], None] | None = None


def log_rows(log: Log, interval: Interval, types: Sequence[str] | None) -> Future[list[FoldRow]]:
    """Give messages as they are in the log, at once."""
    rows: Future[list[FoldRow]] = Future()
    # Read first: a fault in decoding would keep the connection for as long as its traceback lives.
    read = [decode_row(stored) for stored in list(log.between(*interval, types))]
    rows.set_result([_with_original(log, row) if row.type in REVISES else row for row in read])
    return rows


def _with_original(log: Log, row: FoldRow) -> FoldRow:
    """Add to a revision its original. That is earlier in the same feed, so it is in the log."""
    key = original_of(row.content) if isinstance(row.content, dict) else None
    stored = None if key is None else log.get(key)
    if stored is None or stored.feed != row.feed:
        return row
    original = decode_row(stored)
    if original.type not in REVISES[row.type]:
        return row
    return msgspec.structs.replace(row, original=original)
