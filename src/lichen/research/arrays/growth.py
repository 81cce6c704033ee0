"""A slime mould that spreads over a map, and then thins out to a network between its towns.

The spreading is scripted: a front leaves the first town, and covers the land between the towns with
a mesh of tubes. Which tubes stay is decided by the rule of ``slime.py``. That model feeds one
random pair of towns in each step. This one takes the mean over all pairs, so it needs a hundred
steps instead of thousands.
"""

import msgspec
import numpy as np
from scipy import sparse
from scipy.sparse import csgraph, linalg
from scipy.spatial import Delaunay, KDTree

from lichen.research.arrays import slime
from lichen.research.arrays.slime import Mesh, Mould
from lichen.research.arrays.tokyo import Region
from lichen.research.rng import ArrayRng, Flags, Floats, Ints

GAMMA = 1.8
STEPS = 150
SPREAD_STEPS = 12
"""The front has covered the mesh after this step."""
SPREAD_DT = 0.15
"""Short steps, so that no tube dies before the towns behind it are reached."""
DT = 0.5
MARGIN_KM = 12.0
"""How far the mesh extends around the outer towns."""
CONDUCTANCE_MIN = 1e-5
"""A thinner tube is left out of the equations, which makes the later steps cheap."""


class Growth(msgspec.Struct, frozen=True):
    """The history of a mould, and the network that is left."""

    mesh: Mesh
    tubes: list[Floats]
    """The conductance of each edge after each step."""
    is_kept: Flags
    mould: Mould


def spread(region: Region, points: int, flow: float, rng: ArrayRng) -> Growth:
    """Grow a mould. The whole map, with its sea, is divided into about ``points`` cells."""
    mesh = _mesh(region, points, rng)
    born_at = _front(mesh, rng)
    initial = 0.5 + rng.fractions(len(born_at))
    tubes = np.zeros(len(born_at))
    history = []
    for step in range(STEPS):
        tubes = np.where(born_at == step, initial, tubes)
        dt = SPREAD_DT if step <= SPREAD_STEPS else DT
        tubes = tubes + dt * (mean_growth(mesh, tubes, flow) - tubes)
        history.append(tubes)
    is_kept = slime.without_dead_ends(mesh, tubes > slime.KEPT)
    mould = slime.measure_mould(mesh, is_kept, float(slime.joins_all(mesh, is_kept)))
    return Growth(mesh, history, is_kept, mould)


def _mesh(region: Region, points: int, rng: ArrayRng) -> Mesh:
    """Return a mesh on the land between the towns, which are its first places."""
    towns = region.towns
    corner = towns.min(axis=0) - MARGIN_KM
    size = towns.max(axis=0) + MARGIN_KM - corner
    cell_km = float(np.sqrt(size.prod() / points))
    columns, rows = np.rint(size / cell_km).astype(int)
    places = corner + size * slime.one_in_each_cell(columns, rows, rng)
    to_town_km = KDTree(towns).query(places)[0]
    is_inside = (to_town_km < MARGIN_KM) | (Delaunay(towns).find_simplex(places) >= 0)
    places = places[is_inside & region.is_land(places) & (to_town_km > cell_km / 2)]
    mesh = Mesh(np.concatenate([towns, places]), len(towns), 2.5 * cell_km, rng)
    mesh.cities = np.arange(len(towns))
    is_dry = region.is_land((mesh.places[mesh.first] + mesh.places[mesh.second]) / 2)
    mesh.first = mesh.first[is_dry]
    mesh.second = mesh.second[is_dry]
    mesh.lengths = mesh.lengths[is_dry]
    return mesh


def _front(mesh: Mesh, rng: ArrayRng) -> Floats:
    """Return the step in which each edge is reached; infinite if the sea cuts it off."""
    delays = mesh.lengths * (0.2 + rng.fractions(len(mesh.lengths)))
    roads = slime.edge_matrix(mesh.points, mesh.first, mesh.second, delays)
    arrivals = csgraph.dijkstra(roads, directed=False, indices=mesh.cities[0])
    times = np.maximum(arrivals[mesh.first], arrivals[mesh.second])
    return np.asarray(np.rint(SPREAD_STEPS * times / times[np.isfinite(times)].max()))


def mean_growth(mesh: Mesh, tubes: Floats, flow: float) -> Floats:
    """Return f(Q) of each tube, averaged over all pairs of the towns that the mould joins."""
    alive = np.flatnonzero(tubes > CONDUCTANCE_MIN)
    flows = flow * _flows_to_first_town(mesh, alive, tubes[alive] / mesh.lengths[alive])
    growth = np.zeros(len(tubes))
    for town in range(1, len(flows)):
        # Flows add up: that from A to B is that from A to the first town, less that from B.
        carried = np.abs(flows[:town] - flows[town]) ** GAMMA
        growth[alive] += (carried / (1 + carried)).sum(axis=0)
    return growth / max(1, len(flows) * (len(flows) - 1) // 2)


def _flows_to_first_town(mesh: Mesh, edges: Ints, conductance: Floats) -> Floats:
    """Return, for each town joined to the first, what the edges carry of a unit sent there."""
    first = mesh.first[edges]
    second = mesh.second[edges]
    roads = slime.edge_matrix(mesh.points, first, second, conductance)
    labels = csgraph.connected_components(roads, directed=False)[1]
    is_joined = labels == labels[mesh.cities[0]]
    # The first town drains. So does each place that is cut off, whose pressure would be undefined.
    drains = np.where(is_joined, 0.0, 1.0)
    drains[mesh.cities[0]] = 1.0
    matrix = csgraph.laplacian(roads + roads.T) + sparse.diags_array(drains)
    sources = np.arange(mesh.points)[:, None] == mesh.cities[is_joined[mesh.cities]]
    pressures = linalg.splu(matrix.tocsc()).solve(sources.astype(float))
    return np.ascontiguousarray((pressures[first] - pressures[second]).T * conductance)
