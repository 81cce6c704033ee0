"""Measures used by several experiments: delivery time, reach and infection."""

import math

import numpy as np
from scipy import sparse
from scipy.sparse import csgraph

from lichen.research.arrays.flood import flood
from lichen.research.graphs.graph import Graph
from lichen.research.rng import ArrayRng, Flags, Floats, Ints


def delivery_rounds(
    graph: Graph,
    sources: Ints,
    rng: ArrayRng,
    *,
    uplink: int | None,
    loss: float,
    delays: Floats | None = None,
) -> Floats:
    """Return the round in which each peer is reached from each source; infinite for never.

    With an ``uplink``, a peer sends to a few neighbours per round in random order; without one, all
    copies leave in one round. Lost copies are not resent. ``delays`` are added to the waiting time
    of each directed link, row by row.
    """
    senders = graph.senders
    turns = np.ones(len(senders))
    if uplink is not None:
        order = np.lexsort((rng.fractions(len(senders)), senders))
        places = np.arange(len(senders)) - graph.starts[senders]
        turns[order] = 1 + places // uplink
    if delays is not None:
        turns += delays
    turns[rng.flags(loss, len(turns))] = 0
    shape = (graph.peers, graph.peers)
    taken = sparse.csr_array((turns, graph.ends, graph.starts), shape=shape)
    taken.eliminate_zeros()
    return np.asarray(csgraph.dijkstra(taken, indices=sources))


def percentile(rounds: Floats, share: float) -> float | None:
    """Return when a share of all peers has been reached, or None if that never happens."""
    latest = float(np.sort(rounds.ravel())[math.ceil(share * rounds.size) - 1])
    return latest if math.isfinite(latest) else None


def sends_each(graph: Graph) -> float:
    """Return the copies that a flood sends for each peer it reaches."""
    return (2 * graph.links - (graph.peers - 1)) / (graph.peers - 1)


def infected(graph: Graph, sources: Ints, catching: float, rng: ArrayRng) -> float:
    """Return the share that a bad message infects, if each link passes it on with a probability."""
    loss = 1 - catching
    found = [flood(graph, int(source), loss=loss, rng=rng).reached for source in sources]
    return float(np.mean(found)) / graph.peers


def reach_without(graph: Graph, is_gone: Flags, count: int, loss: float, rng: ArrayRng) -> float:
    """Return the share of the peers that are left which a flood of one of them reaches."""
    left = np.flatnonzero(~is_gone)
    sources = left[rng.below(len(left), count)]
    found = [
        flood(graph, int(source), loss=loss, is_gone=is_gone, rng=rng).reached for source in sources
    ]
    return float(np.mean(found)) / len(left)
