"""Small worlds: distance and clustering, routing, errors and attacks, repair after a crash."""

from collections.abc import Callable, Iterator

import numpy as np
from scipy import special
from scipy.sparse import csgraph

from lichen.research.arrays.repair import reach_after_crash
from lichen.research.arrays.routing import greedy_steps
from lichen.research.graphs.generators import (
    random_graph,
    random_regular,
    ring,
    scale_free,
    small_world,
)
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import (
    best_connected,
    breakdown_share,
    clustering,
    largest_component,
    mean_distance,
    part_by_law,
    random_peers,
)
from lichen.research.reproduce.table import Effort, Figure, Table, at_least, within, within_share
from lichen.research.rng import ArrayRng
from lichen.words import N_

WORLD_PEERS = 1000
WORLD_DEGREE = 10
WORLD_GRAPHS = 8
WORLDS: dict[float, tuple[float, float, float | None]] = {
    0.0001: (1.000, 0.967, 0.068),
    0.001: (0.998, 0.568, 0.129),
    0.003: (0.990, 0.302, 0.027),
    0.01: (0.969, 0.171, 0.005),
    0.03: (0.914, 0.120, 0.004),
    0.1: (0.741, 0.088, 0.001),
    0.3: (0.350, 0.071, None),
    1: (0.013, 0.065, None),
}
"""Rewired share to C/C0, L/L0 and the deviation of L/L0 between graphs."""


def _worlds(effort: Effort) -> dict[str, float]:
    start = ring(WORLD_PEERS, WORLD_DEGREE)
    clustered = clustering(start)
    apart = mean_distance(start)
    measured = {"C(0)": clustered, "L(0)": apart}
    for rewired in WORLDS:
        rng = effort.rng("watts strogatz", str(rewired))
        graphs = [
            small_world(WORLD_PEERS, WORLD_DEGREE, rewired, rng)
            for _graph in range(effort.runs(WORLD_GRAPHS))
        ]
        measured[f"C/C0, p = {rewired:g}"] = (
            float(np.mean([clustering(g) for g in graphs])) / clustered
        )
        measured[f"L/L0, p = {rewired:g}"] = (
            float(np.mean([mean_distance(g) for g in graphs])) / apart
        )
    return measured


def _world_figures() -> Iterator[Figure]:
    yield Figure("C(0)", 0.6667, "R", None, within(0.00005))
    yield Figure("L(0)", 50.45, "R", None, within(0.005))
    for rewired, (close, far, deviation) in WORLDS.items():
        is_gated = rewired >= 0.003 and deviation is not None
        gate = within(round(3 * (deviation or 0), 6)) if is_gated else None
        yield Figure(f"C/C0, p = {rewired:g}", before=close, gate=within(0.02))
        yield Figure(f"L/L0, p = {rewired:g}", before=far, gate=gate)


WATTS_STROGATZ = Table(
    name="small_world/watts-strogatz",
    title=N_("A few long links: clustering and distance of the small world"),
    source="D. Watts and S. Strogatz, Nature 393:440, 1998",
    parameters="a ring of 1000 peers with k = 10 links each, 8 graphs for each share rewired; the "
    "ring's clustering is 3(k-2)/(4(k-1)), and its distance is exact too",
    gate="distance within 3 standard deviations for shares from 0.003 to 0.1 (none is known "
    "above), clustering within 0.02, the ring to the digit",
    figures=tuple(_world_figures()),
    measure=_worlds,
    note=N_("1 % of long links buys 83 % of the distance and costs 3 % of the clustering."),
    terms={
        "C(0)": "clustering of the ring",
        "L(0)": "mean distance in the ring",
        "C/C0": "clustering relative to the ring",
        "L/L0": "mean distance relative to the ring",
        "p = {}": "share of links rewired {}",
    },
)

ROUTING: dict[int, dict[float, float]] = {
    100: {0: 20.4, 1: 18.9, 1.5: 20.2, 2: 22.0, 2.5: 29.3, 3: 36.9},
    400: {0: 56.4, 1: 42.1, 1.5: 40.4, 2: 45.6, 2.5: 77.4, 3: 128},
    1600: {0: 141, 1: 87.9, 1.5: 71.2, 2: 74.0, 2.5: 181, 3: 441},
}
ROUTING_TRIALS = 200
GROWTH: dict[float, float] = {0: 6.9, 2: 3.4, 3: 12.0}


