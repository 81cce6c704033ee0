"""Acceptance tests on fixed links: how fast messages spread, and how many are duplicates.

The deployed core, flood and Plumtree get the same links, delays, authors and faults. Nobody has
an address to dial, so that the figures show the choice of sources and not that of neighbours.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from math import ceil, inf
from typing import NamedTuple

from lichen.feed.content import Contact
from lichen.gossip import events
from lichen.gossip.effects import Effect
from lichen.lab.acceptance.harness import AcceptanceTest, Baseline, Figure
from lichen.lab.baselines.broadcast import Flood, Plumtree
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import Watcher, World

CORES: Mapping[str, Baseline] = {"ours": None, "flood": Flood, "Plumtree": Plumtree}
LINKS = 8
AUTHORS = 8
MEDIAN_DELAY_S = 0.08
WRITE_S = (0.001, 0.002)
"""The time to store one message. A world's default, up to 50 ms, models a busy disk."""
PAUSE_S = 2.0
"""The time between two published messages."""
SETTLE_S = 10.0
WARM_ROUNDS = 5
"""Messages of each author before anything is measured."""
SLOWNESS = 4.0
UPLINK_BYTES_PER_S = 125_000.0
SYNC_FEEDS = 100
SYNC_S_MAX = 300.0


class _SameDelays:
    """Lognormal delays that depend on the seed and the two peers alone."""

    def __init__(self, seed: int) -> None:
        self._seed = seed

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        return Rng(self._seed, "delay", sender, receiver).lognormal(MEDIAN_DELAY_S)


class _Stopwatch(Watcher):
    """Measures how long each message takes from its author to each other log."""

    def __init__(self) -> None:
        self.delays_s: list[float] = []
        self._published_at: dict[tuple[str, int], float] = {}

    def published(self, peer: LabPeer, sequence: int, data: bytes, branch: int) -> None:
        self._published_at[peer.id, sequence] = peer.world.now

    def handled(self, peer: LabPeer, event: events.Event, answer: Sequence[Effect]) -> None:
        if type(event) is events.Ingested and event.connection is not None:
            for grown in event.progress:
                for sequence in range(grown.first, grown.last + 1):
                    self.delays_s.append(peer.world.now - self._published_at[grown.feed, sequence])


class SpreadOutcome(NamedTuple):
    """The cost of a series of messages. A message that never arrived has an infinite delay."""

    delay_s: float
    surplus_percent: float


def _add_reader(world: World, authors: int, make_core: Baseline) -> LabPeer:
    """Add a peer that follows the first peers of the world."""
    own = lab_identity(len(world.peers), is_sealed=True).id
    feeds = (lab_identity(number, is_sealed=True).id for number in range(authors))
    contacts = tuple(Contact(own, feed, 1, 1) for feed in feeds if feed != own)
    return world.add_peer(contacts=contacts, make_core=make_core)


