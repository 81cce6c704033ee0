"""Finds the threads of a timeline, each ordered by the newest message that bumps it.

A page continues before a ``received_no``, so new messages do not shift it. The search widens step
by step, first over all posts and then over those of the relevant feeds only, so it stays cheap when
those feeds are quiet.
"""

import heapq
from collections.abc import Collection, Iterator, Sequence
from itertools import chain, islice, repeat

import msgspec

from lichen.apps.social.queries.cards import Found
from lichen.feed.message import FeedId
from lichen.people.network import as_hex, as_numbers
from lichen.people.records import Records
from lichen.sdk import SqlValue, as_list, feed_mark

ROWS_FIRST = 60
"""The newest posts examined first; they usually contain a page of threads."""
ROWS_PER_FEED = 4
"""All posts are scanned until this many per relevant feed have been examined."""
GROWTH = 4
"""The factor by which each step widens the search."""
CHUNK_ROWS = 60
"""The rows read at once from channels or from one feed's threads."""
CHUNK_ROWS_FIRST = 16
"""The same for the first read, which is usually the only one."""
CHECKED_AT_ONCE = 16
"""The number of threads checked at once for being on an earlier page."""

_IN_CHANNELS = """
SELECT thread, received_no FROM social_channels
WHERE channel IN (SELECT value FROM json_each(?)) AND feed NOT IN (SELECT value FROM json_each(?))
    AND received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?
"""
_STARTS = """
SELECT thread, received_no FROM social_starts
WHERE type IN (SELECT value FROM json_each(?)) AND feed IN (SELECT value FROM json_each(?))
    AND received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?
"""
_STARTED = """
SELECT thread, received_no FROM social_threads INDEXED BY social_threads_by_feed
WHERE feed = ? AND is_post = 1 AND role < 2 AND role = 0
    AND received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?
"""
_BUMPED_LATER = """
SELECT unhex(t.value) FROM json_each(?1) t
WHERE EXISTS (SELECT 1 FROM social_threads WHERE thread = unhex(t.value) AND received_no >= ?2
    AND is_post = 1 AND role < 2 AND +feed IN (SELECT value FROM json_each(?3)))
OR EXISTS (SELECT 1 FROM social_starts WHERE thread = unhex(t.value) AND received_no >= ?2
    AND +feed IN (SELECT value FROM json_each(?3)) AND +type IN (SELECT value FROM json_each(?4)))
OR EXISTS (SELECT 1 FROM social_channels INDEXED BY social_channels_by_thread
    WHERE channel IN (SELECT value FROM json_each(?5)) AND thread = unhex(t.value)
    AND received_no >= ?2 AND feed NOT IN (SELECT value FROM json_each(?6)))
"""


class BumpSources(msgspec.Struct, frozen=True):
    """What bumps a thread: a message by one of ``feeds``, or a post in one of ``channels``.

    ``besides`` is an SQL list of the marks of feeds whose channel posts are ignored.
    """

    feeds: frozenset[int]
    channels: tuple[str, ...]
    besides: str


def bumped_threads(
    store: Records, sources: BumpSources, before: int | None, after: int = 0
) -> Iterator[Found]:
    """Yield the threads that were last bumped between two ``received_no`` values."""
    channels = (as_list(sources.channels), sources.besides)
    runs = [_chunks(store, _IN_CHANNELS, channels, before, after)] if sources.channels else []
    if sources.feeds:
        runs.append(chain.from_iterable(_parts(store, sources.feeds, before, after)))
        runs.append(_starts(store, sources.feeds, before, after))
    found = _merged(*runs)
    if before is None:
        yield from found
        return
    feeds = as_numbers(sources.feeds)
    types = as_list(store.home_types())
    while some := dict(islice(found, CHECKED_AT_ONCE)):
        later = store.views.read(_BUMPED_LATER, (as_hex(some), before, feeds, types, *channels))
        yield from (each for each in some.items() if each[:1] not in later)


