"""Private messages for local programs, as the plug-in ssb-private offers them."""

from lichen.api.call import OwnCall
from lichen.api.ssb_server.streams.visibility import is_record
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.app import Encoded, Item, Method, answer
from lichen.node.errors import ApiError
from lichen.node.net.runs import encode_key_value
from lichen.words import N_

_PLACE = ("previous", "author", "sequence", "timestamp", "hash")


async def publish(call: OwnCall) -> Item:
    """Publish a content for some people, ``(content, recps)``; return the message as signed."""
    content, recps = (*call.args, None, None)[:2]
    if not isinstance(content, dict) or not isinstance(recps, list):
        raise ApiError(
            "usage",
            N_("{method} takes a content and a list of feed ids.", method="private.publish"),
        )
    (stored,) = await call.peer.publish([{**content, "recps": recps}])
    return Encoded(encode_key_value(stored))


async def unbox(call: OwnCall) -> Item:
    """Open private text, or a message ``{key, value}`` that has one; false: it cannot be opened."""
    asked = call.args[0] if call.args else None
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
    """Return what is in a private text; None if it is for others."""
    author, previous = value.get("author"), value.get("previous")
    unsealed = call.service.keyring.unseal(
        text,
        author if is_feed_id(author) else call.service.keyring.id,
        MsgId(previous) if isinstance(previous, str) else None,
    )
    return None if unsealed is None else unsealed.content.value


METHODS: dict[str, Method] = {
    "private.publish": answer(publish),
    "private.unbox": answer(unbox, reads="always"),
}
