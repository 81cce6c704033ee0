"""Leaders by beeps with clocks that are wrong, and the law of what an attack leaves."""

import networkx as nx
import numpy as np
import pytest
from scipy import special

from lichen.research.arrays.beeps import conflicts, uncovered
from lichen.research.arrays.drift import elect_adrift
from lichen.research.graphs.generators import clique, grid, random_graph, star
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import part_by_law
from lichen.research.reproduce.catalogue import load
from lichen.research.reproduce.table import Effort
from lichen.research.rng import ArrayRng

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


@pytest.mark.parametrize("drift", [0.0, 0.2])
@pytest.mark.parametrize("graph", [clique(60), star(60), grid(20)])
def test_leaders_are_apart_and_everybody_has_one(graph: Graph, drift: float) -> None:
    for seed in range(5):
        election = elect_adrift(graph, drift, ArrayRng(seed, "drift"))
        assert conflicts(graph, election.is_member) == 0
        assert uncovered(graph, election.is_member) == 0
        assert election.beeps >= election.is_member.sum()


def test_late_beeps_must_count_for_the_next_slot() -> None:
    rng = ArrayRng(1, "late")
    graph = random_graph(4096, 4 * 4096, rng)
    clashes = [
        conflicts(graph, elect_adrift(graph, 0.2, rng, is_late_kept=is_late_kept).is_member)
        for is_late_kept in (True, False, False, False, False)
    ]
    assert clashes[0] == 0 < sum(clashes)


def test_the_table_meets_its_tolerance() -> None:
    rows = load("beeps/drift").rows(Effort(1, 0.1))
    assert all(row.passes for row in rows if row.passes is not None)
    for row in rows:
        if row.before is not None:
            assert row.ours == pytest.approx(row.before, rel=0.3), row.label


def test_the_law_of_what_an_attack_leaves() -> None:
    links = np.arange(60)
    shares = np.exp(special.xlogy(links, 4.0) - 4.0 - special.gammaln(links + 1))
    # Nobody gone: s = 1 - exp(-4 s).
    whole = part_by_law(shares, 0.0)
    assert whole == pytest.approx(1 - np.exp(-4 * whole))
    assert part_by_law(shares, 0.3) == pytest.approx(0.4087, abs=0.0001)
    graph = nx.fast_gnp_random_graph(20_000, 4 / 20_000, seed=1)
    hubs = sorted(graph, key=lambda peer: -graph.degree(peer))[:2000]
    graph.remove_nodes_from(hubs)
    left = max(map(len, nx.connected_components(graph))) / 20_000
    assert part_by_law(shares, 0.1) == pytest.approx(left, abs=0.015)
    assert part_by_law(shares, 0.6) == pytest.approx(0.0, abs=1e-6)
