"""The harness of the acceptance tests: figures with bounds, worlds from follow graphs, and meters.

``make bench-network`` runs all tests.
"""

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from math import inf, nan
from typing import Final

import msgspec
from msgspec.structs import replace

from lichen.feed.content import Contact
from lichen.gossip import events
from lichen.gossip.effects import Dial, Effect
from lichen.gossip.exchange.replication import FOLLOW
from lichen.lab.baselines.neighbours import DIALLERS
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.links import End, Lognormal, frame_bytes
from lichen.lab.world.peers import Core, LabPeer
from lichen.lab.world.tuning import use_huge_pages
from lichen.lab.world.world import Watcher, World
from lichen.wire.events import Command

HANDSHAKE_BYTES: Final = 64 + 64 + 112 + 80
STEP_S: Final = 0.05
"""The resolution of measured waiting times."""
POLL_S: Final = 0.5
"""The interval between checks of a ``FriendWatch``: about the time of a dial."""
LARGE: Final = 500
"""A world of so many peers runs faster in huge pages."""
LINKED_S: Final = 15.0
"""By this time, most links of a large world and most of its memory exist."""


class Figure(msgspec.Struct, frozen=True):
    """A measured value with its bounds and, in ``rivals``, the value of each baseline."""

    name: str
    unit: str
    ours: float
    at_most: float | None = None
    at_least: float | None = None
    """A figure without any bound is only shown."""
    rivals: dict[str, float] = {}
    reason: str = ""
    """Why it is known to miss its bound."""
    assumed: tuple[str, ...] = ()
    """The baselines whose value is an assumption, which no run could contradict."""

    @property
    def passes(self) -> bool:
        """Whether the deployed core is within the bounds."""
        is_low_enough = self.at_most is None or self.ours <= self.at_most
        return is_low_enough and (self.at_least is None or self.ours >= self.at_least)


class AcceptanceTest(msgspec.Struct, frozen=True):
    """A named scenario."""

    name: str
    measure: Callable[[int, int], Sequence[Figure]]
    """Takes a seed and a size. Every run returns figures of the same names, in the same order."""
    size: int
    """The size for which the bounds are stated: peers, feeds or messages."""


Baseline = Callable[[LabPeer], Core] | None
"""None is the deployed core."""
Scenario = Callable[[int, int, Baseline], list[Figure]]
"""Takes a seed, a size and the core that chooses the neighbours."""


def with_baselines(name: str, scenario: Scenario, size: int) -> AcceptanceTest:
    """Return a test that runs a scenario with the deployed core and with each baseline."""

    def measure(seed: int, size: int) -> list[Figure]:
        runs = {who: scenario(seed, size, baseline) for who, baseline in DIALLERS.items()}
        return [
            replace(figure, rivals={who: run[index].ours for who, run in runs.items()})
            for index, figure in enumerate(scenario(seed, size, None))
        ]

    return AcceptanceTest(name, measure, size)


def populate(seed: int, follows: Mapping[int, Collection[int]], cores: Sequence[Baseline]) -> World:
    """Return a world with one peer for each core, not started. Higher numbers are only feeds.

    Each peer knows whom it follows and whom they follow.
    """
    world = World(seed, latency=Lognormal())
    ids = {number: lab_identity(number).id for number in set(follows).union(*follows.values())}
    contacts_of = {
        source: [Contact(ids[source], ids[target], FOLLOW, 0) for target in sorted(targets)]
        for source, targets in follows.items()
    }
    for number, core in enumerate(cores):
        near = (number, *sorted(follows.get(number, ())))
        contacts = tuple(contact for source in near for contact in contacts_of.get(source, ()))
        world.peers.append(LabPeer(world, number, make_core=core, contacts=contacts))
    if len(cores) >= LARGE:
        world.at(LINKED_S, use_huge_pages)
    return world


def offer_shuffled(peer: LabPeer, others: Sequence[LabPeer]) -> None:
    """Offer addresses in random order."""
    peer.offer(*peer.world.rng.sample(others, len(others)))


def percent(outcomes: Collection[float]) -> float:
    """Return the mean of truth values or chances as a percentage, or NaN if there are none."""
    return 100 * sum(outcomes) / len(outcomes) if outcomes else nan


def time_until(world: World, is_done: Callable[[], bool], wait_s_max: float) -> float:
    """Run a world until something holds; return the seconds that it took, or infinity."""
    start = world.now
    while not is_done():
        if world.now - start >= wait_s_max:
            return inf
        world.run(world.now + STEP_S)
    return world.now - start


class Meter(Watcher):
    """Counts the dials of one peer from now on, and its bytes in both directions."""

    def __init__(self, peer: LabPeer) -> None:
        self._peer = peer
        self.dials: Counter[str] = Counter()
        self.byte_count = 0
        peer.world.watcher = self

    def handled(self, peer: LabPeer, event: events.Event, answer: Sequence[Effect]) -> None:
        """Count dials and handshakes."""
        if peer is not self._peer:
            return
        if type(event) is events.Connected:
            self.byte_count += HANDSHAKE_BYTES
        for effect in answer:
            if type(effect) is Dial:
                self.dials[effect.address] += 1

    def delivered(self, end: End, command: Command) -> None:
        """Count frames."""
        if self._peer in (end.owner, end.other.owner):
            self.byte_count += frame_bytes(command)


class FriendWatch:
    """Measures how long the given peers are without a friend although one answers.

    Strangers must not surround a peer, but a dial takes time. This inspects the simulated links,
    not the state of the core.
    """

    def __init__(self, world: World, peers: Iterable[LabPeer]) -> None:
        self._world = world
        self._lacking_s = dict.fromkeys(peers, 0.0)
        self.longest_s = 0.0
        """The longest time for which a peer could have had a link to a friend and had none."""
        self._poll()

    def _poll(self) -> None:
        for peer, before_s in self._lacking_s.items():
            self._lacking_s[peer] = before_s + POLL_S if lacks_friend(peer) else 0.0
            self.longest_s = max(self.longest_s, self._lacking_s[peer])
        self._world.after(POLL_S, self._poll)


def lacks_friend(peer: LabPeer) -> bool:
    """Return whether no working link is to a friend, although one at a known address answers."""
    if not peer.is_up:
        return False
    world = peer.world
    edges = peer.node.graph.edges(peer.id)
    for end in peer.ends.values():
        if edges.get(end.other.peer) == FOLLOW and end.is_open and not end.is_stuck:
            return False
    friends = (world.by_id.get(feed) for feed, value in edges.items() if value == FOLLOW)
    return any(
        friend is not None
        and (friend.address in peer.offered or friend.address in peer.addresses)
        and friend.answers(peer)
        for friend in friends
    )
