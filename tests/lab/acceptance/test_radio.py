"""The bounds of ``make bench-radio``, with a few seeds, and the channel that it simulates."""

from statistics import fmean

import pytest

from lichen.gossip.radio.budget import HOUR_S
from lichen.gossip.radio.interface import Effect, Event, Heard, StationWoke, Transmit
from lichen.lab.radio import scenarios
from lichen.lab.radio.air import Air, MemoryFeeds, Site

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


class Talker:
    def __init__(self) -> None:
        self.heard = 0

    def handle(self, event: Event, _now: float) -> list[Effect]:
        self.heard += isinstance(event, Heard)
        return [Transmit(bytes(200))] if isinstance(event, StationWoke) else []


def test_hidden_stations_collide_and_neighbours_take_turns() -> None:
    def heard(*, is_hidden: bool) -> int:
        air = Air(1, 0)
        listener = Talker()
        left, middle, right = (
            Site(MemoryFeeds({}, {}), station) for station in (Talker(), listener, Talker())
        )
        middle.in_range = [left, right]
        left.in_range, right.in_range = (
            ([middle], [middle]) if is_hidden else ([middle, right], [middle, left])
        )
        for _ in range(50):
            air.deliver(left, StationWoke())
            air.deliver(right, StationWoke())
            air.run(30)
        return listener.heard

    assert heard(is_hidden=True) < 10
    assert 70 < heard(is_hidden=False) < 100


def test_neighbours_are_served_with_less_airtime_than_by_the_baselines() -> None:
    ours = [scenarios.post_to_neighbours(seed) for seed in range(1, 21)]
    flooded = scenarios.post_to_neighbours(1, floods=True)
    assert all(outcome.served == 1 for outcome in ours)
    assert fmean(outcome.airtime_s for outcome in ours) <= 12 < flooded.airtime_s
    assert fmean(outcome.pairwise_s for outcome in ours) > 20


def test_a_post_crosses_several_hops() -> None:
    assert fmean(scenarios.post_over_hops(seed).served for seed in (1, 2, 3)) >= 0.99


def test_a_missed_day_costs_little_more_than_its_messages() -> None:
    outcome = scenarios.missed_day(1)
    assert outcome.served == 1
    assert 1 < outcome.airtime_s / outcome.minimum_s <= 1.6


def test_idle_stations_leave_the_channel_free() -> None:
    assert 0 < scenarios.idle_hour(1).airtime_s <= 0.02 * HOUR_S