def _routing(effort: Effort) -> dict[str, float]:
    steps = {}
    for side, row in ROUTING.items():
        for exponent in row:
            rng = effort.rng("kleinberg", side, str(exponent))
            trials = effort.runs(ROUTING_TRIALS, 50)
            steps[side, exponent] = float(greedy_steps(side, exponent, trials, rng).mean())
    measured = {f"steps, side {side}, r = {r:g}": mean for (side, r), mean in steps.items()}
    for exponent in GROWTH:
        grown = steps[1600, exponent] / steps[100, exponent]
        measured[f"growth 100 to 1600, r = {exponent:g}"] = grown
    return measured


KLEINBERG = Table(
    name="small_world/kleinberg",
    title=N_("Finding a way with local knowledge: which long links help"),
    source="J. Kleinberg, Nature 406:845, 2000; STOC 2000",
    parameters="torus, 4 neighbours and one long link with P(d) ~ d^-r, greedy, 200 trials",
    gate="growth from side 100 to side 1600 within 15 % of what was computed before",
    figures=(
        *(
            Figure(f"steps, side {side}, r = {exponent:g}", before=steps)
            for side, row in ROUTING.items()
            for exponent, steps in row.items()
        ),
        *(
            Figure(f"growth 100 to 1600, r = {exponent:g}", before=grown, gate=within_share(0.15))
            for exponent, grown in GROWTH.items()
        ),
    ),
    measure=_routing,
    note=N_("The paper gives exponents: O(log^2 n) at r = 2 only."),
    terms={
        "steps, side {}": "steps on a grid {} wide",
        "growth {} to {}": "growth of the steps from width {} to {}",
        "r = {}": "preference for near links r = {}",
    },
)

BROKEN_PEERS = 10_000
BROKEN_GRAPHS = 40
LINKS_MAX = 60
"""A degree that no peer reaches in a random network of mean degree 4."""
KINDS: dict[str, Callable[[ArrayRng], Graph]] = {
    "scale-free, m = 2": lambda rng: scale_free(BROKEN_PEERS, 2, rng),
    "random, mean degree 4": lambda rng: random_graph(BROKEN_PEERS, 2 * BROKEN_PEERS, rng),
    "4-regular": lambda rng: random_regular(BROKEN_PEERS, 4, rng),
    "5-regular": lambda rng: random_regular(BROKEN_PEERS, 5, rng),
    "10-regular": lambda rng: random_regular(BROKEN_PEERS, 10, rng),
    "small world, k = 4, p = 0.1": lambda rng: small_world(BROKEN_PEERS, 4, 0.1, rng),
}
KIND_TERMS = {
    "scale-free, m = {}": "net with hubs, {} links per newcomer",
    "random, mean degree {}": "random net, {} links on average",
    "{}-regular": "random net, {} links each",
    "k = {}, p = {}": "{} links, share rewired {}",
}
ERRORS: dict[str, dict[float, float]] = {
    "scale-free, m = 2": {0.3: 0.655, 0.5: 0.387, 0.7: 0.115, 0.8: 0.011},
    "random, mean degree 4": {0.3: 0.648, 0.5: 0.402, 0.7: 0.103, 0.8: 0.017},
    "4-regular": {0.3: 0.693, 0.5: 0.429, 0.7: 0.007, 0.8: 0.002},
    "5-regular": {0.3: 0.698, 0.5: 0.477, 0.7: 0.136, 0.8: 0.003},
    "10-regular": {0.3: 0.700, 0.5: 0.499, 0.7: 0.288, 0.8: 0.160},
    "small world, k = 4, p = 0.1": {0.3: 0.628, 0.5: 0.049, 0.7: 0.002},
}
ATTACKS: dict[str, dict[float, float]] = {
    "scale-free, m = 2": {0.05: 0.828, 0.1: 0.573, 0.15: 0.032, 0.2: 0.004, 0.3: 0.001},
    "random, mean degree 4": {0.05: 0.916, 0.1: 0.849, 0.15: 0.773, 0.2: 0.681, 0.3: 0.387},
    "small world, k = 4, p = 0.1": {0.05: 0.950, 0.1: 0.880, 0.15: 0.657, 0.2: 0.287, 0.3: 0.015},
}
BROKEN_WHY = {
    "scale-free, m = 2: errors, f = 0.8": N_(
        "Six ways to make such a net (begun as a triangle, a star or with nothing; links drawn "
        "twice left out or drawn again) have means from 0.031 to 0.039, and single nets differ by "
        "0.013 (one standard deviation): 0.011 is the value of one or few nets."
    ),
    "small world, k = 4, p = 0.1: attack, f = 0.2": N_(
        "Three ways to rewire have means of 0.38 to 0.39, and single nets differ by 0.06 (one "
        "standard deviation), three times the gate: 0.287 is the value of one or few nets."
    ),
}
"""Explanations of the known misses.

For the small world, ties broken by ring position leave 0.59, recounting degrees after each removal
leaves 0.72, and redrawing both ends of links leaves 0.31 but 0.76 at f = 0.15. None matches the
earlier values.
"""
CORRECTED = "random, mean degree 4: attack, f = 0.3"
"""The label of the figure whose earlier value contradicts the exact law.

So the law is its reference.
"""
BY_LAW = f"{CORRECTED}, by law"
WITH_SPREAD = (*BROKEN_WHY, CORRECTED)


