"""Reads a public thread: for its page, for ``social.thread``, and to place a new reply in it.

A thread is named by the id of its first message, the *root*. A reply names the root, and in
``branch`` the messages that it follows. In *reading order*, a message comes after those that it
links to. The *heads* are the messages to which no other of the thread links. A *side thread* has a
reply as its root, and its messages name the outer thread as their ``fork``.

The view ``social_threads`` has a row for each thread that a message is in. Its ``role`` is 0
(``BEGINS``) for a root, 1 (``ANSWERS``) for a reply, and 2 in the outer thread of a side thread. So
``role > 0`` also gives the messages of a thread's side threads. Threads and feeds are stored as
*marks*, short forms of their ids. A ``received_no``, and any name that ends in ``_no``, is a
position in this peer's log.

A page shows a *window*: a stretch of the thread's *items*. An item is a message (``Entry``), a
``Gap`` for one that is not stored, or a run of messages that are ``Hidden`` from the viewer for
their author or a muted word. Anybody can reply, so the work for a thread is bounded.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import cast

import msgspec

from lichen.apps.social.queries.entries import (
    Gap,
    Hidden,
    Item,
    causes_of,
    fold_hidden,
    is_unread,
    read_mark,
    read_numbers,
    titled,
)
from lichen.apps.social.rules import heads, sort_thread
from lichen.apps.social.view import ANSWERS, BEGINS
from lichen.feed.marks import message_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.threads import ThreadPosition
from lichen.people.network import as_hex
from lichen.people.records import Records
from lichen.sdk import Cause, SocialNetwork, Stored, as_marks, feed_mark, network_of
from lichen.sdk.web import Entry, read_entry, title_of

THREAD_MESSAGES_MAX = 5000
"""How many of a thread's newest replies are read and sorted: about a second's work."""
HIDDEN_MESSAGES_MAX = 500
"""The most replies by hidden feeds that are sorted, so that their positions can be shown."""
GAPS_LOOKED_UP_MAX = 5000
"""The most referenced messages looked up in the log: a tenth of a second's work."""
GAPS_OF_REPLY_MAX = 16
"""The most gaps that one reply can cause: a hostile one may name a hundred invented ids."""
BRANCH_MAX = 20
"""The most ids in a new reply's ``branch``; they take an eighth of a message's size limit."""
WINDOW_DEFAULT = 100
"""The default number of items in a window: more than most threads have."""
WINDOW_MAX = 500
"""The most items in a window: a page of a few megabytes."""
READ_SHOWN = 2
"""The items shown before the first unread one, which probably replies to them."""
FRESH_MAX = 100
"""New replies are counted up to this number, then a page shows "99+"."""
ROOTS_AT_ONCE = 30
"""The thread roots read at once: one default page of ``social.timeline``."""
_REPLIES_BY = """
SELECT received_no FROM social_threads WHERE thread = ? AND role > 0
AND (feed IN (SELECT value FROM json_each(?))) = ? ORDER BY received_no DESC LIMIT ?
"""
"""The newest replies of a thread that are (true) or are not (false) by some feeds."""


class Participant(msgspec.Struct, frozen=True):
    """An author in a thread, with the number of their messages."""

    feed: FeedId
    count: int


class ThreadPage(msgspec.Struct, frozen=True):
    """A window of a thread, with its root. Positions count from 0 after the root.

    The fields are keys of the page's JSON form.
    """

    thread: MsgId
    asked: MsgId
    """The message that was asked for, which may be a reply."""
    title: str
    """Empty if the root is missing or hidden."""
    root: Item
    items: tuple[Item, ...]
    first: int
    """The position of the first of ``items``."""
    length: int
    """The number of items in the whole thread, without the root."""
    earlier_after: int | None
    """The ``after`` that opens the previous window; None at the start."""
    later_after: int | None
    """The ``after`` that opens the next window; None at the end."""
    total: int
    """The number of stored messages that are not hidden, including the root."""
    hidden_count: int
    is_cut: bool
    """The thread is too long to sort, so its oldest replies are left out."""
    participants: tuple[Participant, ...]
    outer: MsgId | None
    """For a side thread, the thread in which its root is a reply."""
    side_threads: dict[MsgId, int]
    """The replies that start side threads, each with the number of messages in it."""
    newest_no: int
    """The newest message whose author is not hidden, or 0.

    The thread is marked as read up to it.
    """
    read_to_no: int
    """How far the viewer had read before this request."""
    has_unread_later: bool = False
    """A message after this window is unread, so the page does not mark the thread as read."""
    causes: dict[FeedId, Cause] = {}
    """Why messages are hidden, by author."""

    def unread_keys(self, viewer: FeedId) -> set[MsgId]:
        """Return the ids of the messages on this page that the viewer has not read."""
        entries = (item for item in (self.root, *self.items) if isinstance(item, Entry))
        return {entry.key for entry in entries if is_unread(entry, viewer, self.read_to_no)}

    def causes_for(self, hidden: Hidden) -> list[Cause]:
        """Return why the messages of a hidden run are hidden."""
        return [self.causes[feed] for feed in hidden.feeds]


