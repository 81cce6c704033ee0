"""The mirror's background task: selects feeds, measures them, and grants the remaining quota.

A mirror stores and serves feeds, and the blobs (files) that they name, without following them. The
owner lists feeds, and can *follow* other people's published lists. The feeds on all these lists are
*listed*. Those that are not blocked and fit into the number of feeds are *kept*.

The peer's replication does the fetching. Each refresh of ``Replicator`` tells it by how many bytes
the feeds may still grow, and which blobs to look for. ``Tallies`` measures the messages for that,
and ``BlobFetcher`` the blobs. If the owner wants, the task also publishes the owner's list daily,
with a *claim* of how many messages of each feed are held here.

It deletes no messages, so *former* feeds, which were once kept, still count against the quota.
Otherwise a followed list could fill the disk by naming different feeds every day.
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
"""The length of a *turn*. Blobs that nobody has sent within one make way for other missing ones."""
EARLY_S = 2.0
"""The least pause before a daily list is published early, to report a new copy.

It doubles with each such list until a day passes without one, so a changing list of somebody else
adds only a few messages a day.
"""
FAILED_S = 60.0
"""The pause after an error, such as a full disk."""
REST_FACTOR = 10
"""A pause is this many times as long as the preceding refresh, up to ``TURN_S``."""
COUNTED_MAX = 4 * FEEDS_MAX
"""With this many current and former feeds, followed lists add no more."""
SOUGHT_MAX = 500
"""The number of blobs requested at once: as many as a peer looks for on another's behalf."""
FILE = "tallies.json"
"""The file in the app's folder that caches the tallies."""
RUN_BYTES = 128 * 1024
"""The size of the messages counted at once, in about a millisecond."""
UNSAVED_BYTES_MAX = 10_000_000
"""The file is written once more bytes of messages than this were counted.

A smaller amount is counted again at the next start, in about a tenth of a second.
"""
FEED_BLOBS_MAX = 20_000
"""The number of blobs tracked for one feed: 3 MB of memory."""
LIST_BLOBS_MAX = 200_000
"""With this many blobs in total, no more are tracked for followed lists."""


class Tallies:
    """Measures the messages of each feed that is or was mirrored.

    A feed's *tally* has the size of its messages up to some sequence, and the blobs that they name.
    A file caches the tallies, so a start reads only new messages. A tally is used only while the
    log has the message at which it ends.
    """

    def __init__(self, peer: Peer, feeds: Iterable[FeedId]) -> None:
        self._peer = peer
        self.of = {feed: Tally(has_blobs=True) for feed in feeds}
        """The tally of each feed. ``Replicator`` shares this object, and adds feeds to it."""
        self._cuts: object = None
        """How often the log had truncated a feed at the last count; None before the first."""
        self._unsaved_bytes = 0

    async def count(self, kept: Mapping[FeedId, FeedId]) -> None:
        """Count new messages. On return, every stored message is included."""
        stored_log = self._peer.log
        tallies = self.of
        if (cuts := stored_log.cuts) != self._cuts:
            tallies |= await asyncio.to_thread(self._verified_tallies)
            self._cuts = cuts
        for feed, tally in tallies.items():
            # Of a former feed only the size of the messages counts. If it is kept again, it is
            # counted from the start, to find its blobs.
            if feed not in kept:
                tally.has_blobs = False
                tally.blobs = {}
            elif not tally.has_blobs:
                tallies[feed] = Tally(has_blobs=True)
        tracked_blobs = sum(len(tally.blobs) for tally in tallies.values())
        # Messages can arrive at each ``await``, so this repeats until one pass finds none.
        while due := [
            feed for feed in tallies if tallies[feed].sequence < stored_log.received(feed)
        ]:
            for feed in due:
                while tallies[feed].sequence < stored_log.received(feed):
                    # The limit on all blobs does not apply to the feeds that the owner has listed.
                    is_crowded = tracked_blobs >= LIST_BLOBS_MAX and kept.get(feed) != self._peer.id
                    tracked_blobs += self._count_run(feed, 0 if is_crowded else FEED_BLOBS_MAX)
                    await asyncio.sleep(0)

    async def save(self) -> None:
        """Write the file if enough was counted since the last write."""
        if self._unsaved_bytes > UNSAVED_BYTES_MAX:
            self._unsaved_bytes = 0
            # Feeds that hit LIST_BLOBS_MAX are counted again at the next start.
            reusable = {
                feed: tally
                for feed, tally in self.of.items()
                if not tally.has_more_blobs or len(tally.blobs) >= FEED_BLOBS_MAX
            }
            # The file is only a cache.
            with suppress(OSError):
                path = self._peer.folder() / FILE
                await asyncio.to_thread(path.write_bytes, msgspec.json.encode(reusable))

    def _verified_tallies(self) -> dict[FeedId, Tally]:
        """Return the tallies, initially from the file. Reset those that the log contradicts."""
        tallies = dict(self.of)
        if tallies and self._cuts is None:
            with suppress(OSError, ValueError, msgspec.DecodeError):
                data = (self._peer.folder() / FILE).read_bytes()
                saved = msgspec.json.decode(data, type=dict[FeedId, Tally])
                tallies |= {feed: saved[feed] for feed in saved.keys() & tallies.keys()}
        for feed, tally in tallies.items():
            last = self._peer.log.run_texts(feed, tally.sequence, tally.sequence, 0)
            if not last or last[0][0] != tally.key:
                tallies[feed] = Tally(has_blobs=True)
        return tallies

    def _count_run(self, feed: FeedId, blobs_max: int) -> int:
        """Count the next messages of a feed, and return how many more blobs are tracked.

        No blob is added once the feed's tally has ``blobs_max``.
        """
        stored_log = self._peer.log
        tally = self.of[feed]
        texts = stored_log.run_texts(feed, tally.sequence + 1, stored_log.received(feed), RUN_BYTES)
        # A damaged log may lack the message. It is skipped, or ``count`` would never end.
        tally.sequence += len(texts) or 1
        tally.key = texts[-1][0] if texts else b""
        blobs_before = len(tally.blobs)
        text = b"".join(text for _key, text in texts)
        tally.size += len(text)
        self._unsaved_bytes += len(text)
        if tally.has_blobs:
            for blob in blobs_in(text):
                if len(tally.blobs) < blobs_max or blob in tally.blobs:
                    tally.blobs[blob] = None
                else:
                    tally.has_more_blobs = True
        return len(tally.blobs) - blobs_before