def started_threads(store: Records, feed: FeedId, before: int | None) -> Iterator[Found]:
    """Yield the threads that a feed started."""
    mark = feed_mark(feed)
    starts = _chunks(store, _STARTS, (as_list(store.home_types()), as_numbers([mark])), before)
    return _merged(_chunks(store, _STARTED, (mark,), before), starts)


def _merged(*runs: Iterator[Found]) -> Iterator[Found]:
    """Merge several sorted runs, yielding each thread once."""
    seen: set[bytes] = set()
    for thread, number in heapq.merge(*runs, key=lambda each: -each[1]):
        if thread not in seen:
            seen.add(thread)
            yield thread, number


def _chunks(
    store: Records, sql: str, asked: Sequence[SqlValue], before: int | None, after: int = 0
) -> Iterator[Found]:
    """Yield all rows of a query whose last parameters are two bounds and a limit."""
    end = store.log.last_no + 1 if before is None else before
    for limit in chain([CHUNK_ROWS_FIRST], repeat(CHUNK_ROWS)):
        rows = store.views.read(sql, (*asked, after, end, limit))
        yield from map(_found, rows)
        if len(rows) < limit:
            return
        end = _found(rows[-1])[1]


def _starts(
    store: Records, feeds: frozenset[int], before: int | None, after: int
) -> Iterator[Found]:
    """Yield the threads that these feeds started with other types than posts.

    The newest of everybody usually suffice, and cost less than a lookup for each type and feed.
    """
    types = store.home_types()
    rows = store.views.read(
        "SELECT thread, received_no, feed, type FROM social_starts INDEXED BY social_starts_newest"
        " WHERE received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?",
        (after, store.log.last_no + 1 if before is None else before, ROWS_FIRST),
    )
    yield from (_found(row[:2]) for row in rows if row[2] in feeds and row[3] in types)
    if len(rows) == ROWS_FIRST:
        end = _found(rows[-1][:2])[1]
        yield from _chunks(store, _STARTS, (as_list(types), as_numbers(feeds)), end, after)


def _parts(
    store: Records, feeds: frozenset[int], before: int | None, after: int = 0
) -> Iterator[list[Found]]:
    """Yield the threads that these feeds posted in, for one range of the log at a time.

    The first ranges scan all posts; later ones use the index by feed.
    """
    end = top = store.log.last_no + 1 if before is None else before
    rows = ROWS_FIRST
    looked_at = 0
    while looked_at < max(ROWS_FIRST, ROWS_PER_FEED * len(feeds)):
        posts = store.views.read(
            "SELECT thread, received_no, feed FROM social_threads"
            " INDEXED BY social_threads_newest"
            " WHERE is_post = 1 AND role < 2 AND received_no > ? AND received_no < ?"
            " ORDER BY received_no DESC LIMIT ?",
            (after, end, rows),
        )
        newest: dict[bytes, int] = {}
        for thread, number, feed in posts:
            if feed in feeds:
                newest.setdefault(*_found((thread, number)))
        yield list(newest.items())
        if len(posts) < rows:
            return
        # No message has two rows here: the query excludes the row for its outer thread.
        end = _found(posts[-1][:2])[1]
        looked_at, rows = looked_at + rows, rows * GROWTH
    span = GROWTH * (top - end)
    while end > after + 1:
        yield list(_posts(store, feeds, max(after + 1, end - span), end))
        end, span = end - span, span * GROWTH


def _posts(store: Records, feeds: Collection[int], first: int, end: int) -> Iterator[Found]:
    """Return the threads that the feeds posted in within a range, each with its newest post."""
    rows = store.views.read(
        "SELECT thread, max(received_no) AS newest FROM json_each(?) f"
        " CROSS JOIN social_threads INDEXED BY social_threads_by_feed ON feed = f.value"
        " WHERE is_post = 1 AND role < 2 AND role IN (0, 1)"
        " AND received_no >= ? AND received_no < ? GROUP BY thread ORDER BY newest DESC",
        (as_numbers(feeds), first, end),
    )
    return map(_found, rows)


def _found(row: Sequence[object]) -> Found:
    thread, number = row
    assert isinstance(thread, bytes), "the column holds marks"
    assert isinstance(number, int), "the column holds integers"
    return thread, number
