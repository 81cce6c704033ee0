"""The definition of a reproduced table: its source, figures and tolerances.

A table is a frozen description and one function that computes its figures from a seed. Each figure
carries a mark that says where its reference value comes from, and so what meeting it proves:

    S   read in the source
    M   remembered only, not checked against the source: not to be quoted
    R   our own: a law that we derived, or the result of an earlier, independent program

A figure without a mark is our own too, such as a target. ``Figure.origin`` applies this rule.

A reference is corrected only from a source or an exact law, never from a run.
Tolerances are fixed before anything is computed. Figures without one are only shown.
"""

import math
from collections.abc import Callable, Mapping
from enum import StrEnum
from functools import partial
from typing import TYPE_CHECKING

import msgspec

from lichen.lab.labels import spell_out

if TYPE_CHECKING:
    from lichen.research.rng import ArrayRng


class Tolerance(msgspec.Struct, frozen=True):
    """The bounds of a computed figure: as they are printed, and as a test of reference and ours."""

    words: str
    holds: Callable[[float, float], bool]

    def passes(self, reference: float, ours: float) -> bool:
        """Return whether a figure is within the tolerance."""
        return math.isfinite(ours) and self.holds(reference, ours)


def _is_near(reference: float, ours: float, width: float) -> bool:
    return abs(ours - reference) <= width + 1e-9 * max(1.0, abs(reference))


def within(width: float) -> Tolerance:
    """Return an absolute tolerance."""
    return Tolerance(f"± {width:g}", partial(_is_near, width=width))


def within_share(share: float) -> Tolerance:
    """Return a relative tolerance."""
    return Tolerance(f"± {100 * share:g} %", lambda to, ours: _is_near(to, ours, share * abs(to)))


def at_most(bound: float) -> Tolerance:
    """Return an upper bound."""
    return Tolerance(f"≤ {bound:g}", lambda _, ours: ours <= bound)


def at_least(bound: float) -> Tolerance:
    """Return a lower bound."""
    return Tolerance(f"≥ {bound:g}", lambda _, ours: ours >= bound)


def between(low: float, high: float) -> Tolerance:
    """Return a range, both ends included."""
    return Tolerance(f"{low:g} to {high:g}", lambda _, ours: low <= ours <= high)


EXACT = within(0)


class Origin(StrEnum):
    """Where a reference value comes from."""

    PUBLISHED = "published"
    REMEMBERED = "remembered"
    OWN = "own"


class Figure(msgspec.Struct, frozen=True):
    """A reference figure. ``gate`` is its tolerance around ``published``, or else ``before``."""

    label: str
    published: float | None = None
    """The value of a paper or a law. Only with the mark S was it read in a source."""
    mark: str = ""
    before: float | None = None
    """What was computed before, by an independent program."""
    gate: Tolerance | None = None
    why: str = ""
    """One sentence on why it is known to miss its tolerance, shown when it does."""

    @property
    def origin(self) -> Origin:
        """Where the value or bound that the figure is compared with comes from."""
        return {"S": Origin.PUBLISHED, "M": Origin.REMEMBERED}.get(self.mark, Origin.OWN)


class Row(msgspec.Struct, frozen=True):
    """A reference figure with the computed value."""

    table: str
    label: str
    published: float | None
    mark: str
    before: float | None
    ours: float
    tolerance: str
    passes: bool | None
    """None if there is no tolerance."""
    why: str = ""
    """Why it fails, if that is known."""
    origin: Origin = Origin.OWN
    description: str = ""
    """The label in words. Unlike the label, it may change between releases."""


class Effort(msgspec.Struct, frozen=True):
    """The seed, and the ``share`` of a table's stated repetitions to run."""

    seed: int
    share: float = 1.0

    def runs(self, stated: int, least: int = 2) -> int:
        """Return how many repeats to make: ``share`` of ``stated``, but at least ``least``."""
        return max(least, round(stated * self.share))

    def rng(self, *names: str | int) -> "ArrayRng":
        """Return the random stream for one purpose."""
        from lichen.research.rng import ArrayRng  # noqa: PLC0415 (tables are listed without numpy)

        return ArrayRng(self.seed, *names)


class Table(msgspec.Struct, frozen=True):
    """A table of figures: a description, and how to compute it."""

    name: str
    title: str
    source: str
    parameters: str
    gate: str
    figures: tuple[Figure, ...]
    measure: Callable[[Effort], Mapping[str, float]]
    note: str = ""
    terms: Mapping[str, str] = {}
    """Words for the symbols and abbreviations in its labels; see ``spell_out``."""

    @property
    def has_published(self) -> bool:
        """Whether any value that it judges was read in a source."""
        return any(figure.origin is Origin.PUBLISHED for figure in self.figures if figure.gate)

    def rows(self, effort: Effort) -> list[Row]:
        """Compute every figure, and judge those that have a tolerance."""
        ours = self.measure(effort)
        unlisted = set(ours) - {figure.label for figure in self.figures}
        assert not unlisted, f"figures that the table does not list: {sorted(unlisted)}"
        return [self._row(figure, float(ours[figure.label])) for figure in self.figures]

    def _row(self, figure: Figure, ours: float) -> Row:
        passes = None
        if figure.gate is not None:
            reference = figure.published if figure.published is not None else figure.before
            passes = figure.gate.passes(reference if reference is not None else 0.0, ours)
        return Row(
            self.name,
            figure.label,
            figure.published,
            figure.mark if figure.published is not None else ("" if figure.before is None else "R"),
            figure.before,
            ours,
            figure.gate.words if figure.gate else "",
            passes,
            str(figure.why) if passes is False else "",
            figure.origin,
            spell_out(figure.label, self.terms),
        )
