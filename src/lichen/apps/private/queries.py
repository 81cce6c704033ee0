"""Queries for the list of conversations and the messages of one.

Pages and API methods call them, mostly in a thread. They find messages in the tables of
``view.py``, which has no texts, and then decrypt those to show. A conversation is named by its
``others``: its people without the owner, or the owner alone for notes to oneself. It is stored
under several ids, because a message may name an earlier identity of the owner, or none.

Feeds may arrive one after another, as after a restore, so there are two orders. Messages are
*shown* by the time of writing (``_ms``). What is *unread* goes by ``received_no`` (``_no``), the
position in this peer's log: a *read mark* is the number up to which the owner has read.

A *request* is a message from somebody whom the owner does not know, in a conversation in which the
owner has not written (see ``sdk/private_senders.py``). Unless they are asked for, requests neither
list a conversation, nor move it up, nor count as unread. Messages by blocked people are left out
and counted.

In the SQL, ``json_each`` unpacks a list that is passed as JSON, and ``+`` before a column keeps
SQLite from using an index for that condition. ``private_readers`` tells to which sets of people a
feed has written.
"""

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from operator import itemgetter
from weakref import WeakKeyDictionary

import msgspec
import orjson

from lichen.appkit.chat_marks import mark_of_conversation
from lichen.appkit.private_posts import PrivatePost, blocked, causal_order, shown_types
from lichen.appkit.readers import correspondents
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
"""The most unread messages that are added to a page although they belong on an earlier one.

If there are more, an old feed is probably being fetched, and none is added.
"""

_CHATS = """
SELECT people, max(last_no) FROM (
    SELECT people, last_no, c.type FROM json_each(?1) k
    CROSS JOIN private_conversations c ON feed = k.value
    UNION ALL SELECT people, last_no, type FROM private_readers r
    CROSS JOIN private_conversations ON conversation = readers
    WHERE r.feed IN (SELECT value FROM json_each(?2)))
WHERE type IN (SELECT value FROM json_each(?3)) GROUP BY people ORDER BY 2 DESC LIMIT ?4
"""
"""The conversations with a message by a known feed (?1), or in which the owner (?2) has written."""
_REQUESTS = """
SELECT people, last_no FROM private_conversations WHERE last_no > 0
AND +feed NOT IN (SELECT value FROM json_each(?1)) AND type IN (SELECT value FROM json_each(?3))
AND NOT EXISTS (SELECT 1 FROM private_readers r
    WHERE r.feed IN (SELECT value FROM json_each(?2)) AND readers = conversation)
ORDER BY last_no DESC LIMIT ?4
"""
"""The conversations with a message by a stranger (not in ?1), and none by the owner (?2)."""
_WRITTEN_BEFORE = """
SELECT at_ms, received_no FROM private_said WHERE conversation = ?
AND +type IN (SELECT value FROM json_each(?)) AND (at_ms, received_no) < (?, ?)
ORDER BY at_ms DESC, received_no DESC LIMIT ?
"""
_WRITTEN_NEXT = """
SELECT at_ms, received_no FROM private_said WHERE conversation = ?
AND +type IN (SELECT value FROM json_each(?)) AND (at_ms, received_no) > (?, ?)
ORDER BY at_ms, received_no LIMIT 1
"""
_LAST_TIMES = """
SELECT c.key, (
    SELECT at_ms FROM private_said s WHERE conversation = unhex(c.key) AND +received_no <= c.value
    AND +s.type IN (SELECT value FROM json_each(?2)) ORDER BY at_ms DESC LIMIT 1)
FROM json_each(?1) c ORDER BY 2
"""
"""For each id of a conversation, the latest time among its messages up to a ``received_no``."""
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
        """Return the message's position in its thread."""
        return Placed(self.key, self.said.root, self.said.branch)


class Summary(msgspec.Struct, frozen=True):
    """A conversation in a list. For notes to oneself, ``others`` is the owner alone."""

    others: tuple[FeedId, ...]
    last_no: int
    """The highest ``received_no`` of its messages. Requests count only if it has nothing else."""
    unread: int = 0
    last: Message | None = None
    """The last message, once ``with_last`` has read it; None if it is unreadable or blocked."""
    is_request: bool = False
    """The conversation has nothing but requests."""


