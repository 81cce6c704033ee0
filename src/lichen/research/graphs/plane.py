"""Peers on a plane, with distances and link lengths.

Peers lie on a square lattice that wraps around, one step apart. Peer ``i + 1`` is next to peer
``i`` and peer ``i + columns`` above it, modulo the number of peers, so any number fills the plane.
"""

import math

import numpy as np

from lichen.research.graphs.graph import Graph, GraphError
from lichen.research.graphs.random import rewire
from lichen.research.rng import ArrayRng, Floats, Ints


class Plane:
    """The positions of peers, stored as the distance from peer ``i`` to peer ``i + n``."""

    __slots__ = ("_lengths", "peers")

    def __init__(self, peers: int) -> None:
        self.peers = peers
        columns = max(1, math.isqrt(peers))
        rows = -(-peers // columns)
        across, up = np.meshgrid(np.arange(-columns, columns + 1), np.arange(-rows, rows + 1))
        self._lengths = np.full(peers, np.inf)
        places = (across + up * columns) % peers
        np.minimum.at(self._lengths, places.ravel(), np.hypot(across, up).ravel())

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
        places = np.tile(np.arange(self.peers), len(steps))
        return Graph(self.peers, places, (places + np.repeat(steps, self.peers)) % self.peers)

    def near_and_far(self, degree: int, rewired: float, rng: ArrayRng) -> Graph:
        """Return a small world: the nearest, with a share of the links leading anywhere."""
        return rewire(self.near(degree), rewired, rng)
