"""Feeds and blobs that a holder, such as an app, keeps beyond the follow graph."""

from collections.abc import Mapping
from math import inf

from lichen.feed.message import BlobId, FeedId
from lichen.gossip.events import BlobsOffered, BlobsSought
from lichen.gossip.events import FeedsSought as FeedsKept
from lichen.gossip.exchange.replication import BLOCK
from lichen.node.context import Context

HELD = "held "
"""How the settings begin that protect a blob from eviction; holder and id follow."""


class Further:
    """The requests of one holder. Each call replaces the holder's last call of that method."""

    __slots__ = ("_context", "_holder")

    def __init__(self, context: Context, holder: str) -> None:
        self._context = context
        self._holder = holder

    def keep_feeds(
        self, rooms: Mapping[FeedId, float], room_bytes: float = inf, *, is_private: bool = False
    ) -> None:
        """Fetch and serve feeds in this run, unless the owner blocks them.

        The numbers say by how many bytes each and all may still grow. They do not limit a feed
        that is replicated anyway. ``is_private``: strangers do not learn of these feeds.
        """
        self._context.shell.deliver(FeedsKept(self._holder, rooms, room_bytes, (), is_private))

    def seek_blobs(
        self, blobs: Mapping[BlobId, FeedId], rooms: Mapping[FeedId, float], room_bytes: float = inf
    ) -> None:
        """Ask peers for blobs in this run. Each is fetched if its feed and all have room for it."""
        self._context.shell.deliver(BlobsSought(self._holder, blobs, rooms, room_bytes))

    def hold_blobs(self, blobs: set[BlobId]) -> None:
        """Keep these blobs when others make room, and give them to anybody; also in later runs."""
        local, first = self._context.store.local, f"{HELD}{self._holder} "
        before = {name.removeprefix(first) for name in local.settings() if name.startswith(first)}
        for blob in before ^ blobs:
            local.set_setting(first + blob, True if blob in blobs else None)
        if before != blobs:
            added = tuple(blob for blob in blobs if blob not in before)
            withdrawn = tuple(map(BlobId, before - blobs))
            self._context.shell.deliver(BlobsOffered(self._holder, added, withdrawn))

    def blob_bytes(self) -> int:
        """Return the size of all blobs of the peer. It changes when one comes or goes."""
        return self._context.store.blobs.total_bytes

    def is_blocked_by(self, feed: FeedId) -> bool:
        """Tell whether somebody is known to block the owner."""
        return self._context.shell.core.graph.value(feed, self._context.keyring.id) == BLOCK


def held_blobs(context: Context) -> set[str]:
    """Return the blobs of all holders."""
    names = context.store.local.settings()
    return {name.rpartition(" ")[2] for name in names if name.startswith(HELD)}
