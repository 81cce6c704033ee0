"""Encrypted content: its form in a message, and the content inside.

The content of a private message is a string: canonical base64 and a suffix for the kind of box,
``.box`` (private-box) or ``.box2`` (envelope). The plaintext must be a JSON object; like JavaScript
peers, we treat anything else as undecryptable.
"""

from binascii import a2b_base64, b2a_base64
from collections.abc import Mapping
from enum import Enum

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonError, JsonValue, canonicalize
from lichen.feed.foreign import TOMBSTONE
from lichen.feed.refs import is_cloaked_id, is_feed_id

TEXT_BYTES_MAX = 8192
"""Bytes of a private text: a message has no more characters in all."""
RECPS_MAX = 16
"""Recipients that a content can name: an envelope has no more slots."""


class BoxKind(Enum):
    """How a private text is boxed; the value is its suffix."""

    BOX1 = ".box"
    BOX2 = ".box2"
    UNKNOWN = ""


class Boxed(msgspec.Struct, frozen=True, gc=False):
    """An encrypted content: the kind of box and its bytes, which are empty for unknown kinds."""

    kind: BoxKind
    data: bytes


class Content(Hidden, frozen=True):
    """A decrypted content: the object and its canonical text, as in public messages."""

    value: dict[str, JsonValue]
    data: bytes


_UNKNOWN = Boxed(BoxKind.UNKNOWN, b"")
_KINDS = {b"box": BoxKind.BOX1, b"box2": BoxKind.BOX2}


def parse_boxed(content: bytes) -> Boxed | None:
    """Parse a content given as compact JSON; None if it is not a string."""
    if not content.startswith(b'"'):
        return None
    base64, _, suffix = content[1:-1].partition(b".")
    kind = _KINDS.get(suffix)
    if kind is None or len(content) > TEXT_BYTES_MAX + 2 or not content.endswith(b'"'):
        return _UNKNOWN
    try:
        data = a2b_base64(base64)
    except ValueError:
        return _UNKNOWN
    return Boxed(kind, data) if b2a_base64(data, newline=False) == base64 else _UNKNOWN


def encode_boxed(boxed: Boxed) -> bytes:
    """Write a private text as the content of a message, compact JSON."""
    return b'"%s%s"' % (b2a_base64(boxed.data, newline=False), boxed.kind.value.encode())


def read_content(plain: bytes) -> Content | None:
    """Parse the plaintext of a box; None if it is not a JSON object."""
    try:
        text = canonicalize(plain)
    except JsonError:
        return None
    return Content(text.value, text.compact) if isinstance(text.value, dict) else None


def named_readers(content: Mapping[str, JsonValue]) -> JsonValue:
    """Return the ``recps`` of a decrypted content or, without them, the feeds in Oasis's ``to``."""
    recps = content.get("recps")
    to = content.get("to")
    if recps is None and isinstance(to, list) and content.get("type") in ("post", TOMBSTONE):
        return [feed for feed in to[:RECPS_MAX] if is_feed_id(feed)]
    return recps


def read_recps(recps: JsonValue) -> tuple[str, ...]:
    """Return the feeds and groups that ``content.recps`` names, as ids or as ``{link: id}``."""
    if not isinstance(recps, list):
        return ()
    ids = (recp.get("link") if isinstance(recp, dict) else recp for recp in recps[:RECPS_MAX])
    texts = (link for link in ids if isinstance(link, str))
    return tuple(dict.fromkeys(text for text in texts if is_feed_id(text) or is_cloaked_id(text)))
