"""Plots of results as SVG. The same results give the same bytes.

Ids use a fixed salt, no date is written, and text is not converted to paths.
"""

import io
import textwrap
from collections.abc import Callable, Sequence
from itertools import cycle
from typing import Any

import matplotlib as mpl

mpl.use("svg")

from matplotlib.axes import Axes
from matplotlib.figure import Figure

from lichen.lab.failures.board import Part
from lichen.lab.failures.scenario import Chart
from lichen.research.experiments.experiment import Run
from lichen.research.experiments.topology import NETS
from lichen.research.report.ants import draw_ants
from lichen.research.report.labels import field_label, name_label
from lichen.research.report.mould import draw_mould
from lichen.research.report.panels import BLUE, GREY, Sheet, look
from lichen.research.report.summaries import means, number, pareto_front
from lichen.words import Words

_STYLE: Any = {
    "svg.hashsalt": "lichen",
    "svg.fonttype": "none",
    "font.family": "sans-serif",
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.grid": True,
    "grid.alpha": 0.25,
    "font.size": 9,
}
FRAMES_MAX = 12
"""More frames of one broadcast than these are too small to see."""
MARKERS_MAX = 12
"""A line with more points has no markers."""

Draw = Callable[[Sequence[Run], Sheet], None]


def sheet_of(runs: Sequence[Run], words: Words) -> Sheet:
    """Plot the runs of one experiment that have the same parameters."""
    sheet = Sheet(words)
    PICTURES[runs[0].experiment](runs, sheet)
    return sheet


def draw(runs: Sequence[Run], words: Words) -> str:
    """Return the plots of ``sheet_of`` as HTML."""
    return sheet_of(runs, words).html()


