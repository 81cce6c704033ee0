"""Groups as the viewer sees them: a list, the threads of one, and one thread.

Messages of people whom the viewer blocks are left out; pages say how many that is.
"""

import hashlib
from collections import Counter
from collections.abc import Iterable

import msgspec
import orjson

from lichen.apps.groups.rules import Claim, Placed, choose_name, in_order
from lichen.apps.groups.view import group_mark
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import parse_post_content
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.node.groups import GroupInfo
from lichen.node.peer import Peer
from lichen.node.private_post import PrivatePost
from lichen.people.circle import as_marks, circle_of
from lichen.store.log import Stored, feed_mark

THREADS_LOOKED_AT_MAX = 1_000
"""Threads among which the unread ones are looked for: where something came in last."""
THREADS_MAX = 20
"""Threads of one page."""
REPLIES_SHOWN = 2
"""Newest answers of a thread that the page of its group shows."""
FIRST_MEMBERS = 4
"""The viewer may be one of them, and three faces are shown."""
MESSAGES_MAX = 100
"""Messages of a thread on one page."""
NUMBER_MAX = 2**62
"""Greater than the number of any message."""

Place = tuple[int, int]
"""Where a thread stands among those of its group: the time and the number of its last message."""
FIRST: Place = (NUMBER_MAX, NUMBER_MAX)


class Group(msgspec.Struct, frozen=True):
    """A group, and what its members call it; empty if nobody has named it."""

    info: GroupInfo
    name: str

    @property
    def mark(self) -> bytes:
        """Return what stands for it in the tables."""
        return group_mark(self.info.id)

    @property
    def first_members(self) -> tuple[FeedId, ...]:
        """Return the members whose faces and names stand for it."""
        return self.info.members[:FIRST_MEMBERS]


class Message(PrivatePost, frozen=True):
    """A message of a group."""

    @property
    def placed(self) -> Placed:
        """Return where it stands in its thread."""
        causes = [*self.said.branch, *([self.said.root] if self.said.root else [])]
        return Placed(self.key, tuple(causes), self.shown_ms)


class Summary(msgspec.Struct, frozen=True):
    """A group in a list: how many messages are new, when somebody wrote last, and what."""

    group: Group
    unread: int = 0
    last_ms: int = 0
    last: Message | None = None


class Thread(msgspec.Struct, frozen=True):
    """A thread, or some of it. ``root`` is None if it is not here, or its author is blocked.

    ``count`` is of all its messages that are here. ``earlier_before`` is where the page before this
    one ends, None if there is none.
    """

    key: MsgId
    root: Message | None
    replies: tuple[Message, ...]
    count: int
    hidden_count: int = 0
    read_to_no: int = 0
    newest_no: int = 0
    earlier_before: int | None = None

    @property
    def messages(self) -> tuple[Message, ...]:
        """Return what is shown of it, in order."""
        return self.replies if self.root is None else (self.root, *self.replies)


class Threads(msgspec.Struct, frozen=True):
    """The threads on a page of a group. ``older_before``: where the next page goes on, or None."""

    threads: tuple[Thread, ...]
    newest_no: int
    older_before: Place | None


def groups_of(peer: Peer, infos: Iterable[GroupInfo]) -> list[Group]:
    """Return groups with their names."""
    known = {group_mark(info.id): info for info in infos}
    blocks = frozenset(map(feed_mark, circle_of(peer, peer.id).blocks))
    claims: dict[bytes, list[Claim]] = {mark: [] for mark in known}
    for mark, feed, said_ms, name in peer.private.views.read(
        "SELECT group_id, feed, said_ms, name FROM json_each(?) g"
        " CROSS JOIN groups_names ON group_id = unhex(g.value)",
        (_listed(known),),
    ):
        if feed not in blocks:
            claims[_bytes(mark)].append(Claim(str(name), _number(said_ms)))
    return [Group(info, choose_name(claims[mark])) for mark, info in known.items()]


def find_group(peer: Peer, root: MsgId) -> Group | None:
    """Return the group that a message began; None if the viewer is not in it and never was."""
    found = groups_of(peer, [info for info in peer.groups.all() if info.root == root])
    return found[0] if found else None


def inviters(peer: Peer, group: Group) -> dict[FeedId, FeedId]:
    """Return by whom the members of a group were invited; not those who invited themselves."""
    rows = peer.private.views.read(
        "SELECT feed, invited_by FROM groups_inviters WHERE group_id = ?", (group.mark,)
    )
    return {FeedId(str(feed)): FeedId(str(by)) for feed, by in rows if feed != by}


