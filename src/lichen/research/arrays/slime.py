"""Slime mould: tubes that carry flow grow, tubes that do not die.

A. Tero and others, J. Theor. Biol. 244:553 (2007) and Science 327:439 (2010). With edge lengths L,
conductances D and pressures p: Q = D (p_i - p_j) / L, flow is kept at every node except a source
and a sink (+- I0), and dD/dt = f(|Q|) - D, where f(Q) = Q^gamma / (1 + Q^gamma).

With f(Q) = Q the flow converges to the shortest path in every graph (V. Bonifaci, K. Mehlhorn,
G. Varma, SODA 2012). ``solve`` checks that against Dijkstra on a batch of small mazes.
"""

import msgspec
import numpy as np
from scipy import linalg, sparse
from scipy.sparse import csgraph
from scipy.spatial import Delaunay, distance

from lichen.research.rng import ArrayRng, Flags, Floats, Ints

FLOOR = 1e-8
"""The minimum conductance, which keeps the pressures defined."""
KEPT = 1e-4
"""Tubes below this conductance count as gone.

An unused tube decays to ``FLOOR``. One that serves a single city is used rarely: it can fall below
0.02 between uses, and below 0.001 if the flow is as low as 0.2. The cut-off lies between the two.
"""
PICTURE_EVERY = 250
PICTURES_AFTER = 0.6
"""By this share of its steps a mould has converged; later changes are noise."""


class Mould(msgspec.Struct, frozen=True):
    """How a network of tubes compares with the minimum spanning tree of its cities."""

    is_connected: bool
    cost: float
    distance: float
    fault_tolerance: float
    share_whole: float
    """The share of late snapshots in which all cities were connected."""


class Mesh:
    """Places in the unit square, the short edges between them, and the cities among them."""

    __slots__ = ("cities", "first", "lengths", "places", "points", "second")

    def __init__(self, places: Floats, cities: int, longest: float, rng: ArrayRng) -> None:
        self.points = len(places)
        self.places = places
        corners = Delaunay(self.places).simplices
        pairs = np.sort(
            np.concatenate([corners[:, [0, 1]], corners[:, [1, 2]], corners[:, [0, 2]]])
        )
        pairs = np.unique(pairs, axis=0)
        lengths = np.linalg.norm(self.places[pairs[:, 0]] - self.places[pairs[:, 1]], axis=1)
        pairs, lengths = pairs[lengths < longest], lengths[lengths < longest]
        self.first = pairs[:, 0]
        self.second = pairs[:, 1]
        self.lengths = lengths
        self.cities = rng.order(self.points)[:cities]


def strewn(points: int, rng: ArrayRng) -> Floats:
    """Return uniformly random points in the unit square, with clumps and gaps."""
    return rng.fractions(points, 2)


def one_in_each_cell(columns: int, rows: int, rng: ArrayRng) -> Floats:
    """Return one random point in each cell of a lattice, which gives an even mesh."""
    across, up = np.meshgrid(np.arange(columns), np.arange(rows))
    corners = np.stack([across.ravel(), up.ravel()], axis=1)
    return np.asarray((corners + rng.fractions(len(corners), 2)) / [columns, rows])


def grow(mesh: Mesh, rng: ArrayRng, *, flow: float, gamma: float, dt: float, steps: int) -> Mould:
    """Let a mould grow between random pairs of cities and measure what is left."""
    solver = _Pressures(mesh)
    lengths = mesh.lengths / mesh.lengths.mean()
    tubes = 0.5 + rng.fractions(len(lengths))
    cities = len(mesh.cities)
    sources = rng.below(cities, steps)
    sinks = rng.others(cities, sources)
    pictures = []
    pairs = zip(mesh.cities[sources], mesh.cities[sinks], strict=True)
    for step, (source, sink) in enumerate(pairs, 1):
        pressure = solver.solve(tubes / lengths, int(source), int(sink), flow)
        carried = np.abs(tubes / lengths * (pressure[mesh.first] - pressure[mesh.second])) ** gamma
        tubes = np.maximum(FLOOR, tubes + dt * (carried / (1 + carried) - tubes))
        if step > PICTURES_AFTER * steps and not step % PICTURE_EVERY:
            pictures.append(joins_all(mesh, tubes > KEPT))
    return measure_mould(mesh, tubes > KEPT, float(np.mean(pictures)))


