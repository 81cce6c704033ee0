"""The request and results that the methods for conversations and for groups share."""

from typing import Literal

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.delivery_state import Delivery, Obstacle
from lichen.node.interface.requests import Json, Request

LIMIT_DEFAULT = 30
LIMIT_MAX = 200
"""The most conversations, threads or messages that one call returns."""
Earlier = Literal["from", "to"]


class DecryptedPost(Hidden, frozen=True, omit_defaults=True):
    """A decrypted post of a conversation or group, or another app's message that is shown there."""

    key: MsgId
    author: FeedId
    timestamp: float
    """The time that its author claims, in milliseconds; in a group, only if it is plausible."""
    received: float
    text: str
    root: MsgId | None
    """The first message of its thread; null if it is that message."""
    type: str = "post"
    """Absent for a post. Of another type, ``text`` is the title."""
    label: str = ""
    """With ``type``: what such a message is called, in English."""
    quote: MsgId | None = None
    """The message that it quotes; absent if none."""
    edited: bool = False
    """Its author has edited it; ``text`` is the last version."""
    deleted: bool = False
    """Its author has deleted it; ``text`` is empty."""
    reactions: dict[str, list[FeedId]] | None = None
    """Who reacted, by expression; an empty one is a plain like. Absent in previews."""
    delivery: Delivery | None = None
    """Only for the owner's messages to others. Absent in previews."""
    is_request: bool = msgspec.field(default=False, name="isRequest")
    """Its author is unknown, and the owner has not written in its conversation."""
    earlier: Earlier | None = None
    """Whether it is ``from`` or ``to`` an identity from which the owner has moved; else absent."""


class PublishedPrivately(Hidden, frozen=True, kw_only=True, omit_defaults=True):
    """A post that was encrypted and published, or would be."""

    message: Json = None
    """The published message; absent in a dry run."""
    content: Json = None
    """What a dry run would have encrypted."""
    group: str | None = None
    """Absent in a conversation."""
    people: list[FeedId]
    """Who can read it besides the owner; in a group, also those who have left."""
    may_have_more: bool = msgspec.field(default=False, name="mayHaveMore")
    """True if the group may have members who are unknown here; otherwise absent."""
    named: list[Json] | None = None
    """In a dry run of a text with names: ``{name, id, isOpen, candidates}`` for each of them."""
    unknown: list[str] | None = None
    """With ``named``: the names that match nobody."""
    unreachable: dict[FeedId, Obstacle] | None = None
    """The readers to whom no route is known, each with the reason; absent if there are none."""


class PrivatePostRequest(Request[PublishedPrivately], kw_only=True):
    """The members of every request that publishes an encrypted post."""

    IS_PRIVATE = True
    text: str = ""
    root: str | None = None
    """The message to reply to."""
    quote: str | None = None
    """A message with the same readers, which is shown above the text."""
    content_warning: str = ""
    mentions: dict[str, Json] = msgspec.field(default_factory=dict)
    """Who is meant by each ``@Name`` in the text: a feed id, or null for nobody."""
    as_written: bool = False
    """Leave the text as it is, so that no name mentions anybody."""
    dry_run: bool = False
    """Publish nothing, and return the content."""
