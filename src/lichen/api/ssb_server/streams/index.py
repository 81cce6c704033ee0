"""Ordered indexes of the public messages, and of the private ones that ``is_visible`` admits.

An index is built when a program first needs it, so other users do not pay for it. It consists of
two late views with the same schema: public messages in views.db, decrypted ones in private.db.
"""

# ruff: noqa: S608 (only fixed texts and question marks are put into SQL)

import asyncio
import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache, partial
from typing import cast

import apsw
import msgspec
import orjson

from lichen.api.ssb_server.private import is_visible
from lichen.api.ssb_server.streams.engine import page_sizes
from lichen.feed.marks import link_mark
from lichen.store.store import Store
from lichen.store.views.private import PRIVATE_FILE
from lichen.store.views.queries import Views
from lichen.store.views.rows import LATE, FoldRow
from lichen.words import N_

Place = float | bytes
"""The sort key within a part; ties are in order of receipt. All keys of a part have one type."""
Entries = Callable[[FoldRow], Iterable[tuple[str, Place]]]
"""Returns the parts in which a message is listed, each with its sort key."""
Hit = tuple[Place, int]
"""A sort key and a ``received_no``."""
HIGHEST = b"\xff"
"""Sorts after all numbers and all UTF-8 text."""


class Span(msgspec.Struct, frozen=True):
    """A range of a part: the sort keys from ``low`` to ``high``, both included."""

    part: str
    low: Place = -math.inf
    high: Place = HIGHEST
    reverse: bool = False


class Index:
    """Named, sorted lists of messages, called parts. Only a hash of a part's name is stored."""

    def __init__(self, name: str, version: int, entries: Entries, *, opens: bool = True) -> None:
        """Increase ``version`` when ``entries`` changes. ``opens``: also index private messages."""
        self._opens = opens
        self._public = _IndexView(f"{LATE}{name}", version, entries, is_private=False)
        self._private = _IndexView(f"{LATE}{name}_private", version, entries, is_private=True)

    async def ready(self, store: Store, last: int) -> None:
        """Wait until the index holds the log up to a ``received_no``."""
        sides = self._sides(store)
        for views, view in sides:
            try:
                views.folded(view.name)
            except KeyError:
                await asyncio.wrap_future(store.add_view(view, view.file))
        if not all(views.shows(view.name, last) for views, view in sides):
            await asyncio.wrap_future(store.wait_folded(*(view.name for _, view in sides)))

    def pages(self, store: Store, span: Span, after: int, last: int) -> Iterator[list[Hit]]:
        """Yield in order the entries of messages with ``after < received_no <= last``.

        Pages are empty while the index is rebuilt. No transaction stays open between two pages.
        """
        at = (span.high, last + 1) if span.reverse else (span.low, after)
        sides = self._sides(store)
        sizes = page_sizes()
        while sides:
            size = next(sizes)
            hits = list[Hit]()
            with_entries = []
            for views, view in sides:
                read = partial(view.page, views, span, at, (after, last), size)
                while (side_hits := views.if_shown(view.name, last, read)) is None:
                    yield []
                if side_hits:
                    hits += side_hits
                    with_entries.append((views, view))
            sides = with_entries if len(hits) >= size else []
            if page := sorted(hits, reverse=span.reverse)[:size]:
                yield page
                at = page[-1]

    def _sides(self, store: Store) -> list[tuple[Views, _IndexView]]:
        private = store.extra_views.get(PRIVATE_FILE) if self._opens else None
        return [(store.views, self._public), *([(private, self._private)] if private else [])]


class _IndexView:
    title = N_("Index for other programs")

    def __init__(self, name: str, version: int, entries: Entries, *, is_private: bool) -> None:
        self.name = name
        self.version = version
        self.file = PRIVATE_FILE if is_private else None
        self._entries = entries
        self.schema = f"""
            CREATE TABLE {name}(
                part INTEGER NOT NULL, place ANY NOT NULL, received_no INTEGER NOT NULL,
                PRIMARY KEY(part, place, received_no)) STRICT, WITHOUT ROWID;
            CREATE TABLE {name}_times(received_no INTEGER PRIMARY KEY, received_ms REAL NOT NULL);
            """

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Index messages. A sort key may depend on a time of receipt, which can be corrected."""
        times = {row.received_no: row.received_ms for row in rows}
        known = db.execute(
            f"SELECT received_no, received_ms FROM {self.name}_times"
            " WHERE received_no BETWEEN ? AND ?",
            (min(times), max(times)),
        )
        if moved := [number for number, at_ms in known if times.get(number, at_ms) != at_ms]:
            self.unfold(db, moved)
        db.executemany(f"INSERT OR IGNORE INTO {self.name}_times VALUES(?,?)", times.items())
        db.executemany(
            f"INSERT OR IGNORE INTO {self.name} VALUES(?,?,?)",
            [
                (_mark(part), sort_key, row.received_no)
                for row in rows
                if self.file is None or is_visible(row)
                for part, sort_key in self._entries(row)
            ],
        )

    def unfold(self, db: apsw.Connection, numbers: Sequence[int]) -> None:
        """Remove the entries of messages, with a full scan."""
        for table in (self.name, f"{self.name}_times"):
            db.execute(
                f"DELETE FROM {table} WHERE received_no IN (SELECT value FROM json_each(?))",
                (orjson.dumps(list(numbers)).decode(),),
            )

    def page(
        self, views: Views, span: Span, at: Hit, among: tuple[int, int], size: int
    ) -> list[Hit]:
        """Return the entries of this file that follow ``at``."""
        after, last = among
        beyond, until, order = ("<", ">", "DESC") if span.reverse else (">", "<", "ASC")
        sql = (
            f"SELECT place, received_no FROM {self.name} WHERE part = ?"
            f" AND (place, received_no) {beyond} (?, ?) AND (place, received_no) {until} (?, ?)"
            " AND +received_no > ? AND +received_no <= ?"
            f" ORDER BY place {order}, received_no {order} LIMIT ?"
        )
        end = (span.low, after) if span.reverse else (span.high, last + 1)
        return cast("list[Hit]", views.read(sql, (_mark(span.part), *at, *end, after, last, size)))


@lru_cache(maxsize=1_000)
def _mark(part: str) -> int:
    return link_mark(part.encode("utf-8", "replace").decode())
