"""Requests and results of the methods for private conversations.

A conversation is the set of people who can read a private message, outside any group.
``service.py`` implements the methods. The requests that other apps send too are in
``appkit/private_requests.py``. The docstrings of these classes go into the API reference.
``IS_PRIVATE`` says that a method publishes nothing unencrypted, and a ``Hidden`` result shows no
fields in its ``repr``, so that private text stays out of logs.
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
    """How many messages of others the owner has not read."""
    last: DecryptedPost | None
    """The last message; null if it cannot be decrypted or its author is blocked."""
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
    """The people of the conversation, with or without the owner; the owner alone for notes."""
    limit: int = LIMIT_DEFAULT
    """From 1 to 200."""


class MarkRead(Request[None]):
    """Mark one conversation as read, or all of them."""

    METHOD = "private.markRead"
    IS_PRIVATE = True
    people: list[FeedId] | None = None
    """The people of the conversation; left out for all conversations."""
