"""Finds the messages that match a query, for one viewer.

Matches are read in windows of the newest messages by ``received_no``. Within a window they are
ordered by display time, or by BM25 with ``sort:best``. That order uses only the first window and is
cached for the last few queries, because new messages change the ranks. A cursor holds the upper end
of the window and the last message seen, so new messages do not shift pages.

Public and private messages are numbered in one log, so a window can hold matches of both indexes.

The index is not trusted: each match is read from the log, and dropped if it was removed or
replaced. Messages by blocked feeds are dropped too, as are names and descriptions that their author
has since changed.
"""

import re
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from operator import itemgetter
from typing import cast
from weakref import WeakKeyDictionary

import msgspec
import orjson
from msgspec.structs import replace

from lichen.apps.social.api import Excerpt
from lichen.apps.social.search.excerpts import excerpt_of
from lichen.apps.social.search.query import BEST, NEWEST, Query, can_match, match_expression
from lichen.apps.social.search.view import SPAN_BITS, PrivateSearchView, SearchView, author_number
from lichen.apps.social.search.words import TEXT_MEMBERS, texts_of
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.people.abouts import parse_about
from lichen.people.records import Records
from lichen.sdk import PrivateMessages, SocialNetwork, Stored, Views, as_list
from lichen.sdk.web import Entry, read_entry, title_of
from lichen.words import seconds_at

WINDOW = 1_000
"""The messages sorted at once: a few milliseconds' work."""
BEST_WINDOW = 1_000
"""The newest matches that are ranked for ``sort:best``; each is scored separately."""
LIMIT_DEFAULT = 20
LIMIT_MAX = 200
"""The most messages on one page."""
BEST_KEPT_MAX = 8
"""The number of ``sort:best`` queries whose order is cached for their later pages."""
WINDOWS_MAX = 5
"""The most windows scanned for one page, in case most matches are hidden."""

_SHOWN = tuple(key for key in TEXT_MEMBERS if key not in {"contentWarning", "channel"})
_LASTING = ("title", "location")
"""Fields of a gathering, which a later description does not replace."""
_CURSOR = re.compile(r"([nb])(\d{1,18})-(\d{1,12})-(\d{1,18})")
_KINDS = {NEWEST: "n", BEST: "b"}
FAR_S = 10**12
"""A time later than any message."""
_BEGIN = (10**11, 0)
"""A position before the first message of a window."""
_Match = tuple[int, int, float]
"""A message's ``received_no``, its time, and its score, which is better if lower."""


class Index(msgspec.Struct, frozen=True):
    """A search index: its database, its view, and the function that reads a match."""

    views: Views
    view: type[SearchView] = SearchView
    read: Callable[[Stored], Entry] = read_entry
    hidden: frozenset[FeedId] | None = None
    """The authors that are left out, if not those that the viewer's network hides."""
    withheld: Sequence[int] = ()
    """The ``received_no`` of the messages that a steward has hidden."""


def private_index(
    private: PrivateMessages, blocks: frozenset[FeedId] | None = None, withheld: Sequence[int] = ()
) -> Index:
    """Return the index of private posts. Raises ApiError on a read-only peer."""

    def read(stored: Stored) -> Entry:
        entry = read_entry(stored)
        opened = private.get(stored.key) if entry.is_private else None
        if opened is None or stored.received_no in withheld:
            return entry
        entry = read_entry(stored, opened.content)
        return replace(entry, change="deleted") if opened.is_deleted else entry

    return Index(private.views, PrivateSearchView, read, blocks, withheld)


class Cursor(msgspec.Struct, frozen=True):
    """The start of a page: in the window up to ``top``, after ``written_s`` and ``received_no``.

    With ``sort:best``, ``received_no`` counts the messages seen and ``written_s`` is not a time.
    """

    kind: str
    top: int
    written_s: int
    received_no: int

    def __str__(self) -> str:
        return f"{self.kind}{self.top}-{self.written_s}-{self.received_no}"


class Found(msgspec.Struct, frozen=True):
    """A matching message. ``care`` is its content warning, or empty.

    ``thread_title`` is the title of a reply's thread, if the root is stored and no chat message.
    """

    entry: Entry
    excerpt: Excerpt
    care: str
    thread_title: str
    thread_type: str | None = None


