"""The board: each scenario over several seeds, as one row."""

from collections.abc import Mapping, Sequence
from functools import partial
from importlib import import_module
from typing import NamedTuple

import msgspec
from msgspec.structs import asdict, replace

from lichen.lab.acceptance.summaries import Summary, mean, summarise
from lichen.lab.failures.scenario import Chart, Defaults, Result, Scenario
from lichen.lab.labels import spell_out
from lichen.lab.world.tuning import rare_collections


class Task(NamedTuple):
    """One scenario with one seed."""

    name: str
    seed: int
    is_small: bool

    @property
    def size(self) -> int:
        """The number of peers."""
        scenario = load(self.name)
        return scenario.small_size if self.is_small else scenario.size


class BoardFigure(Summary, frozen=True):
    """A figure as the board judges and shows it."""

    description: str = ""
    """The name in words. Unlike the name, it may change between releases."""
    known_miss: str = ""
    """Why the full size is known to miss its bounds, if the small size meets them."""
    is_applicable: bool = True
    """False if its bounds cannot hold at this size.

    Then ``passes`` is None, and a ``reason`` says why the full size is known to miss them.
    """


class Part(msgspec.Struct, frozen=True):
    """The figures and the chart that a scenario gives under one choice of settings."""

    conditions: str
    """These settings in words; empty if the scenario has only the default ones."""
    figures: list[BoardFigure]
    chart: Chart


class Row(msgspec.Struct, frozen=True):
    """A scenario's figures over all seeds, and the mean of its charts."""

    name: str
    title: str
    size: int
    seeds: list[int]
    passes: bool
    figures: list[BoardFigure]
    chart: Chart
    conditions: str = ""
    """The settings under which ``figures`` and ``chart`` hold; empty for the defaults."""
    defaults: Part | None = None
    """What the default settings give, or None if ``figures`` and ``chart`` already hold for them.

    Its bounds count for ``passes``.
    """


def load(name: str) -> Scenario:
    """Return the scenario of one of ``NAMES``."""
    scenario: Scenario = import_module(f"lichen.lab.failures.{name}").SCENARIO
    return scenario


def perform(task: Task) -> Result:
    """Run a task."""
    with rare_collections():
        return load(task.name).measure(task.seed, task.size)


def make_row(tasks: Sequence[Task], results: Sequence[Result]) -> Row:
    """Combine the results of the tasks of one scenario."""
    first = tasks[0]
    main = _combine(results, first)
    runs_with_defaults = [result.defaults for result in results if result.defaults]
    defaults = _combine(runs_with_defaults, first) if runs_with_defaults else None
    judged = [*main.figures, *(defaults.figures if defaults else ())]
    return Row(
        name=first.name,
        title=load(first.name).title,
        size=first.size,
        seeds=[task.seed for task in tasks],
        passes=all(figure.passes is not False for figure in judged),
        figures=main.figures,
        chart=main.chart,
        conditions=main.conditions,
        defaults=defaults,
    )


def _combine(runs: Sequence[Result | Defaults], task: Task) -> Part:
    """Return the summary of each figure over runs with different seeds, and their mean chart."""
    chart = runs[0].chart
    series: dict[str, Sequence[float]] = {
        name: list(map(mean, zip(*(run.chart.series[name] for run in runs), strict=True)))
        for name in chart.series
    }
    summaries = summarise([run.figures for run in runs])
    figures = [
        _board_figure(summary, figure.reason, task)
        for summary, figure in zip(summaries, runs[0].figures, strict=True)
    ]
    return Part(runs[0].conditions, figures, replace(chart, series=series))


def _board_figure(summary: Summary, known_miss: str, task: Task) -> BoardFigure:
    scenario = load(task.name)
    figure = BoardFigure(**asdict(summary), description=spell_out(summary.name, scenario.terms))
    if task.is_small and figure.name in scenario.full_size_only:
        return replace(figure, is_applicable=False, passes=None)
    return replace(figure, known_miss=known_miss) if task.is_small and figure.passes else figure


def parts_in_words(row: Row) -> list[Part]:
    """Return a row for people to read, beginning with what the default settings give.

    Descriptions replace the names of its JSON.
    """
    main = Part(row.conditions, row.figures, row.chart)
    parts = [row.defaults, main] if row.defaults else [main]
    return [_in_words(part, load(row.name).terms) for part in parts]


def _in_words(part: Part, terms: Mapping[str, str]) -> Part:
    describe = partial(spell_out, terms=terms)
    figures = [
        replace(
            figure,
            name=figure.description,
            baselines={describe(name): value for name, value in figure.baselines.items()},
            assumed=tuple(map(describe, figure.assumed)),
        )
        for figure in part.figures
    ]
    chart = replace(
        part.chart,
        x_label=describe(part.chart.x_label),
        y_label=describe(part.chart.y_label),
        x=[describe(tick) if isinstance(tick, str) else tick for tick in part.chart.x],
        series={describe(name): values for name, values in part.chart.series.items()},
        assumed=tuple(map(describe, part.chart.assumed)),
    )
    return replace(part, figures=figures, chart=chart)