class BlobFetcher:
    """Pins the stored blobs of mirrored feeds, and requests the missing ones in turns.

    A pinned blob is safe from eviction, and is served to anybody. Nothing is deleted here, since a
    blob may be stored for other reasons.
    """

    def __init__(self, peer: Peer) -> None:
        self._peer = peer
        self._last_turns: dict[BlobId, int] = {}
        """Missing blobs, with the last turn in which each was requested."""
        self.requests: dict[BlobId, FeedId] = {}
        """The blobs that are requested now, each with the feed whose quota it counts against."""
        self.has_unrequested = False
        """Some missing blobs have not had a turn yet."""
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
        """Fill the budget with the stored blobs, and choose the ``requests`` of this turn."""
        budget.hold(self._peer.blobs.size)
        last_turns = self._last_turns
        # The lowest tuples are requested. This turn's blobs stay. Then come those that waited
        # longest, each feed's newest first.
        waiting = {
            blob: (last_turns.get(blob) != turn, last_turns.get(blob, -1), rank, feed)
            for feed, usage in budget.usages.items()
            if usage.space > 0
            for rank, blob in enumerate(reversed(usage.missing))
        }
        sought = nsmallest(SOUGHT_MAX, waiting, key=waiting.__getitem__)
        self.requests = {blob: waiting[blob][-1] for blob in sought}
        self._last_turns = {blob: last_turns[blob] for blob in last_turns if blob in waiting}
        self._last_turns |= dict.fromkeys(sought, turn)
        self.has_unrequested = len(self._last_turns) < len(waiting)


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
        """The mirrored feeds by priority, each with the person whose list names it."""
        self.listed = self.kept
        """Like ``kept``, but including feeds that are blocked or exceed the feed quota."""
        self._counter = Tallies(peer, (*self.kept, *filter(peer.log.received, ledger.former)))
        self.tallies = self._counter.of
        self._blobs = BlobFetcher(peer)
        self._paused: set[FeedId] = set()
        """The kept feeds that have no space for more messages."""
        self._start_no = peer.log.last_no
        """The end of the log at the start. The view of lists is trusted once it reaches that."""
        self._early_turns = 0
        """How many turns ``on_sync`` has ended before their time."""
        self._early_lists = 0
        """How many lists in a row were published for a new copy; see ``EARLY_S``."""
        self._unclaimed: dict[FeedId, int] = {}
        """The mirrored feeds of which the published list claims nothing, with their last length."""
        self._has_new_copy = False
        self._last_inputs: object = None
        """What the last selection of feeds and blobs depended on."""
        self._reported_requests: object = None
        """The requested blobs that ``on_sync`` returned last."""
        self._lock = asyncio.Lock()
        # Peers that connect before counting ends must already see these feeds as replicated.
        peer.replication.fetch_feeds(dict.fromkeys(self.kept, 0))

    async def run(self, pause_s: float) -> None:
        """Refresh and publish the daily list until cancelled. ``pause_s`` is the least pause."""
        while True:
            began = time.monotonic()
            try:
                await self._refresh()
                await self._publish_daily()
            except ApiError, StoreError:
                log.exception("mirror-failed")
                await asyncio.sleep(FAILED_S)
            rest_s = min(REST_FACTOR * (time.monotonic() - began), TURN_S)
            await asyncio.sleep(max(pause_s, rest_s))

    async def refresh(self) -> None:
        """Bring everything up to date now.

        The work is completed even if the caller is cancelled.
        """
        await self._peer.folded(ListsView.name)
        await finish(self._refresh())

    async def on_sync(self) -> object:
        """Refresh for ``lichen sync``, and return what is being fetched.

        The sync calls this until the result stays the same. If a peer is connected and the
        requested blobs are the same as at the last call, the next turn begins at once, so that the
        sync does not end before the other blobs were requested.
        """
        await self.refresh()
        is_stalled = self._blobs.has_unrequested and self._blobs.requests == self._reported_requests
        if is_stalled and self._peer.neighbours():
            self._early_turns += 1
            await self.refresh()
        self._reported_requests = self._blobs.requests
        return self.kept, self._paused, self._reported_requests

    async def publish(self, *, is_dry_run: bool = False) -> tuple[list[JsonValue], list[Stored]]:
        """Publish the changes of the owner's list. Raises ApiError.

        Return the contents and the published messages. A dry run returns no messages.
        """
        peer = self._peer
        async with peer.lock("mirror.publish"):
            last_no = peer.log.last_no
            await peer.folded(ListsView.name)
            # The changes are relative to the published list in the view, so the view must be
            # complete.
            if not self._is_folded(last_no):
                await peer.folded_all(TURN_S)
            if not self._is_folded(last_no):
                raise ApiError("failed", N_("Messages are still being indexed."))
            await self._refresh()
            contents = lists.unpublished(peer, self.kept)
            if is_dry_run:
                return contents, []
            messages = await peer.publish(contents) if contents else []
            # Also without changes, so that the next daily list is due a day from now.
            peer.set_note("published", time.time() * 1000)
            return contents, messages

    def usage(self, feed: FeedId) -> BlobUsage:
        """Return the blob usage of a feed."""
        return self._blobs.usages.get(feed) or BlobUsage()

    def is_full(self, feed: FeedId) -> bool:
        """Return whether a quota stops the messages of a mirrored feed, or may stop a blob."""
        usage = self.usage(feed)
        # The size of a missing blob is unknown, so the largest that the peer accepts is assumed.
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
        """Select the feeds and blobs if anything has changed, and grant the remaining space."""
        peer = self._peer
        async with self._lock:
            choices = lists.choices_of(peer)
            is_folded = self._is_folded(self._start_no)
            turn = int(time.monotonic() / TURN_S) + self._early_turns
            blocked = [feed for feed in self.listed if lists.is_blocked(peer, feed)]
            log_state = peer.log.last_no, peer.log.unaudited_count(), blocked
            view_state = is_folded, peer.views.changes(ListsView.name)
            inputs = choices, turn, log_state, view_state, peer.replication.blob_bytes()
            if inputs != self._last_inputs:
                listed, kept = await asyncio.to_thread(
                    self._select_feeds, choices, is_folded=is_folded
                )
                self._save_selection(listed, kept)
                await self._find_unclaimed()
                await self._counter.count(self.kept)
                await self._counter.save()
                tallies = {feed: self.tallies[feed] for feed in self.kept}
                used = sum(tally.size for tally in tallies.values()) + self.former_bytes()
                await self._blobs.refresh(BlobBudget(choices.quota, tallies, used), turn)
                self._last_inputs = inputs
            # Messages may have arrived during the waits above. The grant must include them.
            await self._counter.count(self.kept)
            self._grant_space(choices)

    async def _find_unclaimed(self) -> None:
        """Update which mirrored feeds the owner's published list claims no message of."""
        claims = await asyncio.to_thread(lists.claims_by, self._peer, self._peer.id)
        claimed = {claim.feed for claim in claims if claim.held}
        self._unclaimed = {
            feed: self._unclaimed.get(feed, 0) for feed in self.kept.keys() - claimed
        }

    def _grant_space(self, choices: Choices) -> None:
        """Tell the replication by how many bytes each feed, and all together, may still grow."""
        quota = choices.quota
        spaces = {feed: quota.per_feed - self.size(feed) for feed in self.kept}
        total_space = quota.total - self.used_bytes()
        # The last of the space is for the authors of followed lists, so that their changes arrive.
        reserve = int(quota.total * LISTS_SHARE) if choices.lists else 0
        if total_space > reserve:
            total_space -= reserve
        else:
            spaces |= dict.fromkeys(spaces.keys() - choices.lists, 0)
        self._paused = {feed for feed, space in spaces.items() if min(space, total_space) <= 0}
        self._peer.replication.fetch_feeds(spaces, total_space)

    def _is_folded(self, last_no: int) -> bool:
        """Return whether the view of lists has the log up to the position ``last_no``."""
        views = self._peer.views
        name = ListsView.name
        is_covered = any(first <= 1 and last >= last_no for first, last in views.folded(name))
        return is_covered or views.behind(name) is None

    def _select_feeds(
        self, choices: Choices, *, is_folded: bool
    ) -> tuple[dict[FeedId, FeedId], dict[FeedId, FeedId]]:
        """Return the listed feeds, and those of them that fit into the feed quota."""
        peer = self._peer
        listed = lists.listed_feeds(peer, choices, self.kept)
        # While the view is being rebuilt, it lacks entries and removals. So the entries of followed
        # lists stay as they were. ``listed_by in (feed, peer.id)`` means that the owner has chosen
        # the feed, either as the author of a followed list or on the owner's own list.
        if not is_folded:
            listed = {
                feed: listed_by
                for feed, listed_by in listed.items()
                if listed_by in (feed, peer.id)
            }
            for feed, listed_by in self.kept.items():
                if listed_by in choices.lists:
                    listed.setdefault(feed, listed_by)
        takes_new = len(self.tallies) < COUNTED_MAX
        allowed = (
            (feed, listed_by)
            for feed, listed_by in listed.items()
            if (takes_new or feed in self.tallies or listed_by in (feed, peer.id))
            and not lists.is_blocked(peer, feed)
        )
        return listed, dict(islice(allowed, choices.quota.feeds))

    def _save_selection(self, listed: dict[FeedId, FeedId], kept: dict[FeedId, FeedId]) -> None:
        """Adopt a selection of feeds, and save it if the kept ones have changed."""
        for feed in kept.keys() - self.tallies.keys():
            self.tallies[feed] = Tally(has_blobs=True)
        if kept != self.kept:
            ledger = _Ledger(kept, [feed for feed in self.tallies if feed not in kept])
            self._peer.set_note(LEDGER, to_json(ledger))
        self.listed = listed
        self.kept = kept

    def is_list_due(self) -> bool:
        """Return whether the list is published daily, and a day has passed or a copy is new."""
        published_ms = self._peer.note("published")
        # ``abs`` makes the list due if the clock was set far back.
        age_s = (
            abs(time.time() - published_ms / 1000)
            if isinstance(published_ms, int | float)
            else DAY_S
        )
        pause_s = min(EARLY_S * 2**self._early_lists, DAY_S) if self._has_new_copy else DAY_S
        return age_s >= pause_s and lists.choices_of(self._peer).is_daily

    def _note_new_copies(self) -> None:
        """Look for a feed that has finished arriving, but is not claimed in the published list.

        It has finished if all its stored messages are verified, and their number is the same as at
        the last look.
        """
        log = self._peer.log
        previous_lengths = self._unclaimed
        self._unclaimed = {
            feed: log.audited(feed) for feed in previous_lengths.keys() & self.kept.keys()
        }
        self._has_new_copy = any(
            0 < count == previous_lengths[feed] == log.received(feed)
            for feed, count in self._unclaimed.items()
        )

    async def _publish_daily(self) -> None:
        self._note_new_copies()
        # The peer is guarded while publishing is paused or could fork the own feed, as after a
        # restore.
        if self.is_list_due() and not self._peer.status().is_guarded:
            await self.publish()
            self._early_lists = self._early_lists + 1 if self._has_new_copy else 0
