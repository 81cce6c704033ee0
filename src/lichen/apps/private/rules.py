"""Pure rules for conversations: their people, their ids, and the links of a reply.

A conversation is a set of people: whoever can read one of its messages can read all of them. The
owner may have moved to a new identity, so ``own`` stands for all the owner's ids, newest first, and
they count as one person.

Lichen shows a conversation as one chat. Other clients show a private message in the thread of its
``root``, the thread's first message, so a reply continues a thread. Its ``branch`` lists the
messages that it comes after.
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
"""The most recipients besides the author. The oldest clients read no more than seven in all."""
BRANCH_MAX = 20
"""The most messages that a reply lists in ``branch``."""
NETWORK_BEGAN_MS = 1000 * SSB_BEGAN_S
"""When Scuttlebutt began. An earlier timestamp means that the author's clock was not set."""
_GROUP_URI = "ssb:identity/group/"
"""The start of a group's id in the form of a URI.

Its other form is a cloaked id, ``%….cloaked``.
"""


class Placed(msgspec.Struct, frozen=True):
    """The position of a message: its thread, and the messages that it replies to."""

    key: MsgId
    root: MsgId | None = None
    """None if the message starts a thread."""
    branch: tuple[MsgId, ...] = ()

    @property
    def thread(self) -> MsgId:
        """Return the root of its thread, which may be the message itself."""
        return self.root or self.key


def conversation_id(people: Iterable[FeedId]) -> bytes:
    """Return the id of a set of people, regardless of their order."""
    return hashlib.sha256("\n".join(sorted(set(people))).encode()).digest()


def conversation_ids(others: Iterable[FeedId], *own: FeedId) -> tuple[bytes, ...]:
    """Return all ids under which the messages of one conversation may be stored.

    The view stores a message under the id of exactly the people whom it names. Of the owner's ids,
    a message may name one, or two, or none, as some programs omit the reader from ``recps``. None
    of this must start another conversation.
    """
    other_people = frozenset(others).difference(own)
    own_subsets = (subset for count in (1, 2, 0) for subset in combinations(reversed(own), count))
    # Notes to oneself have no other people, and the empty set is no conversation.
    return tuple(
        conversation_id({*other_people, *subset})
        for subset in own_subsets
        if other_people or subset
    )


def others_of(people: Collection[FeedId], *own: FeedId) -> tuple[FeedId, ...]:
    """Return the other people of a conversation, or the owner for notes to oneself."""
    return tuple(sorted({*people} - {*own})) or own[:1]


def place_of_answer(
    messages: Sequence[Placed], answered: Placed
) -> tuple[MsgId, tuple[MsgId, ...]]:
    """Return the root and branch of a reply to ``answered``, given the conversation's messages.

    The branch lists the answered message, then the messages of its thread that have no reply yet.
    """
    thread = [message for message in messages if message.thread == answered.thread]
    continued = {link for message in thread for link in (message.root, *message.branch)}
    heads = [message.key for message in thread if message.key not in continued]
    return answered.thread, tuple(dict.fromkeys([answered.key, *heads]))[:BRANCH_MAX]


def parse_people(content: Mapping[str, JsonValue], author: FeedId) -> frozenset[FeedId] | None:
    """Return the author and the recipients of a message, or None if it is for a group.

    ``recps`` names feeds either by id or as ``{link: id}``; anything else in it is ignored. In a
    post without ``recps``, the field ``to`` of the program Oasis stands in for it.
    """
    recps = named_readers(content)
    recipients = recps if isinstance(recps, list) else []
    named = [
        recipient.get("link") if isinstance(recipient, dict) else recipient
        for recipient in recipients
    ]
    if any(
        is_cloaked_id(recipient) or str(recipient).startswith(_GROUP_URI) for recipient in named
    ):
        return None
    return frozenset({author, *(FeedId(recipient) for recipient in named if is_feed_id(recipient))})
