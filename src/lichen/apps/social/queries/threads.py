"""Queries for threads, as one viewer sees them."""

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
from lichen.sdk.web import Entry, read_entry
from lichen.sdk.web import title_of as title_of  # noqa: PLC0414 (released here)

THREAD_MESSAGES_MAX = 5000
"""The most replies that are sorted, newest first: about a second's work."""
HIDDEN_MESSAGES_MAX = 500
"""The most replies by hidden feeds that are sorted, so that their positions can be shown."""
GAPS_LOOKED_UP_MAX = 5000
"""The most referenced messages looked up in the log: a tenth of a second's work."""
GAPS_OF_REPLY_MAX = 16
"""The most gaps that one reply can cause: a hostile one may name a hundred invented ids."""
BRANCH_MAX = 20
"""The most ids in a reply's ``branch``; they take an eighth of the size limit."""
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


class Participant(msgspec.Struct, frozen=True):
    """An author in a thread, with the number of their messages."""

    feed: FeedId
    count: int


class ThreadPage(msgspec.Struct, frozen=True):
    """A window of a thread. The root is always included; positions count from 0 after it.

    ``items`` start at position ``first`` of ``length``. ``earlier_after`` and ``later_after`` are
    the ``after`` values of the adjacent windows, None at the ends. ``total`` counts the stored
    messages that are not hidden, including the root. ``is_cut``: the thread is too long to sort, so
    its oldest replies are left out. ``outer``: the parent of a side thread. ``side_threads``: the
    replies that start threads, with their sizes. ``has_unread_later``: a message after this window
    is unread. ``causes``: why messages are hidden, by author.
    """

    thread: MsgId
    asked: MsgId
    title: str
    root: Item
    items: tuple[Item, ...]
    first: int
    length: int
    earlier_after: int | None
    later_after: int | None
    total: int
    hidden_count: int
    is_cut: bool
    participants: tuple[Participant, ...]
    outer: MsgId | None
    side_threads: dict[MsgId, int]
    newest_no: int
    read_to_no: int
    has_unread_later: bool = False
    causes: dict[FeedId, Cause] = {}

    def unread_keys(self, viewer: FeedId) -> set[MsgId]:
        """Return the messages to mark as unread."""
        entries = (each for each in (self.root, *self.items) if isinstance(each, Entry))
        return {each.key for each in entries if is_unread(each, viewer, self.read_to_no)}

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
    ``after``, the window surrounds ``key`` if that is a reply. Otherwise it has the first unread
    reply after ``since_no`` if that is given, or else the end of the thread.
    """
    network = network or network_of(store, viewer)
    limit = max(1, min(limit, WINDOW_MAX))
    network = network.showing_all() if shows_hidden else network
    thread = key if is_side else thread_root(store, key)
    stored = store.log.get(thread)
    root = None if stored is None else titled(store, read_entry(stored))
    replies, hidden_count, reply_count = _read_replies(store, thread, network.hidden)
    ordered = _in_order([*replies, root] if root else replies)
    hidden = causes_of(network, ordered)
    hidden_count += sum(
        each.key in hidden and each.author not in network.hidden for each in replies
    )
    places = with_gaps(store, thread, ordered, network.hidden)
    items = list(fold_hidden((each for each in places if each.key != thread), hidden))
    read_to_no = read_mark(store, thread, (entry.received_no for entry in ordered))
    unread = None if since_no is None else _first_new(items, viewer, max(since_no, read_to_no))
    start = _window_start(items, key, limit, after, unread)
    shown = [entry for entry in ordered if entry.key not in hidden]
    return ThreadPage(
        thread=thread,
        asked=key,
        title=title_of(root) if root and thread not in hidden else "",
        root=Hidden(1, (root.author,)) if root and thread in hidden else root or Gap(thread),
        items=tuple(items[start : start + limit]),
        first=start,
        length=len(items),
        earlier_after=max(0, start - limit) if start > 0 else None,
        later_after=start + limit if start + limit < len(items) else None,
        total=reply_count - hidden_count + (root is not None and thread not in hidden),
        hidden_count=hidden_count + (thread in hidden),
        is_cut=reply_count > len(replies),
        participants=tuple(
            Participant(feed, count)
            for feed, count in Counter(entry.author for entry in shown).items()
        ),
        outer=_outer(root),
        side_threads=_side_threads(store, thread, ordered),
        newest_no=max(
            (entry.received_no for entry in ordered if entry.author not in network.hidden),
            default=0,
        ),
        read_to_no=read_to_no,
        has_unread_later=_first_new(items[start + limit :], viewer, read_to_no) is not None,
        causes={each.author: hidden[each.key] for each in ordered if each.key in hidden},
    )


def count_replies_after(store: Records, viewer: FeedId, thread: MsgId, after_no: int) -> int:
    """Return how many posts of a thread after ``after_no`` are unread; stops at ``FRESH_MAX``."""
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
    """Return the newest visible posts that some people wrote in a thread, newest first."""
    network = network_of(store, viewer)
    sql = (
        "SELECT received_no FROM social_threads WHERE thread = ? AND is_post = 1 AND role = ?"
        " AND +feed IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?"
    )
    feeds = as_marks({*authors} - network.hidden)
    numbers = read_numbers(store, sql, message_mark(thread), ANSWERS, feeds, WINDOW_DEFAULT)
    entries = [read_entry(stored) for stored in store.log.at_numbers(numbers)]
    hidden = causes_of(network, entries)
    shown = [each for each in entries if each.key not in hidden and each.change != "deleted"]
    return sorted(shown, key=lambda each: (each.shown_ms, each.received_no), reverse=True)[:limit]


def thread_root(store: Records, key: MsgId) -> MsgId:
    """Return the root of a message's thread: the message itself unless it is a reply."""
    stored = store.log.get(key)
    return key if stored is None else read_entry(stored).place.root or key


