"""The picture of ants beside TCP: the two rules, what each delivers, and what it costs."""

from collections.abc import Sequence
from html import escape

import numpy as np

from lichen.research.experiments.ants import PHASE_S, PHASES, SAMPLE_S
from lichen.research.experiments.experiment import Measured, Run
from lichen.research.report.labels import name_label, percent, row_label
from lichen.research.report.panels import BLUE, GOLD, GREY, Panel, Sheet
from lichen.research.report.summaries import means
from lichen.research.rng import Floats

RULE_COLOURS = {"ants": GOLD, "TCP": BLUE}
HEIGHT_IN = 2.3

_ANT = (
    '<ellipse cx="-9" rx="6" ry="4"/><ellipse rx="4" ry="2"/><circle cx="7" r="3"/>'
    '<path fill="none" d="M-9-9l5 3L3 6l4 2M-9 9l5-3L3-6l4-2M-1-9L0 0-1 9M14-6L8 0l6 6"/>'
)
_SEED = '<ellipse cx="15" rx="3" ry="5" fill="currentColor" stroke="none"/>'
_PACKET = '<path fill-opacity=".25" d="M-11-7h22v14h-22z"/><path fill="none" d="M-11-7L0 2l11-9"/>'
_TICK = '<path fill="none" stroke="currentColor" stroke-width="2" d="M6 0L2 5-6-5"/>'


def draw_ants(runs: Sequence[Run], sheet: Sheet) -> None:
    """Draw the curves of the first run, and the mean losses of all."""
    _ = sheet.words.gettext
    ants = _("An ant that returns with food sends the next ones out")
    tcp = _("In TCP, a confirmed packet sends the next ones out")
    sheet.panels += [
        _round_trip(ants, (_("nest"), _("food")), GOLD, _ANT, _ANT + _SEED),
        _round_trip(tcp, (_("sender"), _("receiver")), BLUE, _PACKET, _TICK),
    ]
    _rates(runs[0], sheet)
    _queues(runs[0], sheet)
    _losses(runs, sheet)
    sheet.note = _(
        "Both are simple models, and the narrowing of the link is scripted. The ants' rule follows "
        "Prabhakar, Dektar and Gordon (2012). Its decay over time and the limit on the number of "
        "ants are our own. Lichen's connections use TCP."
    )


def _round_trip(caption: str, ends: tuple[str, str], colour: str, out: str, back: str) -> Panel:
    """Return a diagram of things that travel from one end to the other, and of what returns."""
    parts = [f'<path fill="none" stroke="{GREY}" d="M100 42h240l-8-4M340 58H100l8 4"/>']
    for x, name in zip((48, 392), ends, strict=True):
        parts.append(
            f'<circle cx="{x}" cy="50" r="42" fill-opacity=".15"/><text x="{x}" y="55" '
            f'fill="currentColor" stroke="none">{escape(name)}</text>'
        )
    for x in range(122, 340, 49):
        parts.append(f'<g transform="translate({x} 22) scale(1.15)">{out}</g>')
        parts.append(f'<g transform="translate({x} 78) scale(-1.15 1.15)">{back}</g>')
    style = f'fill="{colour}" stroke="{colour}" font-size="15" text-anchor="middle"'
    return Panel(caption, 440, 100, f"<g {style}>{''.join(parts)}</g>")


def _over_time(curve: Measured) -> tuple[Floats, list[int]]:
    assert isinstance(curve, list), "a curve"
    return SAMPLE_S * (np.arange(len(curve), dtype=np.float64) + 0.5), curve


def _rates(run: Run, sheet: Sheet) -> None:
    _ = sheet.words.gettext
    capacity = float(run.parameters["capacity"]) * np.array(PHASES)
    changes_s = PHASE_S * np.arange(len(PHASES) + 1)
    captions = {"ants": _("Ants on a link that narrows"), "TCP": _("TCP on the same link")}
    for row in run.results:
        rule = str(row["rule"])
        curve = _over_time(row["rate_curve"])
        with sheet.chart(captions[rule], height_in=HEIGHT_IN) as axes:
            axes.plot(*curve, color=RULE_COLOURS[rule], lw=2, label=_("delivered"))
            axes.fill_between(*curve, color=RULE_COLOURS[rule], alpha=0.2, lw=0)
            limit = _("limit of the link")
            axes.stairs(
                capacity, changes_s, baseline=None, color=GREY, lw=7, alpha=0.4, label=limit
            )
            axes.set(xlabel=_("time in seconds"), ylabel=_("packets a second"), ylim=(0, None))


def _queues(run: Run, sheet: Sheet) -> None:
    _ = sheet.words.gettext
    with sheet.chart(_("The queue that one sender causes"), y="queue", height_in=HEIGHT_IN) as axes:
        for row in run.results:
            colour = RULE_COLOURS[str(row["rule"])]
            label = row_label(row, sheet.words)
            axes.plot(*_over_time(row["queue_curve"]), color=colour, lw=2, label=label)
        axes.set(xlabel=_("time in seconds"), ylim=(0, None))


def _losses(runs: Sequence[Run], sheet: Sheet) -> None:
    words = sheet.words
    _ = words.gettext
    losses = means(runs, "rule", "lost_alone", "lost_in_crowd")
    with sheet.chart(_("Packets lost, alone and in a crowd"), height_in=HEIGHT_IN) as axes:
        for index, (rule, shares) in enumerate(losses.items()):
            positions = np.arange(2) + 0.36 * index - 0.18
            label = name_label(rule, words)
            bars = axes.bar(positions, shares, 0.33, color=RULE_COLOURS[rule], label=label)
            axes.bar_label(bars, [percent(share, words, 1) for share in shares], padding=3)
        axes.set_xticks([0, 1], ["1", str(runs[0].parameters["senders"])])
        axes.margins(y=0.15)
        axes.set(xlabel=_("senders that share the link"), yticks=[], ylim=(0, None))
        axes.spines["left"].set_visible(False)
        axes.grid(visible=False)
