"""One flood as an array model, for the largest networks: arrivals by hop, and the cost."""

from collections.abc import Callable

from lichen.research.arrays.flood import flood
from lichen.research.experiments.experiment import ResultRow, Values
from lichen.research.extras import Engine
from lichen.research.graphs.generators import (
    random_graph,
    random_regular,
    ring,
    scale_free,
    small_world,
    tree,
)
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import random_peers
from lichen.research.rng import ArrayRng

COMPILED_PEERS_MIN = 100_000
"""A smaller flood takes milliseconds, and numba would compile for seconds."""
MAKERS: dict[str, Callable[[int, int, ArrayRng], Graph]] = {
    "regular": random_regular,
    "small-world": lambda peers, degree, rng: small_world(peers, degree, 0.1, rng),
    "scale-free": lambda peers, degree, rng: scale_free(peers, max(1, degree // 2), rng),
    "random": lambda peers, degree, rng: random_graph(peers, peers * degree // 2, rng),
    "tree": lambda peers, degree, _rng: tree(peers, max(1, degree - 1)),
    "ring": lambda peers, degree, _rng: ring(peers, degree),
}


def run(seed: int, values: Values) -> list[ResultRow]:
    """Flood one message through one net. Raises ``ParameterError``."""
    rng = ArrayRng(seed, "flood", str(values["graph"]))
    graph = MAKERS[str(values["graph"])](int(values["peers"]), int(values["degree"]), rng)
    is_gone = random_peers(graph, round(float(values["gone"]) * graph.peers), rng)
    alive = (~is_gone).nonzero()[0]
    source = int(alive[rng.below(len(alive), 1)[0]])
    loss = float(values["loss"])
    engine = Engine.NUMPY if graph.peers < COMPILED_PEERS_MIN else None
    result = flood(graph, source, loss=loss, is_gone=is_gone, rng=rng, engine=engine)
    return [
        {
            "links": graph.links,
            "reached": result.reached,
            "delivery": result.reached / len(alive),
            "redundancy": result.redundancy,
            "hops_p50": result.hops_at(0.5),
            "hops_p99": result.hops_at(0.99),
            "hops_last": result.hops_last,
            "sends": result.sends,
            "bytes": result.sends * int(values["message_bytes"]),
            "reached_at": list(result.reached_at),
        }
    ]