class Answer(msgspec.Struct, frozen=True):
    """A page of matches, newest or best first, with the cursor of the next page.

    On the first page, ``count`` is the number of matches; there are more unless ``is_count_whole``.
    ``folded`` of the ``total`` messages in the log are indexed.
    """

    found: tuple[Found, ...] = ()
    after: str | None = None
    count: int | None = None
    is_count_whole: bool = True
    folded: int = 0
    total: int = 0


class Matched(msgspec.Struct, frozen=True):
    """The messages of a page, with the cursor and counts as in ``Answer``."""

    entries: tuple[Entry, ...]
    after: Cursor | None
    count: int | None
    is_count_whole: bool


class _Window(msgspec.Struct, frozen=True):
    """The ``received_no`` and time of each match in result order, and the next window's top."""

    rows: Sequence[tuple[int, int]]
    next_top: int | None


_best_orders: WeakKeyDictionary[Records, deque[tuple[object, _Window]]] = WeakKeyDictionary()
"""The recent ``sort:best`` queries, each with its ranked window."""


def parse_cursor(text: str) -> Cursor | None:
    """Parse a cursor; None if it is invalid."""
    parts = _CURSOR.fullmatch(text)
    if parts is None:
        return None
    return Cursor(parts[1], int(parts[2]), int(parts[3]), int(parts[4]))


def answer_query(
    store: Records,
    query: Query,
    people: Mapping[str, Sequence[FeedId]],
    *,
    after: Cursor | None = None,
    limit: int = LIMIT_DEFAULT,
    network: SocialNetwork,
    index: Index | None = None,
    also: Index | None = None,
) -> Answer:
    """Return a page of matches with excerpts; ``people`` maps the query's names to feeds."""
    index = index or Index(store.views)
    indexes = (index, also) if also else (index,)
    for each in indexes:
        each.views.folded(each.view.name)  # so that deferred messages count only once indexed
    progress = max(
        (one for each in indexes for one in each.views.progress() if one.name == each.view.name),
        key=lambda one: one.total - one.folded,
    )
    matched = find(store, query, people, network, after=after, limit=limit, index=index, also=also)
    return Answer(
        found=tuple(_shown(store, also or index, query, network, matched.entries)),
        after=None if matched.after is None else str(matched.after),
        count=matched.count,
        is_count_whole=matched.is_count_whole,
        folded=progress.folded,
        total=progress.total,
    )


def find(
    store: Records,
    query: Query,
    people: Mapping[str, Sequence[FeedId]],
    network: SocialNetwork,
    *,
    after: Cursor | None = None,
    limit: int = LIMIT_DEFAULT,
    index: Index | None = None,
    also: Index | None = None,
) -> Matched:
    """Return a page of matching messages; without ``index``, public ones.

    ``also`` is the private index, if its matches belong among the public ones.
    """
    index = index or Index(store.views)
    is_other_index = query.is_private != (index.view is PrivateSearchView)
    if is_other_index or query.is_empty or not can_match(query, people):
        return Matched((), None, 0, is_count_whole=True)
    asked = _Search(store, index, query, match_expression(query, people), network, also)
    begin = Cursor(_KINDS[query.order], store.log.last_no, *_BEGIN)
    start = begin if after is None or after.kind != begin.kind else after
    first = asked.best(start) if query.order == BEST else asked.window(start.top)
    entries: list[Entry] = []
    last = start
    next_cursor: Cursor | None = None
    limit = max(1, min(limit, LIMIT_MAX))
    for cursor, entry in asked.walk(first, start, at_once=limit + 1):
        if entry is None or len(entries) == limit:
            # Either the scan limit was reached, or there is one more match.
            next_cursor = cursor if entry is None else last
            break
        entries.append(entry)
        last = cursor
    return Matched(
        tuple(entries),
        next_cursor,
        len(first.rows) if start is begin else None,
        is_count_whole=first.next_top is None,
    )


