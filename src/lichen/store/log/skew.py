"""Detection of local clock skew from the timestamps of received messages.

If several feeds claim times in the future, the local clock is behind. Messages received live should
claim their time of receipt; if the smallest delays of several feeds are equally large, the local
clock is ahead by that much.
"""

import re
from collections.abc import Iterator

from lichen.feed.message import FeedId
from lichen.store.log.reader import Log
from lichen.store.log.times import Ahead, later, with_ahead

FEEDS_MIN = 3
"""Feeds that have to agree: one or two may well have a wrong clock themselves."""
MESSAGES_MAX = 500
"""Newest messages that are examined."""
SKEW_MS_MIN = 600_000
"""A smaller skew is harmless, and could be transit time."""
FRESH_MS_MAX = 86_400_000
AGREED_MS_MAX = 60_000
"""How far the delays of feeds may differ and still agree: delivery takes some seconds."""

AHEAD_MS_MIN = 10_000
"""How far in the future the newest receive time must be before it is corrected.

Clocks are often set back slightly; within this margin, receive times wait for the clock.
"""
CLOCK_MS_MIN = 1_767_225_600_000
"""The start of 2026. No log is older, so an earlier clock was never set."""
OWN_MAX = 20
"""Newest own messages that are examined."""
OWN_AHEAD_MS_MIN = 60_000
"""How far ahead of now an own message must claim to be to count as from the future."""
EVERY_BYTE = 1 << 30

_find_claimed = re.compile(rb'"timestamp":([-+.0-9Ee]+)').search
"""Only ids and a number precede the timestamp in a message's text."""


def is_behind(log: Log, own: FeedId | None, now_ms: float) -> bool:
    """Return whether most recent authors claim a time in the future."""
    newest: dict[FeedId, float] = {}
    for feed, claimed_ms, _ in _lately(log, own):
        newest.setdefault(feed, claimed_ms)
    ahead = sum(claimed_ms > now_ms + SKEW_MS_MIN for claimed_ms in newest.values())
    return ahead >= FEEDS_MIN and 2 * ahead > len(newest)


def ahead_ms(log: Log, own: FeedId | None, now_ms: float) -> float:
    """Return by how much the local clock seems to be ahead of other people's, 0 if it does not.

    Only recently received messages count.
    """
    nearest: dict[FeedId, float] = {}
    for feed, claimed_ms, received_ms in _lately(log, own):
        if received_ms < now_ms - FRESH_MS_MAX:
            break
        late_ms = received_ms - claimed_ms
        nearest[feed] = min(late_ms, nearest.get(feed, late_ms))
    agreed = sorted(nearest.values())[:FEEDS_MIN]
    if len(agreed) < FEEDS_MIN or agreed[0] < SKEW_MS_MIN:
        return 0.0
    return agreed[0] if agreed[-1] - agreed[0] <= AGREED_MS_MAX else 0.0


def correct_receive_times(
    log: Log, own: FeedId | None, now_ms: float
) -> tuple[int, tuple[Ahead, ...]] | None:
    """Return the first message received in the future, and the corrections for the log.

    It and all later ones then count as received just before now, in order. Returns None if there is
    no such message, or if the current clock is the wrong one: never set, or behind others.
    """
    newest = log.before(log.last_no + 1, 1)
    if not newest or newest[0].received_ms < now_ms + AHEAD_MS_MIN or now_ms < CLOCK_MS_MIN:
        return None
    if is_behind(log, own, now_ms):
        return None
    first = log.last_no_at(now_ms) + 1
    first_ms = later(now_ms, first - log.last_no - 1)
    for before in log.before(first, 1):
        first_ms = max(first_ms, later(before.received_ms, 1))
    return first, with_ahead(log._ahead, first, log.last_no, first_ms)


def own_from_future(log: Log, own: FeedId, now_ms: float) -> int:
    """Return how many of the newest own messages claim a time in the future."""
    last = log.received(own)
    newest = log.run(own, last - OWN_MAX + 1, last, EVERY_BYTE)
    return sum(_claimed_ms(stored.data) > now_ms + OWN_AHEAD_MS_MIN for stored in newest)


def _lately(log: Log, own: FeedId | None) -> Iterator[tuple[FeedId, float, float]]:
    """Yield feed, claimed time and time of receipt of the newest messages of others."""
    for stored in log.before(log.last_no + 1, MESSAGES_MAX):
        if stored.author != own:
            yield stored.author, _claimed_ms(stored.data), stored.received_ms


def _claimed_ms(data: bytes) -> float:
    """Return a message's claimed timestamp; 0 if its text is corrupt."""
    match = _find_claimed(data)
    try:
        return float(match[1]) if match else 0.0
    except ValueError:
        return 0.0
