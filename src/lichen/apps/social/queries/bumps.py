"""Finds the threads of a timeline, each ordered by the newest message that bumps it.

A message *bumps* its thread if it moves the thread to the top of the timeline. ``timeline.py`` says
which messages do, and ``cards.py`` takes as many threads from here as a page needs. So everything
is lazy, and the newest thread comes first. The position of a message in the log, its
``received_no``, is both the order and the cursor: ``before`` and ``after`` are exclusive bounds,
and new messages do not shift a page. Threads and feeds are given as *marks*, short forms of their
ids.

Bumps come from three tables, whose rows are merged:

    social_threads    a message's place in a thread; the role is 0 for the first post, 1 for a
                      reply, and 2 for a side thread's post in its outer thread, which is no bump
    social_starts     messages of other types that may start a thread, such as gatherings
    social_channels   the posts in each channel

A *side thread* is a thread whose first post is a reply in another one, its *outer thread*.

The indexes ``social_threads_by_feed`` and ``social_threads_newest`` are partial. SQLite can use
them only if a query repeats their condition ``is_post = 1 AND role < 2``, even where another term
implies it. A ``+`` before a column keeps SQLite from using an index for that term.
"""

import heapq
from collections.abc import Collection, Iterator, Sequence
from itertools import chain, islice, repeat

import msgspec

from lichen.apps.social.queries.cards import Bump
from lichen.feed.message import FeedId
from lichen.people.network import as_hex, as_numbers
from lichen.people.records import Records
from lichen.sdk import SqlValue, as_list, feed_mark

ROWS_FIRST = 60
"""The number of newest rows examined first; they usually contain a page of threads."""
ROWS_PER_FEED = 4
"""Everybody's posts are scanned until this many for each wanted feed have been examined.

After that, each wanted feed is looked up in the index, which stays cheap if they are quiet.
"""
GROWTH = 4
"""The factor by which each step widens the search."""
CHUNK_ROWS = 60
"""The number of rows that ``_read_in_chunks`` reads at once."""
CHUNK_ROWS_FIRST = 16
"""The number of rows in the first chunk, which is usually the only one."""
CHECKED_AT_ONCE = 16
"""The number of threads checked at once for being on an earlier page."""

_IN_CHANNELS = """
SELECT thread, received_no FROM social_channels
WHERE channel IN (SELECT value FROM json_each(?)) AND feed NOT IN (SELECT value FROM json_each(?))
    AND received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?
"""
"""The posts in some channels, except those of some feeds."""
_STARTS = """
SELECT thread, received_no FROM social_starts
WHERE type IN (SELECT value FROM json_each(?)) AND feed IN (SELECT value FROM json_each(?))
    AND received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?
"""
"""The messages of some types, other than posts, with which some feeds started threads."""
_STARTED = """
SELECT thread, received_no FROM social_threads INDEXED BY social_threads_by_feed
WHERE feed = ? AND is_post = 1 AND role < 2 AND role = 0
    AND received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?
"""
"""The posts with which one feed started threads."""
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
"""Which of some threads were bumped from a ``received_no`` on, in any of the three ways."""


class BumpSources(msgspec.Struct, frozen=True):
    """What bumps a thread: a message by one of ``feeds``, or a post in one of ``channels``."""

    feeds: frozenset[int]
    """The marks of the feeds."""
    channels: tuple[str, ...]
    besides: str
    """The marks of the feeds whose posts in ``channels`` are ignored, as a JSON list."""


def bumped_threads(
    store: Records, sources: BumpSources, before: int | None, after: int = 0
) -> Iterator[Bump]:
    """Yield the threads that were last bumped between two ``received_no`` values.

    ``before`` is None for the first page, which starts at the end of the log.
    """
    channel_bindings = (as_list(sources.channels), sources.besides)
    runs = []
    if sources.channels:
        runs.append(_read_in_chunks(store, _IN_CHANNELS, channel_bindings, before, after))
    if sources.feeds:
        runs.append(chain.from_iterable(_post_bumps_by_range(store, sources.feeds, before, after)))
        runs.append(_non_post_starts(store, sources.feeds, before, after))
    bumps = _merge_by_newest(*runs)
    if before is None:
        yield from bumps
        return
    # A thread that was also bumped from the cursor on belongs to an earlier page.
    feeds = as_numbers(sources.feeds)
    types = as_list(store.home_types())
    while batch := dict(islice(bumps, CHECKED_AT_ONCE)):
        bindings = (as_hex(batch), before, feeds, types, *channel_bindings)
        bumped_later = store.views.read(_BUMPED_LATER, bindings)
        for thread, received_no in batch.items():
            if (thread,) not in bumped_later:
                yield thread, received_no


def started_threads(store: Records, feed: FeedId, before: int | None) -> Iterator[Bump]:
    """Yield the threads that a feed started, for its profile. Replies do not reorder them."""
    author_mark = feed_mark(feed)
    starts = _read_in_chunks(
        store, _STARTS, (as_list(store.home_types()), as_numbers([author_mark])), before
    )
    return _merge_by_newest(_read_in_chunks(store, _STARTED, (author_mark,), before), starts)


