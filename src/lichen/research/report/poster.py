"""One run as a single SVG file: its title, its summary, its panels and their note."""

import textwrap
from collections.abc import Sequence
from html import escape

from lichen.research.experiments.catalogue import EXPERIMENTS
from lichen.research.experiments.experiment import Run
from lichen.research.report.panels import NIGHT, PALE, Panel
from lichen.research.report.plots import sheet_of
from lichen.research.report.summaries import summary
from lichen.words import Words

WIDTH = 1100
MARGIN = 36
GAP = 18
INNER = WIDTH - 2 * MARGIN
LETTER_EM = 0.54
"""SVG does not wrap text, so lines are broken by this generous mean width of a letter."""
MUTED = "#b0bcb6"


def poster(run: Run, words: Words) -> str:
    """Return the picture of a run as an SVG document."""
    sheet = sheet_of([run], words)
    title = words.gettext(EXPERIMENTS[run.experiment].title)
    canvas = _Canvas(words.direction)
    y = canvas.text(title, MARGIN, GAP, INNER, 32)
    y = canvas.text(summary([run], words), MARGIN, y + GAP / 2, INNER, 18, MUTED) + GAP
    if sheet.has_main_panel:
        left = 0.481 * INNER
        y = max(
            canvas.pairs(sheet.panels[:-1], y, left),
            canvas.panel(sheet.panels[-1], MARGIN + left + GAP, y, INNER - left - GAP),
        )
    else:
        y = canvas.pairs(sheet.panels, y, INNER)
    height = round(canvas.text(sheet.note, MARGIN, y, INNER, 14, MUTED) + MARGIN)
    elements = "\n".join(canvas.elements)
    return (
        '<svg xmlns="http://www.w3.org/2000/svg" xmlns:xlink="http://www.w3.org/1999/xlink" '
        f'viewBox="0 0 {WIDTH} {height}" font-family="sans-serif" color="{PALE}" role="img">\n'
        f'<title>{escape(title)}</title><rect width="{WIDTH}" height="{height}" fill="{NIGHT}"/>\n'
        f"{elements}\n</svg>\n"
    )


class _Canvas:
    """Collects elements. Each method places something below ``y``, and returns where it ends."""

    def __init__(self, direction: str) -> None:
        self.direction = direction
        self.elements: list[str] = []

    def text(
        self, text: str, x: float, y: float, width: float, size: int, colour: str = PALE
    ) -> float:
        start = x + width if self.direction == "rtl" else x
        style = f'font-size="{size}" fill="{colour}" direction="{self.direction}"'
        for line in textwrap.wrap(text, int(width / size / LETTER_EM)):
            y += 1.45 * size
            self.elements.append(f'<text x="{start:.0f}" y="{y:.0f}" {style}>{escape(line)}</text>')
        return y

    def panel(self, panel: Panel, x: float, y: float, width: float) -> float:
        y = self.text(panel.caption, x, y, width, 17) + 10
        height = width * panel.height / panel.width
        attributes = f'x="{x:.0f}" y="{y:.0f}" width="{width:.1f}" height="{height:.1f}"'
        self.elements.append(panel.svg(attributes))
        return y + height + GAP / 2

    def pairs(self, panels: Sequence[Panel], y: float, width: float) -> float:
        panel_width = (width - GAP) / 2
        for first in range(0, len(panels), 2):
            y = max(
                self.panel(panel, MARGIN + column * (panel_width + GAP), y, panel_width)
                for column, panel in enumerate(panels[first : first + 2])
            )
        return y
