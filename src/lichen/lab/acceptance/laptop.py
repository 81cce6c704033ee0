"""Acceptance tests of one peer with many addresses: waking, data volume, dials and friends.

The laptop is peer 0. Nobody knows its address unless the scenario says so.
"""

from collections.abc import Collection, Mapping
from typing import Final

from lichen.lab.acceptance.harness import (
    Baseline,
    Figure,
    FriendWatch,
    Meter,
    offer_shuffled,
    populate,
    time_until,
    with_baselines,
)
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.peers import START_MS, LabPeer
from lichen.lab.world.rng import Rng

HOUR_S: Final = 3_600.0
DAY_S: Final = 24 * HOUR_S
LINK_S: Final = 600.0
"""The mean lifetime of a link on a bad connection. Links that last need no dials."""
POST_S: Final = 300.0
"""The mean time between two messages at an address that brings news."""


def _make_peers(
    seed: int, follows: Mapping[int, Collection[int]], others: int, baseline: Baseline
) -> list[LabPeer]:
    """Return the laptop and the peers whose addresses it knows. All machines are off."""
    peers = populate(seed, follows, [baseline, *[None] * others]).peers
    offer_shuffled(peers[0], peers[1:])
    for peer in peers:
        peer.vanish()
    return peers


def _start(*peers: LabPeer) -> None:
    for peer in peers:
        peer.start()


def wake(seed: int, size: int, baseline: Baseline) -> list[Figure]:
    """Sleep for a night in which a friend writes. Of 12 friends 3 run; ``size`` others are dead."""
    return [
        Figure(f"a friend's post after waking: {case}", "s", wait_s, at_most=5.0)
        for case, wait_s in (
            ("old links are reset", _wake(seed, size, baseline, is_reset=True)),
            ("old links are silent", _wake(seed, size, baseline)),
            ("the friend was away", _wake(seed, size, baseline, was_away=True)),
        )
    ]


def _wake(
    seed: int, size: int, baseline: Baseline, *, is_reset: bool = False, was_away: bool = False
) -> float:
    friends = range(1, 13)
    follows = {0: list(friends), **{friend: [0] for friend in friends}}
    laptop, *others = _make_peers(seed, follows, len(friends) + size, baseline)
    world = laptop.world
    writer, *running = world.rng.sample(others[: len(friends)], 3)
    _start(writer, *running, laptop)
    world.run(HOUR_S)
    if was_away:
        writer.stop()
        writer.vanish()
    world.run(world.rng.within(3 * HOUR_S, 4 * HOUR_S))
    laptop.sleep(8 * HOUR_S, is_reset=is_reset)
    if was_away:
        world.after(HOUR_S, writer.start)
    world.after(2 * HOUR_S, writer.publish)
    world.run(world.now + 8 * HOUR_S)
    return time_until(world, lambda: laptop.has(writer) > 0, HOUR_S)