class Conversation(msgspec.Struct, frozen=True):
    """One page of a conversation, with its messages from top to bottom."""

    others: tuple[FeedId, ...]
    messages: tuple[Message, ...] = ()
    roots: Mapping[MsgId, Message] = {}
    """The first messages of the threads on this page, by their ids."""
    read_to_no: int = 0
    """How far the owner had read."""
    newest_no: int = 0
    """How far the conversation is marked as read once this page is seen."""
    hidden_count: int = 0
    """How many messages of this page are left out because their authors are blocked."""
    earlier_before: int | None = None
    """The ``before`` for the page of earlier messages; None if there are none."""

    @property
    def is_unaware(self) -> bool:
        """Whether the others may not know that the owner has moved to a new identity.

        That is so if the page has messages from or to an earlier identity, and none of theirs to
        the new one.
        """
        is_answered = any(
            message.feed in self.others and not message.earlier for message in self.messages
        )
        return not is_answered and any(message.earlier for message in self.messages)


def partners(peer: Peer) -> list[FeedId]:
    """Return the people with whom the owner has conversations, unread and recent ones first."""
    return list(dict.fromkeys(feed for summary in summaries(peer) for feed in summary.others))


def read_message(peer: Peer, key: MsgId, people: frozenset[FeedId] | None = None) -> Message | None:
    """Decrypt a message of a conversation.

    Return None if it is unreadable, belongs to a group, or has a type that chats do not show. With
    ``people``, it must also be for exactly those; the owner's ids are ignored in that comparison.
    """
    opened = peer.private.get(key)
    if opened is None or opened.group is not None:
        return None
    readers = parse_people(opened.content, opened.stored.author)
    own_ids = peer.private.own_ids
    if readers is None or (people is not None and readers.union(own_ids) != people.union(own_ids)):
        return None
    return Message.read(peer, opened)


def summaries(peer: Peer, *, with_requests: bool = False) -> list[Summary]:
    """Return the newest conversations, the unread ones first, without their last messages.

    ``with_requests`` counts requests as unread, and appends the conversations that have only
    requests.
    """
    known = correspondents(peer).union(peer.private.own_ids)
    chats = _last_numbers(peer, _CHATS, known)
    requests = _last_numbers(peer, _REQUESTS, known | blocked(peer)) if with_requests else {}
    last_numbers = requests | chats
    unread = _unread_counts(peer, last_numbers, with_requests=with_requests)
    listed = [
        Summary(others, last_no, unread[others], is_request=others not in chats)
        for others, last_no in last_numbers.items()
    ]
    return sorted(
        listed, key=lambda summary: (summary.is_request, not summary.unread, -summary.last_no)
    )


def _last_numbers(
    peer: Peer, query: str, feeds: Collection[FeedId]
) -> dict[tuple[FeedId, ...], int]:
    """Run ``_CHATS`` or ``_REQUESTS``, and return each conversation's highest ``last_no``.

    Conversations with only blocked people are left out.
    """
    blocks = blocked(peer)
    own_ids = peer.private.own_ids
    last_numbers: dict[tuple[FeedId, ...], int] = {}
    parameters = as_marks(feeds), as_marks(own_ids), shown_types(peer), CONVERSATIONS_MAX
    for people, last_no in peer.private.views.read(query, parameters):
        others = others_of(orjson.loads(str(people)), *own_ids)
        if not blocks.issuperset(others):
            last_numbers.setdefault(others, int(str(last_no)))  # the rows come newest first
    return last_numbers


def basis_of(peer: Peer) -> object:
    """Return a value for caches, which changes when a conversation gains a message.

    It also changes when a private edit, deletion, reaction or reply may have arrived.
    """
    return peer.private.views.changes(ConversationsView.name), peer.private.changes()


_unread_cache: WeakKeyDictionary[Peer, tuple[object, dict[MsgId, int]]] = WeakKeyDictionary()
"""The cache of ``count_unread``: its inputs, and the read mark of each unread conversation."""


def count_unread(peer: Peer) -> int:
    """Return the number of unread conversations. Every page needs it, so it is cached.

    Reading adds no message, so the cache also checks whether the read mark of an unread one has
    moved.
    """
    basis = (basis_of(peer), correspondents(peer), blocked(peer), old_until(peer)[0])
    cached_basis, read_marks = _unread_cache.get(peer, (None, {}))
    if cached_basis != basis or any(
        peer.read_to(mark_id) != read_to_no for mark_id, read_to_no in read_marks.items()
    ):
        read_marks = {}
        for summary in summaries(peer):
            if summary.unread:
                mark_id = mark_of_conversation(peer, summary.others)
                # It may have been read during the count.
                if (read_no := peer.read_to(mark_id)) < summary.last_no:
                    read_marks[mark_id] = read_no
        _unread_cache[peer] = (basis, read_marks)
    return len(read_marks)


