"""Gossip: rounds to reach everybody, rumour mongering, flooding on Scuttlebutt's nets, trees."""

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import product
from types import MappingProxyType

import numpy as np

from lichen.research.arrays.flood import flood
from lichen.research.arrays.rumours import (
    Rumour,
    Way,
    pull_feedback,
    push_blind,
    push_feedback,
    rounds_to_all,
)
from lichen.research.graphs.generators import flood_tree, links_made, random_regular
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import hops_from, largest_component
from lichen.research.reproduce.table import (
    EXACT,
    Effort,
    Figure,
    Table,
    within,
    within_share,
)
from lichen.research.rng import ArrayRng
from lichen.words import N_

ROUNDS: dict[int, tuple[float, float, float]] = {
    100: (12.29, 9.81, 6.54),
    1_000: (18.04, 13.79, 9.18),
    10_000: (23.68, 17.50, 11.60),
    100_000: (29.72, 21.18, 13.98),
}
ROUNDS_WHY = {
    (Way.PUSH, 100_000): N_(
        "1500 runs of ours give 29.35 ± 0.03, and the law's step from n = 10000 says 29.34: both "
        "miss this gate too. What was computed before is a mean of 40 runs, known within 0.22."
    ),
}
ROUNDS_RUNS = 400
ROUNDS_RUNS_LARGE = 40


def _rounds(effort: Effort) -> dict[str, float]:
    means = {}
    for peers, direction in product(ROUNDS, Way):
        runs = effort.runs(ROUNDS_RUNS if peers < 100_000 else ROUNDS_RUNS_LARGE)
        rng = effort.rng("rounds", peers, direction)
        means[f"{direction}, n = {peers}"] = float(
            np.mean([rounds_to_all(direction, peers, rng) for _run in range(runs)])
        )
    return means


ROUNDS_TABLE = Table(
    name="gossip/rounds",
    title=N_("Rounds until everybody knows: push, pull, push-pull"),
    source="Frieze and Grimmett 1985; Pittel 1987; Karp and others, FOCS 2000",
    parameters="complete graph, synchronous, one random contact per peer and round; "
    "400 runs (40 at n = 100000)",
    gate="mean within 0.3 rounds of what was computed before",
    figures=tuple(
        Figure(
            f"{direction}, n = {peers}",
            before=before[index],
            gate=within(0.3),
            why=ROUNDS_WHY.get((direction, peers), ""),
        )
        for peers, before in ROUNDS.items()
        for index, direction in enumerate(Way)
    ),
    measure=_rounds,
    note=N_(
        "The papers give laws, not tables: push log2 n + ln n + O(1), "
        "push-pull log3 n + O(log log n)."
    ),
    terms={"n = {}": "rounds to reach {} peers"},
)

Spread = Callable[[int, int, int, ArrayRng], Rumour]


def _rumours(
    spread: Spread, runs: dict[int, int], *, has_last: bool = False
) -> Callable[[Effort], dict[str, float]]:
    def measure(effort: Effort) -> dict[str, float]:
        measured = {}
        for k, count in runs.items():
            rng = effort.rng("demers", spread.__name__, k)
            rumour = spread(1000, k, effort.runs(count), rng)
            measured[f"residue s, k = {k}"] = rumour.residue
            measured[f"traffic m, k = {k}"] = rumour.traffic
            if has_last:
                measured[f"t_last, k = {k}"] = rumour.cycles_last
        return measured

    return measure


def _rumour_figures(
    *rows: Sequence[tuple[float, str, float | None]], whys: Mapping[str, str] = MappingProxyType({})
) -> tuple[Figure, ...]:
    """Return the figures for k = 1, 2 ... A row has (paper, mark, before) for each measure."""
    gates = {"residue s": within_share(0.10), "traffic m": within_share(0.02), "t_last": None}
    figures = []
    for k, row in enumerate(rows, 1):
        for name, (paper, mark, before) in zip(gates, row, strict=False):
            label = f"{name}, k = {k}"
            gate = gates[name] if k <= 3 else None
            figures.append(Figure(label, paper, mark, before, gate, whys.get(label, "")))
    return tuple(figures)


