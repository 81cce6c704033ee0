"""The mirror's background task: selects feeds, measures them, and grants the remaining quota.

It deletes no messages, so formerly mirrored feeds still count against the quota. Otherwise a
followed list could fill the disk by naming different feeds every day.
"""

import asyncio
import time
from collections.abc import Iterable, Mapping
from contextlib import suppress
from heapq import nsmallest
from itertools import islice

import msgspec

from lichen.apps.mirror import lists
from lichen.apps.mirror.app import LEDGER
from lichen.apps.mirror.rules import FEEDS_MAX, LISTS_SHARE, BlobBudget, BlobUsage, Choices, Tally
from lichen.apps.mirror.view import ListsView
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import blobs_in
from lichen.sdk import ApiError, Peer, Stored, StoreError, finish, log, to_json
from lichen.words import N_
from lichen.words.words import DAY_S

TURN_S = 30.0
"""Blobs that nobody has sent within this time make way for other missing ones."""
EARLY_S = 2.0
"""The least pause before a daily list reports a new copy. It doubles with each such list until a
day passes without one, so a changing list of somebody else adds only a few messages a day."""
FAILED_S = 60.0
"""The pause after an error, such as a full disk."""
REST_FACTOR = 10
"""A pause is this many times as long as the preceding check, up to ``TURN_S``."""
COUNTED_MAX = 4 * FEEDS_MAX
"""With this many current and former feeds, followed lists add no more."""
SOUGHT_MAX = 500
"""The number of blobs requested at once: as many as a peer looks for on another's behalf."""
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
    """Measures the messages of each feed that is or was mirrored.

    A file caches the tallies, so a start reads only new messages. A tally is used only while the
    log has the message at which it ends.
    """

    def __init__(self, peer: Peer, feeds: Iterable[FeedId]) -> None:
        self._peer = peer
        self.of = {feed: Tally(has_blobs=True) for feed in feeds}
        self._cuts: object = None
        self._unsaved_bytes = 0

    async def count(self, kept: Mapping[FeedId, FeedId]) -> None:
        """Count new messages. On return, every stored message is included."""
        messages = self._peer.log
        tallies = self.of
        if (cuts := messages.cuts) != self._cuts:
            tallies |= await asyncio.to_thread(self._checked)
            self._cuts = cuts
        for feed, tally in tallies.items():
            if feed not in kept:
                tally.has_blobs = False
                tally.blobs = {}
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
        messages = self._peer.log
        tally = self.of[feed]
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


class BlobFetcher:
    """Pins the stored blobs of mirrored feeds, and requests the missing ones in turns.

    It deletes nothing, since a blob may be stored for other reasons.
    """

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._requested: dict[BlobId, int] = {}
        """Missing blobs, with the last turn in which each was requested."""
        self.requests: dict[BlobId, FeedId] = {}
        self.has_unrequested = False
        self.usages: Mapping[FeedId, BlobUsage] = {}

    async def refresh(self, budget: BlobBudget, turn: int) -> None:
        """Count the blobs that have arrived, and request more. Each turn requests other blobs."""
        await asyncio.to_thread(self._plan, budget, turn)
        self.usages = budget.usages
        replication = self._peer.replication
        spaces = {feed: usage.space for feed, usage in self.usages.items()}
        replication.hold_blobs(budget.held)
        replication.fetch_blobs(self.requests, spaces, budget.space)

    def _plan(self, budget: BlobBudget, turn: int) -> None:
        budget.hold(self._peer.blobs.size)
        requested = self._requested
        # This turn's blobs stay. Then come those that waited longest, each feed's newest first.
        waiting = {
            blob: (requested.get(blob) != turn, requested.get(blob, -1), rank, feed)
            for feed, usage in budget.usages.items()
            if usage.space > 0
            for rank, blob in enumerate(reversed(usage.missing))
        }
        first = nsmallest(SOUGHT_MAX, waiting, key=waiting.__getitem__)
        self.requests = {blob: waiting[blob][-1] for blob in first}
        self._requested = {blob: requested[blob] for blob in requested if blob in waiting}
        self._requested |= dict.fromkeys(first, turn)
        self.has_unrequested = len(self._requested) < len(waiting)