def read_thread(store: Records, root: MsgId) -> list[Entry]:
    """Return the stored messages of a thread in reading order."""
    replies, _hidden, _count = _read_replies(store, root, frozenset())
    first = store.log.get(root)
    return _in_order(replies if first is None else [*replies, read_entry(first)])


def with_gaps(
    store: Records, root: MsgId, entries: Sequence[Entry], blocks: frozenset[FeedId] = frozenset()
) -> Iterator[Entry | Gap]:
    """Yield a thread's messages, with a gap before the first reference to each missing one.

    References by the feeds in ``blocks`` cause no gaps.
    """
    referred = {
        entry.key: (root, *entry.place.branch[:GAPS_OF_REPLY_MAX])
        for entry in entries
        if entry.author not in blocks
    }
    wanted = {key for keys in referred.values() for key in keys} - {e.key for e in entries}
    missing = set(store.log.missing(sorted(wanted)[:GAPS_LOOKED_UP_MAX]))
    for entry in entries:
        for key in referred.get(entry.key, ()):
            if key in missing:
                missing.remove(key)
                yield Gap(key)
        yield entry


def thread_heads(entries: Sequence[Entry]) -> list[MsgId]:
    """Return the heads of a thread for a new reply; only the newest if there are many."""
    known = heads([entry.message for entry in entries])
    if len(known) <= BRANCH_MAX:
        return known
    received = {entry.key: entry.received_no for entry in entries}
    return sorted(sorted(known, key=received.__getitem__)[-BRANCH_MAX:])


def branch_to(store: Records, thread: MsgId, answered: MsgId) -> list[MsgId]:
    """Return the ``branch`` of a reply to one message of a thread.

    That message comes first, followed by the heads. The author has seen them all, and naming them
    puts the reply after them in every client.
    """
    others = [key for key in thread_heads(read_thread(store, thread)) if key != answered]
    return [answered, *others[: BRANCH_MAX - 1]]


def reply_place(
    store: Records, answered: MsgId, branch: Sequence[MsgId] = (), *, is_fork: bool = False
) -> ThreadPosition | None:
    """Return the place of a reply to a message; None if no part of its thread is stored.

    ``branch`` defaults to the heads of the thread. With ``is_fork``, a reply to a reply starts a
    side thread.
    """
    root = thread_root(store, answered)
    fork = None
    if is_fork and root != answered:
        root, fork = answered, root
    known = read_thread(store, root)
    if not known:
        return None
    return ThreadPosition(
        root=root, fork=fork, branch=tuple(branch or thread_heads(known)) or (root,)
    )


