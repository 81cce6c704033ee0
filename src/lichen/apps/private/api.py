"""Requests and results of the methods for private conversations.

Those that other apps send too are in ``appkit/private_requests.py``.
"""

import msgspec

from lichen.appkit.private_requests import LIMIT_DEFAULT
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId
from lichen.sdk import DecryptedPost, Request, StreamRequest


class ConversationSummary(Hidden, frozen=True):
    """A conversation in a list."""

    people: list[FeedId]
    """The other people in it; the owner alone for notes to oneself."""
    unread: int
    last: DecryptedPost | None
    """Null if it cannot be decrypted or its author is blocked."""
    is_request: bool = msgspec.field(default=False, name="isRequest")
    """Only unknown people have written in it, so the web app lists it under Requests."""


class ListConversations(Request[list[ConversationSummary]]):
    """List conversations, unread ones first and requests last."""

    METHOD = "private.conversations"
    IS_PRIVATE = True
    limit: int = LIMIT_DEFAULT
    """From 1 to 200."""


class ReadConversation(StreamRequest[DecryptedPost]):
    """Stream the newest messages of the conversation with exactly these people, in order."""

    METHOD = "private.messages"
    IS_PRIVATE = True
    people: list[FeedId]
    limit: int = LIMIT_DEFAULT
    """From 1 to 200."""


class MarkRead(Request[None]):
    """Mark one conversation as read, or all of them."""

    METHOD = "private.markRead"
    IS_PRIVATE = True
    people: list[FeedId] | None = None
    """The people of the conversation; left out for all conversations."""