def mark_all_read(peer: Peer, newest_no: int, *, with_requests: bool = False) -> None:
    """Mark all conversations as read up to a ``received_no``. Raises StoreError."""
    for summary in summaries(peer, with_requests=with_requests):
        if summary.unread:
            # Without requests, stop at ``last_no``, so that later requests here stay unread.
            read_no = newest_no if with_requests else min(summary.last_no, newest_no)
            peer.mark_read(mark_of_conversation(peer, summary.others), read_no)


def _unread_counts(
    peer: Peer, conversations: Iterable[tuple[FeedId, ...]], *, with_requests: bool
) -> Counter[tuple[FeedId, ...]]:
    """Count the unread messages of others in each conversation.

    Requests count only ``with_requests``. Deleted messages and those of blocked people do not
    count. Nor do those from before the owner's identity was imported (see ``cutoff.py``), unless
    they claim a time before Scuttlebutt began, which means that the author's clock was not set.
    """
    # For each id in hex, the conversation that it belongs to, and the read mark of that.
    by_id: dict[str, tuple[tuple[FeedId, ...], int]] = {}
    own_ids = peer.private.own_ids
    for others in conversations:
        ids = conversation_ids(others, *own_ids)
        read_no = read_to(peer, others)
        by_id |= {id_.hex(): (others, read_no) for id_ in ids}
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
            orjson.dumps([(id_, read_no) for id_, (_others, read_no) in by_id.items()]).decode(),
            as_marks({*own_ids, *blocked(peer)}),
            with_requests,
            as_marks(correspondents(peer)),
            as_marks(own_ids),
            shown_types(peer),
            old_ms,
            NETWORK_BEGAN_MS,
            old_no,
        ),
    )
    counts: Counter[tuple[FeedId, ...]] = Counter()
    for id_, count in rows:
        counts[by_id[str(id_)][0]] += int(str(count))
    return counts


def last_times(peer: Peer, listed: Sequence[Summary]) -> dict[tuple[FeedId, ...], int]:
    """Return when each conversation was last written to, in milliseconds.

    Messages that arrived after its ``last_no`` are ignored, so that they do not move it up.
    """
    own_ids = peer.private.own_ids
    by_id = {
        id_.hex(): summary
        for summary in listed
        for id_ in conversation_ids(summary.others, *own_ids)
    }
    last_numbers = orjson.dumps({id_: summary.last_no for id_, summary in by_id.items()}).decode()
    rows = peer.private.views.read(_LAST_TIMES, (last_numbers, shown_types(peer)))
    # The rows are sorted by time, so the latest among a conversation's ids wins.
    return {by_id[str(id_)].others: int(str(at_ms or 0)) for id_, at_ms in rows}


def with_last(peer: Peer, listed: Sequence[Summary]) -> list[Summary]:
    """Return conversations with their last messages."""
    numbers = {summary.others: _last_written(peer, summary) for summary in listed}
    stored = peer.log.at_numbers([*numbers.values()])
    blocks = blocked(peer)
    last = {
        message.received_no: read_message(peer, message.key)
        for message in stored
        if message.author not in blocks
    }
    return [
        msgspec.structs.replace(summary, last=last.get(numbers[summary.others]))
        for summary in listed
    ]


def _last_written(peer: Peer, summary: Summary) -> int:
    """Return the ``received_no`` of the message to show as a conversation's last.

    With one other person that is the one written last, which after a restore is often not the one
    received last.
    """
    # Among several people, the one written last could be a request, which no preview shows.
    if len(summary.others) > 1:
        return summary.last_no
    ids = conversation_ids(summary.others, *peer.private.own_ids)
    latest = _positions(peer, ids, _WRITTEN_BEFORE, EVERYTHING, 0, 1)
    _, number = max(latest, default=(0, EVERYTHING))
    # Fall back on ``last_no`` if no message was found, or if it arrived after ``last_no``, which
    # ``last_times`` ignores too.
    return min(number, summary.last_no)


