"""The picture of the slime mould: four stages of its growth, and the network that is left.

The SVG is written directly, because matplotlib's would be several times as large.
"""

from collections.abc import Sequence

import numpy as np

from lichen.research.arrays.growth import SPREAD_STEPS
from lichen.research.arrays.slime import Mesh
from lichen.research.arrays.tokyo import tokyo
from lichen.research.experiments.experiment import Run
from lichen.research.experiments.slime import grown
from lichen.research.report.panels import PALE, Panel, Sheet
from lichen.research.rng import Floats, Ints
from lichen.words import N_

SEA = "#0f2330"
LAND = "#1c2b22"
UNITS_PER_KM = 5
CORNER_KM = (-102, 132)
"""The north-west corner of the map."""
WIDTH = 1080
HEIGHT = 1180
LEVELS = 14
"""Tubes are drawn in so many widths."""
STAGES = {
    SPREAD_STEPS // 3: N_("It sets out from Tokyo"),
    SPREAD_STEPS: N_("It covers the land"),
    SPREAD_STEPS + 10: N_("Busy tubes thicken"),
    SPREAD_STEPS + 16: N_("Idle tubes wither"),
}
NAME_OFFSETS = {
    "Tokyo": (-70, 26),
    "Yokohama": (-88, -12),
    "Chiba": (68, 16),
    "Utsunomiya": (100, -6),
    "Takasaki": (-20, -22),
    "Mito": (-52, 16),
    "Hitachi": (66, 10),
    "Odawara": (70, 42),
    "Narita": (20, -22),
    "Chichibu": (-82, 10),
}


def draw_mould(runs: Sequence[Run], sheet: Sheet) -> None:
    """Draw the first run."""
    _ = sheet.words.gettext
    run = runs[0]
    growth = grown(run.seed, int(run.parameters["points"]), float(run.parameters["flow"]))
    visible = growth.is_kept / LEVELS**2  # a tube that survives is never too thin to see
    for number, (step, stage) in enumerate(STAGES.items(), 1):
        widths = np.maximum(growth.tubes[step], visible * (growth.tubes[step] > 0))
        tubes = _tubes(growth.mesh, widths, 8 if step <= SPREAD_STEPS else 36)
        sheet.panels.append(Panel(f"{number}. {_(stage)}", WIDTH, HEIGHT, _map(tubes, 12)))
    final_widths = np.maximum(growth.tubes[-1], visible) * growth.is_kept
    network = _map(_tubes(growth.mesh, final_widths, 22), 9)
    caption = _("The network that is left (seed {seed})").format(seed=run.seed)
    sheet.panels.append(Panel(f"5. {caption}", WIDTH, HEIGHT, network + _lettering()))
    sheet.has_main_panel = True
    sheet.note = _(
        "The spreading in 1 and 2 is scripted. Which tubes stay is computed by the rule of Tero "
        "and others (2010), with other towns than theirs and without mountains. Tubes are smoothed "
        "for drawing. Towns: GeoNames (CC BY 4.0). Coast: NOAA GLOBE."
    )


def _on_canvas(places: Floats) -> Ints:
    return np.asarray(np.rint((places - CORNER_KM) * (UNITS_PER_KM, -UNITS_PER_KM)), dtype=np.int64)


def _map(tubes: str, town_radius: int) -> str:
    coast = " ".join(f"{x},{y}" for x, y in _on_canvas(tokyo().coast))
    towns = "".join(
        f'<circle cx="{x}" cy="{y}" r="{town_radius + (0 if number else 6)}"/>'
        for number, (x, y) in enumerate(_on_canvas(tokyo().towns))
    )
    return (
        f'<rect width="{WIDTH}" height="{HEIGHT}" fill="{SEA}"/>'
        f'<polygon points="{coast}" fill="{LAND}" stroke="#47625f" stroke-width="2"/>'
        f'<g fill="none" stroke-linecap="round">{tubes}</g>'
        f'<g fill="#fff" stroke="{LAND}" stroke-width="3">{towns}</g>'
    )


def _tubes(mesh: Mesh, tubes: Floats, width_max: float) -> str:
    """Return one path for each width, the thick and bright ones on top."""
    places = _on_canvas(_smoothed(mesh, tubes))
    levels = np.rint(LEVELS * np.sqrt(np.minimum(tubes, 1)))
    paths = []
    for level in np.unique(levels[levels > 0]):
        share = level / LEVELS
        lines = _lines(places[mesh.first[levels == level]], places[mesh.second[levels == level]])
        colour = f"hsl(45,95%,{min(64, 32 + 80 * share):.0f}%)"
        paths.append(
            f'<path stroke="{colour}" stroke-width="{width_max * share:.1f}" d="{lines}"/>'
        )
    return "".join(paths)


def _lines(starts: Ints, ends: Ints) -> str:
    """Return separate lines as a path, in relative coordinates because they are shorter."""
    jumps = starts - np.vstack([(0, 0), ends[:-1]])
    moves = np.hstack([jumps, ends - starts])
    return "".join(f"m{x} {y} {across} {down}" for x, y, across, down in moves).replace(" -", "-")


def _smoothed(mesh: Mesh, tubes: Floats) -> Floats:
    """Move all places but the towns along their thickest tubes, which hides the mesh's zigzag."""
    places = mesh.places.copy()
    own = np.concatenate([mesh.first, mesh.second])
    other = np.concatenate([mesh.second, mesh.first])
    weights = np.tile(tubes, 2)
    totals = np.bincount(own, weights)[own]
    shares = np.divide(weights, totals, out=np.zeros(len(own)), where=totals > 0)
    shares[np.isin(own, mesh.cities)] = 0
    for _round in range(3):
        np.add.at(places, own, shares[:, None] * (places[other] - places[own]) / 2)
    return places


def _lettering() -> str:
    """Return the names of some towns, and a scale."""
    towns = dict(zip(tokyo().names, _on_canvas(tokyo().towns), strict=True))
    texts = {name: towns[name] + offset for name, offset in NAME_OFFSETS.items()}
    texts["50 km"] = (780 + 25 * UNITS_PER_KM, 1110)
    names = "".join(f'<text x="{x}" y="{y}">{name}</text>' for name, (x, y) in texts.items())
    return (
        f'<g font-size="30" text-anchor="middle" fill="{PALE}" stroke="{LAND}" stroke-width="6" '
        f'stroke-linejoin="round" paint-order="stroke">{names}</g>'
        f'<path d="M780 1126h{50 * UNITS_PER_KM}" stroke="{PALE}" stroke-width="2"/>'
    )
