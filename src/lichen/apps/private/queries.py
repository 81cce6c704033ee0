"""Queries for the list of conversations and the messages of one.

Messages by blocked people are left out and counted. The requests of unknown people (see
``sdk/private_senders.py``) neither list a conversation, nor move it up, nor count as unread.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from operator import itemgetter
from weakref import WeakKeyDictionary

import msgspec
import orjson

from lichen.appkit.chat_marks import mark_of_conversation
from lichen.appkit.private_posts import PrivatePost, blocked, causal_order, shown_types
from lichen.apps.private.cutoff import old_until
from lichen.apps.private.rules import (
    NETWORK_BEGAN_MS,
    Placed,
    conversation_ids,
    others_of,
    parse_people,
    place_of_answer,
)
from lichen.apps.private.view import ConversationsView
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import (
    EVERYTHING,
    N_,
    ApiError,
    Peer,
    as_marks,
)

CONVERSATIONS_MAX = 2_000
"""How many of the newest conversations are searched for unread ones."""
LISTED_MAX = 30
"""Conversations per page."""
MESSAGES_MAX = 50
"""Messages per page."""
LATE_MAX = 50
"""Unread messages that join a page although they are older. More are past ones, being fetched."""

_CHATS = """
SELECT people, max(last_no) FROM (
    SELECT people, last_no, c.type FROM json_each(?1) k
    CROSS JOIN private_conversations c ON feed = k.value
    UNION ALL SELECT people, last_no, type FROM private_readers r
    CROSS JOIN private_conversations ON conversation = readers
    WHERE r.feed IN (SELECT value FROM json_each(?2)))
WHERE type IN (SELECT value FROM json_each(?3)) GROUP BY people ORDER BY 2 DESC LIMIT ?4
"""
_REQUESTS = """
SELECT people, last_no FROM private_conversations WHERE last_no > 0
AND +feed NOT IN (SELECT value FROM json_each(?1)) AND type IN (SELECT value FROM json_each(?3))
AND NOT EXISTS (SELECT 1 FROM private_readers r
    WHERE r.feed IN (SELECT value FROM json_each(?2)) AND readers = conversation)
ORDER BY last_no DESC LIMIT ?4
"""
_WRITTEN_BEFORE = """
SELECT at_ms, received_no FROM private_said WHERE conversation = ?
AND +type IN (SELECT value FROM json_each(?)) AND (at_ms, received_no) < (?, ?)
ORDER BY at_ms DESC, received_no DESC LIMIT ?
"""
_LAST_TIMES = """
SELECT c.key, (
    SELECT at_ms FROM private_said s WHERE conversation = unhex(c.key) AND +received_no <= c.value
    AND +s.type IN (SELECT value FROM json_each(?2)) ORDER BY at_ms DESC LIMIT 1)