def read_conversation(
    peer: Peer,
    others: Collection[FeedId],
    *,
    before: int | None = None,
    limit: int = MESSAGES_MAX,
    late_after: int = 0,
) -> Conversation:
    """Return a page of a conversation: its last ``limit`` messages by the time of writing.

    With ``before``, the page ends just before the message with that ``received_no``, or else the
    next that the conversation received. Each message comes after those that it replies to.

    A message that arrives late may belong on an earlier page, where the owner would miss it. So
    older messages with a ``received_no`` above ``late_after`` are added, unless there are more than
    ``LATE_MAX``. 0 adds none.
    """
    people = frozenset({peer.id, *others})
    ids = conversation_ids(others, *peer.private.own_ids)
    until = _positions(peer, ids, _RECEIVED_AFTER, before - 1, 1) if before else []
    start = min(until, key=itemgetter(1), default=(EVERYTHING, 0))
    positions = sorted(_positions(peer, ids, _WRITTEN_BEFORE, *start, limit + 1), reverse=True)
    on_page = {*positions[:limit]}
    has_earlier = len(positions) > limit
    if has_earlier and late_after:
        late = {*_positions(peer, ids, _RECEIVED_AFTER, late_after, limit + LATE_MAX + 1)} - on_page
        if len(late) <= LATE_MAX:
            on_page |= late
    decrypted = peer.private.at_numbers([no for _, no in sorted(on_page)])
    opened = [Message.read(peer, message) for message in decrypted if message.group is None]
    # The newest page marks the whole conversation as read, even a message that arrived last but is
    # on an earlier page.
    newest = on_page if before else _positions(peer, ids, _RECEIVED_LAST)
    blocks = blocked(peer)
    readable = {message.key: message for message in opened if message is not None}
    visible = {key: message for key, message in readable.items() if message.feed not in blocks}
    order = causal_order({key: message.causes for key, message in visible.items()})
    return Conversation(
        others=others_of(people, *peer.private.own_ids),
        messages=tuple(visible[key] for key in order),
        roots=_roots(peer, people, visible),
        read_to_no=read_to(peer, others),
        newest_no=max((no for _, no in newest), default=0),
        hidden_count=len(readable) - len(visible),
        earlier_before=positions[limit - 1][1] if has_earlier else None,
    )


def before_for_page_ending_with(
    peer: Peer, others: Collection[FeedId], message: Message
) -> int | None:
    """Return the ``before`` of the page that ends with a message; None for the newest page.

    That is the ``received_no`` of the message written next, which need not have arrived next.
    """
    ids = conversation_ids(others, *peer.private.own_ids)
    later = _positions(peer, ids, _WRITTEN_NEXT, int(message.shown_ms), message.stored.received_no)
    return min(later)[1] if later else None


def _positions(peer: Peer, ids: Iterable[bytes], query: str, *values: int) -> list[tuple[int, int]]:
    """Run a query for each id of a conversation, and return the rows' time and ``received_no``.

    ``values`` are the query's parameters after the id and the types. The last is usually its limit.
    """
    types = shown_types(peer)
    rows = (row for id_ in ids for row in peer.private.views.read(query, (id_, types, *values)))
    return [(int(str(at_ms)), int(str(number))) for at_ms, number in rows]


def _roots(
    peer: Peer, people: frozenset[FeedId], messages: Mapping[MsgId, Message]
) -> dict[MsgId, Message]:
    """Return the roots of these messages' threads, if the same people can read them."""
    root_ids = {message.said.root for message in messages.values() if message.said.root is not None}
    roots = {key: messages.get(key) or read_message(peer, key, people) for key in root_ids}
    return {key: root for key, root in roots.items() if root is not None}


def place_in(
    peer: Peer, others: Collection[FeedId], answers: MsgId | None
) -> tuple[MsgId, tuple[MsgId, ...]] | None:
    """Return the root and branch of the next message, or None if it starts a thread.

    ``answers`` is the message to reply to. Without it, the last post's thread is continued, so that
    other programs, which show threads, keep the chat together. No thread of an earlier identity of
    the owner is continued: those programs reply to the readers of its root. Raises ApiError if
    ``answers`` is not in this conversation.
    """
    messages = read_conversation(peer, others).messages
    # Only posts count. A message with an ``entry`` is another app's.
    thread_positions = [
        message.placed for message in messages if not message.entry and not message.earlier
    ]
    answered = answers and read_message(peer, answers, frozenset({peer.id, *others}))
    if answers is None or (answered and answered.earlier):
        return place_of_answer(thread_positions, thread_positions[-1]) if thread_positions else None
    if not answered:
        raise ApiError(
            "not-found",
            N_("The message {id} is not in this conversation.", id=answers),
            N_("Reply to it in its own conversation."),
        )
    return place_of_answer(thread_positions, answered.placed)


def read_to(peer: Peer, others: Collection[FeedId]) -> int:
    """Return the read mark of a conversation."""
    return peer.read_to(mark_of_conversation(peer, others))


def mark_read(peer: Peer, conversation: Conversation) -> None:
    """Mark a conversation as read up to a page's ``newest_no``. Raises StoreError."""
    if conversation.newest_no > conversation.read_to_no:
        peer.mark_read(mark_of_conversation(peer, conversation.others), conversation.newest_no)


async def folded(peer: Peer) -> None:
    """Wait until the views of conversations and names have caught up with the log."""
    await peer.folded("contacts", "abouts")
    await peer.private.folded(ConversationsView.name)
