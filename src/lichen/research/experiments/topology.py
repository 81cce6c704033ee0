"""Speed against robustness for each topology, from the clique to the small world.

S. Navlakha and Z. Bar-Joseph, "Distributed information processing in biological and computational
systems", CACM 58(1):94, 2015: where little goes wrong, dense nets with hubs are fast; where noise
and bad messages are expected, sparse nets without hubs are better.

Peers lie on a plane. A network's cost is either the number of its links or, as in a body or a town,
their length. With cost by length, every topology has the same budget per peer and takes the densest
form that it can afford; one whose sparsest form is too long is omitted. Copies take time in
proportion to distance.

Robustness is the mean of three shares: peers still reached after accidents, after an attack on the
best connected, and peers that a bad message does not infect.
"""

from collections.abc import Callable, Iterator, Sequence

import numpy as np

from lichen.research.experiments.experiment import ParameterError, ResultRow, Values
from lichen.research.graphs.generators import (
    Plane,
    clique,
    flood_tree,
    random_regular,
    ring,
    scale_free,
    star,
    tree,
)
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import (
    best_connected,
    delivery_rounds,
    infected,
    percentile,
    random_peers,
    reach_without,
    sends_each,
)
from lichen.research.rng import ArrayRng

SOURCES = 20


def _trees(plane: Plane, _values: Values, _rng: ArrayRng) -> Iterator[Graph]:
    yield tree(plane.peers, 2)
    yield flood_tree(plane.near(4))


def _regular(plane: Plane, values: Values, rng: ArrayRng) -> Iterator[Graph]:
    degree = int(values["degree"])
    yield random_regular(plane.peers, degree, rng)
    for fewer in range(degree - 1, 1, -1):
        if plane.peers * fewer % 2 == 0:
            yield random_regular(plane.peers, fewer, rng)


def _scale_free(plane: Plane, values: Values, rng: ArrayRng) -> Iterator[Graph]:
    for links_each in range(max(1, int(values["degree"]) // 2), 0, -1):
        yield scale_free(plane.peers, links_each, rng)


def _small_worlds(plane: Plane, values: Values, rng: ArrayRng) -> Iterator[Graph]:
    for degree in range(int(values["degree"]) // 2 * 2, 0, -2):
        yield plane.near_and_far(degree, float(values["rewired"]), rng)


def _lattices(plane: Plane, values: Values, _rng: ArrayRng) -> Iterator[Graph]:
    for degree in range(int(values["degree"]) // 2 * 2, 0, -2):
        yield plane.near(degree)


NETS: dict[str, Callable[[Plane, Values, ArrayRng], Iterator[Graph]]] = {
    "clique": lambda plane, _values, _rng: iter([clique(plane.peers)]),
    "star": lambda plane, _values, _rng: iter([star(plane.peers)]),
    "tree": _trees,
    "ring": lambda plane, _values, _rng: iter([ring(plane.peers)]),
    "lattice": _lattices,
    "regular": _regular,
    "scale-free": _scale_free,
    "small-world": _small_worlds,
}
"""For each topology, its forms from the densest to the sparsest."""


def run(seed: int, values: Values) -> list[ResultRow]:
    """Measure every topology within the budget. Raises ``ParameterError``."""
    plane = Plane(int(values["peers"]))
    paid = float(values["length"]) if values["cost"] == "length" else np.inf
    rows: list[ResultRow] = []
    for name, kinds in NETS.items():
        rng = ArrayRng(seed, "topology", name)
        nets = kinds(plane, values, rng)
        graph = next((net for net in nets if plane.length_each(net) <= paid), None)
        if graph is not None:
            rows.append({"net": name, **_measure(graph, plane, values, rng)})
    if not rows:
        raise ParameterError(f"no net has links of only {paid:g} steps a peer")
    for row, is_best in zip(rows, best_of_both(rows), strict=True):
        row["is_best_of_both"] = is_best
    return rows


def _measure(graph: Graph, plane: Plane, values: Values, rng: ArrayRng) -> ResultRow:
    loss = float(values["loss"])
    count = round(float(values["gone"]) * graph.peers)
    uplink = None if values["cost"] == "free" else int(values["uplink"])
    sources = rng.below(graph.peers, SOURCES)
    delays = float(values["latency"]) * plane.distance(graph.senders, graph.ends)
    quiet, rounds = (
        delivery_rounds(graph, sources, rng, uplink=uplink, loss=share, delays=delays)
        for share in (0, loss)
    )
    accident = reach_without(graph, random_peers(graph, count, rng), SOURCES, loss, rng)
    attacked = best_connected(graph, count, rng)
    attack = reach_without(graph, attacked, SOURCES, loss, rng)
    harm = infected(graph, sources, float(values["catching"]), rng)
    return {
        "links_each": 2 * graph.links / graph.peers,
        "links_max": int(graph.degrees.max()),
        "length_each": plane.length_each(graph),
        "sends_each": sends_each(graph),
        "rounds_p90_quiet": percentile(quiet, 0.9),
        "rounds_p50": percentile(rounds, 0.5),
        "rounds_p90": percentile(rounds, 0.9),
        "rounds_p99": percentile(rounds, 0.99),
        "reach": float(np.isfinite(rounds).mean()),
        "reach_accident": accident,
        "reach_attack": attack,
        "infected": harm,
        "robustness": (accident + attack + 1 - harm) / 3,
    }


def best_of_both(rows: Sequence[ResultRow]) -> list[bool]:
    """Return which nets no other beats in both speed and robustness."""
    points = [_point(row) for row in rows]
    return [
        not any(other != own and other[0] <= own[0] and other[1] >= own[1] for other in points)
        for own in points
    ]


def _point(row: ResultRow) -> tuple[float, float]:
    rounds = row["rounds_p90"]
    robustness = row["robustness"]
    assert isinstance(robustness, float), "every row has it"
    return (float(rounds) if isinstance(rounds, int | float) else np.inf, robustness)