class _Ledger(msgspec.Struct):
    """The saved state: mirrored feeds with the owners of their lists, and former feeds."""

    kept: dict[FeedId, FeedId] = {}
    former: list[FeedId] = []


class Replicator:
    """The state of a peer's mirror. Get it with ``peer.shared(Replicator)``."""

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        ledger = msgspec.convert(peer.note(LEDGER) or {}, _Ledger)
        self.kept = ledger.kept
        self.listed = self.kept
        """Like ``kept``, but including feeds that are blocked or exceed the feed quota."""
        self._counts = Tallies(peer, (*self.kept, *filter(peer.log.received, ledger.former)))
        self.tallies = self._counts.of
        self._blobs = BlobFetcher(peer)
        self._paused: set[FeedId] = set()
        self._first_no = peer.log.last_no
        self._early_turns = 0
        self._early_lists = 0
        self._unclaimed: dict[FeedId, int] = {}
        """The mirrored feeds of which the published list claims nothing, with their last length."""
        self._has_new_copy = False
        self._seen: object = None
        self._reported: object = None
        self._lock = asyncio.Lock()
        # Peers that connect before counting ends must already see these feeds as replicated.
        peer.replication.fetch_feeds(dict.fromkeys(self.kept, 0))

    async def run(self, pause_s: float) -> None:
        """Refresh repeatedly until cancelled."""
        while True:
            began = time.monotonic()
            try:
                await self._refresh()
                await self._publish_daily()
            except ApiError, StoreError:
                log.exception("mirror-failed")
                await asyncio.sleep(FAILED_S)
            await asyncio.sleep(max(pause_s, min(REST_FACTOR * (time.monotonic() - began), TURN_S)))

    async def refresh(self) -> None:
        """Bring everything up to date now."""
        await self._peer.folded(ListsView.name)
        await finish(self._refresh())

    async def on_sync(self) -> object:
        """Refresh, move on to blobs that were not requested yet, and return what is requested."""
        await self.refresh()
        is_stalled = self._blobs.has_unrequested and self._blobs.requests == self._reported
        if is_stalled and self._peer.neighbours():
            self._early_turns += 1
            await self.refresh()
        self._reported = self._blobs.requests
        return self.kept, self._paused, self._reported

    async def publish(self, *, is_dry_run: bool = False) -> tuple[list[JsonValue], list[Stored]]:
        """Publish the list's changes; return the contents and the messages. Raises ApiError."""
        peer = self._peer
        async with peer.lock("mirror.publish"):
            last_no = peer.log.last_no
            await peer.folded(ListsView.name)
            if not self._is_folded(last_no):
                await peer.folded_all(TURN_S)
            if not self._is_folded(last_no):
                raise ApiError("failed", N_("Messages are still being indexed."))
            await self._refresh()
            contents = lists.unpublished(peer, self.kept)
            if is_dry_run:
                return contents, []
            messages = await peer.publish(contents) if contents else []
            peer.set_note("published", time.time() * 1000)
            return contents, messages

    def usage(self, feed: FeedId) -> BlobUsage:
        """Return the blob usage of a feed."""
        return self._blobs.usages.get(feed) or BlobUsage()

    def is_full(self, feed: FeedId) -> bool:
        """Return whether a quota stops the messages of a mirrored feed, or may stop a blob."""
        usage = self.usage(feed)
        lacks_space = bool(usage.missing) and usage.space < self._peer.blobs.bytes_max
        return feed in self._paused or lacks_space or self.tallies[feed].has_more_blobs

    def size(self, feed: FeedId) -> int:
        """Return the bytes charged to a mirrored feed."""
        return self.tallies[feed].size + self.usage(feed).size

    def former_bytes(self) -> int:
        """Return the size of the feeds that are stored only because they were once mirrored."""
        former = self.tallies.keys() - self.kept.keys()
        return sum(self.tallies[feed].size for feed in former if not self._peer.replicates(feed))

    def used_bytes(self) -> int:
        """Return the bytes that count against the total quota."""
        return sum(map(self.size, self.kept)) + self.former_bytes()

    async def _refresh(self) -> None:
        peer = self._peer
        async with self._lock:
            choices = lists.choices_of(peer)
            is_folded = self._is_folded(self._first_no)
            turn = int(time.monotonic() / TURN_S) + self._early_turns
            blocked = [feed for feed in self.listed if lists.is_blocked(peer, feed)]
            messages = peer.log.last_no, peer.log.unaudited_count(), blocked
            views = is_folded, peer.views.changes(ListsView.name)
            seen = choices, turn, messages, views, peer.replication.blob_bytes()
            if seen != self._seen:
                self._keep(*await asyncio.to_thread(self._choose, choices, is_folded=is_folded))
                await self._find_unclaimed()
                await self._counts.count(self.kept)
                await self._counts.save()
                tallies = {feed: self.tallies[feed] for feed in self.kept}
                used = sum(tally.size for tally in tallies.values()) + self.former_bytes()
                await self._blobs.refresh(BlobBudget(choices.quota, tallies, used), turn)
                self._seen = seen
            await self._counts.count(self.kept)
            self._grant(choices)

    async def _find_unclaimed(self) -> None:
        claims = await asyncio.to_thread(lists.claims_by, self._peer, self._peer.id)
        claimed = {claim.feed for claim in claims if claim.held}
        self._unclaimed = {
            feed: self._unclaimed.get(feed, 0) for feed in self.kept.keys() - claimed
        }

    def _grant(self, choices: Choices) -> None:
        quota = choices.quota
        spaces = {feed: quota.per_feed - self.size(feed) for feed in self.kept}
        left = quota.total - self.used_bytes()
        reserve = int(quota.total * LISTS_SHARE) if choices.lists else 0
        if left > reserve:
            left -= reserve
        else:
            spaces |= dict.fromkeys(spaces.keys() - choices.lists, 0)
        self._paused = {feed for feed, space in spaces.items() if min(space, left) <= 0}
        self._peer.replication.fetch_feeds(spaces, left)

    def _is_folded(self, last_no: int) -> bool:
        views = self._peer.views
        name = ListsView.name
        is_covered = any(first <= 1 and last >= last_no for first, last in views.folded(name))
        return is_covered or views.behind(name) is None

    def _choose(
        self, choices: Choices, *, is_folded: bool
    ) -> tuple[dict[FeedId, FeedId], dict[FeedId, FeedId]]:
        """Return the listed feeds, and those of them that fit into the feed quota."""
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
        self.listed = listed
        self.kept = kept

    def is_list_due(self) -> bool:
        """Return whether the list is published daily, and a day has passed or a copy is new."""
        last_ms = self._peer.note("published")
        age_s = abs(time.time() - last_ms / 1000) if isinstance(last_ms, int | float) else DAY_S
        pause_s = min(EARLY_S * 2**self._early_lists, DAY_S) if self._has_new_copy else DAY_S
        return age_s >= pause_s and lists.choices_of(self._peer).is_daily

    def _note_new_copies(self) -> None:
        """Look for a feed that has finished arriving, but is not claimed in the published list."""
        log = self._peer.log
        before = self._unclaimed
        self._unclaimed = {feed: log.audited(feed) for feed in before.keys() & self.kept.keys()}
        self._has_new_copy = any(
            0 < count == before[feed] == log.received(feed)
            for feed, count in self._unclaimed.items()
        )

    async def _publish_daily(self) -> None:
        self._note_new_copies()
        if self.is_list_due() and not self._peer.status().is_guarded:
            await self.publish()
            self._early_lists = self._early_lists + 1 if self._has_new_copy else 0
