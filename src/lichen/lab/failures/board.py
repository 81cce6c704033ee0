"""The board: each scenario over several seeds, as one row."""

from collections.abc import Sequence
from importlib import import_module
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from lichen.lab.acceptance.summaries import Summary, mean, summarise
from lichen.lab.failures.scenario import Chart, Result, Scenario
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


class Row(msgspec.Struct, frozen=True):
    """A scenario's figures over all seeds, and the mean of its charts."""

    name: str
    title: str
    size: int
    seeds: list[int]
    passes: bool
    figures: list[Summary]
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
    figures = summarise([each.figures for each in results])
    return Row(
        name=first.name,
        title=load(first.name).title,
        size=first.size,
        seeds=[task.seed for task in tasks],
        passes=all(figure.passes is not False for figure in figures),
        figures=figures,
        chart=replace(chart, series=series),
    )