def newest_roots(store: Records, last_no: int | None = None) -> Iterator[Stored]:
    """Yield the posts that start a thread, newest first, from ``last_no`` downwards."""
    before = (store.log.last_no if last_no is None else last_no) + 1
    sql = (
        "SELECT received_no FROM social_threads INDEXED BY social_threads_newest"
        " WHERE is_post = 1 AND role < 2 AND role = ? AND received_no < ?"
        " ORDER BY received_no DESC LIMIT ?"
    )
    while numbers := read_numbers(store, sql, BEGINS, before, ROOTS_AT_ONCE):
        yield from store.log.at_numbers(numbers)
        before = numbers[-1]


def _in_order(entries: Sequence[Entry]) -> list[Entry]:
    by_key = {entry.key: entry for entry in entries}
    return [by_key[message.key] for message in sort_thread(e.message for e in by_key.values())]


def _read_replies(
    store: Records, thread: MsgId, blocks: frozenset[FeedId]
) -> tuple[list[Entry], int, int]:
    """Return a thread's replies, the number by hidden feeds, and the total number.

    If there are too many, the newest are read; hidden replies never displace visible ones.
    """
    mark = message_mark(thread)
    rows_max = THREAD_MESSAGES_MAX + HIDDEN_MESSAGES_MAX
    found = store.views.read(
        "SELECT received_no, feed FROM social_threads WHERE thread = ? AND role > 0"
        " ORDER BY received_no DESC LIMIT ?",
        (mark, rows_max),
    )
    rows = cast("list[tuple[int, int]]", found)
    marks = set(map(feed_mark, blocks))
    shown = [number for number, feed in rows if feed not in marks]
    hidden = [number for number, feed in rows if feed in marks]
    hidden_count = len(hidden)
    count = len(rows)
    if count == rows_max:
        # Replies of one kind may lie behind very many of the other.
        blocked = as_marks(blocks)
        shown = read_numbers(store, _REPLIES_BY, mark, blocked, False, THREAD_MESSAGES_MAX)
        hidden = read_numbers(store, _REPLIES_BY, mark, blocked, True, HIDDEN_MESSAGES_MAX)
        (counts,) = store.views.read(
            "SELECT count(*) FILTER (WHERE feed IN (SELECT value FROM json_each(?))), count(*)"
            " FROM social_threads WHERE thread = ? AND role > 0",
            (blocked, mark),
        )
        hidden_count, count = cast("tuple[int, int]", counts)
    numbers = shown[:THREAD_MESSAGES_MAX] + hidden[:HIDDEN_MESSAGES_MAX]
    return [read_entry(one) for one in store.log.at_numbers(numbers)], hidden_count, count


def _first_new(items: Sequence[Item], viewer: FeedId, after_no: int) -> int | None:
    """Return the position of the first unread message after ``after_no``, if any."""
    for place, item in enumerate(items):
        if is_unread(item, viewer, after_no):
            return place
    return None


def _window_start(
    items: Sequence[Item], key: MsgId, limit: int, after: int | None, unread: int | None
) -> int:
    """Return a window's start: at ``after``, around ``key``, at ``unread``, or near the end."""
    last = max(0, len(items) - limit)
    if after is not None:
        return max(0, min(after, len(items)))
    for place, item in enumerate(items):
        if not isinstance(item, Hidden) and item.key == key:
            return max(0, min(place - limit // 2, last))
    return last if unread is None else max(0, min(unread - min(READ_SHOWN, limit - 1), last))


def _outer(root: Entry | None) -> MsgId | None:
    """Return the thread in which the root of a side thread is a reply."""
    return root.place.root if root and root.place.root != root.key else None


def _side_threads(store: Records, thread: MsgId, entries: Sequence[Entry]) -> dict[MsgId, int]:
    """Return the replies that start side threads, with the size of each."""
    keys = {message_mark(entry.key): entry.key for entry in entries if entry.key != thread}
    if not keys:
        return {}
    return {
        keys[mark]: count
        for mark, count in store.views.read(
            "SELECT thread, count(*) FROM json_each(?) k"
            " CROSS JOIN social_threads ON thread = unhex(k.value) WHERE role > 0 GROUP BY thread",
            (as_hex(keys),),
        )
        if isinstance(count, int) and isinstance(mark, bytes)
    }
