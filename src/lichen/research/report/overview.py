"""The page of ``lab show``: the slime mould, the ants, a small world, speed against robustness."""

from html import escape

from lichen.research.experiments.catalogue import ANTS, SLIME, TOPOLOGY
from lichen.research.experiments.experiment import Experiment, perform
from lichen.research.report.page import document, section
from lichen.research.report.panels import Sheet
from lichen.research.report.plots import draw
from lichen.research.report.small_world import draw_small_world
from lichen.research.report.summaries import summary
from lichen.words import N_, Words

IN_PEERS = {
    SLIME.name: N_("The mould is only a model: no Lichen peer uses its rule."),
    ANTS.name: N_("Every Lichen peer uses the ants' rule to ask its neighbours for files."),
}


def overview(seed: int, program: str, words: Words) -> str:
    """Run the four models, and return the page. Its commands begin with ``program``."""
    sections = [
        _experiment(SLIME, seed, program, words),
        _experiment(ANTS, seed, program, words),
        _small_world(seed, program, words),
        _experiment(TOPOLOGY, seed, program, words),
    ]
    return document(words.gettext("Four ideas from nature"), sections, words)


def _experiment(experiment: Experiment, seed: int, program: str, words: Words) -> str:
    runs = [perform(experiment, seed, {})]
    command = _command(f"{program} lab run {experiment.name} --seed {seed + 1}", words)
    title = words.gettext(experiment.title)
    text = summary(runs, words)
    if experiment.name in IN_PEERS:
        text += " " + words.gettext(IN_PEERS[experiment.name])
    return section(title, text, draw(runs, words) + command)


def _small_world(seed: int, program: str, words: Words) -> str:
    sheet = Sheet(words)
    text = draw_small_world(seed, sheet)
    command = _command(f"{program} lab reproduce small_world/watts-strogatz", words)
    title = words.gettext("A few long links make a small world")
    return section(title, text, sheet.html() + command)


def _command(line: str, words: Words) -> str:
    invitation = escape(words.gettext("Try it yourself:"))
    return f'<p class="note">{invitation} <code dir="ltr">{escape(line)}</code></p>'
