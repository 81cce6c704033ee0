"""The mirror at work: choose the feeds, count what they take, and tell the peer the room left.

It deletes no messages. Those of a feed that was mirrored once therefore still count, or a
followed list could fill the disk by naming other feeds every day.
"""

import asyncio
import time
from itertools import islice

import msgspec

from lichen.apps.mirror import lists
from lichen.apps.mirror.app import LEDGER
from lichen.apps.mirror.blobs import BlobKeeper
from lichen.apps.mirror.rules import FEEDS_MAX, LISTS_SHARE, Choices, Fitting, Share, Tally
from lichen.apps.mirror.tallies import Tallies
from lichen.apps.mirror.view import ListsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.node.peer import Peer
from lichen.node.values import finish, to_json
from lichen.store.log import Stored
from lichen.words import N_

TURN_S = 30.0
"""Blobs that nobody has sent within this time give way to other missing ones."""
FAILED_S = 60.0
"""The pause after a fault, such as a full disk."""
REST_FACTOR = 10
"""A pause is so many times as long as the check before it, up to ``TURN_S``."""
COUNTED_MAX = 4 * FEEDS_MAX
"""With so many present and former feeds, followed lists add no others."""


class _Ledger(msgspec.Struct):
    """What outlasts a run: the mirrored feeds with the owners of their lists, and former ones."""

    kept: dict[FeedId, FeedId] = {}
    former: list[FeedId] = []


