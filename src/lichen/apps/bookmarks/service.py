"""Private bookmarks, and the ``bookmarks.`` and ``tags.`` methods. ``tags.py`` has the public tags.

A bookmark is a private *fact*: a value with a kind and a name, which the peer keeps in encrypted
messages to the owner. Its name is the id of the bookmarked message, and its value is a number that
is higher for a later bookmark. Setting the value None removes it. Other programs can write facts
too, so names and values are checked when they are read.

``folded`` waits until an index has the newest messages.
"""

import asyncio
from collections.abc import AsyncIterator

from lichen.apps.bookmarks import api, tags
from lichen.apps.bookmarks.tags import lines_of
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import (
    ApiError,
    FactsView,
    Peer,
    Published,
    check_message_id,
    message_json,
    method_table,
)
from lichen.words import N_

KIND = "bookmark"
"""The kind of the facts that are bookmarks."""


def is_bookmarked(peer: Peer, key: MsgId) -> bool:
    """Return whether the owner has bookmarked a message."""
    return peer.private.facts.get(KIND, key) is not None


async def bookmarks_of(peer: Peer) -> list[MsgId]:
    """Return the bookmarked messages, the last added first."""
    await peer.private.folded(FactsView.name)
    numbered = [
        (value if isinstance(value, int) else 0, key)
        for key, value in peer.private.facts.all(KIND).items()
        if is_msg_id(key)
    ]
    return [key for _order, key in sorted(numbered, reverse=True)]


async def set_bookmark(peer: Peer, key: MsgId, *, is_set: bool) -> bool:
    """Add or remove a bookmark; return whether that changed anything. Raises ApiError."""
    async with peer.lock("bookmarks"):
        await peer.private.folded(FactsView.name)
        if is_bookmarked(peer, key) == is_set:
            return False
        # The length of the own feed grows with each bookmark. But those that were taken over from
        # an earlier identity have the numbers of its feed, which may be higher.
        orders = (
            number for number in peer.private.facts.all(KIND).values() if isinstance(number, int)
        )
        order = max(peer.log.received(peer.id), *orders, 0) + 1
        return await peer.private.facts.set(KIND, key, order if is_set else None)


async def _set_bookmark(peer: Peer, request: api.SetBookmark) -> api.BookmarkState:
    key = check_message_id(request.id)
    is_set = not request.remove
    is_changed = await set_bookmark(peer, key, is_set=is_set)
    return api.BookmarkState(key, is_set, already=not is_changed)


async def _list_bookmarks(peer: Peer, _request: api.ListBookmarks) -> AsyncIterator[api.Line]:
    await peer.folded()
    for line in await asyncio.to_thread(lines_of, peer, await bookmarks_of(peer)):
        yield line


async def _set_tag(peer: Peer, request: api.SetTag) -> Published:
    stored = await tags.set_tag(
        peer, check_message_id(request.id), request.tag, is_set=not request.remove
    )
    return Published(message_json(peer, stored)) if stored else Published(already=True)


async def _list_tags(peer: Peer, request: api.ListTags) -> AsyncIterator[api.Tag]:
    await peer.folded()
    if request.id is None:
        listed = await asyncio.to_thread(_known_tags, peer)
    else:
        listed = await asyncio.to_thread(tags.tags_on, peer, check_message_id(request.id))
    for tag in listed:
        yield tag


async def _list_tagged(peer: Peer, request: api.ListTagged) -> AsyncIterator[api.Line]:
    await peer.folded()
    tag_id = tags.find_tag(await asyncio.to_thread(_known_tags, peer), request.tag)
    if tag_id is None:
        raise ApiError("not-found", N_("There is no tag {name}.", name=repr(request.tag)))
    before: int | None = 0  # the first page; None follows the last
    while before is not None:
        lines, before = await asyncio.to_thread(tags.tagged_with, peer, tag_id, before)
        for line in lines:
            yield line


def _known_tags(peer: Peer) -> list[api.Tag]:
    """Return the tags that the owner has in use, then those that others used recently.

    A name that several tags share therefore finds the owner's.
    """
    own = {tag.id: tag for tag in tags.own_tags(peer) if tag.count}
    return [*own.values(), *(tag for tag in tags.recent_tags(peer) if tag.id not in own)]


METHODS = method_table(_set_bookmark, _list_bookmarks, _set_tag, _list_tags, _list_tagged)
