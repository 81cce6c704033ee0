"""The blobs of mirrored feeds: ask for them in turns, hold what fits, delete what does not.

The size of a blob is known for sure only once it is here.
"""

import asyncio
from collections.abc import Mapping
from heapq import nsmallest

from lichen.apps.mirror.rules import Fitting, Share
from lichen.feed.message import BlobId, FeedId
from lichen.node.peer import Peer

SOUGHT_MAX = 500
"""Blobs asked for at once: as many as a peer looks for on behalf of another."""


class BlobKeeper:
    """What was asked for in this run, and what came of it."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._asked: dict[BlobId, int] = {}
        """Missing blobs, with the last turn in which they were asked for."""
        self._refused: dict[BlobId, int] = {}
        """The sizes of those that came and did not fit."""
        self.shares: Mapping[FeedId, Share] = {}

    async def look(self, fitting: Fitting, turn: int) -> None:
        """Deal with what has come, and ask for more. In a new turn other blobs are asked for."""
        peer = self._peer
        surplus, sought = await asyncio.to_thread(self._plan, fitting, turn)
        peer.further.hold_blobs(fitting.held)
        peer.further.seek_blobs(sought)
        for blob in surplus:
            if peer.blobs.mark(blob) is None:
                await peer.blobs.remove(blob)
        self.shares = fitting.shares

    def _plan(self, fitting: Fitting, turn: int) -> tuple[list[BlobId], list[BlobId]]:
        size_of, asked = self._peer.blobs.size, self._asked
        arrived = {blob: size for blob in asked if (size := size_of(blob))}
        fitting.hold(size_of, asked)
        fitting.add(arrived, self._refused)
        shares = fitting.shares.values()
        missing = {blob for share in shares for blob in share.missing} - fitting.held
        # Those of this turn stay; then what has waited longest, the newest of each feed first.
        waiting = (
            (asked.get(blob) != turn, asked.get(blob, -1), rank, blob)
            for share in shares
            if not share.is_full
            for rank, blob in enumerate(share.missing)
            if size_of(blob) is None
        )
        sought = [blob for *_, blob in nsmallest(SOUGHT_MAX, waiting)]
        sizes = self._refused | arrived
        self._refused = {blob: sizes[blob] for blob in sizes.keys() & missing}
        still = (asked.keys() & missing) - arrived.keys()
        self._asked = {blob: asked[blob] for blob in still} | dict.fromkeys(sought, turn)
        return [*arrived.keys() & missing], sought
