"""Whom to hear first: the peer that tells of a message first sends the feed's next one.

Peers that are not a feed's source announce each message with a note. A note that comes before the
message shows a quicker path. To ask that peer at once would bring a second copy, because the
source's is usually under way. So the source is changed when the message is stored, or when it is
still missing after ``PATIENCE_S``. Only the even and odd notes of EBT are used.
"""

from collections.abc import Container

from lichen.feed.message import FeedId
from lichen.gossip.events import ConnectionId
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.exchange.sources import Sources
from lichen.gossip.limits import STALL_S
from lichen.gossip.ports import Log
from lichen.gossip.timers import Timers

PATIENCE_S = 0.1
"""An announced message is awaited from the source for so long: asking another takes a round trip,
which is about as long."""

MESSAGE_S = 0.02
"""And so much longer for each further one, up to ``STALL_S``: a slow uplink needs that time."""

ANSWER_S_MAX = 1.0
"""A peer that told first, was asked, and sends nothing at all for so long gives way to the next."""


class FirstWord:
    """The messages that were announced and have not come from their source yet."""

    __slots__ = ("_deadlines", "_log", "_overtaken", "_since", "_sources")

    def __init__(self, log: Log, sources: Sources) -> None:
        self._log = log
        self._sources = sources
        self._deadlines = Timers()
        """When to look whether a message has come, by feed."""
        self._since: dict[FeedId, float] = {}
        """Since when each of them is awaited."""
        self._overtaken: dict[FeedId, ConnectionId] = {}
        """The source of each feed of which another peer told first."""

    def hear(self, session: EbtSession, feed: FeedId, now: float) -> None:
        """Take note that a peer other than the source announces a message that is not stored."""
        source, claim = self._sources.source(feed), session.claims[feed]
        if source is None or claim <= self._sources.arrived(feed):
            return
        if claim > source.claims.get(feed, 0):
            self._overtaken[feed] = source.connection
        elif not source.slots[feed].heard_at:
            return  # the first notes of two peers name the same backlog
        if feed not in self._since:
            self._await(feed, now, PATIENCE_S)

    def _await(self, feed: FeedId, since: float, wait_s: float) -> None:
        self._since[feed] = since
        self._deadlines.set(feed, since + wait_s)

    def grew(self, feed: FeedId, now: float) -> None:
        """Change to who told first if a feed is complete; else wait for the rest."""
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
            self._await(feed, now, PATIENCE_S)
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
        """Have the node woken at the next deadline."""
        if not self._deadlines.is_changed:
            return
        at = self._deadlines.next_at()
        if at is None:
            timers.cancel("first-word")
        else:
            timers.set("first-word", at)

    def check(self, now: float, busy: Container[ConnectionId]) -> None:
        """Ask for overdue messages. ``busy``: connections whose messages wait for our store."""
        for feed, _ in self._deadlines.take_due(now):
            self._check(FeedId(feed), now, busy)

    def _check(self, feed: FeedId, now: float, busy: Container[ConnectionId]) -> None:
        sources, own, since = self._sources, self._log.received(feed), self._since.pop(feed)
        source, teller = sources.source(feed), sources.successor(feed, own + 1)
        if source is None or teller is None or sources.arrived(feed) > own:
            return
        slot = source.slots[feed]
        is_untried = 0 < slot.heard_at <= slot.asked_at
        has_promised = source.claims.get(feed, 0) > own
        if has_promised and (not is_untried or source.connection in busy):
            return  # it works through a backlog, which ``check_stalls`` watches
        wait_s = PATIENCE_S
        if has_promised:
            since, wait_s = max(slot.asked_at, source.heard_at), ANSWER_S_MAX
        wait_s = min(wait_s + MESSAGE_S * (teller.claims[feed] - own - 1), STALL_S)
        if now < since + wait_s:
            self._await(feed, since, wait_s)
            return
        if has_promised:
            sources.count_broken(source, feed)
        elif is_untried:
            source.misses += 1
        self._overtaken.pop(feed, None)
        sources.ask(teller, feed, now)
        self._await(feed, now, ANSWER_S_MAX)
