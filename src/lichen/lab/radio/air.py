"""A shared channel in virtual time: carrier sense, hidden stations, collisions and loss.

A modem behaves as Dire Wolf does at 1,200 bit/s. It waits for a free channel, then sends with a
probability of a quarter every 0.1 s, and hears nothing meanwhile. Overlapping frames are both lost.
With LoRa's settings, only the airtime differs.
"""

from collections import deque
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from heapq import heappop, heappush
from itertools import count
from typing import Protocol

from lichen.feed.message import FeedId
from lichen.gossip.radio.frames import tag_of
from lichen.gossip.radio.interface import (
    Effect,
    Event,
    FeedsChanged,
    Heard,
    StationWoke,
    Transmit,
    Unpack,
    WakeStationAt,
)
from lichen.lab.world.rng import Rng
from lichen.wire.lora import Lora

SLOT_S = 0.1
PERSISTENCE = 0.25


def real_airtime_s(frame: bytes) -> float:
    """Return how long a frame is on air; fitted to Dire Wolf's audio."""
    return 0.425 + 0.0068 * len(frame)


class StationCore(Protocol):
    """What decides for a station: ``gossip.radio.Station`` or a baseline."""

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Handle one event and return what to do."""


class MemoryFeeds:
    """The log of one station: a beginning of each of the written feeds, which all have consent."""

    def __init__(self, written: Mapping[FeedId, list[bytes]], lengths: dict[FeedId, int]) -> None:
        self.written = written
        self.lengths = lengths
        self.tags = {tag_of(feed): [feed] for feed in lengths}

    def tagged(self, tag: bytes) -> Sequence[FeedId]:
        """Return the replicated feeds with this tag."""
        return self.tags.get(tag, ())

    def held(self, feed: FeedId) -> int:
        """Return the length of a feed."""
        return self.lengths.get(feed, 0)

    sendable = held

    def packed(self, feed: FeedId, sequence: int) -> bytes | None:
        """Return a message."""
        return self.written[feed][sequence - 1]

    def add(self, message: Unpack) -> bool:
        """Store a message if it is the next one that its author wrote."""
        held = self.held(message.feed)
        is_valid = self.written[message.feed][held : held + 1] == [message.packed]
        self.lengths[message.feed] = held + is_valid
        return is_valid


class Site:
    """One station with its modem."""

    def __init__(self, feeds: MemoryFeeds, core: StationCore) -> None:
        self.feeds = feeds
        self.core = core
        self.in_range: list[Site] = []
        self.sent: list[tuple[float, float]] = []
        """The start and end of each transmission."""
        self.queue: deque[bytes] = deque()
        self.wake_at: float | None = None

    def sends_within(self, start: float, end: float) -> bool:
        """Return whether one of its last transmissions overlaps this time."""
        return any(began < end and ended > start for began, ended in self.sent[-4:])


class Air:
    """Stations on one channel. Each receiver misses a frame with the probability ``loss``."""

    def __init__(self, seed: int, loss: float, lora: Lora | None = None) -> None:
        self.now = 0.0
        self.loss = loss
        self.sites: list[Site] = []
        self._lora = lora
        self._rng = Rng("air", seed)
        self._agenda: list[tuple[float, int, Callable[[], None]]] = []
        self._order = count()

    def airtime_s(self, since: float) -> float:
        """Return the sum of all transmissions from a time on."""
        return sum(end - start for site in self.sites for start, end in site.sent if start >= since)

    def run(self, duration_s: float, is_done: Callable[[], bool] = lambda: False) -> None:
        """Let time pass, or stop as soon as ``is_done``."""
        end = self.now + duration_s
        while self._agenda and self._agenda[0][0] <= end:
            self.now, _, action = heappop(self._agenda)
            action()
            if is_done():
                return
        self.now = end

    def deliver(self, site: Site, event: Event) -> None:
        """Pass an event to a station and perform its effects."""
        grown = []
        for effect in site.core.handle(event, self.now):
            match effect:
                case Transmit():
                    site.queue.append(effect.frame)
                    if len(site.queue) == 1:
                        self._at(self.now + SLOT_S, partial(self._contend, site))
                case Unpack() if site.feeds.add(effect):
                    grown.append(effect.feed)
                case WakeStationAt():
                    site.wake_at = effect.at
                    self._at(effect.at, partial(self._wake, site, effect.at))
        if grown:
            self.deliver(site, FeedsChanged(grown))

    def _at(self, at: float, action: Callable[[], None]) -> None:
        heappush(self._agenda, (max(at, self.now), next(self._order), action))

    def _wake(self, site: Site, at: float) -> None:
        if site.wake_at == at:
            site.wake_at = None
            self.deliver(site, StationWoke())

    def _contend(self, site: Site) -> None:
        # A carrier is noticed one slot after it began.
        is_busy = any(
            neighbour.sends_within(self.now, self.now - SLOT_S) for neighbour in site.in_range
        )
        if is_busy or not self._rng.happens(PERSISTENCE):
            self._at(self.now + SLOT_S, partial(self._contend, site))
            return
        frame = site.queue[0]
        airtime_s = self._lora.airtime_s(len(frame)) if self._lora else real_airtime_s(frame)
        site.sent.append((self.now, self.now + airtime_s))
        self._at(site.sent[-1][1], partial(self._finish, site))

    def _finish(self, site: Site) -> None:
        frame = site.queue.popleft()
        (start, end) = site.sent[-1]
        if site.queue:
            self._at(self.now + SLOT_S, partial(self._contend, site))
        for listener in site.in_range:
            others = (other for other in (listener, *listener.in_range) if other is not site)
            is_garbled = any(other.sends_within(start, end) for other in others)
            if not is_garbled and not self._rng.happens(self.loss):
                self.deliver(listener, Heard(frame))
