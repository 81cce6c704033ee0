"""A newcomer lacks old messages, and every station may send for 36 seconds in an hour."""

from collections.abc import Callable, Sequence
from math import inf

import msgspec

from lichen.gossip.radio.budget import HOUR_S, airtime_max
from lichen.gossip.radio.interface import Channel, FeedsChanged
from lichen.lab.radio.scenarios import LOSS, POST_BYTES, SETTLE_S, RadioTown
from lichen.wire.lora import Lora

ONE_PERCENT = Channel(bitrate=1200, duty_percent=1)
LONG_RANGE = Channel(bitrate=293, duty_percent=1, lora=Lora(12, 125_000, 5))
FIRST_MESSAGES = (110, 110, 73)
"""About the packed sizes of a name, a follow and the consent."""
WAIT_S_MAX = 72 * HOUR_S


class NewcomerOutcome(msgspec.Struct, frozen=True):
    """How long each delivery took, and the most airtime of one station in any hour."""

    lost_post_s: float
    own_messages_s: float
    backlog_s: float
    busiest_hour_s: float


class Street:
    """Two stations, some minutes after a third has joined them.

    ``lacking`` says how many messages of each feed the newcomer lacks, from the first station's
    feed on. The newcomer's own feed, the third, is empty.
    """

    def __init__(
        self,
        seed: int,
        lacking: Sequence[int] = (60,),
        *,
        size: int = POST_BYTES,
        channel: Channel = ONE_PERCENT,
        loss: float = LOSS,
    ) -> None:
        town = self.town = RadioTown(seed, max(len(lacking) + 1, 3), loss=loss, channel=channel)
        air = town.air
        own = town.feeds[2]
        town.written[own] = []
        lengths = {feed: len(messages) for feed, messages in town.written.items()}
        for feed, count in zip(
            (author for author in lengths if author != own), lacking, strict=False
        ):
            town.written[feed] += [bytes(size)] * count
        self.author = town.add([])
        self.neighbour = town.add([self.author])
        air.run(SETTLE_S + town.rng.within(0, HOUR_S))
        self._joined_at = air.now
        self.newcomer = town.add(list(air.sites), lengths)
        air.run(town.rng.within(300, 1200))

    def lose_post(self) -> float:
        """Publish a post that nobody hears; return the time until the neighbour has it."""
        town = self.town
        air = self.town.air
        began, loss, air.loss = air.now, air.loss, 1
        town.publish(self.author)
        air.run(3 * airtime_max(town.channel))
        air.loss = loss
        return self._wait(lambda: town.has_all(self.neighbour)) - began

    def introduce(self) -> float:
        """Let the newcomer consent; return the time until both others have its messages."""
        town = self.town
        own = self.town.feeds[2]
        began = self.town.air.now
        town.written[own] += map(town.rng.octets, FIRST_MESSAGES)
        self.newcomer.feeds.lengths[own] = len(FIRST_MESSAGES)
        town.air.deliver(self.newcomer, FeedsChanged([own]))
        return (
            self._wait(lambda: town.has_all(self.author) and town.has_all(self.neighbour)) - began
        )

    def catch_up(self) -> float:
        """Return the time from joining until the newcomer has everything."""
        return self._wait(lambda: self.town.has_all(self.newcomer)) - self._joined_at

    def busiest_hour_s(self) -> float:
        """Return the most airtime that one station has used in any hour."""
        return max(
            sum(end - start for start, end in site.sent if 0 <= start - first < HOUR_S)
            for site in self.town.air.sites
            for first, _ in site.sent
        )

    def _wait(self, is_done: Callable[[], bool]) -> float:
        if not is_done():
            self.town.air.run(WAIT_S_MAX, is_done)
        return self.town.air.now if is_done() else inf


def join_street(seed: int, lacking: Sequence[int], channel: Channel) -> NewcomerOutcome:
    """Lose a post in one run, and let the newcomer consent in another."""
    post_run, consent_run = (Street(seed, lacking, channel=channel) for _ in range(2))
    return NewcomerOutcome(
        lost_post_s=post_run.lose_post(),
        own_messages_s=consent_run.introduce(),
        backlog_s=consent_run.catch_up(),
        busiest_hour_s=max(post_run.busiest_hour_s(), consent_run.busiest_hour_s()),
    )
