"""The ``bookmarks.`` and ``tags.`` methods."""

import asyncio
from collections.abc import AsyncIterator

from lichen.apps.bookmarks import tags
from lichen.apps.bookmarks.bookmarks import bookmarks_of, set_bookmark
from lichen.apps.bookmarks.listing import lines_of
from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, Method, answer, source
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.node.values import to_json
from lichen.sdk.entries import message_id, published
from lichen.words import N_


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
