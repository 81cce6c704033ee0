"""Revisions: later messages in which an author edits a post, or asks to delete a message.

``{type: "edit", original, text}`` replaces only the text. ``{type: "drop-content-request",
sequence, hash}`` leaves only the thread position and the mentioned people. A deletion is final;
otherwise the last edit in the feed counts. A private post is revised only by a message for the same
readers.
"""

from collections.abc import Mapping

from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.feed.threads import parse_mentions

EDIT = "edit"
DELETION = "drop-content-request"
REVISES: Mapping[str | None, tuple[str, ...]] = {
    EDIT: ("post",),
    DELETION: ("post", "blog", "identity-move"),
}
"""The type of a revision, and the types that it applies to."""
_KEPT = frozenset({"type", "root", "branch", "fork", "reply", "original"})

Content = dict[str, JsonValue]


def original_of(content: Content) -> MsgId | None:
    """Return the message that a content claims to revise; None if it is not a revision."""
    kind, key = content.get("type"), None
    if kind == DELETION:
        key = content.get("hash")
    elif kind == EDIT and isinstance(content.get("text"), str):
        key = content.get("original")
    return key if is_msg_id(key) else None


def revise(content: Content, revision: Content) -> Content:
    """Return a content as it is after a revision."""
    if revision["type"] == EDIT:
        return {**content, "text": revision["text"]}
    left = {name: value for name, value in content.items() if name in _KEPT}
    # Views may have indexed these mentions before the deletion arrived.
    links: list[JsonValue] = [
        {"link": each.link}
        for each in parse_mentions(content.get("mentions"))
        if each.link.startswith("@")
    ]
    return {**left, "mentions": links} if links else left
