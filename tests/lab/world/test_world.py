"""A world is a pure function of its seed; its disks fail as disks do."""

import itertools
import os
import subprocess
import sys

import pytest

from lichen.lab.faults.plan import draw_plan
from lichen.lab.faults.run import run_plan
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.world import StepLimitError, World

pytestmark = pytest.mark.slow


def friends(world: World, count: int) -> list[LabPeer]:
    peers = [world.add_peer() for _ in range(count)]
    for peer in peers:
        peer.follow(*(other for other in peers if other is not peer))
    for first, second in itertools.pairwise(peers):
        world.connect(first, second)
    return peers


def play(seed: int, *, is_sealed: bool = True) -> World:
    world = World(seed, is_sealed=is_sealed)
    peers = friends(world, 5)
    for number in range(20):
        peers[number % 5].publish()
        world.run(world.now + 0.7)
    return world


def test_the_same_seed_gives_the_same_trace_and_another_one_another() -> None:
    assert play(1).trace_hash == play(1).trace_hash
    assert play(1).trace_hash != play(2).trace_hash
    for seed in (3, 4, 5):
        assert run_plan(draw_plan(seed)) == run_plan(draw_plan(seed))


def test_real_signatures_change_nothing_but_themselves() -> None:
    sealed = play(3)
    signed = play(3, is_sealed=False)
    assert sealed.trace_hash == signed.trace_hash
    assert sealed.byte_count == signed.byte_count


@pytest.mark.real_start
@pytest.mark.parametrize("hash_seed", ["0", "4242"])
def test_the_trace_does_not_depend_on_how_python_hashes(hash_seed: str) -> None:
    program = (
        "from lichen.lab.faults.plan import draw_plan\n"
        "from lichen.lab.faults.run import run_plan\n"
        "print(*(run_plan(draw_plan(seed)).trace_hash for seed in (5, 6, 7)))\n"
    )
    done = subprocess.run(
        [sys.executable, "-c", program],
        env={**os.environ, "PYTHONHASHSEED": hash_seed},
        capture_output=True,
        text=True,
        check=True,
    )
    assert done.stdout.split() == [run_plan(draw_plan(seed)).trace_hash for seed in (5, 6, 7)]


def test_a_crash_leaves_own_messages_and_a_beginning_of_the_rest() -> None:
    world = World(1)
    peers = friends(world, 3)
    world.run(20.0)
    world.sync_s = 1000.0
    peers[1].publish()
    for _ in range(30):
        peers[0].publish()
    world.run(22.0)
    assert 2 <= peers[1].log.unflushed <= 30, "transactions, each of some messages"
    world.is_torn = True
    own = peers[1].has(peers[1])
    peers[1].crash()
    assert peers[1].has(peers[1]) == own
    assert 2 <= peers[1].has(peers[0]) <= 32
    assert (
        peers[1].log.feeds[peers[0].id] == peers[0].log.feeds[peers[0].id][: peers[1].has(peers[0])]
    )
    peers[1].start()
    world.run(60.0)
    assert peers[1].has(peers[0]) == 32


def test_writes_that_fail_are_made_up_for() -> None:
    world = World(2)
    first, second = friends(world, 2)
    world.run(5.0)
    second.disk.faults_left = 2
    first.publish()
    world.run(8.0)
    assert second.has(first) == 1
    world.run(60.0)
    assert second.has(first) == 2


def test_peers_that_hear_each_other_nearby_and_follow_are_linked() -> None:
    world = World(3)
    first, second, stranger = (world.add_peer() for _ in range(3))
    first.follow(second)
    for _ in range(3):
        for other in (second, stranger):
            world.see(first, other)
        world.run(world.now + 2.0)
    assert [end.other.owner for end in first.ends.values()] == [second]


def test_a_world_that_never_rests_is_stopped() -> None:
    world = World(1)
    world.steps_max = 1000

    def again() -> None:
        world.after(0.0, again)

    again()
    with pytest.raises(StepLimitError, match="1000 steps by second 0"):
        world.run(10.0)
