"""Measures what a peer lacks of its circles and groups: messages, and rows in the views.

``catch_up.py`` decides from these measurements whether the circles are too incomplete to show. A
*view* is a set of tables into which the log's messages are *folded* (indexed). A *claim* is the
length that a connected peer says that it has of a feed. The *minutes* are the record of a circle's
members and keys, which its stewards write in their own feeds. A number that ends in ``_no`` is a
position in this peer's log. "Many" messages are at least ``BEHIND_MIN``.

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
        # Of the public views, only those of statements matter: they hold circles and polls.
        public = (view for view in views if isinstance(view, StatementsView))
        # A deferrable view folds in batches unless it is read, and each measurement would read it.
        private = (view for view in private_views if not getattr(view, "is_deferrable", False))
        self._views = {view.name: context.store.views for view in public}
        """The name of each measured view, with the reader of the database that has it."""
        self._views |= {view.name: memberships.private.views for view in private}

    def members(self) -> set[FeedId]:
        """Return the other members of the owner's groups and circles, as far as views know."""
        return {*self._memberships.fetched, *self._circle_feeds.needs.fellows}

    def stored(self, feeds: Iterable[FeedId]) -> int:
        """Return how many messages of some feeds are here."""
        return sum(map(self._log.received, feeds))

    def claimed(self) -> dict[FeedId, int]:
        """Return how many more messages of each member the connected peers claim to have."""
        members = self.members()
        # ``lacking`` looks at every connection for each feed that is behind. At a pub, which has no
        # circles, both can be a thousand.
        if not members:
            return {}
        lacking = self._context.shell.core.lacking()
        return {feed: lacking[feed] for feed in lacking.keys() & members}

    def save_claims(self, feeds: Iterable[FeedId]) -> None:
        """Save the lengths claimed for some feeds, so that pages can tell if they never come."""
        length_of = self._context.shell.core.claimed_length
        saved_claims.save_claims(self._context.store, {feed: length_of(feed) for feed in feeds})

    def save_unasked(self) -> None:
        """Save a claim of one message for each member, unless a member is connected.

        A sync may break off before a feed was asked for, and nobody has then claimed a length for
        it. With this claim, an empty feed still counts as missing. A connected member can be asked
        instead.
        """
        members = self.members()
        if members.isdisjoint(
            connection.peer for connection in self._context.shell.core.snapshot().peers
        ):
            saved_claims.save_claims(self._context.store, dict.fromkeys(members, 1))

    def lacks_claimed(self) -> bool:
        """Return whether a member's feed that no block stops is shorter than a saved claim."""
        short = saved_claims.short_feeds(self._context.store)
        is_blocked = self._context.shell.core.is_stopped_by_block
        return bool(short) and not all(map(is_blocked, short & self.members()))

    def is_arriving(self) -> bool:
        """Return whether many messages of members have just come, and many more are claimed.

        "Just" is within ``catch_up.QUIET_S``.
        """
        if sum(self._without_busiest(self.claimed()).values()) < BEHIND_MIN:
            return False
        recent_after_no = self._log.last_no_at((time.time() - catch_up.QUIET_S) * 1000)
        # A cheap test first: too few recent messages of anybody cannot be enough of members.
        if self._log.last_no - recent_after_no < BEHIND_MIN:
            return False
        numbers_of = partial(
            self._log.numbers_of, after=recent_after_no, before=EVERYTHING, limit=BEHIND_MIN
        )
        counts = (len(numbers_of(feed, newest_first=True)) for feed in self.members())
        # The running total ends the queries as soon as enough messages are found.
        return any(total >= BEHIND_MIN for total in accumulate(counts))

    def is_unindexed(self) -> bool:
        """Return whether a view that is far behind lacks a whole feed, or many messages.

        Far is more than ``NEWEST_ROWS`` messages. Whoever reads a view waits for that many anyway.
        """
        missing = self._without_busiest(dict(self._unindexed_feeds(NEWEST_ROWS)))
        lacks_feed = any(lacking == self._log.received(feed) for feed, lacking in missing.items())
        return lacks_feed or sum(missing.values()) >= BEHIND_MIN

    def _without_busiest(self, missing: dict[FeedId, int]) -> dict[FeedId, int]:
        """Leave out the ordinary member of whom most is missing, so that none can stop a circle.

        The owner and the feeds that the minutes depend on are not ordinary, and always count.
        """
        if not missing:
            return missing
        stewards = {feed for minutes in self._circle_feeds.needs.minutes for feed in minutes.lasts}
        # While no minutes are known, the creators of the groups stand in for the stewards.
        stewards = stewards or {group.creator for group in self._memberships.joined().values()}
        ordinary = missing.keys() - stewards - {self._context.keyring.id}
        busiest = max(ordinary, key=missing.__getitem__, default=None)
        return {feed: lacking for feed, lacking in missing.items() if feed != busiest}

    def last_no(self) -> int:
        """Return the position of the newest message in the log."""
        return self._log.last_no

    def unindexed(self, last_no: int) -> int:
        """Return how many messages the views are behind the log, on average.

        Return 0 if they cover the log up to ``last_no``, or lack nothing of the owner and the
        members.
        """
        last_no = min(last_no, self._log.last_no)
        is_covered = all(views.shows(name, last_no) for name, views in self._views.items())
        if is_covered or not any(self._unindexed_feeds(tolerated=0)):
            return 0
        return ceil(sum(map(self._behind, self._views)) / len(self._views))

    def _behind(self, name: str) -> int:
        """Return how many of the log's messages a view has not folded, whoever wrote them."""
        return self._log.last_no - count(self._views[name].folded(name))

    def _unindexed_feeds(self, tolerated: int) -> Iterator[tuple[FeedId, int]]:
        """Yield the owner and each member of whom a view lacks messages, with their number.

        Views that are at most ``tolerated`` messages behind the log are disregarded.
        """
        # Most views cover the same intervals of the log, and one of them stands for all.
        distinct = {views.folded(name): name for name, views in self._views.items()}
        names = [name for name in distinct.values() if self._behind(name) > tolerated]
        if not names:
            return
        for feed in (self._context.keyring.id, *self.members()):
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
        """Apply the members and keys that the views name. Return whether all keys were tried.

        A newly found group key may open messages that are already stored, so those are folded
        again.
        """
        memberships = self._memberships
        memberships.refresh()
        await memberships.caught_up()
        await self._circle_feeds.settle()
        return await asyncio.to_thread(
            lambda: all(map(memberships.has_tried_keys, memberships.joined()))
        )
