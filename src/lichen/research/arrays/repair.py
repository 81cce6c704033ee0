"""Repair after a crash: a few live links each, and a longer list of addresses to fall back on.

This is the core of HyParView (J. Leitão, J. Pereira, L. Rodrigues, DSN 2007). A peer that lost
links asks the peers of its passive view in turn. A peer with a free slot accepts. A full one
refuses, unless the asker has no link at all; then it drops a random link.
"""

import numpy as np

from lichen.research.arrays.flood import flood
from lichen.research.graphs.generators import random_regular
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import random_peers
from lichen.research.rng import ArrayRng, Flags, Ints

SWEEPS = 3


def reach_after_crash(
    peers: int, active: int, passive: int, crashed: float, rng: ArrayRng
) -> tuple[float, float]:
    """Return the share of survivors that a flood reaches, before and after the repair."""
    graph = random_regular(peers, active, rng)
    views = rng.others(peers, np.repeat(np.arange(peers)[:, None], passive, axis=1))
    is_gone = random_peers(graph, round(crashed * peers), rng)
    left = graph.without(is_gone)
    repaired = repair(left, views, is_gone, active, rng)
    source = int(np.flatnonzero(~is_gone)[rng.below(int((~is_gone).sum()), 1)[0]])
    survivors = int((~is_gone).sum())
    return flood(left, source).reached / survivors, flood(repaired, source).reached / survivors


def repair(graph: Graph, views: Ints, is_gone: Flags, active: int, rng: ArrayRng) -> Graph:
    """Return the graph after a few sweeps in which all peers replace their lost links."""
    rows = graph.neighbours()
    addresses = views.tolist()
    alive = np.flatnonzero(~is_gone)
    for _sweep in range(SWEEPS):
        drawn = iter(rng.fractions(len(alive)).tolist())
        for peer in alive[rng.order(len(alive))].tolist():
            addresses[peer] = [end for end in addresses[peer] if not is_gone[end]]
            for end in addresses[peer]:
                if len(rows[peer]) >= active:
                    break
                if end == peer or end in rows[peer]:
                    continue
                if len(rows[end]) >= active and rows[peer]:
                    continue
                if len(rows[end]) >= active:
                    dropped = rows[end].pop(int(next(drawn) * len(rows[end])))
                    rows[dropped].remove(end)
                rows[peer].append(end)
                rows[end].append(peer)
    first = np.repeat(np.arange(graph.peers), [len(row) for row in rows])
    second = np.array([end for row in rows for end in row], dtype=np.int64)
    return Graph(graph.peers, first, second)
