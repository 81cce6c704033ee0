"""Queries on the views: by author, type and link, contacts, and SQL.

Results are paged in order of receipt. A page continues after (or, newest first, before) the
``received_no`` of the last message seen, so new arrivals shift nothing.
"""

# ruff: noqa: S608 (only fixed texts and question marks are put into SQL)
from collections.abc import Callable, Collection, Mapping, Sequence
from itertools import islice
from typing import cast

import apsw
import msgspec
import orjson

from lichen.feed.content import Contact
from lichen.feed.intervals import Interval, first_gap
from lichen.feed.marks import link_mark
from lichen.feed.message import FeedId
from lichen.store.errors import ForeignTable, StoreReadFailed
from lichen.store.log import Log, Stored
from lichen.store.views.base import BLOCK, PATHS, kept_path, numbers_in
from lichen.store.views.cursors import ViewProgress
from lichen.store.views.engine import FoldEngine, SetAside
from lichen.store.views.tables import table_owners

SqlValue = None | int | float | str | bytes
"""A value in an SQLite column."""
EVERYTHING = 2**62
"""Above every ``received_no``."""
PASSING_MAX = 200
"""A backlog that is folded in a moment, and does not count beside one of the search index."""
AUTHOR_NUMBERS_FIRST = 200
AUTHOR_NUMBERS_MAX = 3_200
"""Messages of an author read at once when filtering by type; the batch doubles up to this."""


class LogPage(msgspec.Struct, frozen=True):
    """A page of up to ``limit`` messages with ``after < received_no < before``."""

    limit: int = 100
    after: int = 0
    before: int = EVERYTHING
    newest_first: bool = True


class Link(msgspec.Struct, frozen=True):
    """A message that links to something, and by which path of keys, e.g. ``vote.link``."""

    source: Stored
    rel: str


class Behind(msgspec.Struct, frozen=True):
    """The backlog of the view that lags most: ``messages`` of ``total``.

    ``is_search``: only the search index, which is built last, has a backlog.
    """

    messages: int
    total: int
    rate: float
    left_s: float | None
    is_search: bool = False


