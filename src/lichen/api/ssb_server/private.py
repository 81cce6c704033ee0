"""The methods of ssb-private, except its query."""

from lichen.api.call import OwnCall
from lichen.api.ssb_server.streams.visibility import is_record
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.app import Encoded, Item
from lichen.node.errors import ApiError
from lichen.node.net.runs import encode_key_value
from lichen.words import N_

_PLACE = ("previous", "author", "sequence", "timestamp", "hash")


async def publish(call: OwnCall) -> Item:
    """Publish ``(content, recps)`` encrypted, and return the signed message."""
    content, recps = call.arg(), call.arg(1)
    if not isinstance(content, dict) or not isinstance(recps, list):
        raise ApiError(
            "usage",
            N_("{method} takes a content and a list of feed ids.", method="private.publish"),
        )
    (stored,) = await call.peer.publish([{**content, "recps": recps}])
    return Encoded(encode_key_value(stored))


async def unbox(call: OwnCall) -> Item:
    """Decrypt a ciphertext or a message ``{key, value}``; return false if it is for others."""
    asked = call.arg()
    if isinstance(asked, str):
        # git-ssb-web calls this form for any message that a visitor names, and shows the answer.
        content = _open(call, asked, {})
        return content if content and not is_record(content) else False
    value = asked.get("value") if isinstance(asked, dict) else None
    if not isinstance(asked, dict) or not isinstance(value, dict):
        return False
    text = value.get("content")
    content = _open(call, text, value) if isinstance(text, str) else None
    if content is None:
        return False
    opened = {name: value.get(name) for name in _PLACE} | {"content": content, "private": True}
    return {"key": asked.get("key"), "value": opened, "timestamp": asked.get("timestamp")}


def _open(call: OwnCall, text: str, value: dict[str, JsonValue]) -> JsonValue:
    """Return the content of a ciphertext; None if it is for others."""
    author, previous = value.get("author"), value.get("previous")
    unsealed = call.service.keyring.unseal(
        text,
        author if is_feed_id(author) else call.service.keyring.id,
        MsgId(previous) if isinstance(previous, str) else None,
    )
    return None if unsealed is None else unsealed.content.value
