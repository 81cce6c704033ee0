"""Measures the messages of feeds. A file saves the counts, so a start reads only new ones.

The file is a cache: a tally is used only while the log has the message at which it ends.
"""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress

import msgspec

from lichen.apps.mirror.rules import Tally
from lichen.feed.message import FeedId
from lichen.node.net.blob_sharing import blobs_in
from lichen.sdk import Peer

FILE = "tallies.json"
RUN_BYTES = 128 * 1024
"""The size of the messages counted at once, in about a millisecond."""
UNSAVED_BYTES_MAX = 10_000_000
"""A smaller amount is counted again at the next start, in about a tenth of a second."""
FEED_BLOBS_MAX = 20_000
"""The number of blobs tracked for one feed: 3 MB of memory."""
LIST_BLOBS_MAX = 200_000
"""With this many blobs in total, no more are tracked for followed lists."""


class Tallies:
    """``of`` has a tally for each feed that is or was mirrored."""

    def __init__(self, peer: Peer, feeds: Iterable[FeedId]) -> None:
        self._peer = peer
        self.of = {feed: Tally(has_blobs=True) for feed in feeds}
        self._cuts: object = None
        self._unsaved_bytes = 0

    async def count(self, kept: Mapping[FeedId, FeedId]) -> None:
        """Count new messages. On return, every stored message is included."""
        messages, tallies = self._peer.log, self.of
        if (cuts := messages.cuts) != self._cuts:
            tallies |= await asyncio.to_thread(self._checked)
            self._cuts = cuts
        for feed, tally in tallies.items():
            if feed not in kept:
                tally.has_blobs, tally.blobs = False, {}
            elif not tally.has_blobs:
                tallies[feed] = Tally(has_blobs=True)
        named = sum(len(tally.blobs) for tally in tallies.values())
        while due := [feed for feed in tallies if tallies[feed].sequence < messages.received(feed)]:
            for feed in due:
                while tallies[feed].sequence < messages.received(feed):
                    is_crowded = named >= LIST_BLOBS_MAX and kept.get(feed) != self._peer.id
                    named += self._count_run(feed, 0 if is_crowded else FEED_BLOBS_MAX)
                    await asyncio.sleep(0)

    async def save(self) -> None:
        """Write the file if enough was counted since the last write."""
        if self._unsaved_bytes > UNSAVED_BYTES_MAX:
            self._unsaved_bytes = 0
            # Feeds that hit LIST_BLOBS_MAX are counted again at the next start.
            whole = {
                feed: tally
                for feed, tally in self.of.items()
                if not tally.has_more_blobs or len(tally.blobs) >= FEED_BLOBS_MAX
            }
            with suppress(OSError):
                path = self._peer.folder() / FILE
                await asyncio.to_thread(path.write_bytes, msgspec.json.encode(whole))

    def _checked(self) -> dict[FeedId, Tally]:
        """Return the tallies, initially from the file. Reset those that the log contradicts."""
        found = dict(self.of)
        if found and self._cuts is None:
            with suppress(OSError, ValueError, msgspec.DecodeError):
                data = (self._peer.folder() / FILE).read_bytes()
                saved = msgspec.json.decode(data, type=dict[FeedId, Tally])
                found |= {feed: saved[feed] for feed in saved.keys() & found.keys()}
        for feed, tally in found.items():
            last = self._peer.log.run_texts(feed, tally.sequence, tally.sequence, 0)
            if not last or last[0][0] != tally.key:
                found[feed] = Tally(has_blobs=True)
        return found

    def _count_run(self, feed: FeedId, blobs_max: int) -> int:
        """Count the next messages of a feed, and return how many more blobs are tracked."""
        messages, tally = self._peer.log, self.of[feed]
        texts = messages.run_texts(feed, tally.sequence + 1, messages.received(feed), RUN_BYTES)
        tally.sequence += len(texts) or 1  # a damaged log may lack one
        tally.key = texts[-1][0] if texts else b""
        before, text = len(tally.blobs), b"".join(text for _key, text in texts)
        tally.size += len(text)
        self._unsaved_bytes += len(text)
        for blob in blobs_in(text) if tally.has_blobs else ():
            if len(tally.blobs) < blobs_max or blob in tally.blobs:
                tally.blobs[blob] = None
            else:
                tally.has_more_blobs = True
        return len(tally.blobs) - before
