"""Requests and results of the ``bookmarks.`` and ``tags.`` methods.

A bookmark is private: an encrypted message that only the owner can read. A tag is a public label,
which anybody can add to a public message.
"""

from typing import Literal

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Published, Request, StreamRequest
from lichen.words import N_

REASONS = {
    "shown": N_("A message without text."),
    "missing": N_("A message that you do not have."),
    "hidden": N_("A message of somebody who is hidden."),
    "private": N_("An encrypted message."),
    "deleted": N_("Deleted by its author."),
}
"""What a list shows in place of an empty title, for each ``Line.state``."""


class Line(msgspec.Struct, frozen=True):
    """A message in a list. ``state`` explains a missing title."""

    id: MsgId
    state: Literal["shown", "missing", "hidden", "private", "deleted"]
    author: FeedId | None = None
    timestamp: float | None = None
    type: str | None = None
    title: str = ""


class Tag(msgspec.Struct, frozen=True, rename="camel"):
    """A tag, with the number of its uses in this list and whether the owner has used it."""

    id: MsgId
    """The message that created it. Several tags can have the same name."""
    name: str
    count: int
    """For the tags of a message, how many people added it. Otherwise, how often it is in use."""
    is_mine: bool


class BookmarkState(msgspec.Struct, frozen=True, rename="camel"):
    """Whether a message is bookmarked. With ``already``, the call changed nothing."""

    id: MsgId
    is_bookmarked: bool
    already: bool


class SetBookmark(Request[BookmarkState]):
    """Add or remove a private bookmark."""

    METHOD = "bookmarks.set"
    IS_PRIVATE = True
    id: str
    remove: bool = False


class ListBookmarks(StreamRequest[Line]):
    """Stream the bookmarked messages, the last added first."""

    METHOD = "bookmarks.list"


class SetTag(Request[Published]):
    """Add a public tag to a public message, or remove one that the owner added."""

    METHOD = "tags.set"
    id: str
    tag: str
    """The tag's id, or a name of at most 40 characters. A new name creates a tag."""
    remove: bool = False


class ListTags(StreamRequest[Tag]):
    """Stream the owner's tags and those that others used recently."""

    METHOD = "tags.list"
    READS = "always"
    id: str | None = None
    """List the tags of this message instead."""


class ListTagged(StreamRequest[Line]):
    """Stream the messages with a tag, the last tagged first."""

    METHOD = "tags.messages"
    READS = "always"
    tag: str
    """The tag's name or id."""
