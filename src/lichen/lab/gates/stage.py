"""The setup of the neighbour scenarios: peers from a follow graph, meters and baselines."""

from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from math import inf
from typing import Final

from msgspec.structs import replace

from lichen.feed.content import Contact
from lichen.gossip import events
from lichen.gossip.effects import Dial, Effect
from lichen.gossip.exchange.replication import FOLLOW
from lichen.lab.gates.gate import Figure, Gate
from lichen.lab.rivals.dialling import DIALLERS
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.links import End, frame_bytes
from lichen.lab.world.network import Lognormal
from lichen.lab.world.peers import Core, LabPeer
from lichen.lab.world.world import World
from lichen.wire.events import Command

HANDSHAKE_BYTES: Final = 64 + 64 + 112 + 80
STEP_S: Final = 0.05
"""The resolution of measured waiting times."""

Rival = Callable[[LabPeer], Core] | None
"""None is the deployed core."""
Scenario = Callable[[int, int, Rival], list[Figure]]
"""Takes a seed, a size and the core that chooses the neighbours."""


def with_rivals(name: str, scenario: Scenario, size: int) -> Gate:
    """Return a test that runs a scenario with the deployed core and with each baseline."""

    def measure(seed: int, size: int) -> list[Figure]:
        runs = {who: scenario(seed, size, rival) for who, rival in DIALLERS.items()}
        return [
            replace(figure, rivals={who: run[place].ours for who, run in runs.items()})
            for place, figure in enumerate(scenario(seed, size, None))
        ]

    return Gate(name, measure, size)


def populate(seed: int, follows: Mapping[int, Collection[int]], cores: Sequence[Rival]) -> World:
    """Return a world with one peer for each core, not started. Higher numbers are only feeds.

    Each peer knows whom it follows and whom they follow.
    """
    world = World(seed, latency=Lognormal())
    ids = {number: lab_identity(number).id for number in set(follows).union(*follows.values())}
    said = {
        source: [Contact(ids[source], ids[target], FOLLOW, 0) for target in sorted(targets)]
        for source, targets in follows.items()
    }
    for number, core in enumerate(cores):
        near = (number, *sorted(follows.get(number, ())))
        contacts = tuple(contact for source in near for contact in said.get(source, ()))
        world.peers.append(LabPeer(world, number, make_core=core, contacts=contacts))
    return world


def offer_shuffled(peer: LabPeer, others: Sequence[LabPeer]) -> None:
    """Offer addresses in random order."""
    peer.offer(*peer.world.chance.sample(others, len(others)))


def time_until(world: World, is_done: Callable[[], bool], wait_s_max: float) -> float:
    """Run a world until something holds; return the seconds that it took, or infinity."""
    start = world.now
    while not is_done():
        if world.now - start >= wait_s_max:
            return inf
        world.run(world.now + STEP_S)
    return world.now - start


class Meter:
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

    def published(self, peer: LabPeer, sequence: int, data: bytes, branch: int) -> None:
        """Count nothing: writing uses no network."""
