"""Queries for the list of private groups, the chat and the threads of a group, and one thread.

Pages and API methods call them, mostly in a thread. They find messages in the tables of
``view.py``, which has no texts, and then decrypt those to show. Besides posts, a group shows the
messages of other apps that start a thread, such as polls (``shown_types``).

Members' feeds may arrive one after another, so there are two orders. Messages are *shown* by the
time of writing (``_ms``). What is *unread* goes by ``received_no`` (``_no``), the position in this
peer's log: a *read mark* is the number up to which the owner has read. What was written long before
the owner was invited is *history*, and is never unread.

Messages by blocked people, and the posts of muted ones, are left out and counted. A post that the
steward of the group's circle has hidden keeps its place without its text, and is never unread.

In the SQL, ``json_each`` unpacks a list that is passed as JSON, ``CROSS JOIN`` fixes the order of
the tables, and ``+`` before a column keeps SQLite from using an index for that condition.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from operator import attrgetter

import msgspec
import orjson

from lichen.appkit.chat_hiding import hidden_in, hidden_numbers
from lichen.appkit.chat_marks import History, mark_of_group
from lichen.appkit.private_posts import (
    PrivatePost,
    blocked,
    causal_order,
    shown_in_group,
    shown_types,
    silent_in_groups,
)
from lichen.apps.groups.circles import is_founding
from lichen.apps.groups.rules import Claim, choose_name
from lichen.apps.groups.view import group_mark
from lichen.feed.circles import CIRCLE
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.sdk import EVERYTHING, GroupInfo, Peer, Stored, as_marks, feed_mark

UNREAD_SEARCH_MAX = 1_000
"""How many of a group's most recently active threads are searched for unread messages."""
HIDDEN_SEARCH_MAX = 30
"""How many of a group's newest messages are searched for a preview, if the last one is left out."""
THREADS_MAX = 20
"""Threads per page."""
REPLIES_SHOWN = 2
"""How many of a thread's newest replies a list of threads has."""
FIRST_MEMBERS = 4
"""How many members stand for a group: enough for three avatars after skipping the owner's."""
MESSAGES_MAX = 100
"""Messages per page of a thread."""
LATE_MAX = 20
"""The most unread messages that a chat adds to its page although they belong on an earlier one."""
HISTORY_MARGIN_MS = 7 * 86_400_000
"""History was written at least this long before an invitation, and arrives this soon after it."""
_QUICK_THREADS_MAX = 10
"""How many threads of a group ``count_with_unread`` tries before it searches all of them."""

Cursor = tuple[int, int]
"""A position in a group: the time and ``received_no`` of a message, or of a thread's last one."""
FIRST: Cursor = (EVERYTHING, EVERYTHING)
"""The cursor of the first page. It is later than every message."""


class Group(msgspec.Struct, frozen=True):
    """A group and its name, which is empty if nobody has named it."""

    info: GroupInfo
    name: str

    @property
    def mark(self) -> bytes:
        """Return the group's ``group_id`` in the tables."""
        return group_mark(self.info.id)

    @property
    def first_members(self) -> tuple[FeedId, ...]:
        """Return the members whose avatars and names represent the group."""
        return self.info.members[:FIRST_MEMBERS]


class Summary(msgspec.Struct, frozen=True):
    """A group in a list, with its unread count and its last message."""

    group: Group
    unread: int = 0
    last_ms: int = 0
    """When the last message was written; 0 if the group has none."""
    last: PrivatePost | None = None
    """The last message that is shown, if one was found."""


