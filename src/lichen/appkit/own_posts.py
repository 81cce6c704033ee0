"""The owner's posts in a group that are not deleted, for work that deletes many of them."""

import asyncio

from lichen.feed.message import MsgId
from lichen.feed.posts import TYPE as POST
from lichen.feed.revisions import DELETIONS, original_of
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.private.messages import Opened
from lichen.node.runtime.limits import RUN_BYTES_MAX
from lichen.words import N_


async def require_own_feed_indexed(peer: Peer, view: str) -> None:
    """Raise ApiError while a private view lacks own messages, which could be signed again."""
    await peer.private.folded(view)
    last = peer.log.received(peer.id)
    if await asyncio.to_thread(peer.private.views.indexed_to, view, peer.id) < last:
        raise ApiError("refused", N_("Some messages of this circle are not indexed yet."))


def standing_posts(peer: Peer, group: str) -> list[Opened]:
    """Return the posts, newest first. Call it in a thread.

    It reads the own feed, since a view may lack a deletion that was signed before a restart.
    """
    posts: dict[MsgId | None, Opened] = {}
    first = 1
    last = peer.log.received(peer.id)
    while run := peer.log.run(peer.id, first, last, RUN_BYTES_MAX):
        for each in peer.private.at_numbers([stored.received_no for stored in run]):
            kind = each.content.get("type") if each.group == group else None
            if kind == POST:
                posts[each.stored.key] = each
            elif kind in DELETIONS:
                posts.pop(original_of(each.content), None)
        first = run[-1].sequence + 1
    return [*reversed(posts.values())]