class Mesh:
    """Peers with ``LINKS`` random links each, who all carry the feeds of the first few."""

    def __init__(self, seed: int, size: int, make_core: Baseline, *, receipts: bool = True) -> None:
        world = self.world = World(seed, latency=_SameDelays(seed))
        world.ingest_s = WRITE_S
        self._watch = world.watcher = _Stopwatch()
        self.rng = Rng(seed, "mesh")
        for _ in range(size):
            _add_reader(world, AUTHORS, make_core)
        pairs: set[tuple[int, int]] = set()
        for _ in range(LINKS // 2):
            ring = self.rng.sample(range(size), size)
            pairs |= {
                (min(pair), max(pair)) for pair in zip(ring, ring[1:] + ring[:1], strict=True)
            }
        for client, server in sorted(pairs):
            world.dial(world.peers[client], world.peers[server].address)
        world.run(SETTLE_S)
        self._asks_receipts = receipts and make_core is None
        """As in a running peer, each neighbour sends an author's newest message back."""
        if self._asks_receipts:
            for author in world.peers[:AUTHORS]:
                for connection in author.ends:
                    world.dispatch(author, events.ReceiptRecalled(connection, 0))
        self.spread(WARM_ROUNDS)

    def spread(self, rounds: int) -> SpreadOutcome:
        """Let each author publish ``rounds`` times; return the p99 delay and the surplus."""
        world = self.world
        delays_s = self._watch.delays_s
        delays_s.clear()
        before = world.message_count
        for author in world.peers[:AUTHORS] * rounds:
            author.publish()
            if self._asks_receipts:
                world.dispatch(author, events.ReceiptsWanted())
            world.run(world.now + PAUSE_S)
        world.run(world.now + SETTLE_S)
        due = AUTHORS * rounds * (sum(peer.is_up for peer in world.peers) - 1)
        ranked = sorted(delays_s) + [inf] * (due - len(delays_s))
        surplus = world.message_count - before - len(delays_s)
        return SpreadOutcome(ranked[ceil(0.99 * due) - 1], 100 * surplus / due)


def _figure(name: str, unit: str, values: Mapping[str, float], at_most: float | None) -> Figure:
    rivals = {core: value for core, value in values.items() if core != "ours"}
    return Figure(name, unit, values["ours"], at_most=at_most, rivals=rivals)


def _compare(
    name: str, outcomes: Mapping[str, SpreadOutcome], ratio_max: float, surplus_max: float | None
) -> list[Figure]:
    delays = {core: 1000 * outcome.delay_s for core, outcome in outcomes.items()}
    ratios = {core: delay / delays["flood"] for core, delay in delays.items()}
    surplus = {core: outcome.surplus_percent for core, outcome in outcomes.items()}
    return [
        _figure(f"{name}: surplus copies", "%", surplus, surplus_max),
        _figure(f"{name}: p99 against flood's", "x", ratios, ratio_max),
        _figure(f"{name}: p99", "ms", delays, None),
    ]


def measure_slowing(seed: int, size: int) -> list[Figure]:
    """Measure a steady mesh, and each feed from its fourth message after 20 % turned slow."""
    steady = {}
    slowed = {}
    for name, make_core in CORES.items():
        mesh = Mesh(seed, size, make_core)
        steady[name] = mesh.spread(3)
        for peer in mesh.rng.sample(mesh.world.peers, size // 5):
            peer.slowness = SLOWNESS
        mesh.spread(3)
        slowed[name] = mesh.spread(3)
    return _compare("steady", steady, 1.05, 1.0) + _compare("20 % slow", slowed, 1.05, 1.0)


def measure_crash(seed: int, size: int) -> list[Figure]:
    """Measure the first message of each feed after 30 % of the peers, but no authors, crashed."""
    outcomes = {}
    for name, make_core in CORES.items():
        mesh = Mesh(seed, size, make_core)
        for peer in mesh.rng.sample(mesh.world.peers[AUTHORS:], size * 3 // 10):
            peer.crash()
        outcomes[name] = mesh.spread(1)
    return _compare("30 % crash", outcomes, 1.3, None)


def sync_newcomer(seed: int, size: int, make_core: Baseline) -> SpreadOutcome:
    """Let a newcomer fetch ``size`` messages of about 700 bytes from neighbours that have all."""
    world = World(seed, latency=_SameDelays(seed))
    world.uplink_bytes_per_s = UPLINK_BYTES_PER_S
    watch = world.watcher = _Stopwatch()
    authors = [world.add_peer() for _ in range(SYNC_FEEDS)]
    lots = [author for author in authors for _ in range(ceil(world.rng.exponential(20)))]
    for _ in range(size):
        world.rng.pick(lots).publish({"type": "post", "text": "x" * 350})
    newcomer = _add_reader(world, SYNC_FEEDS, make_core)
    for _ in range(LINKS):
        holder = _add_reader(world, SYNC_FEEDS, make_core)
        for author in world.rng.sample(authors, SYNC_FEEDS):
            holder.log.feeds.update({feed: [*held] for feed, held in author.log.feeds.items()})
        world.dial(newcomer, holder.address)
    world.transmissions = Counter()
    world.run(SYNC_S_MAX)
    copies = sum(count for key, count in world.transmissions.items() if key[0] == newcomer.name)
    stored = len(watch.delays_s)
    return SpreadOutcome(
        max(watch.delays_s) if stored == size else inf, 100 * (copies - stored) / size
    )


def measure_first_sync(seed: int, size: int) -> list[Figure]:
    """Measure a first sync over eight uplinks of 1 Mbit/s. Plumtree has no rule for a backlog."""
    outcomes = {name: sync_newcomer(seed, size, CORES[name]) for name in ("ours", "flood")}
    times = {name: outcome.delay_s for name, outcome in outcomes.items()}
    surplus = {name: outcome.surplus_percent for name, outcome in outcomes.items()}
    return [
        _figure("first sync: time", "s", times, 15.0),
        _figure("first sync: surplus copies", "%", surplus, 10.0),
    ]


TESTS = (
    AcceptanceTest("first-sync", measure_first_sync, 10_000),
    AcceptanceTest("steady-and-slow", measure_slowing, 1_000),
    AcceptanceTest("crash-30", measure_crash, 1_000),
)
