"""Slime mould: the network between cities, and the shortest path."""

from collections.abc import Callable
from functools import partial

import numpy as np

from lichen.research.arrays.slime import Mesh, Mould, grow, maze, one_in_each_cell, solve, strewn
from lichen.research.reproduce.table import Effort, Figure, Table, at_least, within
from lichen.research.rng import ArrayRng, Floats
from lichen.words import N_

CITIES = 36
SEEDS = 8
TERMS = {
    "connected": "share of networks that join all cities",
    "connected in {} pictures each": "the same at {} late moments each",
    "TL/MST": "total length relative to the shortest tree",
    "MD/MST": "mean journey relative to the shortest tree",
    "FT": "share of single cuts that isolate no city",
    "I0 = {}": "flow {}",
}
_strewn = partial(strewn, 500)
_even = partial(one_in_each_cell, 22, 23)


def _moulds(
    effort: Effort, count: int, flow: float, name: str, places: Callable[[ArrayRng], Floats]
) -> list[Mould]:
    moulds = []
    for number in range(effort.runs(count)):
        rng = effort.rng(name, number)
        mesh = Mesh(places(rng), CITIES, 0.12, rng)
        moulds.append(grow(mesh, rng, flow=flow, gamma=1.8, dt=0.015, steps=5000))
    return moulds


def _means(moulds: list[Mould]) -> tuple[float, float, float]:
    """Return TL/MST, MD/MST and FT of the moulds that are whole."""
    whole = [(mould.cost, mould.distance, mould.fault_tolerance) for mould in moulds]
    cost, distance, tolerance = np.nanmean(whole, axis=0)
    return float(cost), float(distance), float(tolerance)


def _tokyo(effort: Effort) -> dict[str, float]:
    measured = {}
    for name, places, suffix in (("tero", _strewn, ""), ("tero even", _even, ", even mesh")):
        moulds = _moulds(effort, SEEDS, 3.65, name, places)
        measured[f"connected{suffix}"] = float(np.mean([mould.is_connected for mould in moulds]))
        whole = float(np.mean([mould.share_whole for mould in moulds]))
        measured[f"connected in 8 pictures each{suffix}"] = whole
        cost, distance, tolerance = _means(moulds)
        measured |= {f"TL/MST{suffix}": cost, f"MD/MST{suffix}": distance, f"FT{suffix}": tolerance}
    return measured


TERO = Table(
    name="slime/tero",
    title=N_("A network between 36 cities, grown by a slime mould"),
    source="A. Tero and others, Science 327:439, 2010 (abstract read; its figures from press "
    "reports: length 1.75 +- 0.30 and journey 0.85 +- 0.04 for the living mould)",
    parameters="36 random cities on a Delaunay mesh of 500 points (edges < 0.12), flow 3.65 and "
    "exponent 1.8 (remembered), 5000 steps of 0.015, 8 meshes, tubes above 0.0001 (0.02 "
    "before), dead ends trimmed; even mesh = one random point in each cell of a lattice "
    "of 22 by 23",
    gate="what was computed before: >= 90 % join all cities, length 1.70 +- 0.15, journey "
    "0.80 +- 0.05, >= 97 % of cuts isolate no city",
    figures=(
        Figure("connected", before=1.0, gate=at_least(0.9)),
        Figure("connected in 8 pictures each"),
        Figure("TL/MST", before=1.70, gate=within(0.15)),
        Figure(
            "MD/MST",
            before=0.80,
            gate=within(0.05),
            why=N_(
                "How the points of the mesh lay was not written down: strewn ones give 0.74 (24 "
                "meshes), and three even kinds (one in each cell, a shaken honeycomb, cities put "
                "on a lattice) 0.78 to 0.79, within the gate; single meshes differ by 0.07."
            ),
        ),
        Figure("FT", before=0.992, gate=at_least(0.97)),
        Figure("connected, even mesh", before=1.0),
        Figure("connected in 8 pictures each, even mesh"),
        Figure("TL/MST, even mesh", before=1.70),
        Figure("MD/MST, even mesh", before=0.80),
        Figure("FT, even mesh", before=0.992),
    ),
    measure=_tokyo,
    note=N_("Random points, not Tokyo's: the paper's own 1.75 and 0.85 are for the map of Kanto."),
    terms=TERMS,
)

FLOWS: dict[float, tuple[float, float, float]] = {2.2: (1.39, 0.87, 0.92), 3.0: (1.56, 0.85, 0.97)}
"""I0 to TL/MST, MD/MST and FT at gamma 1.8."""
FLOW_MESHES = 4


def _flows(effort: Effort) -> dict[str, float]:
    measured = {}
    for flow in FLOWS:
        moulds = _moulds(effort, FLOW_MESHES, flow, f"tero flow {flow:g}", _even)
        for name, value in zip(("TL/MST", "MD/MST", "FT"), _means(moulds), strict=True):
            measured[f"{name}, I0 = {flow:g}"] = value
    return measured


TERO_FLOW = Table(
    name="slime/tero-flow",
    title=N_("More flow keeps more tubes: cost and safety of the mould's network"),
    source="A. Tero and others, Science 327:439, 2010, supporting material, figure S1 (read)",
    parameters="exponent 1.8; 36 random cities on an even mesh as in slime/tero, 4 meshes each",
    gate="none is stated",
    figures=tuple(
        Figure(f"{name}, I0 = {flow:g}", value, "S")
        for flow, values in FLOWS.items()
        for name, value in zip(("TL/MST", "MD/MST", "FT"), values, strict=True)
    ),
    measure=_flows,
    note=N_("The paper's cities are Tokyo's and ours are random, so these values are not judged."),
    terms=TERMS,
)

MAZES = 56
MAZE_NODES = 50


def _shortest(effort: Effort) -> dict[str, float]:
    rng = effort.rng("shortest path")
    mazes = [maze(MAZE_NODES, 150, rng) for _maze in range(effort.runs(MAZES))]
    is_solved = solve(mazes, MAZE_NODES, 0.1, 2000)
    clear = [graph.margin >= 0.05 for graph in mazes]
    right = [ok for ok, is_clear in zip(is_solved, clear, strict=True) if is_clear]
    return {
        "equal to Dijkstra's": float(np.mean(is_solved)),
        "equal, runner-up >= 5 % longer": float(np.mean(right)),
        "mazes with such a runner-up": float(np.mean(clear)),
    }


SHORTEST_PATH = Table(
    name="slime/shortest-path",
    title=N_("The shortest path through a maze, found by flow"),
    source="V. Bonifaci, K. Mehlhorn, G. Varma, SODA 2012 (abstract read)",
    parameters="tubes start at 1 and grow in proportion to a flow of 1; 56 random graphs of 50 "
    "nodes and 150 edges, 0.2 to 1 long; 2000 steps of 0.1, tubes above 0.5",
    gate="all, where the runner-up is at least 5 % longer",
    figures=(
        Figure("equal to Dijkstra's", before=1.0),
        Figure("equal, runner-up >= 5 % longer", 1.0, "S", 1.0, at_least(1)),
        Figure("mazes with such a runner-up"),
    ),
    measure=_shortest,
    terms={
        "equal to Dijkstra's": "share of mazes in which it finds the shortest path",
        "equal, runner-up >= 5 % longer": "the same where the runner-up is at least 5 % longer",
        "mazes": "share of mazes",
    },
)

TABLES = (TERO, TERO_FLOW, SHORTEST_PATH)
