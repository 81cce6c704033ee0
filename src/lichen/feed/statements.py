"""A message as the rules of an app see it: decoded, as it was signed, and with its readers."""

from collections.abc import Mapping

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id

PUBLIC = ""
"""The readers of a public message."""


class Statement(Hidden, frozen=True):
    """A public or decrypted message, without edits. Its ``repr`` hides the content."""

    key: MsgId
    author: FeedId
    sequence: int
    content: Mapping[str, JsonValue]
    readers: str = PUBLIC
    """Empty if it is public, the id of its group, or the sorted people of its conversation."""
    claimed_ms: float = 0
    """The time on the author's clock."""
    received_ms: float = 0
    received_no: int = 0
    is_silenced: bool = False
    """The message's group does not show it.

    The message is kept, without texts, so that results can be checked.
    """

    @property
    def type(self) -> JsonValue:
        """Return the type of the content."""
        return self.content.get("type")


def readers_of(content: Mapping[str, JsonValue], author: FeedId, group: str | None) -> str | None:
    """Return the readers of a decrypted content; ``group`` is the one whose key decrypted it.

    Returns None if the content names a group whose key did not decrypt it.
    """
    if group is not None:
        return group
    recipients = read_recps(content.get("recps"))
    return " ".join(sorted({author, *recipients})) if all(map(is_feed_id, recipients)) else None


def group_of_readers(readers: str) -> str | None:
    """Return the group that some readers are, or None for the public and for a conversation."""
    return readers if readers.startswith("%") else None


def addressed(content: Mapping[str, JsonValue], readers: str) -> dict[str, JsonValue]:
    """Return a content with the ``recps`` that make it readable for exactly these readers."""
    return {**content, "recps": [*readers.split()]} if readers else dict(content)
