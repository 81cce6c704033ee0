"""Switches a feed's source to the peer that announces its messages first.

Peers other than the source announce each message with a note. A note that arrives before the
message reveals a faster path. Asking that peer at once would cause a duplicate, because the
source's copy is usually in transit. So the source is switched once the message is stored, or if it
is still missing after ``ANNOUNCED_WAIT_S``. Only the standard even and odd EBT notes are used.
"""

from collections.abc import Container

from lichen.feed.message import FeedId
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.exchange.sources import Sources
from lichen.gossip.limits import STALL_S
from lichen.gossip.ports import Log
from lichen.gossip.timers import Timers

ANNOUNCED_WAIT_S = 0.1
"""How long the source has to deliver an announced message: about one round trip to another peer."""

MESSAGE_S = 0.02
"""Extra time for each further message, up to ``STALL_S``, for slow uplinks."""

ANSWER_S_MAX = 1.0
"""A peer that announced first and then sends nothing for this long is replaced."""


class FastestSource:
    """Tracks messages that were announced and have not arrived from their source."""

    __slots__ = ("_deadlines", "_log", "_overtaken", "_since", "_sources")

    def __init__(self, log: Log, sources: Sources) -> None:
        self._log = log
        self._sources = sources
        self._deadlines = Timers()
        """When to check for the message, by feed."""
        self._since: dict[FeedId, float] = {}
        """Since when the announced message of each feed is awaited."""
        self._overtaken: dict[FeedId, ConnectionId] = {}
        """The source of each feed for which another peer announced first."""

    def on_announced(self, session: EbtSession, feed: FeedId, now: float) -> None:
        """Handle the announcement of a missing message by a peer other than the source."""
        source = self._sources.source(feed)
        claim = session.claims[feed]
        if source is None or claim <= self._sources.arrived(feed):
            return
        if claim > source.claims.get(feed, 0):
            self._overtaken[feed] = source.connection
        elif not source.slots[feed].heard_at:
            return  # the first notes of two peers name the same backlog
        if feed not in self._since:
            self._await(feed, now, ANNOUNCED_WAIT_S)

    def _await(self, feed: FeedId, since: float, wait_s: float) -> None:
        self._since[feed] = since
        self._deadlines.set(feed, since + wait_s)

    def grew(self, feed: FeedId, now: float) -> None:
        """Switch to the first announcer if the feed is complete; otherwise keep waiting."""
        self._deadlines.cancel(feed)
        self._since.pop(feed, None)
        sources = self._sources
        source = sources.source(feed)
        if source is None:
            return
        own = self._log.received(feed)
        if source.claims.get(feed, 0) > own:
            return
        if feed in sources.behind:
            self._await(feed, now, ANNOUNCED_WAIT_S)
        if self._overtaken.get(feed) != source.connection:
            return
        first = sources.successor(feed, own)
        if first is None or first.is_doubted:
            del self._overtaken[feed]
        elif first.claims[feed] == own:
            del self._overtaken[feed]
            if first.slots[feed].heard_at <= source.slots[feed].heard_at:
                sources.ask(first, feed, now)

    def arm(self, timers: Timers) -> None:
        """Set the node's timer to the next deadline."""
        if self._deadlines.is_changed:
            timers.set_or_cancel("first-word", self._deadlines.next_at())

    def check(self, now: float, busy: Container[ConnectionId]) -> None:
        """Request overdue messages. ``busy`` are connections whose messages await our store."""
        for feed, _ in self._deadlines.take_due(now):
            self._check(FeedId(feed), now, busy)

    def _check(self, feed: FeedId, now: float, busy: Container[ConnectionId]) -> None:
        sources = self._sources
        own = self._log.received(feed)
        since = self._since.pop(feed)
        source = sources.source(feed)
        announcer = sources.successor(feed, own + 1)
        if source is None or announcer is None or sources.arrived(feed) > own:
            return
        slot = source.slots[feed]
        is_untried = 0 < slot.heard_at <= slot.asked_at
        has_promised = source.claims.get(feed, 0) > own
        if has_promised and (not is_untried or source.connection in busy):
            return  # it is sending a backlog, which ``check_stalls`` watches
        wait_s = ANNOUNCED_WAIT_S
        if has_promised:
            since = max(slot.asked_at, source.heard_at)
            wait_s = ANSWER_S_MAX
        wait_s = min(wait_s + MESSAGE_S * (announcer.claims[feed] - own - 1), STALL_S)
        if now < since + wait_s:
            self._await(feed, since, wait_s)
            return
        if has_promised:
            sources.count_broken(source, feed)
        elif is_untried:
            source.misses += 1
        self._overtaken.pop(feed, None)
        sources.ask(announcer, feed, now)
        self._await(feed, now, ANSWER_S_MAX)