class Views:
    """Read access to the views: SQL with ``read``, or messages by type, author and link.

    Views may lag behind the log, for example during a first sync; ``behind`` says by how much.
    Every method may be called from any thread.
    """

    __slots__ = ("_engine", "_log", "_on_damage", "_on_read", "_others", "_readers")

    def __init__(
        self,
        log: Log,
        engine: FoldEngine,
        on_damage: Callable[[str], None],
        others: Collection[FoldEngine] = (),
        on_read: Callable[[Collection[str]], None] = lambda _names: None,
    ) -> None:
        """``others`` are the engines of extra files, whose progress is reported too.

        ``on_read`` gets the views that are about to be read, to fold what they have deferred.
        """
        self._on_read = on_read
        self._readers = engine.readers
        self._log = log
        self._engine = engine
        self._others = others
        self._on_damage = on_damage

    def read(
        self, sql: str, bindings: Sequence[SqlValue] | Mapping[str, SqlValue] = ()
    ) -> list[tuple[SqlValue, ...]]:
        """Run a read-only SQL query on the views' tables, and return all rows.

        Raises ``StoreReadFailed``. If the file turns out to be damaged, the views are then rebuilt.
        """
        if names := self._engine.deferrable_in(sql):
            self._on_read(names)
        try:
            with self._readers.lend() as db:
                # apsw's types allow any buffer, but it returns blobs as bytes.
                return cast("list[tuple[SqlValue, ...]]", db.execute(sql, bindings).fetchall())
        except UnicodeEncodeError:
            return []  # a binding has a lone surrogate, which no table holds
        except StoreReadFailed as error:
            if isinstance(error.__cause__, apsw.CorruptError | apsw.NotADBError):
                self._engine.damage = error.reason
                self._on_damage(error.reason)
            raise

    def progress(self) -> list[ViewProgress]:
        """Return the folding progress of each view."""
        return [
            progress for engine in (self._engine, *self._others) for progress in engine.progress()
        ]

    def set_aside(self) -> list[SetAside]:
        """Return the views of all files whose fold failed on some messages."""
        return [
            lacking for engine in (self._engine, *self._others) for lacking in engine.set_aside()
        ]

    def behind(self, *names: str) -> Behind | None:
        """Return the backlog of the named views, or all in this file; None if up to date.

        Without names, the search index is left out while it waits for the other views.
        """
        wanted = names or self._engine.names
        lagging = [view for view in self.progress() if view.name in wanted and view.behind]
        if not lagging:
            return None
        passing = PASSING_MAX if any(view.behind > PASSING_MAX for view in lagging) else 0
        last = self._engine.last_names
        others = [view for view in lagging if view.name not in last and view.behind > passing]
        if others and not names:
            lagging = others
        most = max(lagging, key=lambda view: view.behind)
        return Behind(most.behind, most.total, most.rate, most.left_s, is_search=not others)

    def changes(self, name: str) -> int:
        """Return a number that grows whenever a view's rows may have changed.

        To cache a result, take this number before reading; the result is valid while it is
        unchanged.
        """
        if name in self._engine.deferrable:
            self._on_read((name,))
        return self._engine.changes(name)

    def rewinds(self, name: str) -> int:
        """Return a number that grows whenever a view is to fold older messages again.

        That happens when a new key decrypts them. For a view that takes messages of every
        visibility, it also grows when a visibility changes. Take this number before ``folded``.
        """
        return self._engine.rewinds(name)

    def folded(self, name: str) -> tuple[Interval, ...]:
        """Return the intervals of ``received_no`` that a view covers."""
        if name in self._engine.deferrable:
            self._on_read((name,))
        return self._engine.folded(name)

    def shows(self, name: str, last_no: int) -> bool:
        """Return whether a view covers the whole log up to ``last_no``."""
        return not self._engine.damage and first_gap(self.folded(name), last_no) is None

    def indexed_to(self, name: str, feed: FeedId) -> int:
        """Return the sequence up to which a view has all messages of a feed.

        The feed is completely indexed if this equals ``log.received(feed)``.
        """
        last = self._log.received(feed)
        folded = self.folded(name)
        start = 1
        while gap := first_gap(folded, self._log.last_no, start):
            page = LogPage(1, gap[0] - 1, gap[1] + 1, newest_first=False)
            for missing in self._log.at_numbers(self._numbers_of(feed, page, 1)):
                return missing.sequence - 1
            start = gap[1] + 1
        return last

    def if_shown[Found](self, name: str, last_no: int, read: Callable[[], Found]) -> Found | None:
        """Return ``read()`` if the view covered the log up to ``last_no`` throughout.

        Returns None if rows may be missing, as during a rebuild.
        """
        changes = self.changes(name)
        result = read() if self.shows(name, last_no) else None
        return result if self.shows(name, last_no) and changes == self.changes(name) else None

    def contacts(self) -> list[Contact]:
        """Return the latest follow or block state of each pair of feeds, as folded so far."""
        return [
            Contact(source, FeedId(str(target)), _int(value), _int(sequence))
            for mark, target, value, sequence in self.read(
                "SELECT source, target, value, sequence FROM contacts"
            )
            if (source := self._log.feed_of(_int(mark))) is not None
        ]

    def contacts_with_prefix(self, prefix: str, limit: int) -> list[FeedId]:
        """Return up to ``limit`` targets of contact messages whose ids start with ``prefix``."""
        rows = self.read(
            "SELECT DISTINCT target FROM contacts INDEXED BY contacts_by_target"
            " WHERE target >= ? AND target < ? ORDER BY target LIMIT ?",
            (prefix, f"{prefix}\x7f", limit),
        )
        return [FeedId(str(target)) for (target,) in rows]

    def by_type(self, kind: str, page: LogPage) -> list[Stored]:
        """Return a page of the public messages with the content type ``kind``."""
        blocks = self.read(
            "SELECT block, bits FROM message_types WHERE type = ? AND block BETWEEN ? AND ?"
            f" ORDER BY block {_direction(page)} LIMIT ?",
            # Each block has a message, but that of the first may lie outside the page.
            (kind, page.after // BLOCK, page.before // BLOCK, page.limit + 1),
        )
        numbers = (
            number
            for block, bits in blocks
            for number in numbers_in(_int(block), _int(bits))[:: -1 if page.newest_first else 1]
            if page.after < number < page.before
        )
        return self._log.at_numbers([*islice(numbers, page.limit)])

    def by_author(self, feed: FeedId, page: LogPage, *, kind: str | None = None) -> list[Stored]:
        """Return a page of one author's messages, only of the type ``kind`` if given."""
        if kind is None:
            return self._log.at_numbers(self._numbers_of(feed, page, page.limit))
        matching: list[int] = []
        count = AUTHOR_NUMBERS_FIRST
        while len(matching) < page.limit:
            numbers = self._numbers_of(feed, page, count)
            of_kind = self._of_type(numbers, kind)
            matching += [number for number in numbers if number in of_kind]
            if len(numbers) < count:
                break
            if page.newest_first:
                page = msgspec.structs.replace(page, before=numbers[-1])
            else:
                page = msgspec.structs.replace(page, after=numbers[-1])
            count = min(2 * count, AUTHOR_NUMBERS_MAX)
        return self._log.at_numbers(matching[: page.limit])

    def by_link(self, target: str, page: LogPage, *, rel: str | None = None) -> list[Stored]:
        """Return a page of the messages that link to an id, each once.

        ``rel`` restricts the link to one key path in the content, such as ``root`` or
        ``vote.link``.
        """
        stored_rel = None if rel is None else kept_path(rel)
        messages = self._stored(
            "SELECT DISTINCT received_no FROM links WHERE target = ?1"
            " AND (?2 IS NULL OR rel = ?2) AND received_no > ?3 AND received_no < ?4"
            f" ORDER BY received_no {_direction(page)} LIMIT ?5",
            (link_mark(target), stored_rel, page.after, page.before, page.limit),
        )
        return [stored for stored in messages if _names(stored, target)]

    def links_to(self, target: str, page: LogPage) -> list[Link]:
        """Return a page of the links to an id, one for each message and key path.

        All links of one message are on the same page, which may therefore exceed its limit.
        """
        mark = link_mark(target)
        rows = self.read(
            "SELECT received_no, rel FROM links WHERE target = ?"
            " AND received_no > ? AND received_no < ?"
            f" ORDER BY received_no {_direction(page)}, rel LIMIT ?",
            (mark, page.after, page.before, page.limit),
        )
        if len(rows) == page.limit:
            last = rows[-1][0]
            rows = [row for row in rows if row[0] != last] + self.read(
                "SELECT received_no, rel FROM links WHERE target = ? AND received_no = ?"
                " ORDER BY rel",
                (mark, last),
            )
        links = [
            (_int(number), PATHS[rel] if isinstance(rel, int) else str(rel)) for number, rel in rows
        ]
        links.sort(key=lambda link: (-link[0] if page.newest_first else link[0], link[1]))
        numbers = dict.fromkeys(number for number, _ in links)
        sources = {stored.received_no: stored for stored in self._log.at_numbers([*numbers])}
        return [
            Link(source, rel)
            for number, rel in links
            # It may have been deleted from the log since.
            if (source := sources.get(number)) is not None and _names(source, target)
        ]

    def _numbers_of(self, feed: FeedId, page: LogPage, limit: int) -> list[int]:
        return self._log.numbers_of(
            feed, after=page.after, before=page.before, limit=limit, newest_first=page.newest_first
        )

    def _of_type(self, numbers: list[int], kind: str) -> set[int]:
        return {
            _int(number)
            for (number,) in self.read(
                "SELECT n.value FROM json_each(?1) n CROSS JOIN message_types t"
                " ON t.type = ?2 AND block = n.value / ?3 WHERE bits >> (n.value % ?3) & 1",
                (orjson.dumps(numbers).decode(), kind, BLOCK),
            )
        }

    def _stored(self, sql: str, bindings: Sequence[SqlValue]) -> list[Stored]:
        return self._log.at_numbers([_int(row[0]) for row in self.read(sql, bindings)])


def _direction(page: LogPage) -> str:
    return "DESC" if page.newest_first else "ASC"


def _names(stored: Stored, target: str) -> bool:
    """Return whether an id is in a message, and not another one with the same mark."""
    return target.encode() in stored.data


def _int(value: SqlValue) -> int:
    assert isinstance(value, int), "the column holds integers"
    return value


class LimitedViews(Views):
    """The views as an app gets them: only the tables of the ``allowed`` views are readable.

    An app that read another app's tables would break when those change, so it is refused at once.
    """

    __slots__ = ("_allowed", "_looked_at")

    def __init__(self, views: Views, allowed: Collection[str], log: Log | None = None) -> None:
        """``log`` replaces the log from which the found messages are read."""
        for name in Views.__slots__:
            setattr(self, name, getattr(views, name))
        self._log = log or self._log
        self._allowed = frozenset(allowed)
        self._looked_at: set[str] = set()

    def read(
        self, sql: str, bindings: Sequence[SqlValue] | Mapping[str, SqlValue] = ()
    ) -> list[tuple[SqlValue, ...]]:
        """Run a read-only SQL query. Raises ``ForeignTable`` for another app's tables."""
        if sql not in self._looked_at:
            try:
                self._refuse_foreign(sql, bindings)
            except UnicodeEncodeError:
                return []  # a binding has a lone surrogate, which no table holds
            self._looked_at.add(sql)
        return super().read(sql, bindings)

    def _refuse_foreign(
        self, sql: str, bindings: Sequence[SqlValue] | Mapping[str, SqlValue]
    ) -> None:
        """Check the tables of a query. Query texts are fixed, so each is checked once."""
        tables: set[str | None] = set()

        def note(action: int, table: str | None, *_rest: str | None) -> int:
            if action == apsw.SQLITE_READ:
                tables.add(table)
            return apsw.SQLITE_OK

        with self._readers.lend() as db:
            db.authorizer = note
            try:
                db.execute(sql, bindings, can_cache=False, explain=1).fetchall()
            except apsw.SQLError as error:
                if "no such table" in str(error):  # it may be gone for a rebuild
                    raise
                raise ValueError(f"wrong query: {error}") from error  # not trouble with the disk
            finally:
                db.authorizer = None
            for name, view in table_owners(db).items():
                if name in tables and view not in self._allowed:
                    raise ForeignTable(name)