def _merge_by_newest(*runs: Iterator[Bump]) -> Iterator[Bump]:
    """Merge runs that are each sorted newest first, and yield only a thread's newest bump."""
    seen: set[bytes] = set()
    for thread, received_no in heapq.merge(*runs, key=lambda bump: -bump[1]):
        if thread not in seen:
            seen.add(thread)
            yield thread, received_no


def _read_in_chunks(
    store: Records, sql: str, bindings: Sequence[SqlValue], before: int | None, after: int = 0
) -> Iterator[Bump]:
    """Yield all rows of a query, newest first, and read them only as they are needed.

    The query's parameters are ``bindings``, the lower and upper bound of ``received_no``, and a
    limit.
    """
    end = store.log.last_no + 1 if before is None else before
    for limit in chain([CHUNK_ROWS_FIRST], repeat(CHUNK_ROWS)):
        rows = store.views.read(sql, (*bindings, after, end, limit))
        yield from map(_as_bump, rows)
        if len(rows) < limit:
            return
        end = _as_bump(rows[-1])[1]


def _non_post_starts(
    store: Records, feeds: frozenset[int], before: int | None, after: int
) -> Iterator[Bump]:
    """Yield the threads that these feeds started with other types than posts.

    ``store.home_types()`` are the types that apps want on a timeline. Everybody's newest starts are
    filtered first: they usually suffice, and cost less than a lookup for each type and feed.
    """
    types = store.home_types()
    rows = store.views.read(
        "SELECT thread, received_no, feed, type FROM social_starts INDEXED BY social_starts_newest"
        " WHERE received_no > ? AND received_no < ? ORDER BY received_no DESC LIMIT ?",
        (after, store.log.last_no + 1 if before is None else before, ROWS_FIRST),
    )
    for thread, received_no, feed, message_type in rows:
        if feed in feeds and message_type in types:
            yield _as_bump((thread, received_no))
    if len(rows) == ROWS_FIRST:
        end = _as_bump(rows[-1][:2])[1]
        yield from _read_in_chunks(store, _STARTS, (as_list(types), as_numbers(feeds)), end, after)


def _post_bumps_by_range(
    store: Records, feeds: frozenset[int], before: int | None, after: int = 0
) -> Iterator[list[Bump]]:
    """Yield the threads that these feeds posted in, for one range of the log at a time.

    The ranges go backwards and grow. The first ones scan everybody's posts; later ones use the
    index by feed. A thread is listed once in a range, but may return in a later one.
    """
    end = top = store.log.last_no + 1 if before is None else before
    limit = ROWS_FIRST
    examined_count = 0
    while examined_count < max(ROWS_FIRST, ROWS_PER_FEED * len(feeds)):
        posts = store.views.read(
            "SELECT thread, received_no, feed FROM social_threads"
            " INDEXED BY social_threads_newest"
            " WHERE is_post = 1 AND role < 2 AND received_no > ? AND received_no < ?"
            " ORDER BY received_no DESC LIMIT ?",
            (after, end, limit),
        )
        newest: dict[bytes, int] = {}
        for thread, received_no, feed in posts:
            if feed in feeds:
                newest.setdefault(*_as_bump((thread, received_no)))
        yield list(newest.items())
        if len(posts) < limit:
            return
        # No message has two rows here, since the query excludes the row for its outer thread. So
        # continuing before the last number skips nothing.
        end = _as_bump(posts[-1][:2])[1]
        examined_count += limit
        limit *= GROWTH
    span = GROWTH * (top - end)
    while end > after + 1:
        yield list(_post_bumps_in_range(store, feeds, max(after + 1, end - span), end))
        end -= span
        span *= GROWTH


def _post_bumps_in_range(
    store: Records, feeds: Collection[int], first: int, end: int
) -> Iterator[Bump]:
    """Return the threads that the feeds posted in, each with its newest post in a range.

    The range of ``received_no`` includes ``first`` and excludes ``end``.
    """
    # The index is ordered by feed, role and number. Listing the roles lets SQLite seek the range.
    rows = store.views.read(
        "SELECT thread, max(received_no) AS newest FROM json_each(?) f"
        " CROSS JOIN social_threads INDEXED BY social_threads_by_feed ON feed = f.value"
        " WHERE is_post = 1 AND role < 2 AND role IN (0, 1)"
        " AND received_no >= ? AND received_no < ? GROUP BY thread ORDER BY newest DESC",
        (as_numbers(feeds), first, end),
    )
    return map(_as_bump, rows)


def _as_bump(row: Sequence[object]) -> Bump:
    """Return a row of a thread's mark and a ``received_no``, with their types checked."""
    thread, received_no = row
    assert isinstance(thread, bytes), "the column holds marks"
    assert isinstance(received_no, int), "the column holds integers"
    return thread, received_no
