"""Revisions: later messages in which an author edits a post, or asks to delete a message.

``{type: "edit", original, text}`` replaces only the text. ``{type: "drop-content-request",
sequence, hash}`` leaves only the thread position and the mentioned people. A deletion is final;
otherwise the last edit in the feed counts. A private post is revised only by a message for the same
readers.

Poncho Wonky edits with ``{type: "post-edit", revisionRoot, text}``, and Oasis deletes with
``{type: "tombstone", target}``. The same rules hold for them.
"""

from collections.abc import Mapping

from lichen.feed.canonical import JsonValue
from lichen.feed.foreign import BOOK, POST_EDIT, SHORT_POST, TOMBSTONE
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.feed.threads import parse_mentions

EDIT = "edit"
DELETION = "drop-content-request"
EDITS = (EDIT, POST_EDIT)
DELETIONS = (DELETION, TOMBSTONE)
REVISES: Mapping[str | None, tuple[str, ...]] = {
    EDIT: ("post",),
    POST_EDIT: ("post",),
    DELETION: ("post", SHORT_POST, BOOK, "blog", "identity-move"),
    TOMBSTONE: ("post", SHORT_POST, BOOK),
}
"""The type of a revision, and the types that it applies to."""
ORIGINAL_IN = {EDIT: "original", POST_EDIT: "revisionRoot", DELETION: "hash", TOMBSTONE: "target"}
"""The member in which each type of revision names its original."""
_KEPT = frozenset({"type", "root", "branch", "fork", "reply", "original", "revisionRoot"})

Content = dict[str, JsonValue]


def original_of(content: Content) -> MsgId | None:
    """Return the message that a content claims to revise; None if it is not a revision."""
    kind = content.get("type")
    key = None
    if kind in DELETIONS or (kind in EDITS and isinstance(content.get("text"), str)):
        key = content.get(ORIGINAL_IN[str(kind)])
    return key if is_msg_id(key) else None


def copy_of(edit: Content) -> Content:
    """Return an edit of a public post as Poncho Wonky reads it.

    It has no ``root``, with which other programs would show it as a reply. Without ``branch``,
    Poncho Wonky would list it as a reference to the post.
    """
    key = edit["original"]
    return {"type": POST_EDIT, "revisionRoot": key, "branch": key, "text": edit["text"]}


def is_copy_of(content: Content, edit: Content) -> bool:
    """Return whether a content only repeats an ``edit``."""
    return (
        (content.get("type"), edit.get("type")) == (POST_EDIT, EDIT)
        and original_of(content) == original_of(edit)
        and content.get("text") == edit.get("text")
    )


def revise(content: Content, revision: Content) -> Content:
    """Return a content as it is after a revision."""
    if revision["type"] in EDITS:
        return {**content, "text": revision["text"]}
    left = {name: value for name, value in content.items() if name in _KEPT}
    # Views may have indexed these mentions before the deletion arrived.
    links: list[JsonValue] = [
        {"link": mention.link}
        for mention in parse_mentions(content.get("mentions"))
        if mention.link.startswith("@")
    ]
    return {**left, "mentions": links} if links else left
