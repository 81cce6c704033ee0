"""Requests and results of the methods for private conversations."""

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Json, Request, StreamRequest

LIMIT_DEFAULT = 30
LIMIT_MAX = 200
"""The most conversations or messages that one call returns."""


class PrivateMessage(Hidden, frozen=True):
    """A decrypted message of a conversation."""

    key: MsgId
    author: FeedId
    timestamp: float
    """The time that its author claims, in milliseconds."""
    received: float
    text: str
    root: MsgId | None
    """The first message of its thread; null if it is that message."""


class ConversationSummary(Hidden, frozen=True):
    """A conversation in a list."""

    people: list[FeedId]
    """The other people in it; the owner alone for notes to oneself."""
    unread: int
    last: PrivateMessage | None
    """Null if it cannot be decrypted or its author is blocked."""


class PrivateMessageSent(Hidden, frozen=True, kw_only=True, omit_defaults=True):
    """A message that was published, or would be."""

    message: Json = None
    """The published message; absent in a dry run."""
    content: Json = None
    """What a dry run would have encrypted."""
    people: list[FeedId]
    """Who can read it besides the owner."""
    named: Json = None
    """In a dry run of a text with names: ``{name, id, isOpen, candidates}`` for each of them."""
    unknown: Json = None
    """With ``named``: the names that match nobody."""


class Confidential:
    """A mixin for requests that carry private text: it keeps their members out of logs."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f"{type(self).__name__}(...)"


class ListConversations(Request[list[ConversationSummary]]):
    """List conversations, unread ones first."""

    METHOD = "private.conversations"
    IS_PRIVATE = True
    limit: int = LIMIT_DEFAULT
    """From 1 to 200."""


class ReadConversation(Confidential, StreamRequest[PrivateMessage]):
    """Stream the newest messages of the conversation with exactly these people, in order."""

    METHOD = "private.messages"
    IS_PRIVATE = True
    people: list[FeedId]
    limit: int = LIMIT_DEFAULT
    """From 1 to 200."""


class WritePrivately(Confidential, Request[PrivateMessageSent]):
    """Encrypt a post for up to six people and the owner, and publish it.

    Refuses an empty text, and a name in it that matches several people.
    """

    METHOD = "private.write"
    IS_PRIVATE = True
    people: list[FeedId]
    text: str = ""
    root: MsgId | None = None
    """The message of this conversation to reply to; by default the last one."""
    content_warning: str = ""
    mentions: dict[str, Json] | None = None
    """Who is meant by each ``@Name`` in the text: a feed id, or null for nobody."""
    as_written: bool = False
    """Leave the text as it is, so that no name mentions anybody."""
    dry_run: bool = False
    """Publish nothing, and return the content."""


class MarkRead(Confidential, Request[None]):
    """Mark one conversation as read, or all of them."""

    METHOD = "private.markRead"
    IS_PRIVATE = True
    people: list[FeedId] | None = None
    """The people of the conversation; left out for all conversations."""
