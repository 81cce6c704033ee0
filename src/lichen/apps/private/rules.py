"""Who shares a conversation, in which order its messages stand, and what an answer continues.

A conversation is a set of people: whoever can read one of its messages can read all of them. Other
clients show a private message in the thread of its ``root``, so an answer continues one.
Everything here is a pure function of its arguments.
"""

import hashlib
from collections.abc import Collection, Iterable, Sequence

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.words import SSB_BEGAN_S

OTHERS_MAX = 6
"""People one can write to at once: the oldest clients read no more than seven recipients."""
BRANCH_MAX = 20
"""Messages that one answer names at most."""
NETWORK_BEGAN_MS = 1000 * SSB_BEGAN_S
"""A claim of an earlier time is a clock that was not set."""


class Placed(msgspec.Struct, frozen=True):
    """Where a message stands among others: the thread it names, and what it answers."""

    key: MsgId
    root: MsgId | None = None
    branch: tuple[MsgId, ...] = ()

    @property
    def thread(self) -> MsgId:
        """Return the message that began its thread: it may be itself."""
        return self.root or self.key


def conversation_id(people: Iterable[FeedId]) -> bytes:
    """Return what stands for a set of people, in whatever order they are given."""
    return hashlib.sha256("\n".join(sorted(set(people))).encode()).digest()


def conversation_ids(others: Iterable[FeedId], own: FeedId) -> tuple[bytes, ...]:
    """Return what a conversation is found by, first by what its read mark is kept.

    Some programs leave out the reader where they name the recipients: that is no other one.
    """
    people = frozenset(others) | {own}
    named = people - {own}
    return (conversation_id(people), *([conversation_id(named)] if named else []))


def others_of(people: Collection[FeedId], own: FeedId) -> tuple[FeedId, ...]:
    """Return with whom a conversation is; notes to oneself are with oneself."""
    return tuple(sorted({*people} - {own})) or (own,)


def in_order(messages: Sequence[Placed]) -> list[MsgId]:
    """Return messages that are given as they were received, each after those that it answers."""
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
    """Return the root and the branch of an answer to one message.

    It continues all that nobody has answered yet in that thread, the answered message first.
    """
    thread = [message for message in messages if message.thread == answered.thread]
    continued = {link for message in thread for link in (message.root, *message.branch)}
    heads = [message.key for message in thread if message.key not in continued]
    return answered.thread, tuple(dict.fromkeys([answered.key, *heads]))[:BRANCH_MAX]
