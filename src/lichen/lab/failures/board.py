"""The board: each scenario over several seeds, as one row."""

from collections.abc import Sequence
from functools import partial
from importlib import import_module
from typing import NamedTuple

import msgspec
from msgspec.structs import asdict, replace

from lichen.lab.acceptance.summaries import Summary, mean, summarise
from lichen.lab.failures.scenario import Chart, Result, Scenario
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


class Row(msgspec.Struct, frozen=True):
    """A scenario's figures over all seeds, and the mean of its charts."""

    name: str
    title: str
    size: int
    seeds: list[int]
    passes: bool
    figures: list[BoardFigure]
    chart: Chart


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
    chart = results[0].chart
    series: dict[str, Sequence[float]] = {
        name: list(map(mean, zip(*(each.chart.series[name] for each in results), strict=True)))
        for name in chart.series
    }
    summaries = summarise([each.figures for each in results])
    figures = [
        _board_figure(summary, figure.reason, first)
        for summary, figure in zip(summaries, results[0].figures, strict=True)
    ]
    return Row(
        name=first.name,
        title=load(first.name).title,
        size=first.size,
        seeds=[task.seed for task in tasks],
        passes=all(figure.passes is not False for figure in figures),
        figures=figures,
        chart=replace(chart, series=series),
    )


def _board_figure(summary: Summary, known_miss: str, task: Task) -> BoardFigure:
    scenario = load(task.name)
    figure = BoardFigure(**asdict(summary), description=spell_out(summary.name, scenario.terms))
    if task.is_small and figure.name in scenario.full_size_only:
        return replace(figure, is_applicable=False, passes=None)
    return replace(figure, known_miss=known_miss) if task.is_small and figure.passes else figure


def in_words(row: Row) -> Row:
    """Return a row for people to read, in which descriptions replace the names of its JSON."""
    words = partial(spell_out, terms=load(row.name).terms)
    figures = [
        replace(
            figure,
            name=figure.description,
            baselines={words(name): value for name, value in figure.baselines.items()},
            assumed=tuple(map(words, figure.assumed)),
        )
        for figure in row.figures
    ]
    chart = replace(
        row.chart,
        x_label=words(row.chart.x_label),
        y_label=words(row.chart.y_label),
        x=[words(each) if isinstance(each, str) else each for each in row.chart.x],
        series={words(name): values for name, values in row.chart.series.items()},
        assumed=tuple(map(words, row.chart.assumed)),
    )
    return replace(row, figures=figures, chart=chart)
