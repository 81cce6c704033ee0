"""The methods of ssb-private, and which private messages a program finds without asking for them.

ssb-server indexes every ``.box`` for the owner, and its queries decrypt them. Private git
repositories and chess games depend on that. But programs also put results on public pages, so
Lichen hides the kinds of message that they do not expect.
"""

from lichen.api.call import OwnCall
from lichen.feed.boxes.texts import read_recps
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.app import Encoded, Item
from lichen.node.net.runs import encode_key_value
from lichen.node.private.boxes import unseal, with_content
from lichen.node.runtime.keyring import Keyring
from lichen.store.log import Stored
from lichen.store.views.private import opened_row
from lichen.store.views.rows import FoldRow, decode_row
from lichen.words import N_

_PLACE = ("previous", "author", "sequence", "timestamp", "hash")


_RECORD_TYPES = ("lichen-", "group/", "market/")
"""The type prefixes of bookmarks and other facts, of group keys, and of deals."""


async def publish(call: OwnCall) -> Item:
    """Publish ``(content, recps)`` encrypted, and return the signed message."""
    content = call.arg()
    recps = call.arg(1)
    if not isinstance(content, dict) or not isinstance(recps, list):
        raise ApiError(
            "usage",
            N_("{method} takes a content and a list of feed ids.", method="private.publish"),
        )
    (stored,) = await call.peer.publish([{**content, "recps": recps}])
    return Encoded(encode_key_value(stored))


async def unbox(call: OwnCall) -> Item:
    """Decrypt a ciphertext or a message ``{key, value}``; return false if it is for others."""
    argument = call.arg()
    if isinstance(argument, str):
        # git-ssb-web calls this form for any message that a visitor names, and shows the answer.
        content = _open(call, argument, {})
        return content if content and not is_record(content) else False
    value = argument.get("value") if isinstance(argument, dict) else None
    if not isinstance(argument, dict) or not isinstance(value, dict):
        return False
    text = value.get("content")
    content = _open(call, text, value) if isinstance(text, str) else None
    if content is None:
        return False
    opened = {name: value.get(name) for name in _PLACE} | {"content": content, "private": True}
    return {"key": argument.get("key"), "value": opened, "timestamp": argument.get("timestamp")}


def _open(call: OwnCall, text: str, value: dict[str, JsonValue]) -> JsonValue:
    """Return the content of a ciphertext; None if it is for others."""
    author = value.get("author")
    previous = value.get("previous")
    unsealed = call.service.keyring.unseal(
        text,
        author if is_feed_id(author) else call.service.keyring.id,
        MsgId(previous) if isinstance(previous, str) else None,
    )
    return None if unsealed is None else unsealed.content.value


def is_record(content: JsonValue) -> bool:
    """Return whether a private content has one of ``_RECORD_TYPES``, or is a block or a name."""
    if not isinstance(content, dict):
        return False
    kind = str(content.get("type"))
    is_note = len(set(read_recps(content.get("recps")))) == 1
    return kind.startswith(_RECORD_TYPES) or (is_note and kind in {"contact", "about"})


def is_visible(opened: FoldRow) -> bool:
    """Return whether programs see a private message. ssb-viewer publishes whole channels."""
    has_channel = isinstance(opened.content, dict) and opened.content.get("channel") is not None
    return not (opened.is_envelope or has_channel or is_record(opened.content))


def visible_row(keyring: Keyring, stored: Stored) -> FoldRow:
    """Return the row of a message, decrypted if programs may see it."""
    unsealed = unseal(keyring, stored)
    return (
        row if unsealed and is_visible(row := opened_row(stored, unsealed)) else decode_row(stored)
    )


def open_visible(keyring: Keyring, stored: Stored) -> Stored:
    """Return a message, decrypted if programs may see it."""
    unsealed = unseal(keyring, stored)
    if unsealed and is_visible(opened_row(stored, unsealed)):
        return with_content(stored, unsealed)
    return stored