class _Search(msgspec.Struct, frozen=True):
    """The execution of one query."""

    store: Records
    index: Index
    query: Query
    match: str | None
    network: SocialNetwork
    also: Index | None

    def walk(
        self, window: _Window, start: Cursor, *, at_once: int
    ) -> Iterator[tuple[Cursor, Entry | None]]:
        """Yield each match after ``start`` with its cursor; at the scan limit, a cursor and None.

        ``at_once`` is the number of messages read per batch.
        """
        for _ in range(WINDOWS_MAX):
            yield from self._walk_window(window, start, at_once)
            if window.next_top is None or self.query.order == BEST:
                return
            start = Cursor(start.kind, window.next_top, *_BEGIN)
            window = self.window(window.next_top)
        yield start, None

    def _walk_window(
        self, window: _Window, start: Cursor, at_once: int
    ) -> Iterator[tuple[Cursor, Entry | None]]:
        rows = window.rows
        if self.query.order == BEST:
            places = range(start.received_no if start.written_s == 0 else 0, len(rows))
        else:
            key = (start.written_s, start.received_no)
            seen = bisect_right(rows, (-key[0], -key[1]), key=lambda row: (-row[1], -row[0]))
            places = range(seen, len(rows))
        for first in range(0, len(places), at_once):
            chunk = places[first : first + at_once]
            entries = self._entries([rows[place] for place in chunk])
            for place in chunk:
                number, at_s = rows[place]
                entry = entries.get(number)
                if entry is not None:
                    key = (0, place + 1) if self.query.order == BEST else (at_s, number)
                    yield Cursor(start.kind, start.top, *key), entry

    def best(self, start: Cursor) -> _Window:
        """Return the ranked window; later pages reuse the order of the first."""
        cached = _best_orders.setdefault(self.store, deque(maxlen=BEST_KEPT_MAX))
        sources = [
            (each.view, self._hidden(each), each.withheld)
            for each in (self.index, self.also)
            if each
        ]
        asked = (sources, self.match, start.top, self._times())
        if start.written_s == 0:
            for known, window in tuple(cached):
                if known == asked:
                    return window
        window = self.window(start.top)
        cached.appendleft((asked, window))
        return window

    def _times(self) -> tuple[int, int]:
        """Return the query's time range in seconds, with an exclusive end."""
        after = self.query.after
        before = self.query.before
        return (
            -1 if after is None else int(seconds_at(after)),
            FAR_S if before is None else int(seconds_at(before)),
        )

    def window(self, top: int) -> _Window:
        """Return the newest matches up to the ``received_no`` ``top``, in result order."""
        most = BEST_WINDOW if self.query.order == BEST else WINDOW
        rows = self._matches(self.index, top, most + 1)
        if self.also and (others := self._matches(self.also, top, most + 1)):
            rows = sorted([*_ranked(rows), *_ranked(others)], reverse=True)
        next_top = rows[most][0] if len(rows) > most else None
        ordered = sorted(rows[:most], key=itemgetter(1, 0), reverse=True)
        if self.query.order == BEST:
            ordered.sort(key=itemgetter(2))
        return _Window([(number, at_s) for number, at_s, _ in ordered], next_top)

    def _hidden(self, index: Index) -> frozenset[FeedId]:
        return self.network.hidden if index.hidden is None else index.hidden

    def _matches(self, index: Index, top: int, most: int) -> list[_Match]:
        """Return the newest matches in one index."""
        is_best = self.query.order == BEST and self.match is not None
        after, before = self._times()
        bottom, top = self._number_range(index, top, after, before)
        found = index.views.read(
            _sql(index.view.table, has_words=self.match is not None, is_best=is_best),
            {
                "match": self.match,
                "top": top,
                "bottom": bottom,
                "after": after,
                "before": before,
                "blocked": _numbers_listed(self._hidden(index)),
                "withheld": orjson.dumps(index.withheld).decode(),
                "most": most,
            },
        )
        return cast("list[_Match]", found)

    def _number_range(self, index: Index, top: int, after: int, before: int) -> tuple[int, int]:
        """Return the range of ``received_no`` up to ``top`` that covers a time range."""
        if after < 0 and before == FAR_S:
            return 0, top
        table = index.view.table
        ((first, last),) = index.views.read(
            f"SELECT min(span), max(span) FROM {table}_spans"  # noqa: S608 (constant SQL)
            " WHERE span <= ? AND first_s < ? AND last_s >= ?",
            (top >> SPAN_BITS, before, after),
        )
        if not isinstance(first, int) or not isinstance(last, int):
            return 0, -1
        return first << SPAN_BITS, min(top, ((last + 1) << SPAN_BITS) - 1)

    def _entries(self, rows: Sequence[tuple[int, int]]) -> dict[int, Entry]:
        """Return the messages that are still stored, visible and current."""
        seconds = dict(rows)
        private = self.also or self.index  # it reads public messages too
        entries = map(private.read, self.store.log.at_numbers(sorted(seconds)))
        shown = {
            entry.received_no: entry
            for entry in entries
            if int(entry.shown_ms // 1000) == seconds[entry.received_no]
            and entry.change != "deleted"
            and entry.author not in self._hidden(private if entry.is_private else self.index)
        }
        for number in _outdated(self.store, shown.values()):
            del shown[number]
        return shown


def _ranked(matches: Sequence[_Match]) -> list[_Match]:
    """Replace each score by its rank, since the scores of two indexes cannot be compared."""
    scores = sorted(score for _, _, score in matches)
    return [(number, at_s, bisect_left(scores, score)) for number, at_s, score in matches]


def _shown(
    store: Records, index: Index, query: Query, network: SocialNetwork, entries: Sequence[Entry]
) -> Iterator[Found]:
    """Yield the matches with their excerpts and thread titles."""
    threads = {entry.place.root for entry in entries if entry.place.root}
    roots = {
        thread: index.read(root)
        for thread, root in store.log.with_keys(threads).items()
        if root.author not in network.hidden
    }
    words = query.terms
    for entry in entries:
        content = entry.content
        first = roots.get(entry.place.root) if entry.place.root else None
        texts = texts_of(_as_written(content), _SHOWN)
        care = content.get("contentWarning")
        yield Found(
            entry=entry,
            excerpt=excerpt_of("\n\n".join(texts), words, is_chat=entry.is_private),
            care=care if isinstance(care, str) else "",
            thread_title=_thread_title(first) if first else "",
            thread_type=first.type if first else None,
        )


def _as_written(content: Mapping[str, JsonValue]) -> Mapping[str, JsonValue]:
    """Return a content without the choices of a poll that a program wrote, such as timestamps."""
    details = content.get("details")
    coded = "proposal", "meetingTime", "task"
    is_coded = isinstance(details, dict) and details.get("type") in coded
    return {**content, "details": None} if is_coded else content


def _thread_title(root: Entry) -> str:
    """Return the title of a thread. A chat chooses threads itself, so its posts name no topic."""
    return "" if root.is_private and root.type == "post" else title_of(root)


@lru_cache(maxsize=4)
def _numbers_listed(feeds: frozenset[FeedId]) -> str:
    """Return the index's numbers for some feeds, as a list for SQL."""
    return orjson.dumps(list(map(author_number, feeds))).decode()


def _sql(table: str, *, has_words: bool, is_best: bool) -> str:
    rank = f"bm25({table})" if is_best else "0"
    source = (
        f"{table} search CROSS JOIN {table}_times t ON t.received_no = search.rowid"
        f" WHERE {table} MATCH :match AND search.rowid BETWEEN :bottom AND :top"
        if has_words
        else f"{table}_times t WHERE t.received_no BETWEEN :bottom AND :top"
    )
    return (
        # Only constant strings are interpolated.
        f"SELECT t.received_no, t.written_s, {rank} FROM {source}"  # noqa: S608
        " AND t.written_s >= :after AND t.written_s < :before"
        " AND t.author NOT IN (SELECT value FROM json_each(:blocked))"
        " AND t.received_no NOT IN (SELECT value FROM json_each(:withheld))"
        f" ORDER BY {'search.rowid' if has_words else 't.received_no'} DESC LIMIT :most"
    )


def _outdated(store: Records, entries: Iterable[Entry]) -> set[int]:
    """Return the ``about`` messages whose fields their author has all replaced since."""
    abouts = {}
    for entry in entries:
        about = parse_about(entry.content)
        fields = [key for key, value in about.fields if key != "image" and value] if about else []
        if (
            about
            and fields
            and not any(isinstance(entry.content.get(key), str) for key in _LASTING)
        ):
            abouts[entry.received_no] = (about.subject, entry.author, entry.sequence, fields)
    if not abouts:
        return set()
    later = {
        (str(subject), str(author), str(field)): sequence
        for subject, author, field, sequence in store.views.read(
            "SELECT subject, author, field, sequence FROM abouts"
            " WHERE subject IN (SELECT value FROM json_each(?))"
            " AND author IN (SELECT value FROM json_each(?))",
            (as_list({a[0] for a in abouts.values()}), as_list({a[1] for a in abouts.values()})),
        )
        if isinstance(sequence, int)
    }
    return {
        number
        for number, (subject, author, sequence, fields) in abouts.items()
        if all(later.get((subject, author, field), 0) > sequence for field in fields)
    }
