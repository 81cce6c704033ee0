"""The acceptance tests detect a failing core, and the baselines follow their rules."""

import json
import subprocess
import sys
from math import inf, nan
from pathlib import Path

import pytest

from lichen.gossip.effects import Dial, Effect
from lichen.gossip.events import Event
from lichen.gossip.node import Node
from lichen.lab.acceptance import community, laptop
from lichen.lab.acceptance.harness import (
    HANDSHAKE_BYTES,
    Baseline,
    Figure,
    FriendWatch,
    Meter,
    Scenario,
    populate,
)
from lichen.lab.baselines.neighbours import RandomNeighbours, SsbConn
from lichen.lab.world.peers import LabPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


BENCH = Path(__file__).parents[3] / "bench" / "network.py"


class NeverDials(Node):
    def __init__(self, peer: LabPeer) -> None:
        super().__init__(peer.id, peer.log, peer.rng, peer.world.feed_format.parse)

    def handle(self, event: Event, now: float) -> list[Effect]:
        return [effect for effect in super().handle(event, now) if not isinstance(effect, Dial)]


def among(count: int, baseline: Baseline) -> list[LabPeer]:
    """Return running peers. The first, not started, knows all and follows the second."""
    first, *others = populate(1, {0: [1]}, [baseline, *[None] * count]).peers
    first.offer(*others)
    for other in others:
        other.start()
    return [first, *others]


def test_a_figure_passes_only_within_its_bounds() -> None:
    values = (0.9, 1.0, 2.0, 2.1, inf, nan)
    passed = [value for value in values if Figure("", "", value, at_most=2.0, at_least=1.0).passes]
    assert passed == [1.0, 2.0]


@pytest.mark.parametrize("scenario", [community.carriers, community.crash, laptop.friend])
def test_a_scenario_fails_a_core_that_never_dials(scenario: Scenario) -> None:
    assert [figure for figure in scenario(1, 30, None) if not figure.passes] == []
    assert not scenario(1, 30, NeverDials)[0].passes


def test_most_people_of_a_community_follow_more_than_they_may_dial() -> None:
    follows = community.draw_follows(1, 500)
    assert sum(len(targets - {500}) > 8 for targets in follows.values()) > 350


def test_the_watch_counts_only_while_a_friend_would_answer_and_has_no_link() -> None:
    first, friend, stranger = among(2, NeverDials)
    world = first.world
    first.start()
    friend.stop()
    world.connect(stranger, first)
    watch = FriendWatch(world, [first])
    world.run(20.0)
    assert watch.longest_s == 0.0
    friend.start()
    world.at(30.0, world.connect, friend, first)
    world.run(100.0)
    assert 10.0 <= watch.longest_s <= 11.0


def test_random_neighbours_keeps_eight_links_and_the_meter_sees_them() -> None:
    first, *_ = among(20, RandomNeighbours)
    world = first.world
    meter = Meter(first)
    first.start()
    world.run(10.0)
    assert meter.dials.total() == 8
    assert meter.byte_count == world.byte_count + 8 * HANDSHAKE_BYTES
    for end in list(first.ends.values()):
        end.other.owner.crash()
    world.run(120.0)
    assert len(first.ends) == 8


def test_ssb_conn_keeps_two_links_and_tries_three_dead_addresses_in_five_minutes() -> None:
    first, *others = among(60, SsbConn)
    for other in others[10:]:
        other.vanish()
    world = first.world
    meter = Meter(first)
    first.start()
    world.run(1_500.0)
    assert sum(meter.dials[other.address] for other in others[10:]) == 15
    before = set(first.ends)
    world.run(1_900.0)
    assert len(before) == len(first.ends) == 2
    assert before.isdisjoint(first.ends)


def test_the_benchmark_runs_a_scenario_with_its_baselines() -> None:
    command = [sys.executable, str(BENCH), "carriers", "--seeds", "4", "--scale", "0.04", "--json"]
    run = json.loads(subprocess.run(command, capture_output=True, check=True).stdout)
    assert (run["seed"], run["size"], run["passes"]) == (4, 20, True)
    assert set(run["figures"][0]["rivals"]) == {"random", "ssb-conn"}
