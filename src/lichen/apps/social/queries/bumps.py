"""Which threads a timeline has, newest first: each stands at the newest message that lifts it.

A page goes on before a ``received_no``, so what arrives meanwhile shifts nothing. What is looked at
grows step by step, first of all posts and then of those who count alone, so silence costs little.
"""

import heapq
from collections.abc import Collection, Iterator, Sequence
from itertools import chain, islice, repeat

import msgspec

from lichen.apps.social.queries.cards import Found
from lichen.feed.message import FeedId
from lichen.people.circle import as_hex, as_list, as_numbers
from lichen.store.log import feed_mark
from lichen.store.records import Records
from lichen.store.views.queries import SqlValue

ROWS_FIRST = 60
"""Newest posts looked at first: in them are a page's threads, mostly."""
ROWS_PER_FEED = 4
"""While no more than so many for each feed that counts were looked at, all posts are."""
GROWTH = 4
"""Each step looks at so many times as much as the one before."""
CHUNK_ROWS = 60
"""Posts of channels, or threads of a feed, looked at in one go."""
CHUNK_ROWS_FIRST = 16
"""The same for the first go, which mostly is the only one."""
CHECKED_AT_ONCE = 16
"""Threads of which it is asked at once whether an earlier page has them."""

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
_BEGUN = """
SELECT thread, received_no FROM social_threads INDEXED BY social_threads_begun
WHERE feed = ? AND is_post = 1 AND role = 0
    AND received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?
"""
_LIFTED_LATER = """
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
    """What lifts a thread: a message of ``feeds``, or a post in ``channels``.

    ``besides``: whose posts in channels do not count, as a list of marks for SQL.
    """

    feeds: frozenset[int]
    channels: tuple[str, ...]
    besides: str


def bumped_threads(
    store: Records, lifters: BumpSources, before: int | None, after: int = 0
) -> Iterator[Found]:
    """Yield the threads that were last lifted between two numbers."""
    feeds, types = as_numbers(lifters.feeds), as_list(store.home_types())
    channels = (as_list(lifters.channels), lifters.besides)
    runs = [_chunks(store, _IN_CHANNELS, channels, before, after)] if lifters.channels else []
    if lifters.feeds:
        runs.append(chain.from_iterable(_parts(store, lifters.feeds, before, after)))
        runs.append(_chunks(store, _STARTS, (types, feeds), before, after))
    found = _merged(*runs)
    if before is None:
        yield from found
    while some := dict(islice(found, CHECKED_AT_ONCE)):
        later = store.views.read(_LIFTED_LATER, (as_hex(some), before, feeds, types, *channels))
        yield from (each for each in some.items() if each[:1] not in later)


def started_threads(store: Records, feed: FeedId, before: int | None) -> Iterator[Found]:
    """Yield the threads that a feed began."""
    mark = feed_mark(feed)
    starts = _chunks(store, _STARTS, (as_list(store.home_types()), as_numbers([mark])), before)
    return _merged(_chunks(store, _BEGUN, (mark,), before), starts)


def _merged(*runs: Iterator[Found]) -> Iterator[Found]:
    """Yield the threads of several runs, each once."""
    seen: set[bytes] = set()
    for thread, number in heapq.merge(*runs, key=lambda each: -each[1]):
        if thread not in seen:
            seen.add(thread)
            yield thread, number


def _chunks(
    store: Records, sql: str, asked: Sequence[SqlValue], before: int | None, after: int = 0
) -> Iterator[Found]:
    """Yield all rows of a query that ends with two numbers and a limit."""
    end = store.log.last_no + 1 if before is None else before
    for limit in chain([CHUNK_ROWS_FIRST], repeat(CHUNK_ROWS)):
        rows = store.views.read(sql, (*asked, after, end, limit))
        yield from map(_found, rows)
        if len(rows) < limit:
            return
        end = _found(rows[-1])[1]


def _parts(
    store: Records, feeds: frozenset[int], before: int | None, after: int = 0
) -> Iterator[list[Found]]:
    """Yield the threads of posts by these feeds, each at its newest, by parts of the log.

    First all posts are looked at, some more each time; then those of each feed.
    """
    end = top = store.log.last_no + 1 if before is None else before
    rows, looked_at = ROWS_FIRST, 0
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
        # No message has two rows here: it is a side thread's besides, but of one thread alone.
        end = _found(posts[-1][:2])[1]
        looked_at, rows = looked_at + rows, rows * GROWTH
    span = GROWTH * (top - end)
    while end > after + 1:
        yield list(_posts(store, feeds, max(after + 1, end - span), end))
        end, span = end - span, span * GROWTH


def _posts(store: Records, feeds: Collection[int], first: int, end: int) -> Iterator[Found]:
    """Return the threads that such feeds posted in, in a span, each at the newest such post."""
    rows = store.views.read(
        "SELECT thread, max(received_no) AS newest FROM json_each(?) f"
        " CROSS JOIN social_threads INDEXED BY social_threads_by_feed ON feed = f.value"
        " WHERE is_post = 1 AND role < 2 AND received_no >= ? AND received_no < ?"
        " GROUP BY thread ORDER BY newest DESC",
        (as_numbers(feeds), first, end),
    )
    return map(_found, rows)


def _found(row: Sequence[object]) -> Found:
    thread, number = row
    assert isinstance(thread, bytes), "the column holds marks"
    assert isinstance(number, int), "the column holds integers"
    return thread, number