class Thread(msgspec.Struct, frozen=True):
    """One page of a thread's messages."""

    key: MsgId
    """The id of the thread's root."""
    root: PrivatePost | None
    """None if it is missing, is no message of this group, or is left out by a block or mute."""
    replies: tuple[PrivatePost, ...]
    count: int
    """How many messages of the thread are stored, on all pages; 0 if the group lacks it."""
    hidden_count: int = 0
    """How many messages of this page are left out because of a block or mute."""
    read_to_no: int = 0
    """How far the owner had read the thread."""
    newest_no: int = 0
    """The highest ``received_no`` of the root and this page's replies.

    Seeing the page marks the thread as read up to it.
    """
    earlier_before: int | None = None
    """The ``before`` for the page of earlier replies; None if there are none."""

    @property
    def messages(self) -> tuple[PrivatePost, ...]:
        """Return the visible messages in order."""
        return self.replies if self.root is None else (self.root, *self.replies)


class Talk(msgspec.Struct, frozen=True):
    """One page of a group's chat, which merges the messages of all its threads."""

    messages: tuple[PrivatePost, ...]
    hidden_count: int
    earlier_before: Cursor | None
    """The cursor for the page of earlier messages; None if there are none."""


class Threads(msgspec.Struct, frozen=True):
    """A page of a group's threads. ``older_before`` is the cursor of the next page, or None."""

    threads: tuple[Thread, ...]
    older_before: Cursor | None


def groups_of(peer: Peer, infos: Iterable[GroupInfo]) -> list[Group]:
    """Return groups with their names: the latest that a member who is not blocked has given.

    Failing that, a group has its creator's name for it, even if the creator is blocked, or else the
    name that was saved when the creator's feed was removed from this computer.
    """
    info_by_mark = {group_mark(info.id): info for info in infos}
    blocks = frozenset(map(feed_mark, blocked(peer)))
    claims: dict[bytes, list[Claim]] = {mark: [] for mark in info_by_mark}
    by_creator = {mark: info.saved_name for mark, info in info_by_mark.items()}
    for mark, feed, said_ms, name in peer.private.views.read(
        "SELECT group_id, feed, said_ms, name FROM json_each(?) g"
        " CROSS JOIN groups_names ON group_id = unhex(g.value)",
        (_as_hex_list(info_by_mark),),
    ):
        if feed == feed_mark(info_by_mark[_bytes(mark)].creator):
            by_creator[_bytes(mark)] = str(name)
        if feed not in blocks:
            claims[_bytes(mark)].append(Claim(str(name), _number(said_ms)))
    return [
        Group(info, choose_name(claims[mark]) or by_creator[mark])
        for mark, info in info_by_mark.items()
    ]


def find_group(peer: Peer, root: MsgId) -> Group | None:
    """Return the group with this root, or None if the owner never joined it."""
    groups = groups_of(peer, [info for info in peer.groups.all() if info.root == root])
    return groups[0] if groups else None


def inviters(peer: Peer, group: Group) -> dict[FeedId, FeedId]:
    """Map members to who invited them, except those who added themselves."""
    rows = peer.private.views.read(
        "SELECT feed, invited_by FROM groups_inviters WHERE group_id = ?", (group.mark,)
    )
    return {FeedId(str(feed)): FeedId(str(inviter)) for feed, inviter in rows if feed != inviter}


def has_posted(peer: Peer, group: Group) -> bool:
    """Return whether the owner has written in a group's chat. Joining and voting do not count."""
    query = "SELECT 1 FROM groups_said WHERE group_id = ? AND feed = ? AND type = 'post' LIMIT 1"
    return bool(peer.private.views.read(query, (group.mark, feed_mark(peer.id))))


def active_members(peer: Peer, group: Group) -> set[FeedId]:
    """Return the members who are known to have joined; the others may have declined.

    Nobody is told whether an invitation is accepted. So these are the owner, the creator, and those
    who have written or have invited somebody.
    """
    rows = peer.private.views.read(
        "SELECT DISTINCT feed FROM groups_said"
        " WHERE group_id = ? AND type IN (SELECT value FROM json_each(?))",
        (group.mark, shown_types(peer)),
    )
    author_marks = {mark for (mark,) in rows}
    wrote = (feed for feed in group.info.members if feed_mark(feed) in author_marks)
    known = {peer.id, group.info.creator, *wrote, *inviters(peer, group).values()}
    return known.intersection(group.info.members)


