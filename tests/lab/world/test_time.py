"""Delays that change, clocks that differ or jump, and machines that stand still."""

import pytest

from lichen.lab.acceptance.harness import time_until
from lichen.lab.world.links import Steady
from lichen.lab.world.peers import NOTICE_S, LabPeer
from lichen.lab.world.world import SILENCE_S, World


def pair(offset_s: float = 0.0) -> tuple[World, LabPeer, LabPeer]:
    world = World(1, latency=Steady(0.1))
    world.jitter = 0.0
    world.steps_max = 20_000
    first = LabPeer(world, 0)
    first.clock_offset_s = offset_s
    world.admit(first)
    second = world.add_peer()
    first.follow(second)
    second.follow(first)
    world.connect(first, second)
    world.run(20.0)
    return world, first, second


def delay_s(writer: LabPeer, reader: LabPeer) -> float:
    sequence = writer.publish()
    return time_until(writer.world, lambda: reader.has(writer) == sequence, 60.0)


def test_a_slow_peer_delays_an_open_link_both_ways_until_it_recovers() -> None:
    _, first, second = pair()
    for writer, reader in ((first, second), (second, first)):
        delay_s(writer, reader)
        first.slowness = 10.0
        assert 1.0 <= delay_s(writer, reader) < 1.15
        first.slowness = 1.0
        assert delay_s(writer, reader) < 0.25


@pytest.mark.parametrize("offset_s", [0.1, 3.3, 1234.567, -0.7, -1e9 / 3])
def test_a_world_with_an_offset_clock_goes_on(offset_s: float) -> None:
    world, first, second = pair(offset_s)
    world.run(20_000.0)
    assert delay_s(second, first) < 1.0


def test_a_clock_that_jumps_forward_fires_its_deadlines() -> None:
    _, first, second = pair()
    first.jump_clock(100_000.1)
    assert first.node.snapshot().close_reasons
    assert delay_s(second, first) < 60.0


def test_nobody_is_notified_when_a_peer_vanishes() -> None:
    world, first, second = pair()
    second.vanish()
    third = world.add_peer()
    world.connect(third, second)
    waited_s = time_until(world, lambda: not third.dials, 60.0)
    assert waited_s == pytest.approx(SILENCE_S, abs=0.1)
    assert first.ends


@pytest.mark.parametrize("is_reset", [False, True])
def test_a_sleeper_hears_nothing_and_its_clock_stands_still(is_reset: bool) -> None:
    world, first, second = pair()
    first.sleep(3_600.0, is_reset=is_reset)
    second.publish()
    world.run(world.now + 3_600.0)
    assert first.clock_offset_s == 3_600.0
    assert NOTICE_S < time_until(world, lambda: first.has(second) == 2, 60.0) < 10.0


def test_offered_addresses_are_offered_again_in_the_next_run() -> None:
    world = World(1)
    first = world.add_peer()
    second = world.add_peer()
    first.follow(second)
    first.offer(second)
    first.crash()
    first.start()
    assert delay_s(second, first) < 5.0
    assert not first.addresses
