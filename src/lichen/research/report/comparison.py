"""The charts of a sweep: a main result against all values of a parameter."""

from collections.abc import Iterator, Sequence

import numpy as np
from matplotlib.axes import Axes

from lichen.research.experiments.catalogue import EXPERIMENTS
from lichen.research.experiments.experiment import Run, Value
from lichen.research.experiments.topology import NETS
from lichen.research.report.ants import RULE_COLOURS
from lichen.research.report.labels import SHARES, field_label, name_label, row_label
from lichen.research.report.panels import COLOURS, Sheet, look
from lichen.research.report.summaries import number
from lichen.research.sweeps import grouped, varying
from lichen.words import Words

MAIN_FIELDS = {
    "topology": ("rounds_p90", "robustness"),
    "degree": ("score", "reach_accident"),
    "election": ("rounds", "bits_each", "conflicts", "undecided"),
    "broadcast": ("reach", "copies_each"),
    "flood": ("delivery", "hops_last", "redundancy"),
    "gossip": ("delivery", "latency_p99_s", "redundancy"),
    "joining": ("near_s", "all_s"),
    "slime": ("length_ratio", "journey_ratio", "fault_tolerance"),
    "ants": ("lost_in_crowd", "queue"),
}
LOOKS = {
    **{net: index for index, net in enumerate(NETS)},
    **{rule: COLOURS.index(colour) for rule, colour in RULE_COLOURS.items()},
}
"""The number to pass to ``look`` for each network and rule.

So each keeps the colour that it has in the other plots of the page.
"""
LINES_MAX = 10
"""The most lines in a chart.

With more, each setting of the other parameters gets charts of its own.
"""
TICKS_MAX = 6
LINEAR_SPAN_MAX = 30
"""An axis is logarithmic if its values differ by a larger factor."""

Line = dict[Value, list[float]]
"""For each value of a parameter, the result of each seed."""


def comparisons(runs: Sequence[Run], words: Words) -> Iterator[tuple[str, Sheet]]:
    """Yield charts over the parameter with the most values, and the settings that they are for."""
    names = varying(runs)
    if not names:
        return
    across = max(names, key=lambda name: len({run.parameters[name] for run in runs}))
    fields = MAIN_FIELDS[runs[0].experiment]
    parameter = next(
        candidate
        for candidate in EXPERIMENTS[runs[0].experiment].parameters
        if candidate.name == across
    )
    is_crowded = len(lines_of(runs, across, fields[0], words)) > LINES_MAX
    apart = [name for name in names if name != across] if is_crowded else []
    for setting, own in grouped(runs, apart).items():
        sheet = Sheet(words)
        for field in fields:
            with sheet.chart(field_label(field, words), y=field) as axes:
                _plot(axes, lines_of(own, across, field, words), field, words)
                axes.set_xlabel(across.replace("_", " "))
        sheet.note = f"{parameter.flag}: {words.gettext(parameter.words)}. "
        sheet.note += words.gettext(
            "Marks are means over the seeds, and bars span their results. A mark is missing if a "
            "run has no result."
        )
        yield setting, sheet


def lines_of(runs: Sequence[Run], across: str, field: str, words: Words) -> dict[str, Line]:
    """Return a line for each row of the results and each setting of the other parameters."""
    lines: dict[str, Line] = {}
    for setting, own in grouped(runs, [name for name in varying(runs) if name != across]).items():
        for run in own:
            for row in run.results:
                line = lines.setdefault(f"{row_label(row, words)} {setting}".strip(), {})
                line.setdefault(run.parameters[across], []).append(number(row[field]))
    return lines


def _plot(axes: Axes, lines: dict[str, Line], field: str, words: Words) -> None:
    values = sorted({value for line in lines.values() for value in line})
    are_names = isinstance(values[0], str)
    positions = [float(index if are_names else value) for index, value in enumerate(values)]
    looks = {name_label(name, words): index for name, index in LOOKS.items()}
    heights: list[float] = []
    for index, (label, line) in enumerate(lines.items()):
        results = [np.array(line.get(value, [np.nan])) for value in values]
        low, mean, high = np.array(
            [(samples.min(), samples.mean(), samples.max()) for samples in results]
        ).T
        style = look(looks.get(label, index))
        axes.plot(positions, mean, ls="" if are_names else "-", label=label, **style)
        axes.vlines(positions, low, high, color=style["color"])
        heights += mean[np.isfinite(mean)].tolist()
    if _is_wide(positions):
        axes.set_xscale("log")
    if field not in SHARES and _is_wide(heights):
        axes.set_yscale("log")
    elif not any(heights):
        axes.set_ylim(-0.05, 1)
    else:
        axes.axhline(0, linewidth=0)  # an axis that begins higher exaggerates differences
    if are_names:
        axes.set_xticks(positions, list(map(str, values)), rotation=20)
    elif len(values) <= TICKS_MAX:
        axes.set_xticks(positions, [f"{position:.10g}" for position in positions])


def _is_wide(values: Sequence[float]) -> bool:
    return bool(values) and 0 < LINEAR_SPAN_MAX * min(values) < max(values)
