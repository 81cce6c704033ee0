"""Cross-checks of the event-level lab against the array models, on the same graphs.

Both spread the same messages over the same links with the same delays. ``world`` simulates cores
and frames, and ``arrays`` evaluates a formula on the graph. They share no code except the graph.
"""

from collections.abc import Callable, Iterator
from itertools import product

import numpy as np

from lichen.feed.content import Contact
from lichen.gossip.events import Address
from lichen.lab.baselines.broadcast import EagerCore
from lichen.lab.world.formats import lab_identity
from lichen.lab.world.links import frame_bytes
from lichen.lab.world.peers import Core, LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.tuning import rare_collections
from lichen.lab.world.world import World
from lichen.research.arrays.flood import flood, settled
from lichen.research.experiments.gossip import DelayWatcher, quantile
from lichen.research.graphs.generators import random_regular, scale_free
from lichen.research.graphs.graph import Graph
from lichen.research.reproduce.table import Effort, Figure, Table, within
from lichen.research.rng import ArrayRng, Floats
from lichen.wire.events import BodyType, SendItems
from lichen.words import N_

PEERS = 200
GRAPHS = 3
WARM_MESSAGES = 25
"""Messages published before anything is measured.

Until then sources still change for the better.
"""
MESSAGES = 10
PAUSE_S = 5.0
INGEST_S = 0.002
JITTER = 1.0
"""A message may take up to so much longer than its link's own delay, as a share of that."""
FIGURES = ("copies", "hops p50", "hops p99", "bytes")
TIMED = (*FIGURES, "seconds p50", "seconds p99")
TERMS = {
    "regular": "net without hubs",
    "scale-free": "net with hubs",
    "copies": "copies per delivery",
    "bytes": "bytes per delivery",
    "p50": "to reach half",
    "p99": "to reach 99 %",
    "world": "simulated peers",
    "arrays": "array model",
    "arrays / world": "model relative to simulation",
}
Cost = dict[str, float]


class _Measured:
    """A latency model with the fixed delays of one graph."""

    def __init__(self, graph: Graph, delays_s: Floats) -> None:
        pairs = zip(graph.senders.tolist(), graph.ends.tolist(), strict=True)
        self._delays_s: dict[tuple[int, int], float] = dict(
            zip(pairs, delays_s.tolist(), strict=True)
        )

    def draw_s(self, rng: Rng, sender: int, receiver: int) -> float:
        """Return the fixed delay of a link."""
        return self._delays_s[sender, receiver]


def _world(
    graph: Graph,
    delays_s: Floats,
    seed: int,
    core: Callable[[LabPeer], Core] | None,
    jitter: float,
) -> Cost:
    """Spread messages of peer 0 through a world; return what each of them cost."""
    world = World(seed, latency=_Measured(graph, delays_s))
    world.jitter = jitter
    world.ingest_s = (INGEST_S, INGEST_S)
    author = lab_identity(0).id
    ids = [lab_identity(number).id for number in range(graph.peers)]
    dials: list[dict[str, Address]] = [{} for _ in ids]
    for first, second in zip(graph.first.tolist(), graph.second.tolist(), strict=True):
        dials[second][f"lab:p{first}"] = Address(f"lab:p{first}", ids[first])
    for number, own in enumerate(ids):
        follows = (Contact(own, author, 1, 1),) if number else ()
        peer = LabPeer(world, number, hops_max=1, contacts=follows, make_core=core)
        peer.addresses = dials[number]
        peer.dials_all = True
        world.admit(peer)
    for _ in range(WARM_MESSAGES):
        world.run(world.now + PAUSE_S)
        world.peers[0].publish()
    world.run(world.now + PAUSE_S)
    copies = -world.message_count
    byte_count = -world.byte_count
    watch = world.watcher = DelayWatcher(world, set(range(graph.peers)))
    for _ in range(MESSAGES):
        world.peers[0].publish()
        world.run(world.now + PAUSE_S)
    hops = sorted(watch.hops)
    seconds = sorted(watch.delays_s)
    return {
        "copies": (copies + world.message_count) / watch.held,
        "hops p50": quantile(hops, 0.5),
        "hops p99": quantile(hops, 0.99),
        "bytes": (byte_count + world.byte_count) / watch.held,
        "seconds p50": quantile(seconds, 0.5),
        "seconds p99": quantile(seconds, 0.99),
    }


def _sizes() -> tuple[int, int]:
    """Return how long a message and a note of a feed are on a link."""
    world = World(0)
    peer = world.add_peer()
    for _ in range(WARM_MESSAGES):
        peer.publish()
    note = b'{"%s":%d}' % (peer.id.encode(), 2 * WARM_MESSAGES + 1)
    return tuple(  # type: ignore[return-value]
        frame_bytes(SendItems(1, BodyType.JSON, (item,)))
        for item in (peer.log.feeds[peer.id][-1], note)
    )


def _eager(graph: Graph, _delays_s: Floats, _rng: ArrayRng) -> Cost:
    result = flood(graph, 0)
    hops = np.repeat(np.arange(len(result.reached_at)), result.reached_at)[1:].tolist()
    message_bytes, _note_bytes = _sizes()
    copies = result.redundancy + 1
    return _cost(copies, hops, copies * message_bytes)


