"""Acceptance tests in which all peers choose their neighbours: reach, crashes and attacks.

People are placed on a ring. Each has mutual friends nearby and follows one person anywhere,
preferring popular ones. Most follow more people than they may dial. Each knows the addresses within
two hops and those of some strangers. No peers have met before.
"""

from collections.abc import Sequence
from typing import Final

from lichen.lab.acceptance.harness import (
    Baseline,
    Figure,
    FriendWatch,
    offer_shuffled,
    percent,
    populate,
    time_until,
    with_baselines,
)
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import World

NEARBY: Final = 12
"""Friends are at most so many places apart."""
STRANGERS: Final = 50
"""Random addresses that each peer also knows."""
AUTHORS: Final = 50
"""Peers that write a message when reach is measured: some 3,000 deliveries."""
SETTLE_S: Final = 120.0
HEAL_S: Final = 30.0


def draw_follows(seed: int, size: int) -> dict[int, set[int]]:
    """Return whom each peer follows. All follow the feed with the number ``size``."""
    rng = Rng(seed, "follows")
    follows = {number: {size} for number in range(size)}
    popular: list[int] = []
    for number in rng.sample(range(size), size):
        for step in rng.sample(range(1, NEARBY + 1), rng.between(1, 9)):
            follows[number].add((number + step) % size)
            follows[(number + step) % size].add(number)
        if popular:
            popular.append(rng.pick(popular))
            follows[number].add(popular[-1])
        popular.append(number)
    return {number: targets - {number} for number, targets in follows.items()}


def settle(seed: int, size: int, baseline: Baseline) -> World:
    """Return a community two minutes after its start."""
    follows = draw_follows(seed, size)
    world = populate(seed, follows, [baseline] * size)
    for peer in world.peers:
        friends = follows[peer.number] - {size}
        known = friends.union(*(follows[friend] for friend in friends))
        known.update(world.rng.sample(range(size), min(size, STRANGERS)))
        offer_shuffled(
            peer, [world.peers[number] for number in sorted(known - {peer.number, size})]
        )
        world.at(world.rng.within(0.0, 10.0), peer.start)
    world.run(SETTLE_S)
    return world


def reach(world: World) -> float:
    """Let some peers write; return the percentage of deliveries made within ``HEAL_S``.

    A delivery is due from each author to every other running peer that replicates its feed.
    """
    alive = [peer for peer in world.peers if peer.is_up]
    authors = world.rng.sample(alive, min(len(alive), AUTHORS))
    for author in authors:
        author.publish()
    world.run(world.now + HEAL_S)
    got = [
        peer.has(author) == author.has(author)
        for author in authors
        for peer in alive
        if peer is not author and peer.wants(author.id)
    ]
    return percent(got)


def carriers(seed: int, size: int, baseline: Baseline) -> list[Figure]:
    """Measure who gets a new message."""
    world = settle(seed, size, baseline)
    links = sum(len(peer.ends) for peer in world.peers) / size
    return [
        Figure("carriers that get a new message", "%", reach(world), at_least=99.0),
        Figure("links of a peer, dialled and accepted", "", links),
    ]


def crash(seed: int, size: int, baseline: Baseline) -> list[Figure]:
    """Crash four in five peers, just as a survivor gets a message that all want."""
    world = settle(seed, size, baseline)
    _remove(world.rng.sample(world.peers, size * 4 // 5))
    watch = FriendWatch(world, world.peers)
    whole_s = _time_to_all(world, 4 * HEAL_S)
    reached = reach(world)
    return [
        Figure("80 % crash: whole again", "s", whole_s, at_most=HEAL_S),
        Figure("80 % crash: longest without a friend", "s", watch.longest_s, at_most=HEAL_S),
        Figure("80 % crash: carriers reached afterwards", "%", reached),
    ]


def blackout(seed: int, size: int, baseline: Baseline) -> list[Figure]:
    """Let four in five peers lose power: links stay silent, and dials get no answer."""
    world = settle(seed, size, baseline)
    for peer in world.rng.sample(world.peers, size * 4 // 5):
        peer.vanish()
    whole_s = _time_to_all(world, 1_800.0)
    return [Figure("80 % vanish silently: whole again", "s", whole_s, at_most=60.0)]


def _time_to_all(world: World, wait_s_max: float) -> float:
    alive = [peer for peer in world.peers if peer.is_up]
    author = LabPeer(world, len(world.peers))
    author.publish()
    world.rng.pick(alive).import_message(author.log.feeds[author.id][0])
    return time_until(world, lambda: all(peer.has(author) for peer in alive), wait_s_max)


def attack(seed: int, size: int, baseline: Baseline) -> list[Figure]:
    """Remove the best connected fifth of the peers, and compare with a random fifth."""
    world = settle(seed, size, baseline)
    _remove(sorted(world.peers, key=lambda peer: -len(peer.ends))[: size // 5])
    aimed = reach(world)
    world = settle(seed, size, baseline)
    _remove(world.rng.sample(world.peers, size // 5))
    # The two runs have different survivors and authors, hence the tolerance of one point.
    harm = reach(world) - aimed
    return [
        Figure("best connected 20 % removed: carriers reached", "%", aimed),
        Figure("fewer than after a random 20 %", "points", harm, at_most=1.0),
    ]


def _remove(peers: Sequence[LabPeer]) -> None:
    for peer in peers:
        peer.is_up = False  # all at once: none of them reacts to the end of another
    for peer in peers:
        peer.crash()


TESTS: Final = (
    with_baselines("carriers", carriers, 500),
    with_baselines("crash-80", crash, 300),
    with_baselines("blackout", blackout, 150),
    with_baselines("attack", attack, 200),
)