class _Pressures:
    """Solves for the pressures, in an order of the nodes that keeps the matrix in a narrow band."""

    __slots__ = ("_band", "_first", "_rank", "_second", "_width")

    def __init__(self, mesh: Mesh) -> None:
        ones = np.ones(len(mesh.first))
        matrix = edge_matrix(mesh.points, mesh.first, mesh.second, ones)
        order = csgraph.reverse_cuthill_mckee((matrix + matrix.T).tocsr(), symmetric_mode=True)
        self._rank = np.argsort(order)
        ends = np.sort([self._rank[mesh.first], self._rank[mesh.second]], axis=0)
        self._first, self._second = ends
        self._width = int((self._second - self._first).max())
        self._band = np.zeros((self._width + 1, mesh.points))

    def solve(self, conductance: Floats, source: int, sink: int, flow: float) -> Floats:
        points = self._band.shape[1]
        self._band[:] = 0
        self._band[self._width - (self._second - self._first), self._second] = -conductance
        self._band[self._width] = (
            np.bincount(self._first, conductance, points)
            + np.bincount(self._second, conductance, points)
            + FLOOR
        )
        # What flows in flows out, so a pipe from the sink to the ground carries nothing.
        self._band[self._width, self._rank[sink]] += 1
        drive = np.zeros(points)
        drive[self._rank[source]] = flow
        drive[self._rank[sink]] = -flow
        pressures = linalg.solveh_banded(self._band, drive, check_finite=False)
        return np.asarray(pressures[self._rank])


def joins_all(mesh: Mesh, is_kept: Flags) -> bool:
    """Return whether these tubes connect all cities."""
    roads = edge_matrix(
        mesh.points, mesh.first[is_kept], mesh.second[is_kept], mesh.lengths[is_kept]
    )
    _, labels = csgraph.connected_components(roads, directed=False)
    return len(np.unique(labels[mesh.cities])) == 1


def measure_mould(mesh: Mesh, is_kept: Flags, share_whole: float) -> Mould:
    """Compare the network of these tubes with the minimum spanning tree of the cities."""
    is_kept = without_dead_ends(mesh, is_kept)
    first = mesh.first[is_kept]
    second = mesh.second[is_kept]
    lengths = mesh.lengths[is_kept]
    apart = distance.squareform(distance.pdist(mesh.places[mesh.cities]))
    spanning = csgraph.minimum_spanning_tree(sparse.csr_array(apart))
    apart_in_tree = csgraph.shortest_path(spanning, directed=False)
    roads = edge_matrix(mesh.points, first, second, lengths)
    distances = csgraph.dijkstra(roads, directed=False, indices=mesh.cities)[:, mesh.cities]
    if not np.isfinite(distances).all():
        return Mould(False, np.nan, np.nan, np.nan, share_whole)
    bridges = sum(
        float(lengths[edge])
        for edge in range(len(lengths))
        if _is_bridge(mesh.points, first, second, edge)
    )
    return Mould(
        True,
        float(lengths.sum() / spanning.sum()),
        float(distances.sum() / apart_in_tree.sum()),
        float(1 - bridges / lengths.sum()),
        share_whole,
    )


def without_dead_ends(mesh: Mesh, is_kept: Flags) -> Flags:
    """Remove dead ends and components without a city."""
    remains = is_kept.copy()
    is_city = np.zeros(mesh.points, dtype=bool)
    is_city[mesh.cities] = True
    while True:
        degrees = np.bincount(mesh.first[remains], minlength=mesh.points)
        degrees += np.bincount(mesh.second[remains], minlength=mesh.points)
        is_end = (degrees == 1) & ~is_city
        loose = remains & (is_end[mesh.first] | is_end[mesh.second])
        if not loose.any():
            break
        remains &= ~loose
    roads = edge_matrix(
        mesh.points, mesh.first[remains], mesh.second[remains], mesh.lengths[remains]
    )
    _, labels = csgraph.connected_components(roads, directed=False)
    return np.asarray(remains & np.isin(labels[mesh.first], labels[mesh.cities]))


