"""Measures what a peer lacks of its circles and groups: messages, and rows in the views.

Only the feeds of the owner and of present members count, so a sync of other feeds is no backlog.
Nor can one member begin a catch-up by writing much, unless their feed has minutes.
"""

import asyncio
import time
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import Future
from functools import partial
from itertools import accumulate
from math import ceil

from lichen.feed.intervals import count
from lichen.feed.message import FeedId
from lichen.node.private.memberships import Memberships
from lichen.node.runtime import catch_up, saved_claims
from lichen.node.runtime.circle_feeds import CircleFeeds
from lichen.node.runtime.context import Context
from lichen.node.runtime.progress import BEHIND_MIN
from lichen.store.store import NEWEST_ROWS
from lichen.store.views.queries import EVERYTHING
from lichen.store.views.rows import View
from lichen.store.views.statements import StatementsView


class CircleBacklog:
    """The backlog of one peer, for its ``CatchUp``. Use it in the event loop."""

    def __init__(
        self,
        context: Context,
        memberships: Memberships,
        feeds: CircleFeeds,
        views: Sequence[View],
        private_views: Sequence[View],
    ) -> None:
        self._context = context
        self._log = context.store.log
        self._memberships = memberships
        self._circle_feeds = feeds
        public = (each for each in views if isinstance(each, StatementsView))
        # A view that defers messages would fold them at each measurement.
        private = (e for e in private_views if not getattr(e, "is_deferrable", False))
        self._views = {each.name: context.store.views for each in public}
        self._views |= {each.name: memberships.private.views for each in private}

    def members(self) -> set[FeedId]:
        """Return the other members, as far as the views know them."""
        return {*self._memberships.fetched, *self._circle_feeds.needs.fellows}

    def stored(self, feeds: Iterable[FeedId]) -> int:
        """Return how many messages of some feeds are here."""
        return sum(map(self._log.received, feeds))

    def claimed(self) -> dict[FeedId, int]:
        """Return how many more messages of each member the connected peers claim to have."""
        lacking = self._context.shell.core.lacking()
        return {feed: lacking[feed] for feed in lacking.keys() & self.members()} if lacking else {}

    def save_claims(self, feeds: Iterable[FeedId]) -> None:
        """Remember the lengths that the connected peers claim for some feeds."""
        length_of = self._context.shell.core.claimed_length
        saved_claims.save_claims(self._context.store, {feed: length_of(feed) for feed in feeds})

    def save_unasked(self) -> None:
        """Assume that every member has written, unless a member is connected who can be asked."""
        members = self.members()
        if members.isdisjoint(each.peer for each in self._context.shell.core.snapshot().peers):
            saved_claims.save_claims(self._context.store, dict.fromkeys(members, 1))

    def lacks_claimed(self) -> bool:
        """Return whether the feed of an unblocked member is shorter than a saved claim."""
        short = saved_claims.short_feeds(self._context.store)
        is_blocked = self._context.shell.core.is_stopped_by_block
        return bool(short) and not all(map(is_blocked, short & self.members()))

    def is_arriving(self) -> bool:
        """Return whether many messages of members have just come, and many more are claimed."""
        if sum(self._without_busiest(self.claimed()).values()) < BEHIND_MIN:
            return False
        after = self._log.last_no_at((time.time() - catch_up.QUIET_S) * 1000)
        if self._log.last_no - after < BEHIND_MIN:
            return False
        numbers_of = partial(self._log.numbers_of, after=after, before=EVERYTHING, limit=BEHIND_MIN)
        counts = (len(numbers_of(feed, newest_first=True)) for feed in self.members())
        return any(total >= BEHIND_MIN for total in accumulate(counts))

    def is_unindexed(self) -> bool:
        """Return whether a view that is far behind lacks a whole feed, or many messages."""
        missing = self._without_busiest(dict(self._unindexed_feeds(NEWEST_ROWS)))
        lacks_feed = any(number == self._log.received(feed) for feed, number in missing.items())
        return lacks_feed or sum(missing.values()) >= BEHIND_MIN

    def _without_busiest(self, missing: dict[FeedId, int]) -> dict[FeedId, int]:
        """Leave out the ordinary member of whom most is missing."""
        if not missing:
            return missing
        stewards = {feed for each in self._circle_feeds.needs.minutes for feed in each.lasts}
        stewards = stewards or {each.creator for each in self._memberships.joined().values()}
        ordinary = missing.keys() - stewards - {self._context.keyring.id}
        busiest = max(ordinary, key=missing.__getitem__, default=None)
        return {feed: number for feed, number in missing.items() if feed != busiest}

    def last_no(self) -> int:
        """Return where the log ends."""
        return self._log.last_no

    def unindexed(self, last_no: int) -> int:
        """Return the mean backlog of the views; 0 if they have what members wrote up to there."""
        last_no = min(last_no, self._log.last_no)
        is_shown = all(views.shows(name, last_no) for name, views in self._views.items())
        if is_shown or not any(self._unindexed_feeds(0)):
            return 0
        return ceil(sum(map(self._behind, self._views)) / len(self._views))

    def _behind(self, name: str) -> int:
        return self._log.last_no - count(self._views[name].folded(name))

    def _unindexed_feeds(self, tolerated: int) -> Iterator[tuple[FeedId, int]]:
        """Yield each feed of which a view lacks messages, with their number."""
        # Most views cover the same intervals, and one of them stands for all.
        distinct = {views.folded(name): name for name, views in self._views.items()}
        names = [name for name in distinct.values() if self._behind(name) > tolerated]
        for feed in (self._context.keyring.id, *self.members()) if names else ():
            received = self._log.received(feed)
            indexed = min(self._views[name].indexed_to(name, feed) for name in names)
            if indexed < received:
                yield feed, received - indexed

    def is_stuck(self) -> bool:
        """Return whether nothing can be written, so that waiting is of no use."""
        return self._context.store.trouble is not None

    def hurry(self) -> Future[None]:
        """Have the views folded before other work, until the returned future is cancelled."""
        self._context.store.note_watcher()
        return self._context.store.wait_folded(*self._views)

    async def follow_minutes(self) -> bool:
        """Apply the members and keys that the views name. Return whether all keys were tried."""
        memberships = self._memberships
        memberships.refresh()
        await memberships.caught_up()
        await self._circle_feeds.settle()
        return await asyncio.to_thread(
            lambda: all(map(memberships.has_tried_keys, memberships.joined()))
        )