def _attacked_by_law() -> float:
    links = np.arange(LINKS_MAX)
    shares = np.exp(special.xlogy(links, 4.0) - 4.0 - special.gammaln(links + 1))
    return part_by_law(shares, 0.3)


def _spread(label: str) -> str:
    return f"{label}, single nets differ by"


def _broken(effort: Effort) -> dict[str, float]:
    measured = {}
    for kind, make in KINDS.items():
        rng = effort.rng("broken", kind)
        graphs = [make(rng) for _graph in range(effort.runs(BROKEN_GRAPHS))]
        for name, cases, choose in (
            ("errors", ERRORS, random_peers),
            ("attack", ATTACKS, best_connected),
        ):
            for share in cases.get(kind, {}):
                count = round(share * BROKEN_PEERS)
                parts = [largest_component(g, choose(g, count, rng)) for g in graphs]
                label = f"{kind}: {name}, f = {share:g}"
                measured[label] = float(np.mean(parts)) / BROKEN_PEERS
                if label in WITH_SPREAD:
                    measured[_spread(label)] = float(np.std(parts, ddof=1)) / BROKEN_PEERS
    return measured | {BY_LAW: _attacked_by_law()}


def _broken_figures() -> Iterator[Figure]:
    for kind in KINDS:
        for name, cases in (("errors", ERRORS), ("attack", ATTACKS)):
            for share, part in cases.get(kind, {}).items():
                label = f"{kind}: {name}, f = {share:g}"
                why = BROKEN_WHY.get(label, "")
                law = round(_attacked_by_law(), 4) if label == CORRECTED else None
                yield Figure(label, law, "R", part, within(0.02), why)
                if label in WITH_SPREAD:
                    yield Figure(_spread(label))


ERRORS_AND_ATTACKS = Table(
    name="small_world/errors-attacks",
    title=N_("The largest part that is left after accidents and after an attack"),
    source="R. Albert, H. Jeong, A.-L. Barabási, Nature 406:378, 2000 (abstract read)",
    parameters="n = 10000, about 20000 links, 40 graphs each; share of all peers; attack = the "
    "best-connected first, by their degrees before the attack, ties by lot; the exact law "
    "is for an endless net",
    gate="shares within 0.02 of the law where it is shown, else of what was computed before",
    figures=(*_broken_figures(), Figure(BY_LAW, before=0.387)),
    measure=_broken,
    note=N_(
        "In a regular graph an attack by degree is an accident. Near the point where a net breaks "
        "single graphs differ by more than the gate: what was computed before rests on few of them."
    ),
    terms={
        **KIND_TERMS,
        "errors, f = {}": "share {} fails at random",
        "attack, f = {}": "share {} is attacked",
        "single nets differ by": "standard deviation",
        "by law": "exact law",
    },
)

THRESHOLDS: dict[str, float] = {
    "4-regular": 2 / 3,
    "5-regular": 3 / 4,
    "10-regular": 8 / 9,
    "random, mean degree 4": 3 / 4,
}
THRESHOLD_GRAPHS = 4
THRESHOLD_STEPS = 100


