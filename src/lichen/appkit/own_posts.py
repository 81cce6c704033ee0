"""Reads the owner's posts in a private group, for work that deletes or withdraws many things.

A member who moves away from a circle takes back their posts, offers and gatherings. That work keeps
no record of its progress, and starts again after a restart. So it must see every deletion that it
has signed, or it would sign that again. A *view*, an index of the log, can lag behind. The work
therefore reads the owner's feed itself, or first checks that its view has all of it.
"""

from collections.abc import Iterator
from functools import partial

from lichen.appkit.indexing import is_indexed_soon
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import TYPE as POST
from lichen.feed.revisions import DELETIONS, original_of
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.private.messages import Opened
from lichen.node.runtime.limits import RUN_BYTES_MAX
from lichen.words import N_


async def require_own_feed_indexed(peer: Peer, view: str) -> None:
    """Raise ApiError unless a private view has all of the owner's messages."""

    def has_own_feed() -> bool:
        last = peer.log.received(peer.id)
        return peer.private.views.indexed_to(view, peer.id) >= last

    if not await is_indexed_soon(peer, partial(peer.private.folded, view), has_own_feed):
        raise ApiError("refused", N_("Some messages of this circle are not indexed yet."))


def standing_posts(peer: Peer, group: str) -> list[Opened]:
    """Return the owner's undeleted posts in a group, newest first. Call it in a thread.

    It reads the own feed, since a view may lack a deletion that was signed before a restart.
    """
    posts: dict[MsgId | None, Opened] = {}
    for opened in private_messages_of(peer, peer.id):
        kind = opened.content.get("type") if opened.group == group else None
        if kind == POST:
            posts[opened.stored.key] = opened
        elif kind in DELETIONS:
            posts.pop(original_of(opened.content), None)
    return [*reversed(posts.values())]


def private_messages_of(peer: Peer, feed: FeedId) -> Iterator[Opened]:
    """Yield the private messages of a feed that the owner can read, oldest first. Blocking."""
    first = 1
    last = peer.log.received(feed)
    # A run is as many consecutive messages as fit into ``RUN_BYTES_MAX``.
    while run := peer.log.run(feed, first, last, RUN_BYTES_MAX):
        yield from peer.private.at_numbers([stored.received_no for stored in run])
        first = run[-1].sequence + 1
