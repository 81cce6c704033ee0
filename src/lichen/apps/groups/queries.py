"""Queries for the list of groups, the chat and the threads of a group, and one thread.

Messages by blocked people, and the posts of muted ones, are left out and counted. A post that the
steward has hidden keeps its place without its text, and is never unread.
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
"""How many of a group's newest messages are searched for one that its row can show."""
THREADS_MAX = 20
"""Threads per page."""
REPLIES_SHOWN = 2
"""How many of a thread's newest replies a list of threads has."""
FIRST_MEMBERS = 4
"""Three avatars are shown, and the owner's is skipped."""
MESSAGES_MAX = 100
"""Messages per page of a thread."""
LATE_MAX = 20
"""The most unread messages that a chat adds to its page although they belong on an earlier one."""
HISTORY_MARGIN_MS = 7 * 86_400_000
"""History was written at least this long before an invitation, and arrives this soon after it."""

Cursor = tuple[int, int]
"""A position in a group: the time and ``received_no`` of a message, or of a thread's last one."""
FIRST: Cursor = (EVERYTHING, EVERYTHING)


class Group(msgspec.Struct, frozen=True):
    """A group and its name, which is empty if nobody has named it."""

    info: GroupInfo
    name: str

    @property
    def mark(self) -> bytes:
        """Return its key in the tables."""
        return group_mark(self.info.id)

    @property
    def first_members(self) -> tuple[FeedId, ...]:
        """Return the members whose avatars and names represent it."""
        return self.info.members[:FIRST_MEMBERS]


class Summary(msgspec.Struct, frozen=True):
    """A group in a list, with its unread count and its last message."""

    group: Group
    unread: int = 0
    last_ms: int = 0
    last: PrivatePost | None = None


class Thread(msgspec.Struct, frozen=True):
    """A page of a thread. ``root`` is None if it is missing or its author is hidden.

    ``count`` covers all stored messages of the thread. ``earlier_before`` is the ``before`` of the
    previous page, or None.
    """

    key: MsgId
    root: PrivatePost | None
    replies: tuple[PrivatePost, ...]
    count: int
    hidden_count: int = 0
    read_to_no: int = 0
    newest_no: int = 0
    earlier_before: int | None = None

    @property
    def messages(self) -> tuple[PrivatePost, ...]:
        """Return the visible messages in order."""
        return self.replies if self.root is None else (self.root, *self.replies)


class Talk(msgspec.Struct, frozen=True):
    """A page of a group's chat. ``earlier_before`` is the cursor of the previous page, or None."""

    messages: tuple[PrivatePost, ...]
    hidden_count: int
    earlier_before: Cursor | None


class Threads(msgspec.Struct, frozen=True):
    """A page of a group's threads. ``older_before`` is the cursor of the next page, or None."""

    threads: tuple[Thread, ...]
    older_before: Cursor | None


def groups_of(peer: Peer, infos: Iterable[GroupInfo]) -> list[Group]:
    """Return groups with their names. A name given by a blocked creator is the last resort."""
    known = {group_mark(info.id): info for info in infos}
    blocks = frozenset(map(feed_mark, blocked(peer)))
    claims: dict[bytes, list[Claim]] = {mark: [] for mark in known}
    by_creator = {mark: info.saved_name for mark, info in known.items()}
    for mark, feed, said_ms, name in peer.private.views.read(
        "SELECT group_id, feed, said_ms, name FROM json_each(?) g"
        " CROSS JOIN groups_names ON group_id = unhex(g.value)",
        (_listed(known),),
    ):
        if feed == feed_mark(known[_bytes(mark)].creator):
            by_creator[_bytes(mark)] = str(name)
        if feed not in blocks:
            claims[_bytes(mark)].append(Claim(str(name), _number(said_ms)))
    return [
        Group(info, choose_name(claims[mark]) or by_creator[mark]) for mark, info in known.items()
    ]


def find_group(peer: Peer, root: MsgId) -> Group | None:
    """Return the group with this root, or None if the owner never joined it."""
    found = groups_of(peer, [info for info in peer.groups.all() if info.root == root])
    return found[0] if found else None


def inviters(peer: Peer, group: Group) -> dict[FeedId, FeedId]:
    """Map members to who invited them, except those who added themselves."""
    rows = peer.private.views.read(
        "SELECT feed, invited_by FROM groups_inviters WHERE group_id = ?", (group.mark,)
    )
    return {FeedId(str(feed)): FeedId(str(by)) for feed, by in rows if feed != by}


def has_posted(peer: Peer, group: Group) -> bool:
    """Return whether the owner has written in a group's chat. Joining and voting do not count."""
    ask = "SELECT 1 FROM groups_said WHERE group_id = ? AND feed = ? AND type = 'post' LIMIT 1"
    return bool(peer.private.views.read(ask, (group.mark, feed_mark(peer.id))))


