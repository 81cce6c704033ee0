"""Pure rules for conversations: their people, their ids, and the links of a reply.

A conversation is a set of people: whoever can read one of its messages can read all of them. Other
clients show a private message in the thread of its ``root``, so a reply continues a thread.
"""

import hashlib
from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import combinations

import msgspec

from lichen.feed.boxes.texts import named_readers
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_cloaked_id, is_feed_id
from lichen.words import SSB_BEGAN_S

OTHERS_MAX = 6
"""The most other recipients of a message: the oldest clients read no more than seven in all."""
BRANCH_MAX = 20
"""The most messages that a reply lists in ``branch``."""
NETWORK_BEGAN_MS = 1000 * SSB_BEGAN_S
"""An earlier timestamp means that the author's clock was not set."""
_GROUP_URI = "ssb:identity/group/"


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


def conversation_ids(others: Iterable[FeedId], *own: FeedId) -> tuple[bytes, ...]:
    """Return the ids of a conversation.

    ``own`` are the owner's ids, newest first. A message may name one of them, or two, or none, as
    some programs omit the reader. None of this must start another conversation.
    """
    named = frozenset(others).difference(own)
    chosen = (ids for count in (1, 2, 0) for ids in combinations(reversed(own), count))
    return tuple(conversation_id({*named, *ids}) for ids in chosen if named or ids)


def others_of(people: Collection[FeedId], *own: FeedId) -> tuple[FeedId, ...]:
    """Return the other people of a conversation, or the owner for notes to oneself."""
    return tuple(sorted({*people} - {*own})) or own[:1]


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


def parse_people(content: Mapping[str, JsonValue], author: FeedId) -> frozenset[FeedId] | None:
    """Return the author and the recipients of a message, or None if it is for a group.

    ``recps`` names feeds either by id or as ``{link: id}``; anything else in it is ignored.
    """
    recps = named_readers(content)
    named = [
        each.get("link") if isinstance(each, dict) else each
        for each in (recps if isinstance(recps, list) else ())
    ]
    if any(is_cloaked_id(each) or str(each).startswith(_GROUP_URI) for each in named):
        return None
    return frozenset({author, *(FeedId(each) for each in named if is_feed_id(each))})