def summaries(peer: Peer, infos: Iterable[GroupInfo] | None = None) -> list[Summary]:
    """Return the summaries of these groups, or of all for None.

    Groups with unread messages come first and left ones last, each part with the latest activity
    first.
    """
    groups = groups_of(peer, peer.groups.all() if infos is None else infos)
    unread = count_unread(peer, groups)
    last_cursors = {
        _bytes(mark): (_number(last_ms), _number(last_no))
        for mark, last_ms, last_no in peer.private.views.read(
            "SELECT group_id, last_ms, last_no FROM json_each(?) g"
            " CROSS JOIN groups_threads ON group_id = unhex(g.value) AND thread ="
            " (SELECT thread FROM groups_threads WHERE group_id = unhex(g.value)"
            "  AND type IN (SELECT value FROM json_each(?))"
            "  ORDER BY last_ms DESC, last_no DESC LIMIT 1)",
            (_as_hex_list(group.mark for group in groups), shown_types(peer)),
        )
    }
    stored = peer.log.at_numbers([number for _ms, number in last_cursors.values()])
    opened = filter(None, (open_message(peer, message) for message in stored))
    last_posts = {post.stored.received_no: post for post in shown_in_group(peer, opened)}
    listed = []
    for group in groups:
        last_ms, number = last_cursors.get(group.mark, (0, 0))
        summary = Summary(group, unread[group.mark], last_ms, last_posts.get(number))
        if number and not summary.last:  # the last message is left out, as by a block or mute
            summary = _with_visible_last(peer, summary)
        listed.append(summary)
    listed.sort(key=lambda summary: summary.last_ms, reverse=True)
    return sorted(listed, key=lambda summary: (summary.group.info.is_left, not summary.unread))


def _with_visible_last(peer: Peer, summary: Summary) -> Summary:
    """Return the summary with the newest visible message as its last, if one is found."""
    messages = read_talk(peer, summary.group, HIDDEN_SEARCH_MAX).messages
    if not messages:
        return summary
    return msgspec.structs.replace(summary, last_ms=int(messages[-1].shown_ms), last=messages[-1])


def history_of(peer: Peer, group: Group) -> History:
    """Return the bounds of what was written long before the owner was first invited.

    A newcomer would otherwise be told of years of unread messages. What arrives much later than the
    invitation is no history, since its author's clock may be wrong. The empty ``History`` covers
    nothing, and is returned for the creator, or if the group has no such old message.
    """
    rows = peer.private.views.read(
        "SELECT said_ms, received_no FROM groups_inviters WHERE group_id = ?1 AND feed = ?2"
        " AND EXISTS (SELECT 1 FROM groups_said WHERE group_id = ?1 AND at_ms < said_ms - ?3)",
        (group.mark, peer.id, HISTORY_MARGIN_MS),
    )
    invitations = peer.log.at_numbers([_number(rows[0][1])]) if rows else []
    if not invitations or group.info.creator == peer.id:
        return History()
    invited_ms = _number(rows[0][0])
    last_no = peer.log.last_no_at(invitations[0].received_ms + HISTORY_MARGIN_MS)
    return History(before_ms=invited_ms - HISTORY_MARGIN_MS, last_no=last_no)


def count_with_unread(peer: Peer, groups: Sequence[Group]) -> int:
    """Count the groups that have unread messages, for the menu.

    One unread message settles a group, so only those without one in their newest threads are
    searched in full.
    """
    unread_counts = count_unread(peer, groups, threads_max=_QUICK_THREADS_MAX)
    undecided = (group for group in groups if group.mark not in unread_counts)
    return len(unread_counts) + len(count_unread(peer, undecided))


