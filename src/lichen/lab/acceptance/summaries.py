"""Figures over several seeds, and how they are written."""

from collections.abc import Iterable, Sequence
from math import isfinite, isinf, isnan, nan
from statistics import fmean

import msgspec

from lichen.lab.acceptance.harness import Figure

_WHOLE_FROM = 1_000
"""Numbers from here on are written without a fraction."""


class Summary(msgspec.Struct, frozen=True):
    """One figure of several runs. Infinity means "never", and NaN that no run had such a case."""

    name: str
    unit: str
    mean: float
    lowest: float
    highest: float
    at_least: float | None
    at_most: float | None
    baselines: dict[str, float]
    """The mean value of each baseline, by its name."""
    passes: bool | None
    """Whether every run is within the bounds; None if the figure has no bounds."""
    reason: str
    """Why it does not pass, if that is known."""
    assumed: tuple[str, ...] = ()
    """The baselines whose value is an assumption."""

    def cells(self) -> tuple[str, str, str, str]:
        """Return the name, the bounds, our value with its range, and the baselines, as text."""
        limits = ((">=", self.at_least), ("<=", self.at_most))
        bounds = " ".join(
            f"{sign} {self._with_unit(value)}" for sign, value in limits if value is not None
        )
        ours = self._with_unit(self.mean)
        if _write(self.lowest) != _write(self.highest):
            ours += f" ({_write(self.lowest)} to {_write(self.highest)})"
        baselines = ", ".join(
            f"{who} {self._with_unit(value)}{' (assumed)' if who in self.assumed else ''}"
            for who, value in self.baselines.items()
        )
        return self.name, bounds, ours, baselines

    def _with_unit(self, value: float) -> str:
        return f"{_write(value)} {self.unit if isfinite(value) else ''}".strip()


def summarise(runs: Sequence[Sequence[Figure]]) -> list[Summary]:
    """Combine the figures of runs that differ in their seed."""
    return [_summary(figures) for figures in zip(*runs, strict=True)]


def mean(values: Iterable[float]) -> float:
    """Return the mean of the values that are numbers."""
    return fmean([value for value in values if not isnan(value)] or [nan])


def _summary(figures: Sequence[Figure]) -> Summary:
    first = figures[0]
    values = [figure.ours for figure in figures if not isnan(figure.ours)]
    passes = all(figure.passes for figure in figures)
    return Summary(
        name=first.name,
        unit=first.unit,
        mean=mean(values),
        lowest=min(values, default=nan),
        highest=max(values, default=nan),
        at_least=first.at_least,
        at_most=first.at_most,
        baselines={who: mean(figure.rivals[who] for figure in figures) for who in first.rivals},
        passes=None if first.at_least is None and first.at_most is None else passes,
        reason="" if passes else first.reason,
        assumed=first.assumed,
    )


def _write(value: float) -> str:
    if not isfinite(value):
        return "never" if isinf(value) else "no case"
    return f"{value:,.0f}" if value >= _WHOLE_FROM else f"{round(value, 3):.5g}"
