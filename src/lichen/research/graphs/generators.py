"""Generators of graphs: ring, star, clique, tree and grid; random graphs; graphs on a plane.

Small world: D. Watts and S. Strogatz, Nature 393:440 (1998). Scale-free: A.-L. Barabási and
R. Albert, Science 286:509 (1999). Long links by distance: J. Kleinberg, Nature 406:845 (2000).
"""

import math

import numpy as np
from scipy.sparse import csgraph

from lichen.research.graphs.graph import Graph, GraphError
from lichen.research.rng import ArrayRng, Flags, Floats, Ints

CLIQUE_PEERS_MAX = 10_000
"""Fifty million links fill a gigabyte."""


def ring(peers: int, degree: int = 2) -> Graph:
    """Return a ring in which each peer is linked with the nearest ``degree`` others."""
    if degree < 0 or degree % 2 or degree >= peers:
        raise GraphError(
            f"a ring of {peers} peers needs an even degree below {peers}, not {degree}"
        )
    numbers = np.arange(peers)
    steps = range(1, degree // 2 + 1)
    return Graph(
        peers,
        np.tile(numbers, degree // 2),
        np.concatenate([np.empty(0, np.int64), *((numbers + step) % peers for step in steps)]),
    )


def star(peers: int) -> Graph:
    """Return everybody linked with peer 0 alone."""
    return Graph(peers, np.zeros(peers - 1, np.int64), np.arange(1, peers))


def clique(peers: int) -> Graph:
    """Return everybody linked with everybody."""
    if peers > CLIQUE_PEERS_MAX:
        raise GraphError(f"a clique may have {CLIQUE_PEERS_MAX} peers, not {peers}")
    first, second = np.triu_indices(peers, 1)
    return Graph(peers, first, second)


def tree(peers: int, branches: int = 2) -> Graph:
    """Return a complete tree with ``branches`` children per peer."""
    if branches < 1:
        raise GraphError(f"a tree needs at least one branch at each peer, not {branches}")
    below = np.arange(1, peers)
    return Graph(peers, (below - 1) // branches, below)


def flood_tree(graph: Graph) -> Graph:
    """Return the links over which a flood from peer 0 first reaches everybody."""
    order, before = csgraph.breadth_first_order(graph.matrix(), 0, directed=False)
    return Graph(graph.peers, order[1:].astype(np.int64), before[order[1:]].astype(np.int64))


def grid(side: int) -> Graph:
    """Return a square grid with open borders."""
    numbers = np.arange(side * side).reshape(side, side)
    return Graph(
        side * side,
        np.concatenate([numbers[:, :-1].ravel(), numbers[:-1].ravel()]),
        np.concatenate([numbers[:, 1:].ravel(), numbers[1:].ravel()]),
    )


_ROUNDS_AT_ONCE = 30
"""Bulk rounds of redrawing repeated links; the remaining ones are fixed one by one."""
REDRAW_ROUNDS_MAX = 1_000
"""Rounds of redrawing invalid links. Each leaves a fraction, so a feasible graph needs fewer."""


def random_regular(peers: int, degree: int, rng: ArrayRng) -> Graph:
    """Return a random graph in which all peers have the same degree."""
    if degree < 0 or degree >= peers or peers * degree % 2:
        raise GraphError(
            f"{peers} peers cannot have {degree} links each: "
            "that takes fewer links than peers, and an even number of ends"
        )
    if 2 * degree > peers:
        return _without_links_of(random_regular(peers, peers - 1 - degree, rng))
    ends = np.repeat(np.arange(peers), degree)[rng.order(peers * degree)]
    first = ends[0::2].copy()
    second = ends[1::2].copy()
    for _round in range(_ROUNDS_AT_ONCE):
        bad = np.flatnonzero(_repeats(peers, first, second))
        if not len(bad):
            break
        mixed = np.unique(np.concatenate([bad, rng.below(len(first), len(bad) + 8)]))
        loose = np.concatenate([first[mixed], second[mixed]])[rng.order(2 * len(mixed))]
        first[mixed], second[mixed] = loose[: len(mixed)], loose[len(mixed) :]
    _swap_repeats(peers, first, second, rng)
    return Graph(peers, first, second)


def _swap_repeats(peers: int, first: Ints, second: Ints, rng: ArrayRng) -> None:
    """Fix the remaining repeats one by one, by swapping ends with another link."""

    def key(peer: int, other: int) -> int:
        return min(peer, other) * peers + max(peer, other)

    bad = np.flatnonzero(_repeats(peers, first, second)).tolist()
    if not bad:
        return
    pairs = list(zip(first.tolist(), second.tolist(), strict=True))
    is_bad = set(bad)
    known = {key(*pair) for index, pair in enumerate(pairs) if index not in is_bad}
    while bad:
        index = bad[-1]
        other = int(rng.below(len(pairs), 1)[0])
        if other in is_bad:
            continue
        (bad_first, bad_second) = pairs[index]
        (other_first, other_second) = pairs[other]
        new_keys = {key(bad_first, other_second), key(other_first, bad_second)}
        if (
            bad_first == other_second
            or other_first == bad_second
            or len(new_keys) < 2
            or new_keys & known
        ):
            continue
        known -= {key(other_first, other_second)}
        known |= new_keys
        pairs[index] = (bad_first, other_second)
        pairs[other] = (other_first, bad_second)
        is_bad.remove(bad.pop())
    first[:], second[:] = zip(*pairs, strict=True)


def _without_links_of(graph: Graph) -> Graph:
    """Return the complement of a graph."""
    first, second = np.triu_indices(graph.peers, 1)
    keys = first * graph.peers + second
    is_link = ~np.isin(keys, graph.first * graph.peers + graph.second)
    return Graph(graph.peers, first[is_link], second[is_link])


def small_world(peers: int, degree: int, rewired: float, rng: ArrayRng) -> Graph:
    """Return a ring of neighbours of which a share of the links leads anywhere."""
    return rewire(ring(peers, degree), rewired, rng)


def rewire(nearest: Graph, rewired: float, rng: ArrayRng) -> Graph:
    """Return a graph with one end of a share of its links moved to anybody."""
    _check_share(rewired)
    peers = nearest.peers
    is_loose = rng.flags(rewired, nearest.links)
    # Links that stay come first: of two that are the same, the later one is drawn again.
    order = np.argsort(is_loose, kind="stable")
    first = nearest.first[order]
    second = nearest.second[order]
    loose = np.arange(nearest.links - int(is_loose.sum()), nearest.links)
    for _round in range(REDRAW_ROUNDS_MAX):
        second[loose] = rng.others(peers, first[loose])
        loose = loose[_repeats(peers, first, second)[loose]]
        if not len(loose):
            return Graph(peers, first, second)
    raise GraphError(f"no small world of {peers} peers with {nearest.links} links was found")


def scale_free(peers: int, links_each: int, rng: ArrayRng) -> Graph:
    """Return a graph grown by preferential attachment."""
    if not 1 <= links_each < peers:
        raise GraphError(f"a new peer can make 1 to {peers - 1} links, not {links_each}")
    drawn = iter(rng.fractions(4 * peers * links_each + 64).tolist())
    first: list[int] = [0] * links_each
    second: list[int] = list(range(1, links_each + 1))
    ends = [end for pair in zip(first, second, strict=True) for end in pair]
    for peer in range(links_each + 1, peers):
        chosen: list[int] = []
        while len(chosen) < links_each:
            fraction = next(drawn, None)
            if fraction is None:
                drawn = iter(rng.fractions(peers * links_each + 64).tolist())
                continue
            end = ends[int(fraction * len(ends))]
            if end not in chosen:
                chosen.append(end)
        for end in chosen:
            first.append(end)
            second.append(peer)
            ends += (end, peer)
    return Graph(peers, np.array(first), np.array(second))


def random_graph(peers: int, links: int, rng: ArrayRng) -> Graph:
    """Return a graph with ``links`` links between random pairs."""
    most = peers * (peers - 1) // 2
    if not 0 <= links <= most:
        raise GraphError(f"{peers} peers can have 0 to {most} links, not {links}")
    pairs = np.empty(0, np.int64)
    while len(pairs) < links:
        more = links - len(pairs)
        first = rng.below(peers, more + more // 8 + 8)
        second = rng.others(peers, first)
        keys = np.minimum(first, second) * peers + np.maximum(first, second)
        _, first_indexes = np.unique(np.concatenate([pairs, keys]), return_index=True)
        pairs = np.concatenate([pairs, keys])[np.sort(first_indexes)][:links]
    return Graph(peers, pairs // peers, pairs % peers)


def likely_links(peers: int, probability: float, rng: ArrayRng) -> Graph:
    """Return a graph in which each pair is linked with the same probability."""
    _check_share(probability)
    first, second = np.triu_indices(peers, 1)
    is_link = rng.flags(probability, len(first))
    return Graph(peers, first[is_link], second[is_link])


def links_made(peers: int, links_each: float, rng: ArrayRng) -> Graph:
    """Return a graph in which each peer links to ``links_each`` random others on average."""
    if not 0 <= links_each < peers:
        raise GraphError(f"a peer can make 0 to {peers - 1} links, not {links_each}")
    makers = np.repeat(np.arange(peers), int(links_each))
    extra = round((links_each - int(links_each)) * peers)
    makers = np.concatenate([makers, rng.order(peers)[:extra]])
    return Graph(peers, makers, rng.others(peers, makers))


def _repeats(peers: int, first: Ints, second: Ints) -> Flags:
    """Return which links lead to oneself or repeat an earlier link."""
    keys = np.minimum(first, second) * peers + np.maximum(first, second)
    order = np.argsort(keys, kind="stable")
    is_repeat = np.zeros(len(keys), dtype=bool)
    is_repeat[order[1:]] = keys[order[1:]] == keys[order[:-1]]
    return np.asarray(is_repeat | (first == second))


def _check_share(share: float) -> None:
    if not 0 <= share <= 1:
        raise GraphError(f"a share lies between 0 and 1, not at {share}")


class Plane:
    """Peers on a square lattice that wraps around, one step apart.

    Peer ``i + 1`` is next to peer ``i`` and peer ``i + columns`` above it, modulo the number of
    peers, so any number fills the plane. Stored is the distance from peer ``i`` to peer ``i + n``.
    """

    __slots__ = ("_lengths", "peers")

    def __init__(self, peers: int) -> None:
        self.peers = peers
        columns = max(1, math.isqrt(peers))
        rows = -(-peers // columns)
        across, up = np.meshgrid(np.arange(-columns, columns + 1), np.arange(-rows, rows + 1))
        self._lengths = np.full(peers, np.inf)
        offsets = (across + up * columns) % peers
        np.minimum.at(self._lengths, offsets.ravel(), np.hypot(across, up).ravel())

    def distance(self, first: Ints, second: Ints) -> Floats:
        """Return how far apart peers are, in steps."""
        return np.asarray(self._lengths[(second - first) % self.peers])

    def length_each(self, graph: Graph) -> float:
        """Return the total length of the links, per peer."""
        return float(self.distance(graph.first, graph.second).sum()) / self.peers

    def near(self, degree: int) -> Graph:
        """Return everybody linked with the ``degree`` nearest."""
        if degree < 0 or degree % 2 or degree >= self.peers:
            raise GraphError(
                f"{self.peers} peers on a plane need an even degree below {self.peers}, "
                f"not {degree}"
            )
        ahead = np.arange(1, (self.peers + 1) // 2)
        steps = ahead[np.argsort(self._lengths[ahead], kind="stable")][: degree // 2]
        numbers = np.tile(np.arange(self.peers), len(steps))
        return Graph(self.peers, numbers, (numbers + np.repeat(steps, self.peers)) % self.peers)

    def near_and_far(self, degree: int, rewired: float, rng: ArrayRng) -> Graph:
        """Return a small world: the nearest, with a share of the links leading anywhere."""
        return rewire(self.near(degree), rewired, rng)
