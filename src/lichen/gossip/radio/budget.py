"""The airtime of a frame, and the budget that limits a station's airtime in any hour."""

from collections.abc import Iterable

from lichen.gossip.radio.frames import FRAME_BYTES_MAX
from lichen.gossip.radio.interface import Channel
from lichen.gossip.timers import NEVER
from lichen.wire.lora import longest_airtime_s

HOUR_S = 3600.0
STEP_S = 60.0
"""Airtime is recorded by the minute. It counts for a minute longer than an hour, because a modem
waits for a free channel before it sends."""
FRAMING_BITS = 40
"""The checksum and the flags around a frame."""


def airtime_of(frame: bytes, channel: Channel) -> float:
    """Return how long a frame is on air. A modem with a bit rate alone may be a LoRa board."""
    frame_bytes = channel.header_bytes + len(frame)
    if channel.lora:
        return channel.lora.airtime_s(frame_bytes)
    return max(_hdlc_s(frame, channel), longest_airtime_s(channel.bitrate, frame_bytes))


def slot_of(channel: Channel) -> float:
    """Return the unit of a station's delays. With LoRa too, it allows for the modem's pauses."""
    frame = bytes(FRAME_BYTES_MAX)
    return max(airtime_of(frame, channel), _hdlc_s(frame, channel))


def _hdlc_s(frame: bytes, channel: Channel) -> float:
    """Return the airtime in packet radio, with the 0 that HDLC inserts after five 1 bits."""
    stuffed = f"{int.from_bytes(frame, 'little'):b}".count("11111")
    bits = 8 * (channel.header_bytes + len(frame)) + stuffed + FRAMING_BITS
    return channel.keying_s + bits / channel.bitrate


def airtime_max(channel: Channel) -> float:
    """Return the airtime of the longest frame. A smaller budget allows nothing."""
    return airtime_of(b"\xff" * FRAME_BYTES_MAX, channel)


class Budget:
    """The airtime of the last hour. ``spent`` has the last time and the sum of each minute."""

    __slots__ = ("airtime_s_max", "spent")

    def __init__(self, duty_percent: float, spent: Iterable[tuple[float, float]]) -> None:
        self.airtime_s_max = HOUR_S * duty_percent / 100
        self.spent = sorted(spent)

    def used(self, now: float) -> float:
        """Return the airtime that counts now."""
        return sum(airtime_s for _, airtime_s in self._recent(now))

    def allows_at(self, airtime_s: float, share: float, now: float) -> float:
        """Return when a frame fits the budget, and no more than ``share`` of it is used."""
        used_max = min(share * self.airtime_s_max, self.airtime_s_max - airtime_s)
        used = 0.0
        for at, spent_s in reversed(self._recent(now)):
            used += spent_s
            if used > used_max >= 0:
                return _expiry(at)
        return now if used_max >= 0 else NEVER

    def spend(self, airtime_s: float, now: float) -> None:
        """Record a frame."""
        self.spent = self._recent(now)
        if self.spent and self.spent[-1][0] // STEP_S >= now // STEP_S:
            at, earlier_s = self.spent.pop()
            now, airtime_s = max(at, now), airtime_s + earlier_s
        self.spent.append((now, airtime_s))

    def postpone(self, airtime_s: float, now: float) -> None:
        """Count the last frame from now on, because the modem has held it until now."""
        at, spent_s = self.spent.pop()
        if spent_s > airtime_s:
            self.spent.append((at, spent_s - airtime_s))
        self.spend(airtime_s, now)

    def _recent(self, now: float) -> list[tuple[float, float]]:
        return [entry for entry in self.spent if _expiry(entry[0]) > now]


def _expiry(at: float) -> float:
    return at + HOUR_S + STEP_S