FROM json_each(?1) c ORDER BY 2
"""
_RECEIVED_AFTER = """
SELECT at_ms, received_no FROM private_said WHERE conversation = ?
AND +type IN (SELECT value FROM json_each(?)) AND received_no > ? ORDER BY received_no LIMIT ?
"""
_RECEIVED_LAST = """
SELECT at_ms, received_no FROM private_said WHERE conversation = ?
AND +type IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT 1
"""


class Message(PrivatePost, frozen=True):
    """A message of a conversation."""

    @property
    def placed(self) -> Placed:
        """Return its position in its thread."""
        return Placed(self.key, self.said.root, self.said.branch)


class Summary(msgspec.Struct, frozen=True):
    """A conversation in a list. For notes to oneself, ``others`` is the owner alone."""

    others: tuple[FeedId, ...]
    last_no: int
    unread: int = 0
    last: Message | None = None
    is_request: bool = False


class Conversation(msgspec.Struct, frozen=True):
    """A page of a conversation, in order. ``roots`` has the roots of its messages' threads.

    ``earlier_before`` is the ``before`` of the previous page, or None.
    """

    others: tuple[FeedId, ...]
    messages: tuple[Message, ...] = ()
    roots: Mapping[MsgId, Message] = {}
    read_to_no: int = 0
    newest_no: int = 0
    hidden_count: int = 0
    earlier_before: int | None = None

    @property
    def is_unaware(self) -> bool:
        """Whether the others have written only to an identity from which the owner has moved."""
        is_answered = any(each.feed in self.others and not each.earlier for each in self.messages)
        return not is_answered and any(each.earlier for each in self.messages)


def partners(peer: Peer) -> list[FeedId]:
    """Return the people with whom the owner has conversations, unread and recent ones first."""
    return list(dict.fromkeys(feed for each in summaries(peer) for feed in each.others))


def read_message(peer: Peer, key: MsgId, people: frozenset[FeedId] | None = None) -> Message | None:
    """Decrypt a direct message; None if it is unreadable, not shown, or not for these people."""
    opened = peer.private.get(key)
    if opened is None or opened.group is not None:
        return None
    readers = parse_people(opened.content, opened.stored.author)
    own = peer.private.own_ids
    if readers is None or (people is not None and readers.union(own) != people.union(own)):
        return None
    return Message.read(peer, opened)


def summaries(peer: Peer, *, with_requests: bool = False) -> list[Summary]:
    """Return the newest chats, the unread ones first, without their last messages.

    ``with_requests`` counts requests as unread, and appends the conversations that have no others.
    """
    known = peer.known().union(peer.private.own_ids)
    chats = _newest(peer, _CHATS, known)
    last = (_newest(peer, _REQUESTS, known | blocked(peer)) if with_requests else {}) | chats
    unread = _unread(peer, last, with_requests)
    found = [Summary(each, no, unread[each], None, each not in chats) for each, no in last.items()]
    return sorted(found, key=lambda each: (each.is_request, not each.unread, -each.last_no))


def _newest(peer: Peer, query: str, feeds: Collection[FeedId]) -> dict[tuple[FeedId, ...], int]:
    """Return the ``last_no`` of a query's conversations, except those with only blocked people."""
    blocks = blocked(peer)
    own = peer.private.own_ids
    last: dict[tuple[FeedId, ...], int] = {}
    values = as_marks(feeds), as_marks(own), shown_types(peer), CONVERSATIONS_MAX
    for people, last_no in peer.private.views.read(query, values):
        others = others_of(orjson.loads(str(people)), *own)
        if not blocks.issuperset(others):
            last.setdefault(others, int(str(last_no)))
    return last


def basis_of(peer: Peer) -> object:
    """Return a value that changes when a message is added to a conversation, or answers one."""
    return peer.private.views.changes(ConversationsView.name), peer.private.changes()


_counted: WeakKeyDictionary[Peer, tuple[object, dict[MsgId, int]]] = WeakKeyDictionary()
"""The cache of ``count_unread``: its inputs, and the read mark of each unread conversation."""


def count_unread(peer: Peer) -> int:
    """Return the number of unread conversations. Every page needs it, so it is cached."""
    basis = (basis_of(peer), peer.known(), blocked(peer), old_until(peer)[0])
    cached_basis, marks = _counted.get(peer, (None, {}))
    if cached_basis != basis or any(peer.read_to(mark) != no for mark, no in marks.items()):
        marks = {}
        for each in summaries(peer):
            if each.unread:
                mark = mark_of_conversation(peer, each.others)
                # It may have been read during the count.
                if (read_no := peer.read_to(mark)) < each.last_no:
                    marks[mark] = read_no
        _counted[peer] = (basis, marks)
    return len(marks)


def mark_all_read(peer: Peer, newest_no: int, *, with_requests: bool = False) -> None:
    """Mark all conversations as read up to a ``received_no``. Raises StoreError."""
    for each in summaries(peer, with_requests=with_requests):
        if each.unread:
            read_no = newest_no if with_requests else min(each.last_no, newest_no)
            peer.mark_read(mark_of_conversation(peer, each.others), read_no)


