"""The report: a self-contained HTML file with plots, figures and parameters."""

from collections.abc import Sequence
from html import escape
from itertools import islice
from pathlib import Path

from lichen.research.experiments.catalogue import EXPERIMENTS
from lichen.research.experiments.experiment import Run
from lichen.research.report.comparison import comparisons
from lichen.research.report.labels import cell, figure, run_label, table_fields
from lichen.research.report.plots import draw
from lichen.research.report.summaries import summary
from lichen.research.sweeps import grouped, varying
from lichen.words import Words

__all__ = ["PICTURES_MAX", "ROWS_MAX", "document", "figure", "report", "section", "write_report"]

PICTURES_MAX = 24
"""Plots on the page. Nobody reads more, and the results file has the rest."""
ROWS_MAX = 500
"""The most rows of figures on the page. The results file has the rest."""

_STYLE = """
html { color-scheme: light dark; background: #fdfcf8; color: #1b2622 }
@media (prefers-color-scheme: dark) { html { background: #0c171c; color: #eef0e6 } }
body { font: 17px/1.5 system-ui, sans-serif; margin: 2rem auto; max-width: 64rem; padding: 0 1rem }
h1, h2 { font-family: Georgia, serif; font-weight: normal; line-height: 1.2 }
section { border-top: 1px solid #8884; margin-top: 2.5rem }
p { max-width: 48rem }
.note { font-size: 14px; opacity: .8 }
.panels, .story { display: grid; gap: 1rem }
.story { grid-template-columns: 1fr 1fr }
.story > :last-child { grid-column: span 2 }
.story figure { display: grid; align-content: space-between }
.story svg { border-radius: 6px }
@media (min-width: 44rem) {
  .panels { grid-template-columns: 1fr 1fr; gap: 1.5rem 2rem }
  .story { grid-template-columns: 1fr 1fr 2.18fr }
  .story > :last-child { grid-area: 1 / 3 / 3 }
}
@media (min-width: 62rem) {
  .panels:has(> :nth-child(3):last-child) { grid-template-columns: 1fr 1fr 1fr }
}
figure { margin: 0 }
figcaption { font-size: 15px; font-weight: 600; margin-bottom: .4rem }
figcaption::first-letter { text-transform: uppercase }
svg { display: block; width: 100%; direction: ltr }
.table { overflow-x: auto }
table { border-collapse: collapse; font-size: 13px }
td, th { padding: .2rem .6rem; text-align: end; border-bottom: 1px solid #8884 }
th { vertical-align: bottom }
td { white-space: nowrap }
code { background: #8882; padding: .1rem .3rem; overflow-wrap: anywhere }
"""


def report(runs: Sequence[Run], words: Words) -> str:
    """Return the page for runs of one experiment, in the language of ``words``."""
    names = varying(runs)
    groups = grouped(runs, names)
    parts = [
        section(words.gettext("All values compared"), setting, sheet.html())
        for setting, sheet in islice(comparisons(runs, words), PICTURES_MAX)
    ]
    for title, own in islice(groups.items(), PICTURES_MAX):
        parts.append(section(title, summary(own, words), draw(own, words)))
    if (more := len(groups) - PICTURES_MAX) > 0:
        left_out = words.ngettext(
            "{n} more picture is left out.", "{n} more pictures are left out.", more
        )
        parts.append(f"<p>{escape(left_out.format(n=more))}</p>")
    parts += [_parameters(runs, words), _figures(runs, names, words)]
    return document(words.gettext(EXPERIMENTS[runs[0].experiment].title), parts, words)


def write_report(path: Path, runs: Sequence[Run], words: Words) -> None:
    """Write the page for runs of one experiment."""
    path.write_text(report(runs, words), encoding="utf-8")


def document(title: str, parts: Sequence[str], words: Words) -> str:
    """Return a page with a title, and parts that are HTML."""
    body = "\n".join(parts)
    return (
        f'<!doctype html>\n<html lang="{words.tag}"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        f"<title>{escape(title)}</title><style>{_STYLE}</style></head>"
        f'<body dir="{words.direction}"><main>\n<h1>{escape(title)}</h1>\n{body}\n'
        "</main></body></html>\n"
    )


def section(title: str, text: str, html: str) -> str:
    """Return some HTML below a title and a text, which may be empty."""
    heading = f"<h2>{escape(title)}</h2>" if title else ""
    paragraph = f"<p>{escape(text)}</p>" if text else ""
    return f"<section>{heading}{paragraph}{html}</section>"


def _parameters(runs: Sequence[Run], words: Words) -> str:
    first = runs[0]
    items = []
    for parameter in EXPERIMENTS[first.experiment].parameters:
        values = ",".join(dict.fromkeys(str(run.parameters[parameter.name]) for run in runs))
        option = f'<code dir="ltr">{parameter.flag} {escape(values)}</code>'
        items.append(f"<li>{option} {escape(words.gettext(parameter.words))}</li>")
    line = words.gettext("Experiment: {experiment}. Runs: {count}. Lichen {version}.").format(
        count=len(runs), experiment=first.experiment, version=first.version
    )
    return section(words.gettext("Parameters"), line, f"<ul>{''.join(items)}</ul>")


def _figures(runs: Sequence[Run], names: Sequence[str], words: Words) -> str:
    fields = table_fields(runs[0].results[0])
    labels = [words.gettext("seed"), *(name.replace("_", " ") for name in names)]
    labels += [run_label(field, runs, words) for field in fields]
    head = "".join(f"<th>{escape(label)}</th>" for label in labels)
    rows = [(run, row) for run in runs for row in run.results]
    body = ""
    for run, row in rows[:ROWS_MAX]:
        cells = [str(run.seed), *(str(run.parameters[name]) for name in names)]
        cells += [cell(field, row.get(field), words) for field in fields]
        body += "<tr>" + "".join(f"<td>{escape(text)}</td>" for text in cells) + "</tr>\n"
    more = len(rows) - ROWS_MAX
    text = words.ngettext("{n} more row.", "{n} more rows.", more).format(n=more)
    left_out = f"<p>{escape(text)}</p>" if more > 0 else ""
    table = f'<div class="table" tabindex="0"><table><tr>{head}</tr>\n{body}</table></div>'
    return section(words.gettext("Figures"), "", table + left_out)
