"""The ``bookmarks.`` and ``tags.`` methods.

A bookmark is a private fact, named by the id of its message. Its value gives the order.
"""

import asyncio
from collections.abc import AsyncIterator

import msgspec

from lichen.apps.bookmarks import tags
from lichen.apps.bookmarks.api import (
    BookmarkState,
    Line,
    ListBookmarks,
    ListTagged,
    ListTags,
    Published,
    SetBookmark,
    SetTag,
    Tag,
)
from lichen.apps.bookmarks.lines import lines_of
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import ApiError, FactsView, Peer, method_table
from lichen.sdk.entries import message_id, published
from lichen.words import N_

KIND = "bookmark"


def is_bookmarked(peer: Peer, key: MsgId) -> bool:
    """Return whether the owner has bookmarked a message."""
    return peer.private.facts.get(KIND, key) is not None


async def bookmarks_of(peer: Peer) -> list[MsgId]:
    """Return the bookmarked messages, the last added first."""
    await peer.private.folded(FactsView.name)
    found = [
        (value if isinstance(value, int) else 0, key)
        for key, value in peer.private.facts.all(KIND).items()
        if is_msg_id(key)
    ]
    return [key for _order, key in sorted(found, reverse=True)]


async def set_bookmark(peer: Peer, key: MsgId, *, is_set: bool) -> bool:
    """Add or remove a bookmark; return whether that changed anything. Raises ApiError."""
    async with peer.lock("bookmarks"):
        await peer.private.folded(FactsView.name)
        if is_bookmarked(peer, key) == is_set:
            return False
        order = peer.log.received(peer.id) + 1
        return await peer.private.facts.set(KIND, key, order if is_set else None)


async def bookmark(peer: Peer, request: SetBookmark) -> BookmarkState:
    """Add or remove a bookmark."""
    key, is_set = message_id(request.id), not request.remove
    is_changed = await set_bookmark(peer, key, is_set=is_set)
    return BookmarkState(key, is_set, already=not is_changed)


async def list_bookmarks(peer: Peer, _request: ListBookmarks) -> AsyncIterator[Line]:
    """Stream the bookmarked messages."""
    await peer.folded()
    for line in await asyncio.to_thread(lines_of, peer, await bookmarks_of(peer)):
        yield line


async def tag(peer: Peer, request: SetTag) -> Published:
    """Add a tag to a message, or remove it."""
    stored = await tags.set_tag(
        peer, message_id(request.id), request.tag, is_set=not request.remove
    )
    return msgspec.convert(published(stored), Published)


async def list_tags(peer: Peer, request: ListTags) -> AsyncIterator[Tag]:
    """Stream the known tags, or those of one message."""
    await peer.folded()
    if request.id is None:
        found = await asyncio.to_thread(_known, peer)
    else:
        found = await asyncio.to_thread(tags.tags_on, peer, message_id(request.id))
    for each in found:
        yield each


async def list_tagged(peer: Peer, request: ListTagged) -> AsyncIterator[Line]:
    """Stream the messages with a tag."""
    await peer.folded()
    key = tags.find_tag(await asyncio.to_thread(_known, peer), request.tag)
    if key is None:
        raise ApiError("not-found", N_("There is no tag {name}.", name=repr(request.tag)))
    before: int | None = 0
    while before is not None:
        lines, before = await asyncio.to_thread(tags.tagged_with, peer, key, before)
        for line in lines:
            yield line


def _known(peer: Peer) -> list[Tag]:
    own = {each.id: each for each in tags.own_tags(peer) if each.count}
    return [*own.values(), *(each for each in tags.recent_tags(peer) if each.id not in own)]


METHODS = method_table(bookmark, list_bookmarks, tag, list_tags, list_tagged)