def active_members(peer: Peer, group: Group) -> set[FeedId]:
    """Return the members who are known to have joined; the others may have declined."""
    rows = peer.private.views.read(
        "SELECT DISTINCT feed FROM groups_said"
        " WHERE group_id = ? AND type IN (SELECT value FROM json_each(?))",
        (group.mark, shown_types(peer)),
    )
    marks = {mark for (mark,) in rows}
    wrote = (feed for feed in group.info.members if feed_mark(feed) in marks)
    known = {peer.id, group.info.creator, *wrote, *inviters(peer, group).values()}
    return known.intersection(group.info.members)


def summaries(peer: Peer, infos: Iterable[GroupInfo] | None = None) -> list[Summary]:
    """Return these groups, or all, by latest activity; unread ones first and left ones last."""
    groups = groups_of(peer, peer.groups.all() if infos is None else infos)
    unread = count_unread(peer, groups)
    places = {
        _bytes(mark): (_number(last_ms), _number(last_no))
        for mark, last_ms, last_no in peer.private.views.read(
            "SELECT group_id, last_ms, last_no FROM json_each(?) g"
            " CROSS JOIN groups_threads ON group_id = unhex(g.value) AND thread ="
            " (SELECT thread FROM groups_threads WHERE group_id = unhex(g.value)"
            "  AND type IN (SELECT value FROM json_each(?))"
            "  ORDER BY last_ms DESC, last_no DESC LIMIT 1)",
            (_listed(group.mark for group in groups), shown_types(peer)),
        )
    }
    stored = peer.log.at_numbers([number for _ms, number in places.values()])
    opened = filter(None, (open_message(peer, each) for each in stored))
    last = {each.stored.received_no: each for each in shown_in_group(peer, opened)}
    found = []
    for group in groups:
        last_ms, number = places.get(group.mark, (0, 0))
        summary = Summary(group, unread[group.mark], last_ms, last.get(number))
        found.append(_with_visible_last(peer, summary) if number and not summary.last else summary)
    found.sort(key=lambda each: each.last_ms, reverse=True)
    return sorted(found, key=lambda each: (each.group.info.is_left, not each.unread))


def _with_visible_last(peer: Peer, summary: Summary) -> Summary:
    """Return a summary whose last message is hidden with the newest one that is shown."""
    shown = read_talk(peer, summary.group, HIDDEN_SEARCH_MAX).messages
    if not shown:
        return summary
    return msgspec.structs.replace(summary, last_ms=int(shown[-1].shown_ms), last=shown[-1])


def history_of(peer: Peer, group: Group) -> History:
    """Return what was written in a group long before the owner was first invited.

    What arrives much later is no history, since its author's clock may be wrong.
    """
    rows = peer.private.views.read(
        "SELECT said_ms, received_no FROM groups_inviters WHERE group_id = ?1 AND feed = ?2"
        " AND EXISTS (SELECT 1 FROM groups_said WHERE group_id = ?1 AND at_ms < said_ms - ?3)",
        (group.mark, peer.id, HISTORY_MARGIN_MS),
    )
    invitations = peer.log.at_numbers([_number(rows[0][1])]) if rows else []
    if not invitations or group.info.creator == peer.id:
        return History()
    last_no = peer.log.last_no_at(invitations[0].received_ms + HISTORY_MARGIN_MS)
    return History(_number(rows[0][0]) - HISTORY_MARGIN_MS, last_no)


def count_with_unread(peer: Peer, groups: Sequence[Group]) -> int:
    """Count the groups with unread messages. The newest few threads usually settle that."""
    found = count_unread(peer, groups, threads_max=10)
    return len(found) + len(count_unread(peer, (each for each in groups if each.mark not in found)))


def count_unread(
    peer: Peer, groups: Iterable[Group], threads_max: int | None = None
) -> Counter[bytes]:
    """Count the unread messages of others by ``Group.mark``, except in groups that were left."""
    unread = []
    with_unread = set()
    types = shown_types(peer)
    for group in (each for each in groups if not each.info.is_left):
        history = history_of(peer, group)
        for thread, newest_no, type_ in peer.private.views.read(
            "SELECT thread, newest_no, type FROM groups_threads"
            " WHERE group_id = ? AND newest_no > ? AND (+last_ms >= ? OR +newest_no > ?)"
            " AND type IN (SELECT value FROM json_each(?)) ORDER BY newest_no DESC LIMIT ?",
            (group.mark, read_to(peer, group), *history, types, threads_max or UNREAD_SEARCH_MAX),
        ):
            key = msg_id_from_bytes(_bytes(thread))
            if type_ == CIRCLE and is_founding(peer, group.info, key):
                continue
            read_no = _read_to(peer, group, key)
            if _number(newest_no) > read_no:
                unread.append((group.mark.hex(), _bytes(thread).hex(), read_no, *history))
                with_unread.add(group.info.id)
    hidden = orjson.dumps(hidden_numbers(peer, with_unread)).decode()
    silent = as_marks(silent_in_groups(peer))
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
        (orjson.dumps(unread).decode(), _never_unread(peer), silent, hidden, types),
    )
    return Counter({_bytes(mark): _number(count) for mark, count in rows})