DEMERS = "A. Demers and others, PODC 1987, 1000 peers"
DEMERS_READ = f"{DEMERS} (read in the Xerox report CSL-89-1, which prints two digits)"
DEMERS_GATE = "for k <= 3, the share never reached within 10 %, and the messages within 2 %"
DEMERS_TERMS = {
    "residue s": "share never reached (s)",
    "traffic m": "messages per peer (m)",
    "t_last": "cycles until the last delivery",
    "k = {}": "persistence k = {}",
}

PUSH_FEEDBACK = Table(
    name="gossip/demers-1",
    title=N_("Rumour mongering, push with feedback and counter (Demers table 1)"),
    source=DEMERS_READ,
    parameters="useful = the target did not know when the cycle began; a useful push sets the "
    "counter back; 2000 runs",
    gate=DEMERS_GATE,
    figures=_rumour_figures(
        [(0.18, "S", 0.172), (1.74, "M", 1.749)],
        [(0.037, "S", 0.0376), (3.3, "S", 3.300)],
        [(0.011, "S", 0.0111), (4.5, "S", 4.525)],
        [(0.0036, "S", None), (5.6, "S", None)],
        [(0.0012, "S", None), (6.7, "S", None)],
    ),
    measure=_rumours(push_feedback, dict.fromkeys(range(1, 6), 2000)),
    note=N_(
        "Law: s = exp(-m). For k = 1 the report prints m = 1.7, which is too coarse for a "
        "tolerance of 2 %, so the remembered 1.74 is judged instead."
    ),
    terms=DEMERS_TERMS,
)
PUSH_BLIND = Table(
    name="gossip/demers-2",
    title=N_("Rumour mongering, push, blind, coin 1/k (Demers table 2)"),
    source=DEMERS_READ,
    parameters="after each push interest is lost with probability 1/k; 2000 runs",
    gate=DEMERS_GATE,
    figures=_rumour_figures(
        [(0.96, "S", 0.959), (0.04, "S", 0.04)],
        [(0.20, "S", 0.203), (1.6, "S", 1.59)],
        [(0.060, "S", 0.057), (2.8, "S", 2.84)],
        [(0.021, "S", 0.021), (3.9, "S", 3.91)],
        [(0.008, "S", 0.007), (4.9, "S", 4.96)],
    ),
    measure=_rumours(push_blind, dict.fromkeys(range(1, 6), 2000)),
    note=N_("The traffic of k = 1 is printed as 0.04, a rounded figure."),
    terms=DEMERS_TERMS,
)
PULL_FEEDBACK = Table(
    name="gossip/demers-3",
    title=N_("Rumour mongering, pull with feedback and counter (Demers table 3)"),
    source=f"{DEMERS} (remembered only)",
    parameters="counter set back if any asker of the cycle needed the answer, else plus one; "
    "2000, 4000 and 40000 runs",
    gate=DEMERS_GATE,
    figures=_rumour_figures(
        [(3.1e-2, "M", 3.2e-2), (2.70, "M", 2.69), (17.6, "M", 17.7)],
        [(5.8e-4, "M", 5.2e-4), (4.49, "M", 4.49), (15.4, "M", 14.8)],
        [(4.0e-6, "M", None), (6.09, "M", 6.09), (14.0, "M", 14.0)],
        whys={
            "residue s, k = 3": N_(
                "The model's mean is 3.47e-6 ± 0.01e-6, so more runs would not help. The cause is "
                "not known: the paper's 4.0e-6 is only remembered, and means one missed peer in "
                "250 runs."
            ),
        },
    ),
    measure=_rumours(pull_feedback, {1: 2000, 2: 4000, 3: 40_000}, has_last=True),
    note=N_(
        "The residue for k = 3 rests on one missed peer in 300 runs: 40000 runs know it within "
        "9 % (one standard deviation)."
    ),
    terms=DEMERS_TERMS,
)

