"""The ``bookmarks.`` and ``tags.`` methods.

A bookmark is a private fact, named by the id of its message. Its value gives the order.
"""

import asyncio
from collections.abc import AsyncIterator

from lichen.apps.bookmarks import tags
from lichen.apps.bookmarks.lines import lines_of
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.app import Call, Method, answer, source, to_json
from lichen.node.errors import ApiError
from lichen.node.facts import FactsView
from lichen.node.peer import Peer
from lichen.node.posts.answers import published
from lichen.node.posts.asking import message_id
from lichen.words import N_
KIND = "bookmark"


async def bookmark(call: Call) -> JsonValue:
    """Add or remove a bookmark: ``{id, remove}``; answer ``{id, isBookmarked, already}``."""
    key, is_set = message_id(call.options().get("id")), not call.options().get("remove")
    is_changed = await set_bookmark(call.peer, key, is_set=is_set)
    return {"id": key, "isBookmarked": is_set, "already": not is_changed}


async def list_bookmarks(call: Call) -> AsyncIterator[JsonValue]:
    """Stream the bookmarked messages: ``{id, state, author, timestamp, type, title}``."""
    await call.peer.folded()
    for line in await asyncio.to_thread(lines_of, call.peer, await bookmarks_of(call.peer)):
        yield to_json(line)


async def tag(call: Call) -> JsonValue:
    """Add a tag to a message or remove it: ``{id, tag, remove}``; ``tag`` is a name or an id."""
    options = call.options()
    key, is_set = message_id(options.get("id")), not options.get("remove")
    return published(await tags.set_tag(call.peer, key, options.get("tag"), is_set=is_set))


async def list_tags(call: Call) -> AsyncIterator[JsonValue]:
    """Stream own and recent tags, or those of the message ``{id}``."""
    await call.peer.folded()
    if (key := call.options().get("id")) is None:
        found = await asyncio.to_thread(_known, call.peer)
    else:
        found = await asyncio.to_thread(tags.tags_on, call.peer, message_id(key))
    for each in found:
        yield to_json(each)


async def list_tagged(call: Call) -> AsyncIterator[JsonValue]:
    """Stream the messages with ``{tag}``, like bookmarks."""
    await call.peer.folded()
    given = call.options().get("tag")
    key = tags.find_tag(await asyncio.to_thread(_known, call.peer), given)
    if key is None:
        raise ApiError("not-found", N_("There is no tag {name}.", name=repr(given)))
    before: int | None = 0
    while before is not None:
        lines, before = await asyncio.to_thread(tags.tagged_with, call.peer, key, before)
        for line in lines:
            yield to_json(line)


def _known(peer: Peer) -> list[tags.Tag]:
    own = {each.id: each for each in tags.own_tags(peer) if each.count}
    return [*own.values(), *(each for each in tags.recent_tags(peer) if each.id not in own)]


METHODS: dict[str, Method] = {
    "bookmarks.set": answer(bookmark),
    "bookmarks.list": source(list_bookmarks),
    "tags.set": answer(tag),
    "tags.list": source(list_tags, reads="always"),
    "tags.messages": source(list_tagged, reads="always"),
}






def is_bookmarked(peer: Peer, key: MsgId) -> bool:
    """Tell whether the owner has bookmarked a message."""
    return peer.private.facts.get(KIND, key) is not None


async def bookmarks_of(peer: Peer) -> list[MsgId]:
    """Return the bookmarked messages, the one added last first."""
    await peer.private.folded(FactsView.name)
    found = [
        (value if isinstance(value, int) else 0, key)
        for key, value in peer.private.facts.all(KIND).items()
        if is_msg_id(key)
    ]
    return [key for _order, key in sorted(found, reverse=True)]


async def set_bookmark(peer: Peer, key: MsgId, *, is_set: bool) -> bool:
    """Add or remove a bookmark; tell whether that changed anything. Raises ApiError."""
    async with peer.lock("bookmarks"):
        await peer.private.folded(FactsView.name)
        if is_bookmarked(peer, key) == is_set:
            return False
        order = peer.log.received(peer.id) + 1
        return await peer.private.facts.set(KIND, key, order if is_set else None)