def draw_row(title: str, parts: Sequence[Part]) -> str:
    """Plot a row of the failure board, with the chart of each part below that of the one before.

    Like the names of the figures, the picture is not translated.
    """

    def plot(figure: Figure) -> None:
        figure.set_figheight(figure.get_figheight() * len(parts))
        panels = figure.subfigures(len(parts), squeeze=False)[:, 0]
        for panel, part in zip(panels, parts, strict=True):
            chart = part.chart
            axes = panel.subplots()
            (_bars if isinstance(chart.x[0], str) else _lines)(axes, chart)
            axes.set_title(f"{title}. {part.conditions}" if part.conditions else title)
            columns = max(2, len(chart.series) // 2)
            panel.legend(loc="outside lower center", ncols=columns, frameon=False)

    return _svg(plot)


def _lines(axes: Axes, chart: Chart) -> None:
    marker = "o" if len(chart.x) <= MARKERS_MAX else ""
    for (name, values), style in zip(chart.series.items(), cycle(("-", "--", "-.", ":"))):
        axes.plot(chart.x, values, marker + style, label=chart.label(name))
    axes.axhline(0, linewidth=0)  # an axis that begins higher exaggerates differences
    axes.set(xlabel=chart.x_label, ylabel=chart.y_label)
    axes.set_xscale("log" if chart.is_logarithmic else "linear")


def _bars(axes: Axes, chart: Chart) -> None:
    height = 0.8 / len(chart.series)
    positions = range(len(chart.x))
    for rank, (name, values) in enumerate(chart.series.items()):
        shifted = [position + rank * height for position in positions]
        bars = axes.barh(shifted, values, height, label=chart.label(name))
        axes.bar_label(bars, [f"{round(value, 1):,g}" for value in values], padding=3, fontsize=8)
    axes.set_yticks(
        [position + 0.4 - height / 2 for position in positions], list(map(str, chart.x))
    )
    axes.set(xlabel=chart.y_label, ylabel=chart.x_label)
    axes.set_xscale("symlog" if chart.is_logarithmic else "linear")  # a bar may be 0
    axes.margins(x=0.08)
    axes.invert_yaxis()


def _svg(plot: Callable[[Figure], None]) -> str:
    with mpl.rc_context(_STYLE):
        figure = Figure(figsize=(8.5, 3.8), layout="constrained")
        plot(figure)
        text = io.StringIO()
        figure.savefig(text, format="svg", metadata={"Date": None})
    svg = text.getvalue()
    return svg[svg.index("<svg") :]


def _scatter(axes: Axes, points: dict[str, list[float]], words: Words) -> None:
    for index, (name, point) in enumerate(points.items()):
        axes.plot(*point, ls="", ms=8, label=name_label(name, words), **look(index))
    axes.margins(0.1)


def _column(runs: Sequence[Run], field: str) -> list[float]:
    return [number(run.results[0][field]) for run in runs]


def _topology(runs: Sequence[Run], sheet: Sheet) -> None:
    _ = sheet.words.gettext
    with sheet.chart(_("Top left is fast and robust"), "rounds_p90", "robustness") as axes:
        _networks(axes, runs, "robustness", sheet.words)
        means_by_net = means(runs, "net", "rounds_p90", "robustness")
        front = pareto_front({name: row for name, row in means_by_net.items() if row[0] == row[0]})
        axes.plot(*zip(*front.values(), strict=True), ":", color=GREY, zorder=1)
        axes.set_ylim(0, 1.05)
    with sheet.chart(_("Bottom left is fast and cheap"), "rounds_p90", "length_each") as axes:
        _networks(axes, runs, "length_each", sheet.words)
        axes.set_yscale("log")
    sheet.note = _(
        "Hollow marks are without loss. Filled marks are with loss, and missing if the news never "
        "reaches 90 %. Robustness is the mean of three shares of peers: reached after accidents, "
        "reached after an attack on the hubs, and spared by a bad message."
    )


def _networks(axes: Axes, runs: Sequence[Run], field: str, words: Words) -> None:
    means_by_net = means(runs, "net", "rounds_p90", "rounds_p90_quiet", field)
    for name, (noisy, quiet, height) in means_by_net.items():
        style = look(list(NETS).index(name))
        axes.plot([quiet, noisy], [height, height], ms=8, lw=1, fillstyle="none", **style)
        axes.plot(noisy, height, ms=8, ls="", label=name_label(name, words), **style)
    axes.set_xscale("log")


def _degree(runs: Sequence[Run], sheet: Sheet) -> None:
    _ = sheet.words.gettext
    with sheet.chart(_("Dense or sparse"), "degree", "rounds") as axes:
        _by_degree(axes, runs, ("rounds_p99", "score"), sheet.words)
    with sheet.chart(_("More links spread both news and harm"), "degree", "reach") as axes:
        _by_degree(axes, runs, ("reach_accident", "infected"), sheet.words)


def _by_degree(axes: Axes, runs: Sequence[Run], fields: Sequence[str], words: Words) -> None:
    means_by_degree = means(runs, "degree", *fields)
    degrees = [int(degree) for degree in means_by_degree]
    for column, field in enumerate(fields):
        heights = [row[column] for row in means_by_degree.values()]
        axes.plot(degrees, heights, label=field_label(field, words), **look(column))
    axes.set_xlim(0.9 * degrees[0], 1.1 * degrees[-1])
    axes.set_xscale("log")
    axes.set_xticks(degrees, list(means_by_degree))


def _election(runs: Sequence[Run], sheet: Sheet) -> None:
    words = sheet.words
    with sheet.chart(words.gettext("Cost: simple against complex"), "bits_each", "rounds") as axes:
        _scatter(axes, means(runs, "way", "bits_each", "rounds"), words)
        axes.set(xscale="log", yscale="log")
    fields = ("conflicts", "undecided")
    faults = means(runs, "way", *fields)
    positions = range(len(faults))
    with sheet.chart(words.gettext("Behaviour under loss and silence")) as axes:
        for part, field in enumerate(fields):
            sizes = [row[part] for row in faults.values()]
            shifted = [position + 0.4 * part for position in positions]
            bars = axes.barh(shifted, sizes, 0.4, label=field_label(field, words))
            axes.bar_label(bars, fmt="%.4g", padding=3)
        names = [name_label(method, words) for method in faults]
        axes.set_yticks([position + 0.2 for position in positions], names)
        axes.set_xlim(0, 1.2 * max(1.0, *(max(row) for row in faults.values())))


def _broadcast(runs: Sequence[Run], sheet: Sheet) -> None:
    _ = sheet.words.gettext
    for caption, x, y in (
        (_("Bottom left is fast and cheap"), "copies_each", "rounds_all"),
        (_("Cost against reach"), "bits_each", "reach"),
    ):
        with sheet.chart(caption, x, y) as axes:
            _scatter(axes, means(runs, "way", x, y), sheet.words)


def _flood(runs: Sequence[Run], sheet: Sheet) -> None:
    _ = sheet.words.gettext
    counts = runs[0].results[0]["reached_at"]
    assert isinstance(counts, list), "the hops of a flood"
    hops = range(0, len(counts), max(1, -(-len(counts) // FRAMES_MAX)))
    caption = _("How one message spreads (seed {seed})").format(seed=runs[0].seed)
    with sheet.chart(caption, y="reached") as axes:
        axes.bar(hops, [sum(counts[: hop + 1]) for hop in hops], 0.8 * hops.step)
        axes.set_xlabel(_("hop"))
        axes.locator_params(integer=True)
        axes.ticklabel_format(style="plain")
    _seeds(runs, sheet, "hops_last")


def _seeds(runs: Sequence[Run], sheet: Sheet, field: str) -> None:
    caption = sheet.words.gettext("Time and extra copies, with a dot for each seed")
    with sheet.chart(caption, "redundancy", field) as axes:
        axes.scatter(_column(runs, "redundancy"), _column(runs, field))
        axes.update_datalim([(0, 0)])


def _gossip(runs: Sequence[Run], sheet: Sheet) -> None:
    _ = sheet.words.gettext
    with sheet.chart(_("How fast messages come")) as axes:
        for run in runs:
            curve = run.results[0]["delay_curve_ms"]
            assert isinstance(curve, list), "the delays of a run"
            shares = [100 * step / (len(curve) - 1) for step in range(len(curve))]
            axes.plot([delay / 1000 for delay in curve], shares, color=BLUE)
        axes.set(xlabel=_("seconds since writing"), ylabel=_("share of deliveries, %"))
    _seeds(runs, sheet, "latency_p99_s")


def _joining(runs: Sequence[Run], sheet: Sheet) -> None:
    _ = sheet.words.gettext
    with sheet.chart(_("When feeds are whole")) as axes:
        for field in ("all_s", "near_s", "least_s", "first_s"):
            label = textwrap.fill(field_label(field, sheet.words), 20)
            axes.scatter(_column(runs, field), [label] * len(runs), color=BLUE)
        axes.set(xlabel=_("seconds since connecting"), xscale="log")


PICTURES: dict[str, Draw] = {
    "topology": _topology,
    "degree": _degree,
    "election": _election,
    "broadcast": _broadcast,
    "flood": _flood,
    "gossip": _gossip,
    "joining": _joining,
    "slime": draw_mould,
    "ants": draw_ants,
}
