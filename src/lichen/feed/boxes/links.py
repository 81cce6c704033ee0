"""Links that carry a decryption key: ``ID?unbox=KEY.boxs``.

The key opens one blob, or one message for somebody who is not a recipient. Anyone who sees the link
can read its target, so such links belong in private messages only.
"""

import re
from binascii import a2b_base64, b2a_base64
from urllib.parse import unquote

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.formats.publishable import is_private
from lichen.feed.message import BlobId, MsgId
from lichen.feed.refs import is_blob_id, is_canonical_base64, is_msg_id, parse_link

LINK_CHARACTERS_MAX = 256
"""Characters of a link; one with a key has 113 at most, percent signs may add some."""

_KEY = r"(?:[A-Za-z0-9+/_-]{43}|[A-Za-z0-9+/ ]{43}=)"
"""Also matches the URL-safe alphabet, and spaces where a query string had plus signs."""
_is_key = re.compile(_KEY).match
_find_key = re.compile(f"unbox={_KEY}").search


class UnboxLink(Hidden, frozen=True):
    """A blob or message and its key: 32 bytes, or 33 for a private-box message."""

    target: BlobId | MsgId
    key: bytes


def parse_unbox_link(text: str) -> UnboxLink | None:
    """Read a link with a key; None for any other text."""
    link = parse_link(text) if len(text) <= LINK_CHARACTERS_MAX else None
    if link is None or link.unbox is None or not is_canonical_base64(link.unbox):
        return None
    target = link.target
    key = a2b_base64(link.unbox)
    if is_blob_id(target):
        return UnboxLink(target, key) if len(key) == 32 else None
    return UnboxLink(target, key) if is_msg_id(target) and len(key) in (32, 33) else None


def encode_unbox_link(link: UnboxLink) -> str:
    """Write a link as JavaScript peers do."""
    return f"{link.target}?unbox={b2a_base64(link.key, newline=False).decode('ascii')}.boxs"


def reveals_key(content: JsonValue) -> bool:
    """Return whether a public content contains the key of a private file or message.

    That is a link in any text, however escaped, or a field as in mentions and git packs.
    """
    waiting = [] if is_private(content) else [content]
    while waiting:
        value = waiting.pop()
        if isinstance(value, list):
            waiting += value
        elif isinstance(value, dict):
            key = value.get("unbox") or (is_blob_id(value.get("link")) and value.get("key"))
            if isinstance(key, str) and _is_key(key):
                return True
            waiting += (*value, *value.values())
        elif isinstance(value, str) and "unbox" in value and _find_key(_unescaped(value)):
            return True
    return False


def _unescaped(text: str) -> str:
    import html  # noqa: PLC0415 (its table of entities is large, and rarely needed)

    return unquote(unquote(html.unescape(text))).replace("\\", "")