def count_unread(
    peer: Peer, groups: Iterable[Group], threads_max: int | None = None
) -> Counter[bytes]:
    """Count the unread messages by ``Group.mark``. Left groups and those with none have no entry.

    Own messages, history, and messages that are deleted, hidden or left out do not count. Only the
    ``threads_max`` threads of each group that last received a message are searched; None means
    ``UNREAD_SEARCH_MAX``.
    """
    unread_threads = []
    unread_group_ids = set()
    types = shown_types(peer)
    # First find the threads that have grown since their read marks, which are not in these tables.
    for group in (group for group in groups if not group.info.is_left):
        history = history_of(peer, group)
        for thread, newest_no, type_ in peer.private.views.read(
            "SELECT thread, newest_no, type FROM groups_threads"
            " WHERE group_id = ? AND newest_no > ? AND (+last_ms >= ? OR +newest_no > ?)"
            " AND type IN (SELECT value FROM json_each(?)) ORDER BY newest_no DESC LIMIT ?",
            (group.mark, read_to(peer, group), *history, types, threads_max or UNREAD_SEARCH_MAX),
        ):
            key = msg_id_from_bytes(_bytes(thread))
            # The chat belongs to this circle, so its founding is no news.
            if type_ == CIRCLE and is_founding(peer, group.info, key):
                continue
            read_no = _thread_read_to(peer, group, key)
            if _number(newest_no) > read_no:
                unread_threads.append((group.mark.hex(), _bytes(thread).hex(), read_no, *history))
                unread_group_ids.add(group.info.id)
    hidden_by_steward = orjson.dumps(hidden_numbers(peer, unread_group_ids)).decode()
    blocked_or_muted = as_marks(silent_in_groups(peer))
    # Then count their messages. Each ``t.value`` is a tuple of ``unread_threads``: the group, the
    # thread, its read mark, and the time and number that bound the history.
    rows = peer.private.views.read(
        "SELECT group_id, count(*) FROM json_each(?) t CROSS JOIN groups_said"
        " ON group_id = unhex(t.value ->> 0) AND thread = unhex(t.value ->> 1)"
        " AND received_no > (t.value ->> 2)"
        " AND (+at_ms >= (t.value ->> 3) OR +received_no > (t.value ->> 4))"
        " WHERE feed NOT IN (SELECT value FROM json_each(?))"
        " AND (groups_said.type != 'post' OR feed NOT IN (SELECT value FROM json_each(?)))"
        " AND received_no NOT IN (SELECT value FROM json_each(?))"
        " AND NOT EXISTS (SELECT 1 FROM private_revisions"
        "  WHERE original = groups_said.received_no AND is_deletion = 1)"
        " AND groups_said.type IN (SELECT value FROM json_each(?)) GROUP BY 1",
        (
            orjson.dumps(unread_threads).decode(),
            _never_unread(peer),
            blocked_or_muted,
            hidden_by_steward,
            types,
        ),
    )
    return Counter({_bytes(mark): _number(count) for mark, count in rows})


def open_message(peer: Peer, stored: Stored) -> PrivatePost | None:
    """Decrypt a message from a group's tables; None if it is unreadable or of no shown type.

    The caller need not check its group: the tables record which key decrypted it, whereas the group
    named in its content is only a claim.
    """
    opened = peer.private.get(stored.key)
    return None if opened is None else PrivatePost.read(peer, opened)


