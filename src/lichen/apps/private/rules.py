"""Pure rules for conversations: their ids, the order of messages, and the links of a reply.

A conversation is a set of people: whoever can read one of its messages can read all of them. Other
clients show a private message in the thread of its ``root``, so a reply continues a thread.
"""

import hashlib
from collections.abc import Collection, Iterable, Sequence

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.words import SSB_BEGAN_S

OTHERS_MAX = 6
"""The most other recipients of a message: the oldest clients read no more than seven in all."""
BRANCH_MAX = 20
"""The most messages that a reply lists in ``branch``."""
NETWORK_BEGAN_MS = 1000 * SSB_BEGAN_S
"""An earlier timestamp means that the author's clock was not set."""


class Placed(msgspec.Struct, frozen=True):
    """The position of a message: its thread, and the messages that it replies to."""

    key: MsgId
    root: MsgId | None = None
    branch: tuple[MsgId, ...] = ()

    @property
    def thread(self) -> MsgId:
        """Return the root of its thread, which may be the message itself."""
        return self.root or self.key


def conversation_id(people: Iterable[FeedId]) -> bytes:
    """Return the id of a set of people, regardless of their order."""
    return hashlib.sha256("\n".join(sorted(set(people))).encode()).digest()


def conversation_ids(others: Iterable[FeedId], own: FeedId) -> tuple[bytes, ...]:
    """Return the ids of a conversation; the first is the key of its read mark.

    Some programs omit the reader from ``recps``, which must not start another conversation.
    """
    people = frozenset(others) | {own}
    named = people - {own}
    return (conversation_id(people), *([conversation_id(named)] if named else []))


def others_of(people: Collection[FeedId], own: FeedId) -> tuple[FeedId, ...]:
    """Return the other people of a conversation, or the owner for notes to oneself."""
    return tuple(sorted({*people} - {own})) or (own,)


def in_order(messages: Sequence[Placed]) -> list[MsgId]:
    """Sort messages by order of receipt, but each after those that it replies to."""
    by_key = {message.key: message for message in messages}
    placed: dict[MsgId, None] = {}
    for message in messages:
        waiting, seen = [message], {message.key}
        while waiting:
            causes = [
                by_key[link]
                for link in (waiting[-1].thread, *waiting[-1].branch)
                if link in by_key and link not in placed and link not in seen
            ]
            if causes:
                waiting.append(causes[0])
                seen.add(causes[0].key)
            else:
                placed.setdefault(waiting.pop().key)
    return list(placed)


def place_of_answer(
    messages: Sequence[Placed], answered: Placed
) -> tuple[MsgId, tuple[MsgId, ...]]:
    """Return the root and branch of a reply.

    The branch lists the answered message, then all messages of the thread that have no reply yet.
    """
    thread = [message for message in messages if message.thread == answered.thread]
    continued = {link for message in thread for link in (message.root, *message.branch)}
    heads = [message.key for message in thread if message.key not in continued]
    return answered.thread, tuple(dict.fromkeys([answered.key, *heads]))[:BRANCH_MAX]