SSB_PEERS = 1000
SSB_RUNS = 40
SSB: dict[int, tuple[float, float, float, float]] = {
    2: (7, 2.984, 7.95, 2.999),
    3: (6, 4.952, 5.95, 4.991),
    5: (5, 8.87, 4.55, 8.968),
    10: (4, 18.51, 3.45, 18.83),
    20: (4, 37.17, 3.00, 38.27),
}


def _connected(links_each: float, rng: ArrayRng) -> Graph:
    while True:
        graph = links_made(SSB_PEERS, links_each, rng)
        if largest_component(graph) == SSB_PEERS:
            return graph


def _ssb_flood(effort: Effort) -> dict[str, float]:
    measured = {}
    for links_each in SSB:
        rng = effort.rng("ssb flood", links_each)
        hops = []
        costs = []
        errors = 0
        for _run in range(effort.runs(SSB_RUNS)):
            graph = _connected(links_each, rng)
            result = flood(graph, int(rng.below(SSB_PEERS, 1)[0]))
            hops.append(result.hops_last)
            costs.append(result.sends / (SSB_PEERS - 1))
            errors += abs(result.sends - (2 * graph.links - (SSB_PEERS - 1)))
        measured[f"hops, K = {links_each}"] = float(np.mean(hops))
        measured[f"inefficiency, K = {links_each}"] = float(np.mean(costs))
        measured[f"sends - (2E - (n-1)), K = {links_each}"] = float(errors)
    return measured


def _ssb_figures() -> Iterator[Figure]:
    for links_each, (hops, cost, hops_before, cost_before) in SSB.items():
        yield Figure(f"hops, K = {links_each}", hops, "S", hops_before, within(1))
        yield Figure(f"inefficiency, K = {links_each}", cost, "S", cost_before, within_share(0.04))
        yield Figure(f"sends - (2E - (n-1)), K = {links_each}", 0, "S", None, EXACT)


SSB_FLOOD = Table(
    name="gossip/ssb-flood",
    title=N_("Flooding in a random net of 1000 peers that make K links each"),
    source="D. Tarr, scalable secure scuttlebutt, paper.md",
    parameters="40 connected nets, one flood from a random peer",
    gate="hops within 1, copies per delivery within 4 %; the law holds exactly: copies = 2 * "
    "links - (peers - 1)",
    figures=tuple(_ssb_figures()),
    measure=_ssb_flood,
    note=N_('Its column "avg" is not the mean of the hops and is left out.'),
    terms={
        "hops": "hops to the last peer",
        "inefficiency": "copies sent per delivery",
        "sends - (2E - (n-1))": "copies more or fewer than the law says",
        "K = {}": "{} links each",
    },
)

SSB_LINKS: dict[float, tuple[float | None, float]] = {
    1: (0.05, 57),
    1.5: (0.91, 12.3),
    2: (1.0, 8.7),
    5: (None, 5.4),
}
SSB_LINKS_RUNS = 200


def _ssb_connectivity(effort: Effort) -> dict[str, float]:
    measured = {}
    for links_each, (probability, _hops) in SSB_LINKS.items():
        rng = effort.rng("ssb connectivity", str(links_each))
        graphs = [
            links_made(SSB_PEERS, links_each, rng)
            for _run in range(effort.runs(SSB_LINKS_RUNS, 40))
        ]
        whole = [graph for graph in graphs if largest_component(graph) == SSB_PEERS]
        if probability is not None:
            measured[f"P(connected), {links_each:g} links"] = len(whole) / len(graphs)
        hops = [flood(graph, 0).hops_last for graph in whole]
        measured[f"eccentricity, {links_each:g} links"] = float(np.mean(hops)) if hops else math.nan
    return measured