def open_thread(
    store: Records,
    viewer: FeedId,
    key: MsgId,
    *,
    limit: int = WINDOW_DEFAULT,
    after: int | None = None,
    since_no: int | None = None,
    shows_hidden: bool = False,
    is_side: bool = False,
    network: SocialNetwork | None = None,
) -> ThreadPage:
    """Return a window of a message's thread: ``limit`` items from position ``after`` on.

    With ``is_side``, use the thread that starts at the message, even if it is a reply. Without
    ``after``, the window surrounds ``key`` if that is a reply and not hidden. Otherwise, if
    ``since_no`` is given, it has the first unread reply after that. Otherwise it has the end of the
    thread. If nothing of the thread is stored, ``total`` and ``hidden_count`` are 0.
    """
    network = network or network_of(store, viewer)
    limit = max(1, min(limit, WINDOW_MAX))
    network = network.showing_all() if shows_hidden else network
    thread = key if is_side else thread_root(store, key)
    stored = store.log.get(thread)
    root = None if stored is None else titled(store, read_entry(stored))
    replies, hidden_count, reply_count = _read_replies(store, thread, network.hidden)
    ordered = _in_reading_order([*replies, root] if root else replies)
    hidden = causes_of(network, ordered)
    # So far only the replies of hidden people are counted. Add those with a muted word.
    hidden_count += sum(
        reply.key in hidden and reply.author not in network.hidden for reply in replies
    )
    entries_and_gaps = with_gaps(store, thread, ordered, network.hidden)
    items = list(fold_hidden((item for item in entries_and_gaps if item.key != thread), hidden))
    read_to_no = read_mark(store, thread, (entry.received_no for entry in ordered))
    first_unread = None
    if since_no is not None:
        first_unread = _first_unread(items, viewer, max(since_no, read_to_no))
    start = _window_start(items, key, limit=limit, after=after, first_unread=first_unread)
    visible = [entry for entry in ordered if entry.key not in hidden]
    is_root_hidden = thread in hidden
    root_item: Item = root or Gap(thread)
    if root and is_root_hidden:
        root_item = Hidden(1, (root.author,))
    return ThreadPage(
        thread=thread,
        asked=key,
        title=title_of(root) if root and not is_root_hidden else "",
        root=root_item,
        items=tuple(items[start : start + limit]),
        first=start,
        length=len(items),
        earlier_after=max(0, start - limit) if start > 0 else None,
        later_after=start + limit if start + limit < len(items) else None,
        total=reply_count - hidden_count + (root is not None and not is_root_hidden),
        hidden_count=hidden_count + is_root_hidden,
        is_cut=reply_count > len(replies),
        participants=tuple(
            Participant(feed, count)
            for feed, count in Counter(entry.author for entry in visible).items()
        ),
        outer=_outer_thread(root),
        side_threads=_side_threads(store, thread, ordered),
        newest_no=max(
            (entry.received_no for entry in ordered if entry.author not in network.hidden),
            default=0,
        ),
        read_to_no=read_to_no,
        has_unread_later=_first_unread(items[start + limit :], viewer, read_to_no) is not None,
        causes={entry.author: hidden[entry.key] for entry in ordered if entry.key in hidden},
    )


def count_replies_after(store: Records, viewer: FeedId, thread: MsgId, after_no: int) -> int:
    """Return how many posts a thread has got after ``after_no``, for an open page to announce.

    Deleted posts and those of the viewer or hidden people do not count. Stops at ``FRESH_MAX``.
    """
    sql = (
        "SELECT count(*) FROM (SELECT 1 FROM social_threads WHERE thread = ? AND is_post = 1"
        " AND received_no > ? AND feed NOT IN (SELECT value FROM json_each(?))"
        " AND NOT EXISTS (SELECT 1 FROM revisions"
        "  WHERE original = social_threads.received_no AND is_deletion = 1) LIMIT ?)"
    )
    ignored = as_marks(network_of(store, viewer).hidden | {viewer})
    return read_numbers(store, sql, message_mark(thread), after_no, ignored, FRESH_MAX)[0]


