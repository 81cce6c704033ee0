"""The blobs of mirrored feeds: hold those that are here, and ask for the others in turns."""

import asyncio
from collections.abc import Mapping
from heapq import nsmallest

from lichen.apps.mirror.rules import Fitting, Share
from lichen.feed.message import BlobId, FeedId
from lichen.node.peer import Peer

SOUGHT_MAX = 500
"""Blobs asked for at once: as many as a peer looks for on behalf of another."""


class BlobKeeper:
    """What was asked for in this run. It deletes nothing: a blob may be here for other reasons."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._asked: dict[BlobId, int] = {}
        """Missing blobs, with the last turn in which they were asked for."""
        self.sought: dict[BlobId, FeedId] = {}
        self.has_unasked = False
        self.shares: Mapping[FeedId, Share] = {}

    async def look(self, fitting: Fitting, turn: int) -> None:
        """Count what has come, and ask for more. In a new turn other blobs are asked for."""
        await asyncio.to_thread(self._plan, fitting, turn)
        self.shares, further = fitting.shares, self._peer.further
        rooms = {feed: share.room for feed, share in self.shares.items()}
        further.hold_blobs(fitting.held)
        further.seek_blobs(self.sought, rooms, fitting.room)

    def _plan(self, fitting: Fitting, turn: int) -> None:
        fitting.hold(self._peer.blobs.size)
        asked = self._asked
        # Those of this turn stay; then what has waited longest, the newest of each feed first.
        waiting = {
            blob: (asked.get(blob) != turn, asked.get(blob, -1), rank, feed)
            for feed, share in fitting.shares.items()
            if share.room > 0
            for rank, blob in enumerate(reversed(share.missing))
        }
        first = nsmallest(SOUGHT_MAX, waiting, key=waiting.__getitem__)
        self.sought = {blob: waiting[blob][-1] for blob in first}
        self._asked = {blob: asked[blob] for blob in asked if blob in waiting}
        self._asked |= dict.fromkeys(first, turn)
        self.has_unasked = len(self._asked) < len(waiting)