def _connectivity_figures() -> Iterator[Figure]:
    for links_each, (probability, hops) in SSB_LINKS.items():
        if probability is not None:
            yield Figure(f"P(connected), {links_each:g} links", probability, "S")
        yield Figure(f"eccentricity, {links_each:g} links", hops, "S")


SSB_CONNECTIVITY = Table(
    name="gossip/ssb-connectivity",
    title=N_("Is a random net of 1000 peers connected?"),
    source="D. Tarr, scalable secure scuttlebutt, paper.md",
    parameters="200 nets; each peer makes so many links on average; hops from one peer, "
    "over the nets that are connected",
    gate="none is stated",
    note=N_("The source does not say how the links were drawn."),
    figures=tuple(_connectivity_figures()),
    measure=_ssb_connectivity,
    terms={
        "P(connected)": "share of nets that are connected",
        "eccentricity": "hops to the farthest peer",
        "{} links": "links per peer: {}",
    },
)

TREES: dict[int, tuple[float, float, float, float]] = {
    1_000: (3.01, 6.5, 7, 11.4),
    10_000: (3.00, 8.2, 9, 15.2),
}
TREE_RUNS = 10
TREE_SOURCES = 40


def _trees(effort: Effort) -> dict[str, float]:
    measured: dict[str, float] = {}
    for peers in TREES:
        rng = effort.rng("trees", peers)
        columns: list[tuple[float, ...]] = []
        for _run in range(effort.runs(TREE_RUNS)):
            graph = random_regular(peers, 5, rng)
            result = flood(graph, 0)
            tree = flood_tree(graph)
            root = flood(tree, 0)
            others = hops_from(tree, rng.below(peers, TREE_SOURCES)).max(axis=1).mean()
            columns.append(
                (result.redundancy, result.hops_last, root.redundancy, root.hops_last, others)
            )
        names = ("flood RMR", "flood LDH", "tree RMR", "tree LDH, root", "tree LDH, others")
        for name, values in zip(names, zip(*columns, strict=True), strict=True):
            measured[f"{name}, n = {peers}"] = float(np.mean(values))
    return measured


TREES_TABLE = Table(
    name="gossip/trees",
    title=N_("Redundancy and last hop: flooding against one frozen tree"),
    source="J. Leitão, J. Pereira, L. Rodrigues, SRDS 2007, defines the measures",
    parameters="random 5-regular graphs, 10 of them; tree = first deliveries of a flood from its "
    "root, then used from 40 other sources",
    gate="a tree's redundancy is 0 exactly; none is stated for the rest",
    figures=tuple(
        figure
        for peers, (redundancy, hops, root, others) in TREES.items()
        for figure in (
            Figure(f"flood RMR, n = {peers}", before=redundancy),
            Figure(f"flood LDH, n = {peers}", before=hops),
            Figure(f"tree RMR, n = {peers}", 0, "R", gate=EXACT),
            Figure(f"tree LDH, root, n = {peers}", before=root),
            Figure(f"tree LDH, others, n = {peers}", before=others),
        )
    ),
    measure=_trees,
    note=N_("Reliability after a crash stands in small_world/repair."),
    terms={
        "flood RMR": "flood: redundant copies per delivery",
        "tree RMR": "tree: redundant copies per delivery",
        "flood LDH": "flood: hops to the last peer",
        "tree LDH, root": "tree: hops to the last peer from the root",
        "tree LDH, others": "tree: hops to the last peer from other senders",
        "n = {}": "{} peers",
    },
)

TABLES = (
    ROUNDS_TABLE,
    PUSH_FEEDBACK,
    PUSH_BLIND,
    PULL_FEEDBACK,
    SSB_FLOOD,
    SSB_CONNECTIVITY,
    TREES_TABLE,
)