def read_talk(
    peer: Peer, group: Group, limit: int, before: Cursor | None = None, late_after: int = 0
) -> Talk:
    """Return a page of a group's chat: the last ``limit`` messages written before a cursor.

    They are ordered by time, except that each comes after those that it replies to or that its
    author had seen.

    A message that arrives late may belong on an earlier page, where the owner would miss it. So
    older messages with a ``received_no`` above ``late_after`` are added, unless they are history,
    or there are more than ``LATE_MAX``. 0 adds none.
    """
    types = shown_types(peer)
    rows = peer.private.views.read(
        "SELECT at_ms, received_no FROM groups_said"
        " WHERE group_id = ? AND (at_ms, received_no) < (?, ?)"
        " AND +type IN (SELECT value FROM json_each(?))"
        " ORDER BY at_ms DESC, received_no DESC LIMIT ?",
        (group.mark, *(before or FIRST), types, limit + 1),
    )
    # The extra row only tells whether there is an earlier page.
    cursors = [(_number(at_ms), _number(number)) for at_ms, number in rows]
    numbers = [number for _ms, number in cursors[:limit]]
    earlier = cursors[limit - 1] if len(cursors) > limit else None
    if earlier and late_after:
        late = peer.private.views.read(
            "SELECT received_no FROM groups_threads t CROSS JOIN groups_said s"
            " ON s.group_id = t.group_id AND s.thread = t.thread AND received_no > ?2"
            " WHERE t.group_id = ?1 AND newest_no > ?2 AND (+at_ms, +received_no) < (?3, ?4)"
            " AND (+at_ms >= ?7 OR +received_no > ?8)"
            " AND s.type IN (SELECT value FROM json_each(?5)) LIMIT ?6",
            (group.mark, late_after, *earlier, types, LATE_MAX + 1, *history_of(peer, group)),
        )
        if len(late) <= LATE_MAX:
            numbers += [_number(number) for (number,) in late]
    posts, hidden_count = _open_all(peer, group, numbers)
    causes = causes_by_time(posts.values())
    order = causal_order(
        {key: (*replied_to, *posts[key].previous) for key, replied_to in causes.items()}
    )
    return Talk(tuple(posts[key] for key in order), hidden_count, earlier)


def last_received(peer: Peer, group: Group) -> int:
    """Return the ``received_no`` of the message of a group that arrived last, or 0."""
    rows = peer.private.views.read(
        "SELECT newest_no FROM groups_threads WHERE group_id = ?"
        " AND type IN (SELECT value FROM json_each(?)) ORDER BY newest_no DESC LIMIT 1",
        (group.mark, shown_types(peer)),
    )
    return _number(rows[0][0]) if rows else 0


def thread_keys(
    peer: Peer, group: Group, before: Cursor | None = None, limit: int = THREADS_MAX
) -> tuple[list[MsgId], Cursor | None]:
    """Return the roots of the most recently active threads, and the next page's cursor or None."""
    rows = peer.private.views.read(
        "SELECT thread, last_ms, last_no FROM groups_threads"
        " WHERE group_id = ? AND (last_ms, last_no) < (?, ?)"
        " AND type IN (SELECT value FROM json_each(?))"
        " ORDER BY last_ms DESC, last_no DESC LIMIT ?",
        (group.mark, *(before or FIRST), shown_types(peer), limit + 1),
    )
    last = rows[limit - 1] if len(rows) > limit else None
    keys = [msg_id_from_bytes(_bytes(row[0])) for row in rows[:limit]]
    return keys, None if last is None else (_number(last[1]), _number(last[2]))


def read_threads(
    peer: Peer, group: Group, before: Cursor | None = None, limit: int = THREADS_MAX
) -> Threads:
    """Return a page of a group's threads, the most recently active first."""
    keys, older = thread_keys(peer, group, before, limit)
    threads = [read_thread(peer, group, key, limit=REPLIES_SHOWN) for key in keys]
    return Threads(tuple(threads), older)


