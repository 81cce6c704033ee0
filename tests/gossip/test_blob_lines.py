"""Blobs on a slow and a far line in virtual time, beside asking for one blob at a time."""

import statistics
from collections.abc import Callable
from typing import NamedTuple

import pytest

from lichen.gossip import events
from lichen.lab.world.links import Steady
from lichen.lab.world.world import World

pytestmark = pytest.mark.slow


STEP_S = 0.1


class Line(NamedTuple):
    bytes_per_s: float
    round_trip_s: float


SLOW = Line(125_000, 0.04)
FAR = Line(2_500_000, 0.2)
SATELLITE = Line(2_500_000, 1.2)


class Fetch:
    """A reader who fetches blobs that a friend behind each line has."""

    def __init__(self, count: int, size: int, *lines: Line) -> None:
        self.world = world = World(seed=1)
        self.reader = world.add_peer(hops_max=1)
        sources = [world.add_peer(hops_max=1) for _ in lines]
        for source, line in zip(sources, lines, strict=True):
            world.bytes_per_s = line.bytes_per_s
            world.latency = Steady(line.round_trip_s / 2)
            source.follow(self.reader)
            self.reader.follow(source)
            world.connect(self.reader, source)
            world.run(until=world.now + 10)
        for number in range(count):
            (blob,) = {source.blobs.add(bytes([number]) * size) for source in sources}
            world.dispatch(self.reader, events.BlobWanted(blob))
        self.owed: list[int] = []
        while len(self.reader.blobs.held) < count:
            assert self.seconds < 300
            world.run(until=world.now + STEP_S)
            peers = self.reader.node._state.blobs.peers.values()
            self.owed.append(sum(peer.supplier.owed_bytes for peer in peers))

    @property
    def seconds(self) -> float:
        return len(self.owed) * STEP_S


@pytest.fixture
def one_by_one(monkeypatch: pytest.MonkeyPatch) -> Callable[..., Fetch]:
    def fetch(count: int, size: int, *lines: Line) -> Fetch:
        with monkeypatch.context() as patch:
            patch.setattr("lichen.gossip.exchange.suppliers.REQUESTS_PER_PEER_MAX", 1)
            patch.setattr("lichen.gossip.exchange.rivals.RIVAL_S_MIN", 1000)
            return Fetch(count, size, *lines)

    return fetch


@pytest.mark.parametrize(
    ("count", "size", "lines", "gain_min"),
    [
        (200, 20_000, [FAR], 12),
        (30, 300_000, [FAR], 2),
        (100, 20_000, [SATELLITE], 5),
        (6, 4_000_000, [SLOW, FAR], 2.5),
        (1, 4_000_000, [SLOW, FAR], 6),
    ],
    ids=["small", "photos", "long round trip", "two lines", "untried neighbour"],
)
def test_blobs_arrive_sooner(
    one_by_one: Callable[..., Fetch], count: int, size: int, lines: list[Line], gain_min: float
) -> None:
    before = one_by_one(count, size, *lines)
    assert before.seconds / Fetch(count, size, *lines).seconds >= gain_min


@pytest.mark.parametrize("bytes_per_s", [SLOW.bytes_per_s, SLOW.bytes_per_s / 4])
def test_a_post_has_few_bytes_of_photos_ahead_of_it(
    one_by_one: Callable[..., Fetch], bytes_per_s: float
) -> None:
    line = SLOW._replace(bytes_per_s=bytes_per_s)
    before = statistics.mean(one_by_one(10, 300_000, line).owed)
    assert statistics.mean(Fetch(10, 300_000, line).owed) < 1.5 * before
