"""Sharing out a backlog: feeds that their source has not begun move to idle neighbours.

A source sends feeds in the order in which they were asked for. What is at the front of that row
may be under way already and would come twice, so feeds are taken from its end.
"""

from collections.abc import Collection

from lichen.feed.message import FeedId
from lichen.gossip.exchange.slots import EbtSession
from lichen.gossip.exchange.sources import Sources

SHARE_S = 0.5
"""How often a backlog is shared out while messages come; a shorter sync is left to one link."""

UNDER_WAY_MESSAGES = 400
"""The front of a source's row, which stays with it: about what fills its queue, and one run."""

STORE_BUSY_MESSAGES = 2_000
"""While more wait for our store, it is slower than the links, and more links would gain nothing."""


def share_out(sources: Sources, sessions: Collection[EbtSession], now: float) -> None:
    """Even out what the peers have still to send, if one of them has nothing."""
    loads = dict.fromkeys(sessions, 0)
    waiting: list[tuple[FeedId, EbtSession, int]] = []
    for feed, source, count in sources.promised():
        slot = source.slots[feed]
        # A quick link has more under way: as much again as it brought since the last time.
        front = UNDER_WAY_MESSAGES + source.recent_count
        if loads[source] >= front and slot.heard_at <= slot.asked_at:
            waiting.append((feed, source, count))
        loads[source] += count
    for session in sessions:
        session.recent_count = 0
    idle = [session for session in sessions if not loads[session] and not session.is_doubted]
    moves: list[tuple[EbtSession, FeedId]] = []
    for feed, source, count in reversed(waiting if idle else ()):
        able = (each for each in idle if each.can_send(feed, source.claims[feed]))
        taker = min(able, key=loads.__getitem__, default=None)
        if taker is not None and loads[taker] + count < loads[source]:
            loads[taker] += count
            loads[source] -= count
            moves.append((taker, feed))
    for taker, feed in reversed(moves):
        sources.ask(taker, feed, now)