class Keeper:
    """The state of one mirror; ``peer.shared(Keeper)`` gives it."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        ledger = msgspec.convert(peer.note(LEDGER) or {}, _Ledger)
        self.kept = ledger.kept
        self.listed = self.kept
        """The same with the feeds that are blocked or have no place."""
        self._counts = Tallies(peer, (*self.kept, *filter(peer.log.received, ledger.former)))
        self.tallies = self._counts.of
        self._blobs = BlobKeeper(peer)
        self._paused: set[FeedId] = set()
        self._first_no, self._early_turns = peer.log.last_no, 0
        self._seen: object = None
        self._told: object = None
        self._lock = asyncio.Lock()
        # Peers that connect before all is counted must not hear that the feeds are not kept.
        peer.further.keep_feeds(dict.fromkeys(self.kept, 0))

    async def run(self, pause_s: float) -> None:
        """Look again and again, until cancelled."""
        while True:
            began = time.monotonic()
            try:
                await self._look()
                await self._publish_daily()
            except Exception:
                log.exception("mirror-failed")
                await asyncio.sleep(FAILED_S)
            await asyncio.sleep(max(pause_s, min(REST_FACTOR * (time.monotonic() - began), TURN_S)))

    async def look(self) -> None:
        """Bring everything up to date now."""
        await self._peer.folded(ListsView.name)
        await finish(self._look())

    async def on_sync(self) -> object:
        """Look now, and go on to blobs that nobody was asked for; return what is asked for."""
        await self.look()
        if self._blobs.has_unasked and self._blobs.sought == self._told and self._peer.neighbours():
            self._early_turns += 1
            await self.look()
        self._told = self._blobs.sought
        return self.kept, self._paused, self._told

    async def publish(self, *, is_dry: bool = False) -> tuple[list[JsonValue], list[Stored]]:
        """Publish what has changed; return the contents and the messages. Raises ApiError."""
        peer = self._peer
        async with peer.lock("mirror.publish"):
            last_no = peer.log.last_no
            await peer.folded(ListsView.name)
            if not self._is_folded(last_no):
                await peer.folded_all(TURN_S)
            if not self._is_folded(last_no):
                raise ApiError("failed", N_("Messages are still being indexed."))
            await self._look()
            contents = lists.unpublished(peer, self.kept)
            if is_dry:
                return contents, []
            messages = await peer.publish(contents) if contents else []
            peer.set_note("published", time.time() * 1000)
            return contents, messages

    def share(self, feed: FeedId) -> Share:
        """Return how the blobs of a feed stand."""
        return self._blobs.shares.get(feed) or Share()

    def is_full(self, feed: FeedId) -> bool:
        """Tell whether a quota stops the messages of a mirrored feed, or may stop a blob."""
        share = self.share(feed)
        lacks_room = bool(share.missing) and share.room < self._peer.blobs.bytes_max
        return feed in self._paused or lacks_room or self.tallies[feed].has_more_blobs

    def size(self, feed: FeedId) -> int:
        """Return the bytes that count for a mirrored feed."""
        return self.tallies[feed].size + self.share(feed).size

    def former_bytes(self) -> int:
        """Return the size of the feeds that are here only because they were mirrored once."""
        former = self.tallies.keys() - self.kept.keys()
        return sum(self.tallies[feed].size for feed in former if not self._peer.is_kept(feed))

    def used_bytes(self) -> int:
        """Return all that counts against the total quota."""
        return sum(map(self.size, self.kept)) + self.former_bytes()

    async def _look(self) -> None:
        peer = self._peer
        async with self._lock:
            choices, is_folded = lists.choices_of(peer), self._is_folded(self._first_no)
            turn = int(time.monotonic() / TURN_S) + self._early_turns
            blocked = [feed for feed in self.listed if lists.is_blocked(peer, feed)]
            messages = peer.log.last_no, peer.log.unaudited_count(), blocked
            views = is_folded, peer.views.changes(ListsView.name)
            seen = choices, turn, messages, views, peer.further.blob_bytes()
            if seen != self._seen:
                self._keep(*await asyncio.to_thread(self._choose, choices, is_folded=is_folded))
                await self._counts.count(self.kept)
                await self._counts.save()
                tallies = {feed: self.tallies[feed] for feed in self.kept}
                used = sum(tally.size for tally in tallies.values()) + self.former_bytes()
                await self._blobs.look(Fitting(choices.quota, tallies, used), turn)
                self._seen = seen
            await self._counts.count(self.kept)
            self._grant(choices)

    def _grant(self, choices: Choices) -> None:
        quota = choices.quota
        rooms = {feed: quota.per_feed - self.size(feed) for feed in self.kept}
        left = quota.total - self.used_bytes()
        reserve = int(quota.total * LISTS_SHARE) if choices.lists else 0
        if left > reserve:
            left -= reserve
        else:
            rooms |= dict.fromkeys(rooms.keys() - choices.lists, 0)
        self._paused = {feed for feed, room in rooms.items() if min(room, left) <= 0}
        self._peer.further.keep_feeds(rooms, left)

    def _is_folded(self, last_no: int) -> bool:
        views, name = self._peer.views, ListsView.name
        is_covered = any(first <= 1 and last >= last_no for first, last in views.folded(name))
        return is_covered or views.behind(name) is None

    def _choose(
        self, choices: Choices, *, is_folded: bool
    ) -> tuple[dict[FeedId, FeedId], dict[FeedId, FeedId]]:
        """Return the listed feeds, and those of them that get a place."""
        peer = self._peer
        listed = lists.listed_feeds(peer, choices, self.kept)
        if not is_folded:  # the view is being rebuilt, and lacks entries and removals
            listed = {feed: owner for feed, owner in listed.items() if owner in (feed, peer.id)}
            for feed, owner in self.kept.items():
                if owner in choices.lists:
                    listed.setdefault(feed, owner)
        takes_new = len(self.tallies) < COUNTED_MAX
        allowed = (
            (feed, owner)
            for feed, owner in listed.items()
            if (takes_new or feed in self.tallies or owner in (feed, peer.id))
            and not lists.is_blocked(peer, feed)
        )
        return listed, dict(islice(allowed, choices.quota.feeds))

    def _keep(self, listed: dict[FeedId, FeedId], kept: dict[FeedId, FeedId]) -> None:
        for feed in kept.keys() - self.tallies.keys():
            self.tallies[feed] = Tally(has_blobs=True)
        if kept != self.kept:
            ledger = _Ledger(kept, [feed for feed in self.tallies if feed not in kept])
            self._peer.set_note(LEDGER, to_json(ledger))
        self.listed, self.kept = listed, kept

    async def _publish_daily(self) -> None:
        peer, last_ms = self._peer, self._peer.note("published")
        if isinstance(last_ms, int | float) and abs(time.time() * 1000 - last_ms) < lists.DAY_MS:
            return
        if lists.choices_of(peer).is_daily and not peer.standing().is_guarded:
            await self.publish()
