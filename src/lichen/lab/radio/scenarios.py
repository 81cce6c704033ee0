"""The scenarios of ``make bench-radio`` with an unlimited budget, at 1,200 bit/s."""

from collections.abc import Sequence
from itertools import combinations
from math import dist, inf

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip.radio.budget import HOUR_S
from lichen.gossip.radio.interface import Channel, FeedsChanged, ModemChanged
from lichen.gossip.radio.station import Station
from lichen.lab.radio.air import Air, MemoryFeeds, Site
from lichen.lab.radio.baselines import FloodingStation, airtimes_of, pairwise_airtime_s
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.rng import Rng

CHANNEL = Channel(bitrate=1200, duty_percent=100)
LOSS = 0.1
POST_BYTES = 166
"""A post of 140 characters, packed."""
WAIT_S = 900.0
SETTLE_S = 2 * HOUR_S
"""The stations have been running so long before anything is measured."""
RANGE = 0.27
"""The range of a radio in a square town of side 1: with 30 stations, five neighbours each."""


class RadioOutcome(msgspec.Struct, frozen=True):
    """The airtime of all stations, the share of listeners served, and when the last one was."""

    airtime_s: float
    served: float = 1.0
    duration_s: float = 0.0
    minimum_s: float = 0.0
    """The airtime of sending each message once."""
    pairwise_s: float = 0.0
    """The airtime that ideal connections need."""


class RadioTown:
    """Stations that replicate the same feeds, of which the first ones are their own."""

    def __init__(
        self,
        seed: int,
        feeds: int,
        *,
        floods: bool = False,
        loss: float = LOSS,
        channel: Channel = CHANNEL,
    ) -> None:
        self.air = Air(seed, loss, channel.lora)
        self.channel = channel
        self.rng = Rng("town", seed)
        self.written = {
            lab_identity(number).id: [bytes(POST_BYTES)] * self.rng.between(200, 2000)
            for number in range(feeds)
        }
        self.feeds = list(self.written)
        self._seed = seed
        self._floods = floods

    def add(self, in_range: Sequence[Site], lengths: dict[FeedId, int] | None = None) -> Site:
        """Switch a station on. By default it has all that was written."""
        number = len(self.air.sites)
        lengths = lengths or {feed: len(messages) for feed, messages in self.written.items()}
        feeds = MemoryFeeds(self.written, lengths)
        rng = Rng("station", self._seed, number)
        own = self.feeds[number]
        core = (
            FloodingStation(feeds, rng) if self._floods else Station(own, feeds, self.channel, rng)
        )
        site = Site(feeds, core)
        self.air.sites.append(site)
        for other in in_range:
            site.in_range.append(other)
            other.in_range.append(site)
        self.air.deliver(site, FeedsChanged(list(lengths)))
        self.air.deliver(site, ModemChanged(is_ready=True))
        return site

    def publish(self, site: Site, size: int = POST_BYTES) -> None:
        """Add a message to a station's own feed."""
        feed = self.feeds[self.air.sites.index(site)]
        self.written[feed].append(self.rng.octets(size))
        site.feeds.lengths[feed] += 1
        self.air.deliver(site, FeedsChanged([feed]))

    def has_all(self, site: Site) -> bool:
        """Return whether a station has every message of its feeds."""
        return all(held == len(self.written[feed]) for feed, held in site.feeds.lengths.items())


def post_to_neighbours(seed: int, *, floods: bool = False) -> RadioOutcome:
    """Publish a post among ten stations that all hear each other."""
    town = RadioTown(seed, feeds=10, floods=floods)
    for _ in range(10):
        town.add(list(town.air.sites))
    return _spread_post(town)


def post_over_hops(seed: int, *, floods: bool = False) -> RadioOutcome:
    """Publish a post among 30 stations at random places, connected over several hops."""
    town = RadioTown(seed, feeds=30, floods=floods)
    for earlier in _place(town.rng, 30):
        town.add([town.air.sites[number] for number in earlier])
    return _spread_post(town)


def missed_day(seed: int, *, floods: bool = False) -> RadioOutcome:
    """Return a station to ten others; it lacks 100 messages of 50 feeds, 15 of them long."""
    town = RadioTown(seed, feeds=50, floods=floods)
    air = town.air
    rng = town.rng
    before = {feed: len(messages) for feed, messages in town.written.items()}
    sizes = [rng.between(400, 2400) if index < 15 else rng.between(80, 200) for index in range(100)]
    missed = [rng.octets(size) for size in sizes]
    for packed in missed:
        town.written[rng.pick(town.feeds)].append(packed)
    for _ in range(10):
        town.add(list(air.sites))
    air.run(SETTLE_S)
    began = air.now
    returning = town.add(list(air.sites), dict(before))
    air.run(HOUR_S, lambda: town.has_all(returning))
    return RadioOutcome(
        air.airtime_s(began),
        served=(sum(returning.feeds.lengths.values()) - sum(before.values())) / len(missed),
        duration_s=air.now - began if town.has_all(returning) else inf,
        minimum_s=sum(sum(airtimes_of(packed)) for packed in missed),
        pairwise_s=pairwise_airtime_s(missed, air.loss, rng),
    )


def idle_hour(seed: int) -> RadioOutcome:
    """Leave eleven stations with 200 feeds without news; return the mean of two hours."""
    town = RadioTown(seed, feeds=200)
    for _ in range(11):
        town.add(list(town.air.sites))
    town.air.run(SETTLE_S + 2 * HOUR_S)
    return RadioOutcome(town.air.airtime_s(SETTLE_S) / 2)


def _spread_post(town: RadioTown) -> RadioOutcome:
    air = town.air
    air.run(SETTLE_S + town.rng.within(0, HOUR_S))
    began = air.now
    town.publish(air.sites[0])
    listeners = air.sites[1:]
    air.run(WAIT_S, lambda: all(map(town.has_all, listeners)))
    duration_s = air.now - began if all(map(town.has_all, listeners)) else inf
    air.run(began + WAIT_S - air.now)
    return RadioOutcome(
        air.airtime_s(began),
        served=sum(map(town.has_all, listeners)) / len(listeners),
        duration_s=duration_s,
        pairwise_s=pairwise_airtime_s([bytes(POST_BYTES)] * len(listeners), air.loss, town.rng),
    )


def _place(rng: Rng, count: int) -> list[list[int]]:
    """Draw places until all are connected; return for each the earlier ones in range."""
    while True:
        places = [(rng.random(), rng.random()) for _ in range(count)]
        pairs = [
            (a, b) for a, b in combinations(range(count), 2) if dist(places[a], places[b]) < RANGE
        ]
        reached = {0}
        for _ in range(count):
            reached.update(
                station for pair in pairs if reached.intersection(pair) for station in pair
            )
        if len(reached) == count:
            return [[a for a, b in pairs if b == number] for number in range(count)]
