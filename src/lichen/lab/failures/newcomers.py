"""Newcomers: how many people get the first post of somebody who has been introduced.

A *reader* is one of the community whose log has that post within a week. An *introduction* is a
friend link: two people follow each other and know each other's address. Nobody else ever follows a
newcomer, so no assumed behaviour adds readers.

All peers run the real core, with the follows of ``acceptance.community``. Their hours are a model:
a laptop is on for one to three hours a day, from some time between 8 and 22 o'clock. It can be
dialled then, and knows only the addresses of the people whom it follows. A newcomer and the
introducer are both online for the first ten minutes.
"""

from collections.abc import Sequence
from typing import Final

from lichen.lab.acceptance.community import draw_follows
from lichen.lab.acceptance.harness import offer_shuffled, populate
from lichen.lab.world.peers import LabPeer

HOUR_S: Final = 3_600.0
DAY_S: Final = 24 * HOUR_S
DAYS: Final = 7
MEETING_S: Final = 600.0
PEOPLE_PER_INTRODUCER: Final = 15
"""Introducers are evenly spaced by followers, including the fewest, the median and the most."""


def readers(seed: int, size: int) -> tuple[list[int], list[int]]:
    """Return the readers of each newcomer with one introduction, and of each with two.

    The second introduction is to a friend of the first introducer, so their followers overlap.
    """
    follows = draw_follows(seed, size)
    world = populate(seed, follows, [None] * size)
    people = list(world.peers)
    friends = {
        person: [people[n] for n in sorted(follows[person.number] - {size})] for person in people
    }
    ranked = sorted(
        people, key=lambda person: sum(person in followed for followed in friends.values())
    )
    gaps = 2 * max(1, size // PEOPLE_PER_INTRODUCER // 2)
    first = [ranked[index * (size - 1) // gaps] for index in range(gaps + 1)]
    second = [
        world.rng.pick([friend for friend in friends[introducer] if introducer in friends[friend]])
        for introducer in first
    ]
    for person in people:
        person.publish()
        offer_shuffled(person, friends[person])
    hosts = [*([introducer] for introducer in first), *map(list, zip(first, second, strict=True))]
    newcomers = [
        _introduce(size + 1 + index, introducers) for index, introducers in enumerate(hosts)
    ]
    for day in range(DAYS):
        for person in (*people, *newcomers):
            at = day * DAY_S + person.rng.within(8, 22) * HOUR_S
            world.at(at, person.start)
            world.at(at + person.rng.within(1, 3) * HOUR_S, person.stop)
    world.run(DAYS * DAY_S)
    counts = [sum(person.has(new) == new.has(new) for person in people) for new in newcomers]
    return counts[: len(first)], counts[len(first) :]


def _introduce(number: int, hosts: Sequence[LabPeer]) -> LabPeer:
    """Return a newcomer who has met some people, and then written a post."""
    world = hosts[0].world
    new = LabPeer(world, number)
    for host in hosts:
        for follower, other in ((new, host), (host, new)):
            follower.follow(other)
            follower.offer(other)
    new.publish()
    for peer in (new, *hosts):
        peer.start()
    world.run(world.now + MEETING_S)
    for peer in (new, *hosts):
        peer.stop()
    return new
