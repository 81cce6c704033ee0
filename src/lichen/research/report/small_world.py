"""The picture of a small world between a ring and a random network (Watts and Strogatz, 1998)."""

import numpy as np

from lichen.research.graphs.generators import small_world
from lichen.research.graphs.graph import Graph
from lichen.research.graphs.measures import clustering, mean_distance
from lichen.research.report.labels import percent
from lichen.research.report.panels import BLUE, GOLD, Panel, Sheet
from lichen.research.rng import ArrayRng
from lichen.words import N_

PEERS = 80
DEGREE = 4
REWIRED = {0.0: N_("Only neighbours"), 0.08: N_("A few long links"), 1.0: N_("Only random links")}
RADIUS = 190
SIDE = 400


def draw_small_world(seed: int, sheet: Sheet) -> str:
    """Draw the three networks, and return what was measured on them in sentences."""
    words = sheet.words
    graphs = [small_world(PEERS, DEGREE, share, ArrayRng(seed, "small world")) for share in REWIRED]
    for caption, graph in zip(REWIRED.values(), graphs, strict=True):
        sheet.panels.append(Panel(words.gettext(caption), SIDE, SIDE, _circle(graph)))
    sheet.note = words.gettext(
        "Blue links join neighbours, and golden ones reach further. With only neighbours, {share} "
        "of a person's friends know each other."
    ).format(share=percent(clustering(graphs[0]), words))
    ring, small, random = (words.number(round(mean_distance(graph), 1)) for graph in graphs)
    return words.gettext(
        "If {peers} people know only their neighbours, news takes {ring} steps on average from one "
        "to another. With a few long links it takes {small}, and {close} of a person's friends "
        "still know each other. With only random links it takes {random}, but that share falls to "
        "{loose}."
    ).format(
        peers=PEERS,
        ring=ring,
        small=small,
        random=random,
        close=percent(clustering(graphs[1]), words),
        loose=percent(clustering(graphs[2]), words),
    )


def _circle(graph: Graph) -> str:
    angles = 2 * np.pi * np.arange(PEERS) / PEERS
    places = RADIUS * np.stack([np.cos(angles), np.sin(angles)], axis=1)
    links = {BLUE: "", GOLD: ""}
    for first, second in zip(graph.first, graph.second, strict=True):
        apart = min(second - first, PEERS + first - second)
        bend = (places[first] + places[second]) / 2 * max(0.4, 1.2 - 0.2 * apart)
        curve = "M{:.0f} {:.0f}Q{:.0f} {:.0f} {:.0f} {:.0f}"
        colour = BLUE if apart <= DEGREE // 2 else GOLD
        links[colour] += curve.format(*places[first], *bend, *places[second])
    paths = "".join(f'<path stroke="{colour}" d="{path}"/>' for colour, path in links.items())
    dots = "".join(f'<circle cx="{x:.1f}" cy="{y:.1f}" r="3.5"/>' for x, y in places)
    return (
        f'<g transform="translate({SIDE / 2} {SIDE / 2})" fill="currentColor">'
        f'<g fill="none" stroke-width="1.4">{paths}</g>{dots}</g>'
    )
