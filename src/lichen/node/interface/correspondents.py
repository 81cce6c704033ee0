"""The *correspondents* of a peer's owner: the people whose direct messages are no requests.

These are the known people (``Peer.known``), and those who have left one of the owner's circles by
their own choice. Their conversations, and a goodbye, must not be filed among those of strangers.
"""

from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer
from lichen.people.network import network_of


class _Cache:
    """The last result, since every page counts the unread conversations."""

    def __init__(self, _peer: object) -> None:
        self.last: tuple[object, frozenset[FeedId]] = None, frozenset()
        """What the result depends on, and the result."""


def correspondents(peer: Peer) -> frozenset[FeedId]:
    """Return the owner's correspondents, none of whom is blocked. Thread-safe."""
    known = peer.known()
    blocks = network_of(peer, peer.id).blocks
    basis = known, blocks, peer.circles.version()
    cache = peer.shared(_Cache)
    last_basis, people = cache.last
    if last_basis != basis:
        people = known | (_departed(peer) - blocks)
        cache.last = basis, people
    return people


def _departed(peer: Peer) -> set[FeedId]:
    return {
        feed
        for circle in peer.circles.current()
        for feed in circle.leaves()
        # Somebody who was removed can still publish a notice of leaving.
        if peer.circles.community(circle).member(feed).standing == "left"
    }