def _jittered(graph: Graph, delays_s: Floats, rng: ArrayRng) -> Cost:
    """Flood over links on which each message takes a time of its own."""
    hops: list[int] = []
    seconds: list[float] = []
    for _message in range(MESSAGES):
        own_s = delays_s * (1 + JITTER * rng.fractions(len(delays_s)))
        result = settled(graph, own_s, 0, INGEST_S)
        hops += result.hops[1:].tolist()
        seconds += result.at_s[1:].tolist()
    copies = flood(graph, 0).redundancy + 1
    message_bytes, _note_bytes = _sizes()
    seconds.sort()
    late = {f"seconds p{share}": quantile(seconds, share / 100) for share in (50, 99)}
    return _cost(copies, sorted(hops), copies * message_bytes) | late


def _sources(graph: Graph, delays_s: Floats, _rng: ArrayRng) -> Cost:
    result = settled(graph, delays_s, 0, INGEST_S)
    message_bytes, note_bytes = _sizes()
    others = result.reached - 1
    spent = result.sends * message_bytes + result.notes * note_bytes
    return _cost(result.redundancy + 1, sorted(result.hops[1:].tolist()), spent / others)


def _cost(copies: float, hops: list[int], spent: float) -> Cost:
    return dict(
        zip(FIGURES, (copies, quantile(hops, 0.5), quantile(hops, 0.99), spent), strict=True)
    )


SHAPES: dict[str, Callable[[ArrayRng], Graph]] = {
    "regular": lambda rng: random_regular(PEERS, 6, rng),
    "scale-free": lambda rng: scale_free(PEERS, 3, rng),
}


def _table(
    name: str,
    title: str,
    parameters: str,
    spread: Callable[[Graph, Floats, ArrayRng], Cost],
    core: Callable[[LabPeer], Core] | None,
    delays: Callable[[ArrayRng, int], Floats],
    figures: tuple[str, ...] = FIGURES,
    jitter: float = 0.0,
    note: str = "",
) -> Table:
    def measure(effort: Effort) -> dict[str, float]:
        measured: dict[str, float] = {}
        for shape, make in SHAPES.items():
            worlds = []
            arrays = []
            for number in range(effort.runs(GRAPHS, least=1)):
                rng = effort.rng("crosscheck", name, shape, number)
                graph = make(rng)
                delays_s = delays(rng, len(graph.ends))
                with rare_collections():
                    worlds.append(_world(graph, delays_s, number, core, jitter))
                arrays.append(spread(graph, delays_s, rng))
            for figure in figures:
                world, array = (
                    float(np.mean([cost[figure] for cost in costs])) for costs in (worlds, arrays)
                )
                measured[f"{shape}, {figure}, world"] = world
                measured[f"{shape}, {figure}, arrays"] = array
                measured[f"{shape}, {figure}, arrays / world"] = array / world
        return measured

    return Table(
        name=f"crosscheck/{name}",
        title=title,
        source="no paper: two programs of ours on the same graphs",
        parameters=f"{PEERS} peers on {GRAPHS} graphs of each shape, {parameters}",
        gate="the array model within 10 % of the simulated peers",
        figures=tuple(_figures(figures)),
        measure=measure,
        note=note,
        terms=TERMS,
    )


def _figures(figures: tuple[str, ...]) -> Iterator[Figure]:
    for shape, figure in product(SHAPES, figures):
        yield Figure(f"{shape}, {figure}, world")
        yield Figure(f"{shape}, {figure}, arrays")
        yield Figure(f"{shape}, {figure}, arrays / world", before=1.0, gate=within(0.1))


def _random_delays(rng: ArrayRng, count: int) -> Floats:
    return 0.02 + 0.18 * rng.fractions(count)


FLOOD = _table(
    "flood",
    N_("Flooding: a world of cores that flood beside the array model"),
    f"equal delays, {MESSAGES} messages; copies = redundancy + 1, all figures for each delivery",
    _eager,
    EagerCore,
    lambda _rng, count: np.full(count, 0.05),
)
SOURCES = _table(
    "sources",
    N_("The deployed exchange: a world of real cores beside the tree of shortest delays"),
    f"each link with delays of its own from 20 to 200 ms, {MESSAGES} messages after "
    f"{WARM_MESSAGES}; copies = redundancy + 1, all figures for each delivery",
    _sources,
    None,
    _random_delays,
    note=N_(
        "Delays are the same for each message. Where they change from message to message, peers "
        "keep changing their source, and the arrays say too little: "
        "lichen lab run gossip measures it."
    ),
)
JITTERED = _table(
    "jitter",
    N_("Flooding where each message takes a time of its own: world beside arrays"),
    f"each link with a delay of its own from 20 to 200 ms, each message up to {JITTER:.0%} later, "
    f"{MESSAGES} messages",
    _jittered,
    EagerCore,
    _random_delays,
    TIMED,
    JITTER,
)
TABLES = (FLOOD, SOURCES, JITTERED)