def edge_matrix(points: int, first: Ints, second: Ints, lengths: Floats) -> sparse.csr_array:
    """Return weighted edges as a matrix, each in one direction."""
    return sparse.csr_array((lengths, (first, second)), shape=(points, points))


def _is_bridge(points: int, first: Ints, second: Ints, edge: int) -> bool:
    others = np.arange(len(first)) != edge
    roads = edge_matrix(points, first[others], second[others], np.ones(int(others.sum())))
    _, labels = csgraph.connected_components(roads, directed=False)
    return bool(labels[first[edge]] != labels[second[edge]])


MAZE_FLOOR = 1e-12
"""``FLOOR`` for mazes."""


class Maze(msgspec.Struct, frozen=True):
    """A weighted graph. The path leads from node 0 to the last node."""

    first: Ints
    second: Ints
    lengths: Floats
    shortest: Flags
    """The edges of the shortest path."""
    margin: float
    """How much longer the next best path is, as a share."""


def maze(nodes: int, edges: int, rng: ArrayRng) -> Maze:
    """Return a connected random graph with lengths from 0.2 to 1."""
    while True:
        keys = rng.order(nodes * (nodes - 1) // 2)[:edges]
        pairs = np.triu_indices(nodes, 1)
        first = pairs[0][keys]
        second = pairs[1][keys]
        lengths = 0.2 + 0.8 * rng.fractions(edges)
        length, path = _path(nodes, first, second, lengths)
        if len(path):
            break
    detour_lengths = [
        _path(nodes, np.delete(first, edge), np.delete(second, edge), np.delete(lengths, edge))[0]
        for edge in path
    ]
    is_on_path = np.zeros(edges, dtype=bool)
    is_on_path[path] = True
    return Maze(first, second, lengths, is_on_path, min(detour_lengths) / length - 1)


def solve(mazes: list[Maze], nodes: int, dt: float, steps: int) -> list[bool]:
    """Return for each maze whether the tubes that stay are exactly the shortest path."""
    first = np.array([graph.first for graph in mazes])
    second = np.array([graph.second for graph in mazes])
    lengths = np.array([graph.lengths for graph in mazes])
    rows = np.arange(len(mazes))[:, None]
    tubes = np.ones(lengths.shape)
    drive = np.zeros((len(mazes), nodes, 1))
    drive[:, 0] = 1.0
    drive[:, -1] = -1.0
    for _step in range(steps):
        conductance = tubes / lengths
        matrix = np.zeros((len(mazes), nodes, nodes))
        matrix[rows, first, second] = -conductance
        matrix[rows, second, first] = -conductance
        matrix[:, np.arange(nodes), np.arange(nodes)] = MAZE_FLOOR - matrix.sum(axis=2)
        matrix[:, -1, -1] += 1
        pressure = np.linalg.solve(matrix, drive)[:, :, 0]
        flow = np.abs(conductance * (pressure[rows, first] - pressure[rows, second]))
        tubes = np.maximum(MAZE_FLOOR, tubes + dt * (flow - tubes))
    return [
        bool(np.array_equal(tubes[row] > 0.5, graph.shortest)) for row, graph in enumerate(mazes)
    ]


def _path(nodes: int, first: Ints, second: Ints, lengths: Floats) -> tuple[float, list[int]]:
    """Return length and edges of the shortest path from node 0 to the last; no edges if none."""
    roads = edge_matrix(nodes, first, second, lengths)
    distances, before = csgraph.dijkstra(roads, directed=False, indices=0, return_predecessors=True)
    if not np.isfinite(distances).all():
        return float(distances[-1]), []
    edges = {
        (min(pair), max(pair)): edge
        for edge, pair in enumerate(zip(first.tolist(), second.tolist(), strict=True))
    }
    path = []
    node = nodes - 1
    while node != 0:
        parent = int(before[node])
        path.append(edges[min(node, parent), max(node, parent)])
        node = parent
    return float(distances[-1]), path