def _second_part(graph: Graph) -> int:
    _, labels = csgraph.connected_components(graph.matrix(), directed=False)
    sizes = np.sort(np.bincount(labels))
    return int(sizes[-2]) if len(sizes) > 1 else 0


def _breaking_point(graph: Graph, rng: ArrayRng) -> float:
    """Return the share of random losses at which the second largest part is largest."""
    order = rng.order(graph.peers)
    sizes = []
    for step in range(THRESHOLD_STEPS):
        is_gone = np.zeros(graph.peers, dtype=bool)
        is_gone[order[: graph.peers * step // THRESHOLD_STEPS]] = True
        sizes.append(_second_part(graph.without(is_gone)))
    return float(np.argmax(sizes)) / THRESHOLD_STEPS


def _thresholds(effort: Effort) -> dict[str, float]:
    measured = {}
    for kind in THRESHOLDS:
        rng = effort.rng("threshold", kind)
        graphs = [KINDS[kind](rng) for _graph in range(effort.runs(THRESHOLD_GRAPHS))]
        measured[f"from degrees: {kind}"] = float(np.mean([breakdown_share(g) for g in graphs]))
        points = [_breaking_point(g, rng) for g in graphs]
        measured[f"as it breaks: {kind}"] = float(np.mean(points))
    return measured


def _threshold_figures() -> Iterator[Figure]:
    """Yield the figures. A prediction is the law itself, so it checks only our own arithmetic."""
    for kind, share in THRESHOLDS.items():
        gate = within(0.0005) if kind.endswith("regular") else None
        yield Figure(f"from degrees: {kind}", round(share, 3), "R", None, gate)
        yield Figure(f"as it breaks: {kind}", round(share, 3), "S")


PERCOLATION = Table(
    name="small_world/threshold",
    title=N_("The share of accidents at which a net falls apart"),
    source="R. Cohen and others, PRL 85:4626, 2000 (abstract read)",
    parameters="n = 10000, 4 graphs each; measured = where the second largest part is largest",
    gate="the law 1 - 1/(<k^2>/<k> - 1): 1 - 1/(k-1) for regular graphs to the digit; no tolerance "
    "is stated for graphs by lot",
    figures=tuple(_threshold_figures()),
    measure=_thresholds,
    terms={
        **KIND_TERMS,
        "from degrees": "predicted breaking point",
        "as it breaks": "measured breaking point",
    },
)

REPAIR: dict[int, tuple[float, float]] = {
    30: (0.998, 1.000),
    50: (0.952, 1.000),
    60: (0.851, 1.000),
    70: (0.477, 1.000),
    80: (0.020, 1.000),
    90: (0.007, 0.997),
    95: (0.011, 0.944),
}
REPAIR_GATES = {80: 0.999, 90: 0.99}
REPAIR_RUNS = 10


def _repair(effort: Effort) -> dict[str, float]:
    measured = {}
    for percent in REPAIR:
        rng = effort.rng("repair", percent)
        reach = [
            reach_after_crash(10_000, 5, 30, percent / 100, rng)
            for _run in range(effort.runs(REPAIR_RUNS))
        ]
        before, after = np.mean(reach, axis=0)
        measured[f"before repair, {percent} % crashed"] = float(before)
        measured[f"after repair, {percent} % crashed"] = float(after)
    return measured


REPAIR_TABLE = Table(
    name="small_world/repair",
    title=N_("Reach of a flood among survivors, before and after the repair of links"),
    source="J. Leitão, J. Pereira, L. Rodrigues, DSN 2007 (abstract read)",
    parameters="n = 10000, 5 active links, 30 passive addresses, 3 sweeps, 10 runs",
    gate="after repair >= 0.999 at 80 % crashed, >= 0.99 at 90 %",
    figures=tuple(
        figure
        for percent, (before, after) in REPAIR.items()
        for figure in (
            Figure(f"before repair, {percent} % crashed", before=before),
            Figure(
                f"after repair, {percent} % crashed",
                before=after,
                gate=at_least(REPAIR_GATES[percent]) if percent in REPAIR_GATES else None,
            ),
        )
    ),
    measure=_repair,
    note=N_(
        "Nobody is found whose 30 addresses are all dead: 4.2 % at 90 % crashed, 21 % at 95 %."
    ),
)

TABLES = (WATTS_STROGATZ, KLEINBERG, ERRORS_AND_ATTACKS, PERCOLATION, REPAIR_TABLE)
