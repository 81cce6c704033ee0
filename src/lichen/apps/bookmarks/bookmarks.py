"""Bookmarks: facts of the person, named by the id of a message. Their value orders them."""

from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.node.peer import Peer
from lichen.node.private.facts import FactsView

KIND = "bookmark"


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
