"""The entries in the report of an import of messages.

Commands read them, and must start quickly, so this module does not import the running peer.
"""

import msgspec

from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.requests import Json


class Rejection(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """A message that was rejected, with what is known of its position; None if unknown."""

    key: MsgId | None = None
    """The id that the file gives, if that is wrong."""
    reason: str
    author: FeedId | None = None
    sequence: int | None = None
    last: int | None = None
    """All messages from ``sequence`` to this one were rejected."""
    line: int | None = None
    """The message's line in a file of JSON messages."""
    byte: int | None = None
    """The end of its record in the log of a JavaScript peer."""


class UnreadableRange(msgspec.Struct, frozen=True):
    """A range of bytes in a log that holds no valid record."""

    file: str
    start: int = msgspec.field(name="from")
    end: int = msgspec.field(name="to")


class ImportNote(msgspec.Struct, frozen=True):
    """A warning for the owner."""

    words: str
    """The warning's text in English."""
    phrase: Json
    """The same in a form that can be translated."""