def read_thread(
    peer: Peer,
    group: Group,
    thread: MsgId,
    *,
    before: int | None = None,
    limit: int = MESSAGES_MAX,
) -> Thread:
    """Return a thread's root and its newest replies, or those before a ``received_no``."""
    thread_key = (group.mark, msg_key_bytes(thread))
    stored_root = peer.log.get(thread)
    root_no = 0 if stored_root is None else stored_root.received_no
    ((count, is_root_here),) = peer.private.views.read(
        "SELECT count(*), ifnull(max(received_no = ?), 0) FROM groups_said"
        " WHERE group_id = ? AND thread = ? AND type IN (SELECT value FROM json_each(?))",
        (root_no, *thread_key, shown_types(peer)),
    )
    # A group can reply privately to a public thread, whose root is then no message of the group.
    root = open_message(peer, stored_root) if stored_root is not None and is_root_here else None
    numbers = [
        _number(number)
        for (number,) in peer.private.views.read(
            "SELECT received_no FROM groups_said"
            " WHERE group_id = ? AND thread = ? AND received_no < ? AND received_no != ?"
            " ORDER BY received_no DESC LIMIT ?",
            (*thread_key, before or EVERYTHING, root_no, limit + 1),
        )
    ]
    page_numbers = numbers[:limit]
    replies, hidden_count = _open_all(peer, group, page_numbers)
    is_root_hidden = root is not None and not shown_in_group(peer, [root])
    return Thread(
        key=thread,
        root=None if is_root_hidden else root,
        replies=tuple(replies[key] for key in causal_order(causes_by_time(replies.values()))),
        count=_number(count),
        hidden_count=hidden_count + is_root_hidden,
        read_to_no=_thread_read_to(peer, group, thread),
        newest_no=max([root_no, *page_numbers]),
        earlier_before=page_numbers[-1] if len(numbers) > limit else None,
    )


def _open_all(
    peer: Peer, group: Group, numbers: Sequence[int]
) -> tuple[dict[MsgId, PrivatePost], int]:
    """Decrypt messages; return the visible ones by id, and how many a block or mute leaves out."""
    hidden = hidden_in(peer, group.info.id)
    posts = (PrivatePost.read(peer, opened, hidden) for opened in peer.private.at_numbers(numbers))
    readable = [*filter(None, posts)]
    visible = {post.key: post for post in shown_in_group(peer, readable)}
    return visible, len(readable) - len(visible)


def causes_by_time(posts: Iterable[PrivatePost]) -> dict[MsgId, tuple[MsgId, ...]]:
    """Map posts, ordered by time, to those that they reply to.

    The order of receipt is useless here, because members' feeds may arrive one after another.
    """
    return {post.key: post.causes for post in sorted(posts, key=attrgetter("shown_ms", "key"))}


def mark_thread_read(peer: Peer, group: Group, thread: Thread) -> None:
    """Mark a thread as read up to a page's ``newest_no``. Raises StoreError."""
    if thread.newest_no > thread.read_to_no:
        peer.mark_read(mark_of_group(group.info.id, thread.key), thread.newest_no)


def mark_group_read(peer: Peer, group: Group, newest_no: int) -> None:
    """Mark all threads of a group as read up to a ``received_no``. Raises StoreError."""
    peer.mark_read(mark_of_group(group.info.id), newest_no)


def read_to(peer: Peer, group: Group) -> int:
    """Return the read mark of a group's chat."""
    return peer.read_to(mark_of_group(group.info.id))


def _thread_read_to(peer: Peer, group: Group, thread: MsgId) -> int:
    """Return how far a thread is read, on its own page, in the chat, or on its root's page.

    The last is the page that another app has for the root, such as that of a poll.
    """
    marks = (
        mark_of_group(group.info.id, thread),
        mark_of_group(group.info.id),
        peer.private.mark_of(thread.encode()),
    )
    return max(map(peer.read_to, marks))


def _never_unread(peer: Peer) -> str:
    """Return the feeds whose messages never count as unread, as a list for SQL."""
    return as_marks({*peer.private.own_ids, *blocked(peer)})


def _as_hex_list(marks: Iterable[bytes]) -> str:
    """Return the keys of groups as a JSON list for SQL, which reads them with ``unhex``."""
    return orjson.dumps([mark.hex() for mark in marks]).decode()


def _bytes(value: object) -> bytes:
    assert isinstance(value, bytes), "the column holds bytes"
    return value


def _number(value: object) -> int:
    assert isinstance(value, int), "the column holds integers"
    return value
