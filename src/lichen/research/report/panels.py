"""Panels: small SVG pictures with a caption, which a page arranges to fit the screen.

The same results give the same bytes: ids use a fixed salt, no date is written, and text is not
converted to paths. Text and axes take the colour of the page, so they suit light and dark.
"""

import io
import re
from collections.abc import Iterator
from contextlib import contextmanager
from html import escape
from typing import Any

import matplotlib as mpl
import msgspec
from matplotlib.axes import Axes
from matplotlib.axis import Axis
from matplotlib.figure import Figure
from matplotlib.ticker import LogLocator, NullLocator, PercentFormatter, StrMethodFormatter

from lichen.research.report.labels import SHARES, field_label
from lichen.words import Words

GOLD = "#c98a00"
BLUE = "#3d8fd6"
GREY = "#84908d"
COLOURS = (BLUE, "#dd5f4b", "#35a06b", "#a06fd8", "#1fa3ad", "#d863a8", GREY, GOLD)
"""The colours of series, which are legible on white and on ``NIGHT``."""
MARKERS = "osD^vPX"
NIGHT = "#0c171c"
PALE = "#eef0e6"
"""The colour of text on ``NIGHT``."""
WIDTH_IN = 4.6

_INK = "#010203"
"""Stands for ``currentColor``, which matplotlib does not know."""
_STYLE: Any = {
    "svg.hashsalt": "lichen",
    "svg.fonttype": "none",
    "font.size": 10.5,
    "font.sans-serif": ["DejaVu Sans"],
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.grid": True,
    "axes.axisbelow": True,
    "axes.edgecolor": GREY,
    "axes.prop_cycle": f"cycler(color={list(COLOURS)})",
    "grid.color": GREY,
    "grid.alpha": 0.2,
    "legend.frameon": False,
    **dict.fromkeys(("text.color", "axes.labelcolor", "xtick.color", "ytick.color"), _INK),
}


class Panel(msgspec.Struct, frozen=True):
    """A caption, and SVG elements with the size of their canvas."""

    caption: str
    width: float
    height: float
    elements: str

    def svg(self, attributes: str) -> str:
        """Return the picture as an element with further attributes."""
        box = f"0 0 {self.width:g} {self.height:g}"
        return f'<svg viewBox="{box}" {attributes}>{self.elements}</svg>'

    def html(self) -> str:
        """Return the picture below its caption."""
        caption = escape(self.caption)
        svg = self.svg(f'role="img" aria-label="{caption}"')
        return f"<figure><figcaption>{caption}</figcaption>{svg}</figure>"


class Sheet:
    """The panels of one picture, in the reader's language."""

    def __init__(self, words: Words) -> None:
        self.words = words
        self.panels: list[Panel] = []
        self.has_main_panel = False
        """Whether the last panel is as large as the four before it together."""
        self.note = ""
        """What the picture assumes, and whose data it shows."""

    @contextmanager
    def chart(
        self, caption: str, x: str = "", y: str = "", height_in: float = 3.4
    ) -> Iterator[Axes]:
        """Add a chart of the fields ``x`` and ``y``, with a legend of what has a label."""
        with mpl.rc_context(_STYLE):
            figure = Figure(figsize=(WIDTH_IN, height_in), layout="constrained")
            axes = figure.subplots()
            yield axes
            self._describe(axes.xaxis, x)
            self._describe(axes.yaxis, y)
            _add_legend(figure, axes)
            width, height = figure.get_size_inches() * 72
            self.panels.append(Panel(caption, width, height, _elements(figure)))

    def _describe(self, axis: Axis, field: str) -> None:
        if field:
            axis.set_label_text(field_label(field, self.words), wrap=True)
        if field in SHARES:
            axis.set_major_formatter(PercentFormatter(1, symbol=" %"))
        if isinstance(axis.get_major_locator(), LogLocator):
            low, high = axis.get_view_interval()
            axis.set_major_locator(LogLocator(subs=(1,) if high > 200 * low else (1, 2, 5)))
            axis.set_major_formatter(StrMethodFormatter("{x:g}"))
        axis.set_minor_locator(NullLocator())

    def html(self) -> str:
        """Return the panels and the note."""
        layout = "story" if self.has_main_panel else "panels"
        panels = "\n".join(panel.html() for panel in self.panels)
        note = f'<p class="note">{escape(self.note)}</p>' if self.note else ""
        return f'<div class="{layout}">{panels}</div>{note}'


def look(number: int) -> dict[str, Any]:
    """Return the colour and the marker of a series, so that colour is not the only difference."""
    return {"color": COLOURS[number % len(COLOURS)], "marker": MARKERS[number % len(MARKERS)]}


def _add_legend(figure: Figure, axes: Axes) -> None:
    if labels := axes.get_legend_handles_labels()[1]:
        columns = 2 if max(map(len, labels)) <= 20 else 1
        rows = -(-len(labels) // columns)
        figure.set_figheight(figure.get_figheight() + 0.22 * rows)
        figure.legend(loc="outside lower center", ncols=columns)


def _elements(figure: Figure) -> str:
    text = io.StringIO()
    figure.savefig(text, format="svg", transparent=True)
    inner = text.getvalue().partition("</metadata>")[2].rpartition("</svg>")[0]
    # Each chart would repeat these ids, and its style sheet would apply to the whole page.
    inner = re.sub(r'(?<=<g) id="[^"]*"|<style.*?</style>', "", inner)
    inner = re.sub(r"\s*\n\s*", " ", inner).replace("'DejaVu Sans', ", "")
    return f'<g stroke-linejoin="round">{inner.replace(_INK, "currentColor")}</g>'
