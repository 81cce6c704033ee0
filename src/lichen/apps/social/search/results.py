"""Finds the messages that match a parsed query, and makes a page of results with excerpts.

``service.py`` calls this for one *viewer*, whose ``network`` says who is hidden. ``view.py`` builds
the two full-text indexes, one of public and one of private messages. Both identify a message by its
``received_no``, its position in the one log, so their matches can be merged.

An index gives matches in the order of arrival, but results are wanted by the time of writing. To
bound the work, matches are read in *windows*: the last ``WINDOW`` to arrive, up to a
``received_no`` that is the window's *top*. Only within a window are they ordered by time. A cursor
holds the top and the last message seen, so new messages do not shift pages.

``sort:best`` orders by FTS5's score BM25 instead, and uses only the first window. New messages
change the scores, which would repeat or skip results on later pages. So that order is cached for
the last few queries.

The index is not trusted: each match is read from the log, and dropped if it was removed, replaced
or deleted. Messages of hidden people are dropped too, as are names and descriptions that their
author has since changed.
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

_EXCERPT_MEMBERS = tuple(key for key in TEXT_MEMBERS if key not in {"contentWarning", "channel"})
"""The members of a content from which its excerpt is made."""
_GATHERING_MEMBERS = ("title", "location")
"""Fields of a gathering, which a later description does not replace."""
_CURSOR = re.compile(r"([nb])(\d{1,18})-(\d{1,12})-(\d{1,18})")
_CURSOR_KINDS = {NEWEST: "n", BEST: "b"}
FAR_S = 10**12
"""A time later than any message, in seconds. It stands for a query without ``before:``."""
_WINDOW_START = (10**11, 0)
"""The ``written_s`` and ``received_no`` of a cursor before the first result of a window.

The time is later than any message's, and still fits the twelve digits of ``_CURSOR``.
"""
_Match = tuple[int, int, float]
"""A message's ``received_no``, its time in seconds, and its score, which is better if lower."""


class Index(msgspec.Struct, frozen=True):
    """A search index: its database, its view, and the function that reads a match."""

    views: Views
    view: type[SearchView] = SearchView
    read: Callable[[Stored], Entry] = read_entry
    hidden: frozenset[FeedId] | None = None
    """The authors that are left out; None for those that the viewer's network hides."""
    withheld: Sequence[int] = ()
    """The ``received_no`` of private messages to leave out, such as those that a circle's steward
    has hidden.
    """


def private_index(
    private: PrivateMessages, blocks: frozenset[FeedId] | None = None, withheld: Sequence[int] = ()
) -> Index:
    """Return the index of private messages, whose ``read`` decrypts them.

    That ``read`` takes public messages too. ``blocks`` becomes ``Index.hidden``. Raises ApiError on
    a read-only peer.
    """

    def read(stored: Stored) -> Entry:
        entry = read_entry(stored)
        opened = private.get(stored.key) if entry.is_private else None
        # A withheld message stays encrypted, so that it gives no title to the results in its
        # thread.
        if opened is None or stored.received_no in withheld:
            return entry
        entry = read_entry(stored, opened.content)
        return replace(entry, change="deleted") if opened.is_deleted else entry

    return Index(private.views, PrivateSearchView, read, blocks, withheld)


class Cursor(msgspec.Struct, frozen=True):
    """The start of a page. Its text is the ``after`` that a client sends back."""

    kind: str
    """``n`` for the order ``newest``, or ``b`` for ``best``."""
    top: int
    """The highest ``received_no`` of the window."""
    written_s: int
    """The time of the last result seen. With ``sort:best``, it is 0 after the first page."""
    received_no: int
    """The number of the last result seen. With ``sort:best``, how many rows have been passed."""

    def __str__(self) -> str:
        return f"{self.kind}{self.top}-{self.written_s}-{self.received_no}"


class Found(msgspec.Struct, frozen=True):
    """A matching message, as a page shows it."""

    entry: Entry
    excerpt: Excerpt
    care: str
    """The message's content warning, or empty."""
    thread_title: str
    """For a reply, the title of its thread.

    Empty if the root is missing, hidden or a chat's post.
    """
    thread_type: str | None = None
    """The type of the thread's first message, whose app may know a corrected title."""