def newest_replies(
    store: Records, viewer: FeedId, thread: MsgId, authors: Iterable[FeedId], limit: int
) -> list[Entry]:
    """Return the newest visible replies of some people in a thread, by time of writing.

    The page of a public circle shows its members' posts with this. Only their last
    ``WINDOW_DEFAULT`` replies to arrive are considered.
    """
    network = network_of(store, viewer)
    # The ``+`` keeps SQLite from using an index for ``feed``.
    sql = (
        "SELECT received_no FROM social_threads WHERE thread = ? AND is_post = 1 AND role = ?"
        " AND +feed IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?"
    )
    feeds = as_marks({*authors} - network.hidden)
    numbers = read_numbers(store, sql, message_mark(thread), ANSWERS, feeds, WINDOW_DEFAULT)
    entries = [read_entry(stored) for stored in store.log.at_numbers(numbers)]
    hidden = causes_of(network, entries)
    visible = [entry for entry in entries if entry.key not in hidden and entry.change != "deleted"]
    return sorted(visible, key=lambda entry: (entry.shown_ms, entry.received_no), reverse=True)[
        :limit
    ]


def thread_root(store: Records, key: MsgId) -> MsgId:
    """Return the root of a message's thread; the message itself if it is no reply or missing."""
    stored = store.log.get(key)
    return key if stored is None else read_entry(stored).place.root or key


def read_thread(store: Records, root: MsgId) -> list[Entry]:
    """Return the stored messages of a thread in reading order, whoever wrote them.

    Of a very long thread, these are the root and the newest ``THREAD_MESSAGES_MAX`` replies.
    """
    replies, _hidden, _count = _read_replies(store, root, frozenset())
    stored_root = store.log.get(root)
    return _in_reading_order(
        replies if stored_root is None else [*replies, read_entry(stored_root)]
    )


def with_gaps(
    store: Records,
    root: MsgId,
    entries: Sequence[Entry],
    hidden_feeds: frozenset[FeedId] = frozenset(),
) -> Iterator[Entry | Gap]:
    """Yield a thread's messages, with a gap before the first reference to each missing one.

    A reference is the root or an id in ``branch``. Those by ``hidden_feeds`` cause no gaps, and nor
    does a message that is stored but not in ``entries``.
    """
    references = {
        entry.key: (root, *entry.place.branch[:GAPS_OF_REPLY_MAX])
        for entry in entries
        if entry.author not in hidden_feeds
    }
    not_in_thread = {key for keys in references.values() for key in keys} - {
        entry.key for entry in entries
    }
    missing = set(store.log.missing(sorted(not_in_thread)[:GAPS_LOOKED_UP_MAX]))
    for entry in entries:
        for key in references.get(entry.key, ()):
            if key in missing:
                missing.remove(key)
                yield Gap(key)
        yield entry


def thread_heads(entries: Sequence[Entry]) -> list[MsgId]:
    """Return the heads of a thread, sorted by id; the last ``BRANCH_MAX`` to arrive if more."""
    head_ids = heads([entry.message for entry in entries])
    if len(head_ids) <= BRANCH_MAX:
        return head_ids
    received = {entry.key: entry.received_no for entry in entries}
    return sorted(sorted(head_ids, key=received.__getitem__)[-BRANCH_MAX:])


def branch_to(store: Records, thread: MsgId, answered: MsgId) -> list[MsgId]:
    """Return the ``branch`` of a reply to one message of a thread.

    That message comes first, followed by the heads. The reply's author has seen them all, and
    naming them puts the reply after them in every client.
    """
    others = [key for key in thread_heads(read_thread(store, thread)) if key != answered]
    return [answered, *others[: BRANCH_MAX - 1]]


def reply_place(
    store: Records, answered: MsgId, branch: Sequence[MsgId] = (), *, is_fork: bool = False
) -> ThreadPosition | None:
    """Return the ``root``, ``fork`` and ``branch`` of a new reply to a message.

    Returns None if no part of the thread is stored. ``branch`` defaults to the heads of the thread.
    With ``is_fork``, a reply to a reply starts a side thread; a reply to the root is an ordinary
    one.
    """
    root = thread_root(store, answered)
    fork = None
    if is_fork and root != answered:
        fork = root
        root = answered
    entries = read_thread(store, root)
    if not entries:
        return None
    return ThreadPosition(
        root=root, fork=fork, branch=tuple(branch or thread_heads(entries)) or (root,)
    )