def active_members(peer: Peer, group: Group) -> set[FeedId]:
    """Return the members who are known to have joined; the others may have declined."""
    rows = peer.private.views.read(
        "SELECT DISTINCT feed FROM groups_said WHERE group_id = ?", (group.mark,)
    )
    marks = {mark for (mark,) in rows}
    wrote = (feed for feed in group.info.members if feed_mark(feed) in marks)
    known = {peer.id, group.info.creator, *wrote, *inviters(peer, group).values()}
    return known.intersection(group.info.members)


def summaries(peer: Peer) -> list[Summary]:
    """Return all groups, by their last messages: unread ones first, and left ones last."""
    groups = groups_of(peer, peer.groups.all())
    unread = count_unread(peer, groups)
    places = {
        _bytes(mark): (_number(last_ms), _number(last_no))
        for mark, last_ms, last_no in peer.private.views.read(
            "SELECT group_id, last_ms, last_no FROM json_each(?) g"
            " CROSS JOIN groups_threads ON group_id = unhex(g.value) AND thread ="
            " (SELECT thread FROM groups_threads WHERE group_id = unhex(g.value)"
            "  ORDER BY last_ms DESC, last_no DESC LIMIT 1)",
            (_listed(group.mark for group in groups),),
        )
    }
    blocks = circle_of(peer, peer.id).blocks
    last = {
        stored.received_no: stored
        for stored in peer.log.at_numbers([number for _ms, number in places.values()])
        if stored.feed not in blocks
    }
    found = []
    for group in groups:
        last_ms, number = places.get(group.mark, (0, 0))
        message = open_message(peer, last[number]) if number in last else None
        found.append(Summary(group, unread[group.mark], last_ms, message))
    found.sort(key=lambda each: each.last_ms, reverse=True)
    return sorted(found, key=lambda each: (each.group.info.is_left, not each.unread))


def count_unread(peer: Peer, groups: Iterable[Group]) -> Counter[bytes]:
    """Return how many messages of others were not read yet, by the marks of groups.

    What is new in a group that the viewer left does not count.
    """
    known = {group.mark: group for group in groups if not group.info.is_left}
    open_ones = []
    for mark, thread, newest_no in peer.private.views.read(
        "SELECT group_id, thread, newest_no FROM groups_threads"
        " WHERE newest_no > 0 ORDER BY newest_no DESC LIMIT ?",
        (THREADS_LOOKED_AT_MAX,),
    ):
        if _bytes(mark) in known:
            read_to = _read_to(peer, known[_bytes(mark)], msg_id_from_bytes(_bytes(thread)))
            if _number(newest_no) > read_to:
                open_ones.append((_bytes(mark).hex(), _bytes(thread).hex(), read_to))
    rows = peer.private.views.read(
        "SELECT group_id, count(*) FROM json_each(?) t CROSS JOIN groups_said"
        " ON group_id = unhex(t.value ->> 0) AND thread = unhex(t.value ->> 1)"
        " AND received_no > (t.value ->> 2)"
        " WHERE feed NOT IN (SELECT value FROM json_each(?)) GROUP BY 1",
        (orjson.dumps(open_ones).decode(), _unseen(peer)),
    )
    return Counter({_bytes(mark): _number(count) for mark, count in rows})


def open_message(peer: Peer, stored: Stored) -> Message | None:
    """Open a message that the tables say is in a group; None if it cannot be opened any more.

    The tables tell whose key opens it. What it says itself is a claim.
    """
    opened = peer.private.get(stored.key)
    said = None if opened is None else parse_post_content(opened.content)
    return None if said is None else Message.of(stored, said)


def read_threads(peer: Peer, group: Group, before: Place | None = None) -> Threads:
    """Return the threads of a group in which somebody wrote last, or those before a place."""
    rows = peer.private.views.read(
        "SELECT thread, last_ms, last_no, newest_no FROM groups_threads"
        " WHERE group_id = ? AND (last_ms, last_no) < (?, ?)"
        " ORDER BY last_ms DESC, last_no DESC LIMIT ?",
        (group.mark, *(before or FIRST), THREADS_MAX + 1),
    )
    threads = [
        read_thread(peer, group, msg_id_from_bytes(_bytes(row[0])), limit=REPLIES_SHOWN)
        for row in rows[:THREADS_MAX]
    ]
    last = rows[THREADS_MAX - 1] if len(rows) > THREADS_MAX else None
    return Threads(
        tuple(threads),
        max((_number(row[3]) for row in rows), default=0),
        None if last is None else (_number(last[1]), _number(last[2])),
    )