class Answer(msgspec.Struct, frozen=True):
    """A page of matches, newest or best first."""

    found: tuple[Found, ...] = ()
    after: str | None = None
    """The cursor of the next page; None after the last."""
    count: int | None = None
    """The number of matches in the first window, including any that are dropped when read.

    It is None on later pages.
    """
    is_count_whole: bool = True
    """There is no further window."""
    folded: int = 0
    """How many of the ``total`` messages in the log are indexed."""
    total: int = 0


class Matched(msgspec.Struct, frozen=True):
    """The messages of a page, with the cursor and counts as in ``Answer``."""

    entries: tuple[Entry, ...]
    after: Cursor | None
    count: int | None
    is_count_whole: bool


class _Window(msgspec.Struct, frozen=True):
    """The matches of one window."""

    rows: Sequence[tuple[int, int]]
    """The ``received_no`` and the time of each match, in the order of results."""
    next_top: int | None
    """The top of the next window; None if there are no more matches."""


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
    """Return a page of matches with excerpts. The arguments are those of ``find``."""
    index = index or Index(store.views)
    indexes = (index, also) if also else (index,)
    for searched in indexes:
        # A view defers its newest messages until it is read. This call has them indexed, so that
        # they are in the results if the progress counts them.
        searched.views.folded(searched.view.name)
    progresses = (
        progress
        for searched in indexes
        for progress in searched.views.progress()
        if progress.name == searched.view.name
    )
    furthest_behind = max(progresses, key=lambda progress: progress.total - progress.folded)
    matched = find(store, query, people, network, after=after, limit=limit, index=index, also=also)
    return Answer(
        found=tuple(_with_excerpts(store, also or index, query, network, matched.entries)),
        after=None if matched.after is None else str(matched.after),
        count=matched.count,
        is_count_whole=matched.is_count_whole,
        folded=furthest_behind.folded,
        total=furthest_behind.total,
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

    ``people`` maps the names in the query to feeds. ``also`` is the private index, if its matches
    belong among the public ones. A private query finds nothing in the public index, nor the
    reverse. A cursor for the other order restarts the search.

    If very many matches are dropped, a page may be short or empty, and still have a cursor.
    """
    index = index or Index(store.views)
    is_other_index = query.is_private != (index.view is PrivateSearchView)
    if is_other_index or query.is_empty or not can_match(query, people):
        return Matched((), None, 0, is_count_whole=True)
    search = _Search(
        store=store,
        index=index,
        query=query,
        match=match_expression(query, people),
        network=network,
        also=also,
    )
    first_page = Cursor(_CURSOR_KINDS[query.order], store.log.last_no, *_WINDOW_START)
    start = first_page if after is None or after.kind != first_page.kind else after
    window = search.best_window(start) if query.order == BEST else search.window(start.top)
    entries: list[Entry] = []
    last_cursor = start
    next_cursor: Cursor | None = None
    limit = max(1, min(limit, LIMIT_MAX))
    for cursor, entry in search.walk(window, start, at_once=limit + 1):
        if entry is None:  # ``WINDOWS_MAX`` is reached
            next_cursor = cursor
            break
        if len(entries) == limit:  # one more match shows that there is a next page
            next_cursor = last_cursor
            break
        entries.append(entry)
        last_cursor = cursor
    return Matched(
        entries=tuple(entries),
        after=next_cursor,
        count=len(window.rows) if start is first_page else None,
        is_count_whole=window.next_top is None,
    )


class _Search(msgspec.Struct, frozen=True):
    """The execution of one query."""

    store: Records
    index: Index
    query: Query
    match: str | None
    """The expression for FTS5; None if the query has no words or facets, such as only a date."""
    network: SocialNetwork
    also: Index | None

    def walk(
        self, window: _Window, start: Cursor, *, at_once: int
    ) -> Iterator[tuple[Cursor, Entry | None]]:
        """Yield each match after ``start``, with the cursor that continues after it.

        After ``WINDOWS_MAX`` windows, yield the cursor of the next window and None. ``at_once`` is
        the number of messages that are read from the log at a time.
        """
        for _ in range(WINDOWS_MAX):
            yield from self._walk_window(window, start, at_once)
            if window.next_top is None or self.query.order == BEST:
                return
            start = Cursor(start.kind, window.next_top, *_WINDOW_START)
            window = self.window(window.next_top)
        yield start, None

    def _walk_window(
        self, window: _Window, start: Cursor, at_once: int
    ) -> Iterator[tuple[Cursor, Entry | None]]:
        rows = window.rows
        if self.query.order == BEST:
            seen_count = start.received_no if start.written_s == 0 else 0
        else:
            # The rows descend by time and number, but bisect needs ascending keys.
            last_seen = (-start.written_s, -start.received_no)
            seen_count = bisect_right(rows, last_seen, key=lambda row: (-row[1], -row[0]))
        positions = range(seen_count, len(rows))
        for first in range(0, len(positions), at_once):
            chunk = positions[first : first + at_once]
            entries = self._current_entries([rows[position] for position in chunk])
            for position in chunk:
                number, at_s = rows[position]
                entry = entries.get(number)
                if entry is not None:
                    resume_at = (0, position + 1) if self.query.order == BEST else (at_s, number)
                    yield Cursor(start.kind, start.top, *resume_at), entry

    def best_window(self, start: Cursor) -> _Window:
        """Return the window for ``sort:best``. Later pages reuse the first's, if it is cached."""
        cached = _best_orders.setdefault(self.store, deque(maxlen=BEST_KEPT_MAX))
        sources = [
            (index.view, self._hidden_authors(index), index.withheld)
            for index in (self.index, self.also)
            if index
        ]
        cache_key = (sources, self.match, start.top, self._time_range())
        is_later_page = start.written_s == 0
        if is_later_page:
            # Searches run in threads, so another may change the deque meanwhile.
            for cached_key, window in tuple(cached):
                if cached_key == cache_key:
                    return window
        window = self.window(start.top)
        cached.appendleft((cache_key, window))
        return window

    def _time_range(self) -> tuple[int, int]:
        """Return the query's first and exclusive last second; the first is -1 if it is open."""
        after = self.query.after
        before = self.query.before
        return (
            -1 if after is None else int(seconds_at(after)),
            FAR_S if before is None else int(seconds_at(before)),
        )

    def window(self, top: int) -> _Window:
        """Return the newest matches up to the ``received_no`` ``top``, in result order."""
        size = BEST_WINDOW if self.query.order == BEST else WINDOW
        # The rows descend by ``received_no``. One extra row is the top of the next window.
        rows = self._matches(self.index, top, size + 1)
        if self.also and (private_rows := self._matches(self.also, top, size + 1)):
            rows = sorted([*_with_ranks(rows), *_with_ranks(private_rows)], reverse=True)
        next_top = rows[size][0] if len(rows) > size else None
        ordered = sorted(rows[:size], key=itemgetter(1, 0), reverse=True)  # by time, then number
        if self.query.order == BEST:
            ordered.sort(key=itemgetter(2))  # by score; equal scores stay newest first
        return _Window([(number, at_s) for number, at_s, _ in ordered], next_top)

    def _hidden_authors(self, index: Index) -> frozenset[FeedId]:
        return self.network.hidden if index.hidden is None else index.hidden

    def _matches(self, index: Index, top: int, limit: int) -> list[_Match]:
        """Return the last matches to arrive in one index, up to the ``received_no`` ``top``."""
        is_best = self.query.order == BEST and self.match is not None
        after, before = self._time_range()
        bottom, top = self._number_range(index, top, after, before)
        rows = index.views.read(
            _matches_sql(index.view.table, has_words=self.match is not None, is_best=is_best),
            {
                "match": self.match,
                "top": top,
                "bottom": bottom,
                "after": after,
                "before": before,
                "blocked": _author_numbers_json(self._hidden_authors(index)),
                "withheld": orjson.dumps(index.withheld).decode(),
                "most": limit,
            },
        )
        return cast("list[_Match]", rows)

    def _number_range(self, index: Index, top: int, after: int, before: int) -> tuple[int, int]:
        """Return the lowest and highest ``received_no``, up to ``top``, that a time range can have.

        The index keeps the earliest and latest time in each *span*, a stretch of the log. So a
        search for old messages need not scan the newer ones. If no span fits, the result is an
        empty range.
        """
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

    def _current_entries(self, rows: Sequence[tuple[int, int]]) -> dict[int, Entry]:
        """Return the messages of some rows that are stored, visible and current, by number."""
        indexed_seconds = dict(rows)
        reader = self.also or self.index  # the private index reads public messages too
        entries = map(reader.read, self.store.log.at_numbers(sorted(indexed_seconds)))
        current = {
            entry.received_no: entry
            for entry in entries
            # Another time means that the row is stale: its number may be another message's.
            if int(entry.shown_ms // 1000) == indexed_seconds[entry.received_no]
            and entry.change != "deleted"
            and entry.author not in self._hidden_authors(reader if entry.is_private else self.index)
        }
        for number in _outdated_abouts(self.store, current.values()):
            del current[number]
        return current


def _with_ranks(matches: Sequence[_Match]) -> list[_Match]:
    """Replace each score by its rank, since the scores of two indexes cannot be compared."""
    scores = sorted(score for _, _, score in matches)
    return [(number, at_s, bisect_left(scores, score)) for number, at_s, score in matches]


def _with_excerpts(
    store: Records, index: Index, query: Query, network: SocialNetwork, entries: Sequence[Entry]
) -> Iterator[Found]:
    """Yield the matches with their excerpts and thread titles."""
    threads = {entry.place.root for entry in entries if entry.place.root}
    roots = {
        thread: index.read(root)
        for thread, root in store.log.with_keys(threads).items()
        if root.author not in network.hidden
    }
    terms = query.terms
    for entry in entries:
        content = entry.content
        thread_root = roots.get(entry.place.root) if entry.place.root else None
        texts = texts_of(_without_coded_choices(content), _EXCERPT_MEMBERS)
        warning = content.get("contentWarning")
        yield Found(
            entry=entry,
            excerpt=excerpt_of("\n\n".join(texts), terms, is_chat=entry.is_private),
            care=warning if isinstance(warning, str) else "",
            thread_title=_thread_title(thread_root) if thread_root else "",
            thread_type=thread_root.type if thread_root else None,
        )


def _without_coded_choices(content: Mapping[str, JsonValue]) -> Mapping[str, JsonValue]:
    """Return a content without a poll's choices if a program wrote them, such as timestamps."""
    details = content.get("details")
    coded_types = "proposal", "meetingTime", "task"
    is_coded = isinstance(details, dict) and details.get("type") in coded_types
    return {**content, "details": None} if is_coded else content


def _thread_title(root: Entry) -> str:
    """Return the title of a thread; empty in a chat.

    A chat assigns its messages to threads automatically, so the first post names no topic.
    """
    return "" if root.is_private and root.type == "post" else title_of(root)


@lru_cache(maxsize=4)
def _author_numbers_json(feeds: frozenset[FeedId]) -> str:
    """Return the numbers by which the index knows some authors, as a JSON list for SQL."""
    return orjson.dumps(list(map(author_number, feeds))).decode()


def _matches_sql(table: str, *, has_words: bool, is_best: bool) -> str:
    """Return the query for ``_Match`` rows.

    Without ``has_words`` it reads only the table of times.
    """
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


def _outdated_abouts(store: Records, entries: Iterable[Entry]) -> set[int]:
    """Return the ``received_no`` of each ``about`` whose texts its author has all replaced.

    An ``about`` message gives a name or a description to a subject. The view ``abouts`` has the
    sequence of each author's latest one for each field.
    """
    abouts = {}
    for entry in entries:
        about = parse_about(entry.content)
        if not about:
            continue
        # Only texts count: a picture and a removed field have no words that could have matched.
        fields = [key for key, value in about.fields if key != "image" and value]
        if fields and not any(
            isinstance(entry.content.get(key), str) for key in _GATHERING_MEMBERS
        ):
            abouts[entry.received_no] = (about.subject, entry.author, entry.sequence, fields)
    if not abouts:
        return set()
    subjects = {subject for subject, _, _, _ in abouts.values()}
    authors = {author for _, author, _, _ in abouts.values()}
    latest_sequences = {
        (str(subject), str(author), str(field)): sequence
        for subject, author, field, sequence in store.views.read(
            "SELECT subject, author, field, sequence FROM abouts"
            " WHERE subject IN (SELECT value FROM json_each(?))"
            " AND author IN (SELECT value FROM json_each(?))",
            (as_list(subjects), as_list(authors)),
        )
        if isinstance(sequence, int)
    }
    return {
        number
        for number, (subject, author, sequence, fields) in abouts.items()
        if all(latest_sequences.get((subject, author, field), 0) > sequence for field in fields)
    }