def newest_roots(store: Records, last_no: int | None = None) -> Iterator[Stored]:
    """Yield the posts that start a thread, newest first, from ``last_no`` downwards."""
    before = (store.log.last_no if last_no is None else last_no) + 1
    # ``role < 2`` repeats the condition of the partial index, which SQLite could not use otherwise.
    sql = (
        "SELECT received_no FROM social_threads INDEXED BY social_threads_newest"
        " WHERE is_post = 1 AND role < 2 AND role = ? AND received_no < ?"
        " ORDER BY received_no DESC LIMIT ?"
    )
    while numbers := read_numbers(store, sql, BEGINS, before, ROOTS_AT_ONCE):
        yield from store.log.at_numbers(numbers)
        before = numbers[-1]


def _in_reading_order(entries: Sequence[Entry]) -> list[Entry]:
    by_key = {entry.key: entry for entry in entries}
    return [
        by_key[message.key] for message in sort_thread(entry.message for entry in by_key.values())
    ]


def _read_replies(
    store: Records, thread: MsgId, hidden_feeds: frozenset[FeedId]
) -> tuple[list[Entry], int, int]:
    """Return a thread's replies, how many are by ``hidden_feeds``, and how many there are.

    The list includes hidden replies, and is not in reading order. If there are too many, it has the
    newest, but the counts are complete. Hidden replies have a limit of their own, so that a flood
    of them displaces no visible one.
    """
    mark = message_mark(thread)
    rows_max = THREAD_MESSAGES_MAX + HIDDEN_MESSAGES_MAX
    untyped_rows = store.views.read(
        "SELECT received_no, feed FROM social_threads WHERE thread = ? AND role > 0"
        " ORDER BY received_no DESC LIMIT ?",
        (mark, rows_max),
    )
    rows = cast("list[tuple[int, int]]", untyped_rows)
    hidden_marks = set(map(feed_mark, hidden_feeds))
    visible_nos = [number for number, feed in rows if feed not in hidden_marks]
    hidden_nos = [number for number, feed in rows if feed in hidden_marks]
    hidden_count = len(hidden_nos)
    count = len(rows)
    if count == rows_max:
        # The visible replies may be older than all these rows, or the hidden ones may be.
        hidden_marks_json = as_marks(hidden_feeds)
        visible_nos = read_numbers(
            store, _REPLIES_BY, mark, hidden_marks_json, False, THREAD_MESSAGES_MAX
        )
        hidden_nos = read_numbers(
            store, _REPLIES_BY, mark, hidden_marks_json, True, HIDDEN_MESSAGES_MAX
        )
        (counts,) = store.views.read(
            "SELECT count(*) FILTER (WHERE feed IN (SELECT value FROM json_each(?))), count(*)"
            " FROM social_threads WHERE thread = ? AND role > 0",
            (hidden_marks_json, mark),
        )
        hidden_count, count = cast("tuple[int, int]", counts)
    numbers = visible_nos[:THREAD_MESSAGES_MAX] + hidden_nos[:HIDDEN_MESSAGES_MAX]
    return [read_entry(stored) for stored in store.log.at_numbers(numbers)], hidden_count, count


def _first_unread(items: Sequence[Item], viewer: FeedId, after_no: int) -> int | None:
    """Return the position of the first unread message after ``after_no``, if any."""
    for position, item in enumerate(items):
        if is_unread(item, viewer, after_no):
            return position
    return None


def _window_start(
    items: Sequence[Item], key: MsgId, *, limit: int, after: int | None, first_unread: int | None
) -> int:
    """Return a window's start: at ``after``, around ``key``, at ``first_unread`` or at the end."""
    last_full_start = max(0, len(items) - limit)
    if after is not None:
        return max(0, min(after, len(items)))
    for position, item in enumerate(items):
        if not isinstance(item, Hidden) and item.key == key:
            return max(0, min(position - limit // 2, last_full_start))
    if first_unread is None:
        return last_full_start
    # Even a tiny window must keep room for the unread message itself.
    read_count = min(READ_SHOWN, limit - 1)
    return max(0, min(first_unread - read_count, last_full_start))


def _outer_thread(root: Entry | None) -> MsgId | None:
    """Return the thread in which the root of a side thread is a reply; else None."""
    return root.place.root if root and root.place.root != root.key else None


def _side_threads(store: Records, thread: MsgId, entries: Sequence[Entry]) -> dict[MsgId, int]:
    """Return the replies that start side threads, with the size of each."""
    ids_by_mark = {message_mark(entry.key): entry.key for entry in entries if entry.key != thread}
    if not ids_by_mark:
        return {}
    return {
        ids_by_mark[thread_mark]: count
        for thread_mark, count in store.views.read(
            "SELECT thread, count(*) FROM json_each(?) k"
            " CROSS JOIN social_threads ON thread = unhex(k.value) WHERE role > 0 GROUP BY thread",
            (as_hex(ids_by_mark),),
        )
        if isinstance(count, int) and isinstance(thread_mark, bytes)
    }