def read_thread(
    peer: Peer,
    group: Group,
    thread: MsgId,
    *,
    before: int | None = None,
    limit: int = MESSAGES_MAX,
) -> Thread:
    """Return what began a thread and its newest answers, or those received before a number."""
    place, first = (group.mark, msg_key_bytes(thread)), peer.log.get(thread)
    root_no = 0 if first is None else first.received_no
    ((count, is_root_here),) = peer.private.views.read(
        "SELECT count(*), ifnull(max(received_no = ?), 0) FROM groups_said"
        " WHERE group_id = ? AND thread = ?",
        (root_no, *place),
    )
    root = open_message(peer, first) if first is not None and is_root_here else None
    numbers = [
        _number(number)
        for (number,) in peer.private.views.read(
            "SELECT received_no FROM groups_said"
            " WHERE group_id = ? AND thread = ? AND received_no < ? AND received_no != ?"
            " ORDER BY received_no DESC LIMIT ?",
            (*place, before or NUMBER_MAX, root_no, limit + 1),
        )
    ]
    shown = numbers[:limit]
    blocks = circle_of(peer, peer.id).blocks
    opened = [open_message(peer, stored) for stored in peer.log.at_numbers(shown)]
    found = {each.key: each for each in opened if each is not None}
    seen = {key: each for key, each in found.items() if each.feed not in blocks}
    is_root_hidden = root is not None and root.feed in blocks
    return Thread(
        thread,
        None if is_root_hidden else root,
        tuple(seen[key] for key in in_order(each.placed for each in seen.values())),
        _number(count),
        len(found) - len(seen) + is_root_hidden,
        _read_to(peer, group, thread),
        max([root_no, *shown]),
        shown[-1] if len(numbers) > limit else None,
    )


def count_after(peer: Peer, group: Group, after: int, thread: MsgId | None = None) -> int:
    """Return how many messages others wrote in a group, or a thread of it, after a number."""
    threads = (
        [thread]
        if thread
        else [
            msg_id_from_bytes(_bytes(each))
            for (each,) in peer.private.views.read(
                "SELECT thread FROM groups_threads WHERE newest_no > ? AND group_id = ?"
                " ORDER BY newest_no DESC LIMIT ?",
                (after, group.mark, THREADS_LOOKED_AT_MAX),
            )
        ]
    )
    ((count,),) = peer.private.views.read(
        "SELECT count(*) FROM json_each(?) t CROSS JOIN groups_said"
        " ON group_id = ? AND thread = unhex(t.value) AND received_no > ?"
        " WHERE feed NOT IN (SELECT value FROM json_each(?))",
        (_listed(map(msg_key_bytes, threads)), group.mark, after, _unseen(peer)),
    )
    return _number(count)


def mark_thread_read(peer: Peer, group: Group, found: Thread) -> None:
    """Note that a thread was read as far as it is shown. Raises StoreError."""
    if found.newest_no > found.read_to_no:
        peer.desk.mark_read(_read_mark(group, found.key), found.newest_no)


def mark_group_read(peer: Peer, group: Group, newest_no: int) -> None:
    """Note that everything in a group was read up to a number. Raises StoreError."""
    peer.desk.mark_read(_read_mark(group), newest_no)


def _read_to(peer: Peer, group: Group, thread: MsgId) -> int:
    """Return how far a thread was read: by itself, or with its whole group."""
    marks = (_read_mark(group, thread), _read_mark(group))
    return max(map(peer.desk.read_to, marks))


def _read_mark(group: Group, thread: MsgId | None = None) -> MsgId:
    """Return by what it is kept how far a group, or a thread of it, was read: an id.

    It is not that of the thread: people can answer in private what everybody can read.
    """
    parts = group.mark + (msg_key_bytes(thread) if thread else b"")
    return msg_id_from_bytes(hashlib.sha256(parts).digest())


def _unseen(peer: Peer) -> str:
    """Return whose messages are never new, as a list for SQL: the viewer's and blocked people's."""
    return as_marks({peer.id, *circle_of(peer, peer.id).blocks})


def _listed(marks: Iterable[bytes]) -> str:
    return orjson.dumps([mark.hex() for mark in marks]).decode()


def _bytes(value: object) -> bytes:
    assert isinstance(value, bytes), "the column holds bytes"
    return value


def _number(value: object) -> int:
    assert isinstance(value, int), "the column holds integers"
    return value
