"""The scenario in the lab."""

from collections.abc import Sequence

from lichen.gossip.effects import Effect
from lichen.gossip.events import Connected, Event, ReceiptRecalled, ReceiptsWanted
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import Watcher, World
from twins import scenario
from twins.records import Record
from twins.scenario import PEERS, Phase, Scenario

INGEST_S = (0.001, 0.01)
"""From receiving a message to having stored it, on a solid-state disk."""


class Delays:
    """The delays of the scenario as a ``Latency``."""

    def draw_s(self, _rng: Rng, sender: int, receiver: int) -> float:
        return scenario.delay_s(sender, receiver)


class Recorder(Watcher):
    """A ``Watcher`` that records each peer, and has it ask for receipts as a shell does."""

    def __init__(self) -> None:
        self.records = [Record() for _ in range(PEERS)]

    def handled(self, peer: LabPeer, event: Event, _answer: Sequence[Effect]) -> None:
        self.records[peer.number].add(event, peer.world.now)
        if isinstance(event, Connected):
            peer.world.after(0.0, peer.world.dispatch, peer, ReceiptRecalled(event.connection, 0))

    def published(self, peer: LabPeer, _sequence: int, _data: bytes, _branch: int) -> None:
        peer.world.after(0.0, peer.world.dispatch, peer, ReceiptsWanted())


class Simulated:
    """A ``scenario.Network`` in virtual time."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._peers = world.peers

    def now(self) -> float:
        return self._world.now

    def byte_count(self) -> int:
        return self._world.byte_count

    def slow(self, peer: int, factor: float) -> None:
        self._peers[peer].slowness = factor

    def cut(self, peer: int) -> None:
        for other in self._peers:
            self._world.cut(self._peers[peer], other)

    def reconnect(self) -> None:
        self._world.heal()

    async def sleep(self, seconds: float) -> None:
        self._world.run(self._world.now + seconds)

    async def connect(self, client: int, server: int) -> None:
        self._world.connect(self._peers[client], self._peers[server])

    async def publish(self, peer: int, content: dict[str, object]) -> None:
        self._peers[peer].publish(content)

    async def held(self, peer: int) -> int:
        return sum(map(len, self._peers[peer].log.feeds.values()))


async def play(seed: int) -> tuple[list[Phase], list[Record]]:
    """Make a world and play the scenario in it."""
    world = World(seed, latency=Delays())
    world.jitter = scenario.JITTER
    world.uplink_bytes_per_s = scenario.UPLINK_BYTES_PER_S
    world.ingest_s = INGEST_S
    for number in range(PEERS):
        peer = world.add_peer()
        for content in scenario.follows(number):
            peer.publish(content)
        if number != scenario.NEWCOMER:
            world.dispatch(peer, peer.log.ingest(None, scenario.archive(is_sealed=True)))
    world.run(1.0)
    world.watcher = recorder = Recorder()
    return await Scenario(Simulated(world)).play(), recorder.records
