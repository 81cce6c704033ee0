"""Private messages for local programs, as the plug-in ssb-private offers them."""

import asyncio
import math
from collections.abc import AsyncIterator, Sequence

from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.message import MsgId
from lichen.feed.refs import is_feed_id
from lichen.node.api.queries import run_query, sort_key, take_order
from lichen.node.api.streams import read_private
from lichen.node.app import Encoded, Item, Method, OwnCall, answer, source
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
        return _open(call, asked, {}) or False
    value = asked.get("value") if isinstance(asked, dict) else None
    if not isinstance(asked, dict) or not isinstance(value, dict):
        return False
    text = value.get("content")
    content = _open(call, text, value) if isinstance(text, str) else None
    if content is None:
        return False
    opened = {name: value.get(name) for name in _PLACE} | {"content": content, "private": True}
    return {"key": asked.get("key"), "value": opened, "timestamp": asked.get("timestamp")}


async def read(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the private messages that the owner can read, opened, or the answer to a ``query``.

    A query is a list of steps: ``{$filter: …}``, ``{$map: …}``, ``{$reduce: …}``, and at the end
    ``{$sort: …}``. ``limit`` is that of the answer.
    """
    options = call.options()
    query, limit = options.get("query"), options.get("limit")
    if not query:
        async for item in read_private(call):
            yield item
        return
    if not isinstance(query, list) or not isinstance(limit, int | None):
        raise ApiError("usage", N_("query is a list of steps, and limit a whole number."))
    steps = [*query]
    order = take_order(steps)
    run_query(steps, ())  # refused before anything is read
    most = limit if limit and limit > 0 else None
    asked: dict[str, JsonValue] = {"reverse": options.get("reverse")}
    if order or any(isinstance(step, dict) and "$reduce" in step for step in steps):
        found = [_plain(item) async for item in read_private(OwnCall(call.service, [asked]))]
        answers = await asyncio.to_thread(_answer, steps, order, found, bool(asked["reverse"]))
        for answer in answers[:most]:
            yield answer
        return
    left = most or math.inf
    asked |= {"live": options.get("live"), "old": options.get("old", True)}
    async for item in read_private(OwnCall(call.service, [asked])):
        for answer in run_query(steps, [_plain(item)]):
            yield answer
            left -= 1
            if left <= 0:
                return


def _answer(
    steps: Sequence[JsonValue],
    order: Sequence[Sequence[str]],
    found: list[JsonValue],
    is_back: bool,
) -> list[JsonValue]:
    if order:
        found.sort(key=sort_key(order), reverse=is_back)
    return list(run_query(steps, found))


def _plain(item: Item) -> JsonValue:
    return parse_json(item) if isinstance(item, bytes) else item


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
    "private.read": source(read),
}
