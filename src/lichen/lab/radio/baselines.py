"""Flooding and pairwise connections, with the frames and the packing of the deployed stations."""

from collections.abc import Iterable
from itertools import chain

from lichen.gossip.radio import frames
from lichen.gossip.radio.frames import Part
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
from lichen.lab.radio.air import MemoryFeeds, real_airtime_s
from lichen.lab.world.rng import Rng

JITTER_S = 20.0
"""The spread of repeats; with less, hidden stations collide more often."""


class FloodingStation:
    """Every station repeats every new message of one frame once. Nothing is repaired."""

    def __init__(self, feeds: MemoryFeeds, rng: Rng) -> None:
        self._feeds = feeds
        self._rng = rng
        self._repeated = dict(feeds.lengths)
        self._waiting: list[Effect] = []

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Handle one event and return what to do."""
        match event:
            case FeedsChanged():
                for feed in event.feeds:
                    if self._repeated[feed] < (held := self._feeds.held(feed)):
                        self._repeated[feed] = held
                        data = self._feeds.written[feed][held - 1]
                        news = Part(frames.tag_of(feed), held, 0, 1, data, is_news=True)
                        self._waiting.append(Transmit(frames.encode_part(0, news)))
                return [WakeStationAt(now + self._rng.within(0, JITTER_S))]
            case Heard():
                frame = frames.parse_frame(event.frame)
                if frame and isinstance(part := frame.body, Part):
                    return [Unpack(self._feeds.tagged(part.tag)[0], part.sequence, part.data)]
            case StationWoke():
                waiting, self._waiting = self._waiting, []
                return waiting
        return []


def airtimes_of(packed: bytes) -> list[float]:
    """Return the airtime of each part of a message."""
    parts = (Part(bytes(4), 1000, 0, 1, piece) for piece in frames.split(packed))
    return [real_airtime_s(frames.encode_part(0, part)) for part in parts]


def pairwise_airtime_s(deliveries: Iterable[bytes], loss: float, rng: Rng) -> float:
    """Return the airtime of sending each message to one listener, until each part is confirmed.

    This is the best case for connections: they are open already, cost nothing to keep, know what
    the other end lacks, and never collide.
    """
    total_s = 0.0
    receipt_s = real_airtime_s(bytes(frames.FRAME_BYTES_MIN))
    for airtime_s in chain.from_iterable(map(airtimes_of, deliveries)):
        is_confirmed = False
        while not is_confirmed:
            has_arrived = not rng.happens(loss)
            total_s += airtime_s + (receipt_s if has_arrived else 0.0)
            is_confirmed = has_arrived and not rng.happens(loss)
    return total_s