def open_message(peer: Peer, stored: Stored) -> PrivatePost | None:
    """Decrypt a message from a group's tables; return None if that is not possible any more.

    The tables record which key decrypted it. The group named in its content is only a claim.
    """
    opened = peer.private.get(stored.key)
    return None if opened is None else PrivatePost.read(peer, opened)


def read_talk(
    peer: Peer, group: Group, limit: int, before: Cursor | None = None, late_after: int = 0
) -> Talk:
    """Return the newest messages of all threads of a group by their time, in causal order.

    Older ones that were received after ``late_after`` are added, if they are few and no history.
    """
    types = shown_types(peer)
    rows = peer.private.views.read(
        "SELECT at_ms, received_no FROM groups_said"
        " WHERE group_id = ? AND (at_ms, received_no) < (?, ?)"
        " AND +type IN (SELECT value FROM json_each(?))"
        " ORDER BY at_ms DESC, received_no DESC LIMIT ?",
        (group.mark, *(before or FIRST), types, limit + 1),
    )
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
        numbers += [_number(number) for (number,) in late if len(late) <= LATE_MAX]
    seen, hidden_count = _open_all(peer, group, numbers)
    causes = causes_by_time(seen.values())
    order = causal_order({key: (*each, *seen[key].previous) for key, each in causes.items()})
    return Talk(tuple(seen[key] for key in order), hidden_count, earlier)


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
    """Return the roots of the most recently active threads, and the cursor of the next page."""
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
    place = (group.mark, msg_key_bytes(thread))
    first = peer.log.get(thread)
    root_no = 0 if first is None else first.received_no
    ((count, is_root_here),) = peer.private.views.read(
        "SELECT count(*), ifnull(max(received_no = ?), 0) FROM groups_said"
        " WHERE group_id = ? AND thread = ? AND type IN (SELECT value FROM json_each(?))",
        (root_no, *place, shown_types(peer)),
    )
    root = open_message(peer, first) if first is not None and is_root_here else None
    numbers = [
        _number(number)
        for (number,) in peer.private.views.read(
            "SELECT received_no FROM groups_said"
            " WHERE group_id = ? AND thread = ? AND received_no < ? AND received_no != ?"
            " ORDER BY received_no DESC LIMIT ?",
            (*place, before or EVERYTHING, root_no, limit + 1),
        )
    ]
    shown = numbers[:limit]
    seen, hidden_count = _open_all(peer, group, shown)
    is_root_hidden = root is not None and not shown_in_group(peer, [root])
    return Thread(
        thread,
        None if is_root_hidden else root,
        tuple(seen[key] for key in causal_order(causes_by_time(seen.values()))),
        _number(count),
        hidden_count + is_root_hidden,
        _read_to(peer, group, thread),
        max([root_no, *shown]),
        shown[-1] if len(numbers) > limit else None,
    )


def _open_all(
    peer: Peer, group: Group, numbers: Sequence[int]
) -> tuple[dict[MsgId, PrivatePost], int]:
    """Return the messages that are shown, and the number of those by hidden people."""
    hidden = hidden_in(peer, group.info.id)
    posts = (PrivatePost.read(peer, each, hidden) for each in peer.private.at_numbers(numbers))
    found = [*filter(None, posts)]
    seen = {each.key: each for each in shown_in_group(peer, found)}
    return seen, len(found) - len(seen)


def causes_by_time(posts: Iterable[PrivatePost]) -> dict[MsgId, tuple[MsgId, ...]]:
    """Map posts, ordered by time, to those that they reply to.

    The order of receipt is useless here, because members' feeds may arrive one after another.
    """
    return {post.key: post.causes for post in sorted(posts, key=attrgetter("shown_ms", "key"))}


def mark_thread_read(peer: Peer, group: Group, found: Thread) -> None:
    """Mark a thread as read up to its newest visible message. Raises StoreError."""
    if found.newest_no > found.read_to_no:
        peer.mark_read(mark_of_group(group.info.id, found.key), found.newest_no)


def mark_group_read(peer: Peer, group: Group, newest_no: int) -> None:
    """Mark all threads of a group as read up to a ``received_no``. Raises StoreError."""
    peer.mark_read(mark_of_group(group.info.id), newest_no)


def read_to(peer: Peer, group: Group) -> int:
    """Return the read mark of a group's chat."""
    return peer.read_to(mark_of_group(group.info.id))


def _read_to(peer: Peer, group: Group, thread: MsgId) -> int:
    """Return the latest read mark of a thread, of its group, and of its root's own page."""
    marks = (
        mark_of_group(group.info.id, thread),
        mark_of_group(group.info.id),
        peer.private.mark_of(thread.encode()),
    )
    return max(map(peer.read_to, marks))


def _never_unread(peer: Peer) -> str:
    """Return the feeds whose messages never count as unread, as a list for SQL."""
    return as_marks({*peer.private.own_ids, *blocked(peer)})


def _listed(marks: Iterable[bytes]) -> str:
    return orjson.dumps([mark.hex() for mark in marks]).decode()


def _bytes(value: object) -> bytes:
    assert isinstance(value, bytes), "the column holds bytes"
    return value


def _number(value: object) -> int:
    assert isinstance(value, int), "the column holds integers"
    return value