def _unread(
    peer: Peer, conversations: Iterable[tuple[FeedId, ...]], with_requests: bool
) -> Counter[tuple[FeedId, ...]]:
    """Count the unread messages of others in each conversation, except deleted ones."""
    marks: dict[str, tuple[tuple[FeedId, ...], int]] = {}
    own = peer.private.own_ids
    for others in conversations:
        ids = conversation_ids(others, *own)
        read_no = read_to(peer, others)
        marks |= {each.hex(): (others, read_no) for each in ids}
    old_ms, old_no = old_until(peer)
    rows = peer.private.views.read(
        "SELECT s.value ->> 0, count(*) FROM json_each(?) s CROSS JOIN private_said"
        " ON conversation = unhex(s.value ->> 0) AND received_no > (s.value ->> 1)"
        " WHERE feed NOT IN (SELECT value FROM json_each(?))"
        " AND (? OR feed IN (SELECT value FROM json_each(?)) OR EXISTS"
        "  (SELECT 1 FROM private_readers r"
        "  WHERE r.feed IN (SELECT value FROM json_each(?)) AND readers = conversation))"
        " AND NOT EXISTS (SELECT 1 FROM private_revisions"
        "  WHERE original = private_said.received_no AND is_deletion = 1)"
        " AND private_said.type IN (SELECT value FROM json_each(?))"
        " AND (claimed_ms >= ? OR claimed_ms < ? OR received_no > ?) GROUP BY 1",
        (
            orjson.dumps([(id_, read_to) for id_, (_others, read_to) in marks.items()]).decode(),
            as_marks({*own, *blocked(peer)}),
            with_requests,
            as_marks(peer.known()),
            as_marks(own),
            shown_types(peer),
            old_ms,
            NETWORK_BEGAN_MS,
            old_no,
        ),
    )
    found: Counter[tuple[FeedId, ...]] = Counter()
    for id_, count in rows:
        found[marks[str(id_)][0]] += int(str(count))
    return found


def last_times(peer: Peer, found: Sequence[Summary]) -> dict[tuple[FeedId, ...], int]:
    """Return when each conversation was last written to, in milliseconds."""
    own = peer.private.own_ids
    by_id = {id_.hex(): each for each in found for id_ in conversation_ids(each.others, *own)}
    asked = orjson.dumps({id_: each.last_no for id_, each in by_id.items()}).decode()
    rows = peer.private.views.read(_LAST_TIMES, (asked, shown_types(peer)))
    return {by_id[str(id_)].others: int(str(at_ms or 0)) for id_, at_ms in rows}


def with_last(peer: Peer, found: Sequence[Summary]) -> list[Summary]:
    """Return conversations with their last messages."""
    numbers = {each.others: _last_written(peer, each) for each in found}
    stored = peer.log.at_numbers([*numbers.values()])
    blocks = blocked(peer)
    last = {
        each.received_no: read_message(peer, each.key)
        for each in stored
        if each.author not in blocks
    }
    return [msgspec.structs.replace(each, last=last.get(numbers[each.others])) for each in found]


def _last_written(peer: Peer, summary: Summary) -> int:
    """Return the ``received_no`` of the message that ends a chat; it need not have come last."""
    if len(summary.others) > 1:  # it could be a request, which no preview shows
        return summary.last_no
    ids = conversation_ids(summary.others, *peer.private.own_ids)
    _, number = max(_places(peer, ids, _WRITTEN_BEFORE, EVERYTHING, 0, 1), default=(0, EVERYTHING))
    return min(number, summary.last_no)