def quiet(seed: int, size: int, baseline: Baseline) -> list[Figure]:
    """Count the bytes of the second day without news. Each of 16 friends carries half the feeds.

    On that day four pubs with all feeds become known, and the laptop sleeps for an hour, so every
    link is made again. 100 more addresses are dead.
    """
    friends = range(1, 17)
    pubs = range(17, 21)
    dead = range(21, 121)
    rng = Rng(seed, "feeds")
    feeds = range(dead.stop, dead.stop + size)
    follows = {number: list(friends) for number in (0, *pubs)}
    follows |= {friend: list(pubs) for friend in friends}
    for feed in feeds:
        for friend in rng.sample(friends, len(friends) // 2):
            follows[friend].append(feed)
    peers = _make_peers(seed, follows, dead[-1], baseline)
    laptop = peers[0]
    world = peers[0].world
    for number in pubs:
        del laptop.offered[peers[number].address]
    create = world.feed_format.create
    posts = [create(b'{"type":"post"}', lab_identity(feed), None, START_MS) for feed in feeds]
    for peer in (*peers[1 : pubs.stop], laptop):
        peer.start()
        peer.log.feeds = {post.author: [post.data] for post in posts if peer.wants(post.author)}
    world.run(DAY_S)
    meter = Meter(laptop)
    met = len(laptop.saved_clocks)
    laptop.offer(*(peers[number] for number in pubs))
    world.after(DAY_S / 2, laptop.sleep, HOUR_S)
    world.run(2 * DAY_S)
    return [
        Figure("a quiet day, both directions", "MB", meter.byte_count / 1e6, at_most=2.5),
        Figure("dials on that day", "", meter.dials.total()),
        Figure("new neighbours on that day", "", len(laptop.saved_clocks) - met),
        Figure("links at its end", "", len(laptop.ends), at_least=1),
    ]


def dials(seed: int, size: int, baseline: Baseline) -> list[Figure]:
    """Count dials on a line that breaks links, for six hours after six hours of learning.

    A fifth of the addresses bring news. Of the others, half are dead, and half answer with nothing
    new. All are two hops away and carry the same feeds, so only experience tells them apart.
    """
    everybody = range(1, size + 1)
    absent = size + 1
    follows = {absent: list(everybody), **{number: [absent] for number in (0, *everybody)}}
    laptop, *others = _make_peers(seed, follows, size, baseline)
    world = laptop.world
    world.rng.shuffle(others)
    useful = others[: size // 5]
    running = others[: size * 3 // 5]
    _start(*running, laptop)
    for peer in running:
        for at in _moments(world.rng, LINK_S, DAY_S / 2):
            world.at(at, world.break_between, laptop, peer, "reset")
    for peer in useful:
        for at in _moments(world.rng, POST_S, DAY_S / 2):
            world.at(at, peer.publish)
    world.run(DAY_S / 4)
    meter = Meter(laptop)
    world.run(DAY_S / 2)
    share = sum(meter.dials[peer.address] for peer in useful) / max(1, meter.dials.total())
    held = sum(map(laptop.has, useful)) / sum(peer.has(peer) for peer in useful)
    return [
        Figure("dials to the fifth that brings news", "%", 100 * share, at_least=90.0),
        Figure("their messages that have arrived", "%", 100 * held),
    ]


def _moments(rng: Rng, mean_s: float, end_s: float) -> list[float]:
    return [rng.within(0.0, end_s) for _ in range(int(end_s / mean_s))]


def friend(seed: int, size: int, baseline: Baseline) -> list[Figure]:
    """Surround the laptop with ``size`` strangers who carry more than its three friends do.

    Nine in ten of them dial it. The friends crash one after the other; hours later one returns.
    """
    strangers = range(4, 4 + size)
    absent = 4 + size
    follows = {0: [1, 2, 3, absent], absent: list(range(absent + 1, absent + 101))}
    rng = Rng(seed, "feeds")
    follows |= {stranger: [1, 2, 3, *rng.sample(follows[absent], 20)] for stranger in strangers}
    laptop, *others = _make_peers(seed, follows, 3 + size, baseline)
    world = laptop.world
    friends = others[:3]
    _start(*others, laptop)
    for stranger in others[3 + size // 10 :]:
        world.connect(stranger, laptop)
    watch = FriendWatch(world, [laptop])
    for _ in friends:
        world.run(world.now + 900.0)
        linked = {end.other.owner for end in laptop.ends.values()}
        max(friends, key=lambda peer: (peer in linked, peer.is_up)).crash()
    replaced_s = watch.longest_s
    world.run(world.now + rng.within(HOUR_S, 2 * HOUR_S))
    returning = rng.pick(friends)
    meter = Meter(laptop)
    time_until(world, lambda: returning.address in meter.dials, 1_800.0)
    returning.start()  # just after a dial, which is the worst moment
    watch.longest_s = 0.0
    world.run(world.now + 1_800.0)
    return [
        Figure("without a friend while one answers", "s", replaced_s, at_most=5.0),
        # Its return is noticed by the next dial, and friends are dialled every ten minutes.
        Figure("the same after the only friend returned", "s", watch.longest_s, at_most=605.0),
    ]


TESTS: Final = (
    with_baselines("wake", wake, 100),
    with_baselines("quiet", quiet, 10_000),
    with_baselines("dials", dials, 50),
    with_baselines("friend", friend, 160),
)
