"""Measures of graphs: distances, clustering, components, hubs, delivery time and infection."""

import math

import numpy as np
from scipy import sparse
from scipy.sparse import csgraph

from lichen.research.arrays.flood import flood
from lichen.research.graphs.graph import Graph
from lichen.research.rng import ArrayRng, Flags, Floats, Ints

_SOURCES_AT_ONCE = 512
"""Eight words for each peer: rows that fit a line of the cache."""


def hops_from(graph: Graph, sources: Ints) -> Floats:
    """Return the hops from each source to everybody; infinite where there is no way."""
    hops = csgraph.dijkstra(graph.matrix(), directed=True, indices=sources, unweighted=True)
    return np.asarray(hops, dtype=np.float64)


def mean_distance(graph: Graph) -> float:
    """Return the mean hops over all pairs that can reach each other.

    Sources are spread side by side, one bit each: a hop is one "or" of everybody's neighbours.
    """
    total = 0
    pairs = 0
    linked = np.flatnonzero(graph.degrees)
    for first in range(0, graph.peers, _SOURCES_AT_ONCE):
        sources = np.arange(first, min(first + _SOURCES_AT_ONCE, graph.peers))
        reached = np.zeros((graph.peers, -(-len(sources) // 64)), dtype=np.uint64)
        bits = np.arange(len(sources))
        reached[sources, bits // 64] = np.uint64(1) << (bits % 64).astype(np.uint64)
        hops = 0
        known = len(sources)
        while True:
            hops += 1
            heard = np.bitwise_or.reduceat(reached[graph.ends], graph.starts[linked], axis=0)
            reached[linked] |= heard
            new = int(np.bitwise_count(reached).sum()) - known
            if not new:
                break
            known += new
            total += hops * new
            pairs += new
    return total / max(pairs, 1)


def clustering(graph: Graph) -> float:
    """Return the mean share of a peer's pairs of neighbours that are linked themselves."""
    matrix = graph.matrix()
    closed = np.asarray((matrix @ matrix).multiply(matrix).sum(axis=1)).ravel()
    pairs = graph.degrees * (graph.degrees - 1)
    return float(np.divide(closed, pairs, out=np.zeros(graph.peers), where=pairs > 0).mean())


def largest_component(graph: Graph, is_gone: Flags | None = None) -> int:
    """Return the size of the largest connected component, without the removed peers."""
    left = graph if is_gone is None else graph.without(is_gone)
    _, labels = csgraph.connected_components(left.matrix(), directed=False)
    if is_gone is not None:
        labels = labels[~is_gone]
    return int(np.bincount(labels).max()) if len(labels) else 0


def best_connected(graph: Graph, count: int, rng: ArrayRng) -> Flags:
    """Select the peers with the most links, as an attacker would. Ties are broken at random."""
    is_chosen = np.zeros(graph.peers, dtype=bool)
    is_chosen[np.argsort(-(graph.degrees + rng.fractions(graph.peers)))[:count]] = True
    return is_chosen


def random_peers(graph: Graph, count: int, rng: ArrayRng) -> Flags:
    """Select ``count`` peers at random, as accidents do."""
    is_chosen = np.zeros(graph.peers, dtype=bool)
    is_chosen[rng.order(graph.peers)[:count]] = True
    return is_chosen


def breakdown_share(graph: Graph) -> float:
    """Return the share of random losses at which a graph of these degrees falls apart.

    R. Cohen et al., PRL 85:4626 (2000): ``1 - 1 / (<k^2> / <k> - 1)``.
    """
    degrees = graph.degrees.astype(np.float64)
    return float(1 - 1 / ((degrees**2).mean() / degrees.mean() - 1))


def part_by_law(shares: Floats, attacked: float) -> float:
    """Return the giant component's share of an infinite graph after an attack on its hubs.

    ``shares`` is the degree distribution of an otherwise random graph. D. Callaway and others, PRL
    85:5468 (2000): with F the generating function of the remaining degrees, u = 1 - F1(1) + F1(u)
    and the component is F(1) - F(u), where F1 = F' / mean degree.
    """
    degrees = np.arange(len(shares))
    above = np.cumsum(shares[::-1])[::-1] - shares
    remaining_shares = shares - np.clip(attacked - above, 0, shares)
    weights = degrees * remaining_shares / (degrees * shares).sum()
    alone = 0.5
    before = 1.0
    while abs(alone - before) > 1e-12:
        before = alone
        alone = float(1 - weights.sum() + (weights[1:] * alone ** degrees[:-1]).sum())
    return float(remaining_shares.sum() - (remaining_shares * alone**degrees).sum())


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
        ranks = np.arange(len(senders)) - graph.starts[senders]
        turns[order] = 1 + ranks // uplink
    if delays is not None:
        turns += delays
    turns[rng.flags(loss, len(turns))] = 0
    shape = (graph.peers, graph.peers)
    # Without a copy, the next line would remove the lost links from the graph itself.
    taken = sparse.csr_array((turns, graph.ends, graph.starts), shape=shape, copy=True)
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
    reached_counts = [flood(graph, int(source), loss=loss, rng=rng).reached for source in sources]
    return float(np.mean(reached_counts)) / graph.peers


def reach_without(graph: Graph, is_gone: Flags, count: int, loss: float, rng: ArrayRng) -> float:
    """Return the share of the peers that are left which a flood of one of them reaches."""
    left = np.flatnonzero(~is_gone)
    sources = left[rng.below(len(left), count)]
    reached_counts = [
        flood(graph, int(source), loss=loss, is_gone=is_gone, rng=rng).reached for source in sources
    ]
    return float(np.mean(reached_counts)) / len(left)