def read_conversation(
    peer: Peer,
    others: Collection[FeedId],
    *,
    before: int | None = None,
    limit: int = MESSAGES_MAX,
    late_after: int = 0,
) -> Conversation:
    """Return the newest messages of a conversation by their time, or those before one.

    ``before`` is that one's ``received_no``. Older messages that were received after ``late_after``
    are added, if they are few. The order of receipt would show one side only after a restore.
    """
    people = frozenset({peer.id, *others})
    ids = conversation_ids(others, *peer.private.own_ids)
    until = _places(peer, ids, _RECEIVED_AFTER, before - 1, 1) if before else []
    start = min(until, key=itemgetter(1), default=(EVERYTHING, 0))
    places = sorted(_places(peer, ids, _WRITTEN_BEFORE, *start, limit + 1), reverse=True)
    shown = {*places[:limit]}
    has_earlier = len(places) > limit
    if has_earlier and late_after:
        late = {*_places(peer, ids, _RECEIVED_AFTER, late_after, limit + LATE_MAX + 1)} - shown
        shown |= late if len(late) <= LATE_MAX else set()
    decrypted = peer.private.at_numbers([no for _, no in sorted(shown)])
    opened = [Message.read(peer, each) for each in decrypted if each.group is None]
    newest = shown if before else _places(peer, ids, _RECEIVED_LAST)
    blocks = blocked(peer)
    found = {each.key: each for each in opened if each is not None}
    seen = {key: each for key, each in found.items() if each.feed not in blocks}
    order = causal_order({key: each.causes for key, each in seen.items()})
    return Conversation(
        others_of(people, *peer.private.own_ids),
        tuple(seen[key] for key in order),
        _roots(peer, people, seen),
        read_to(peer, others),
        max((no for _, no in newest), default=0),
        len(found) - len(seen),
        places[limit - 1][1] if has_earlier else None,
    )


def _places(peer: Peer, ids: Iterable[bytes], query: str, *values: int) -> list[tuple[int, int]]:
    """Run a query for each id of a conversation, and return the rows' time and ``received_no``."""
    types = shown_types(peer)
    rows = (row for id_ in ids for row in peer.private.views.read(query, (id_, types, *values)))
    return [(int(str(at_ms)), int(str(number))) for at_ms, number in rows]


def _roots(
    peer: Peer, people: frozenset[FeedId], seen: Mapping[MsgId, Message]
) -> dict[MsgId, Message]:
    """Return the roots of these messages' threads, if the same people can read them."""
    keys = {each.said.root for each in seen.values() if each.said.root is not None}
    found = {key: seen.get(key) or read_message(peer, key, people) for key in keys}
    return {key: each for key, each in found.items() if each is not None}


def place_in(
    peer: Peer, others: Collection[FeedId], answers: MsgId | None
) -> tuple[MsgId, tuple[MsgId, ...]] | None:
    """Return the root and branch of the next message, or None if it starts the conversation.

    Without ``answers`` it continues the last post's thread, which other programs can show too.
    No thread of an earlier identity is continued: those programs reply to the readers of its root.
    Raises ApiError if ``answers`` is not in this conversation.
    """
    messages = read_conversation(peer, others).messages
    found = [each.placed for each in messages if not each.entry and not each.earlier]
    answered = answers and read_message(peer, answers, frozenset({peer.id, *others}))
    if answers is None or (answered and answered.earlier):
        return place_of_answer(found, found[-1]) if found else None
    if not answered:
        raise ApiError(
            "not-found",
            N_("The message {id} is not in this conversation.", id=answers),
            N_("Reply to it in its own conversation."),
        )
    return place_of_answer(found, answered.placed)


def read_to(peer: Peer, others: Collection[FeedId]) -> int:
    """Return the read mark of a conversation."""
    return peer.read_to(mark_of_conversation(peer, others))


def mark_read(peer: Peer, found: Conversation) -> None:
    """Mark a conversation as read up to its newest visible message. Raises StoreError."""
    if found.newest_no > found.read_to_no:
        peer.mark_read(mark_of_conversation(peer, found.others), found.newest_no)


async def folded(peer: Peer) -> None:
    """Wait until the views of conversations and names have caught up with the log."""
    await peer.folded("contacts", "abouts")
    await peer.private.folded(ConversationsView.name)
