"""What a scenario declares and returns.

Each module of this package has one ``Scenario``, named ``SCENARIO``. It runs the deployed core and
the apps' rules with default settings, and a baseline under the same conditions. A result that needs
other settings says so in ``conditions``, and has the figures of the defaults beside it. A result
depends only on the seed and the size.

Both sides of a figure have the same denominator, and a share of no cases is NaN. A figure that
counts only some cases or costs stands beside the one that counts all. A baseline's value that no
run could contradict is named in ``assumed``.
"""

from collections.abc import Callable, Mapping, Sequence

import msgspec

from lichen.lab.acceptance.harness import Figure


class Chart(msgspec.Struct, frozen=True):
    """The data of a picture: lines over numbers, or bars over names."""

    x_label: str
    y_label: str
    x: Sequence[float | str]
    series: dict[str, Sequence[float]]
    """One value for each of ``x``, by the name in the legend."""
    is_logarithmic: bool = False
    """Whether the axis of the numbers in ``x``, or that of the bars, is logarithmic."""
    assumed: tuple[str, ...] = ()
    """The series that are assumptions. The legend says so."""

    def label(self, name: str) -> str:
        """Return the legend's text for a series."""
        return f"{name} (assumed)" if name in self.assumed else name


class Defaults(msgspec.Struct, frozen=True):
    """What one run gives with the default settings, if its ``Result`` needs other settings."""

    conditions: str
    """The heading of the figures and of the chart."""
    figures: Sequence[Figure]
    chart: Chart


class Result(msgspec.Struct, frozen=True):
    """One run. All seeds give figures of the same names in the same order, and the same ``x``."""

    figures: Sequence[Figure]
    chart: Chart
    conditions: str = ""
    """The settings under which ``figures`` and ``chart`` hold; empty for the defaults."""
    defaults: Defaults | None = None

    @property
    def all_figures(self) -> list[Figure]:
        """The figures of the defaults, and then the others."""
        return [*(self.defaults.figures if self.defaults else ()), *self.figures]

    def figure(self, name: str) -> Figure:
        """Return the figure of a name."""
        return {figure.name: figure for figure in self.all_figures}[name]

    @property
    def missed(self) -> list[str]:
        """The names of the figures that are outside their bounds."""
        return [figure.name for figure in self.all_figures if not figure.passes]


class Scenario(msgspec.Struct, frozen=True):
    """One row of the board."""

    title: str
    measure: Callable[[int, int], Result]
    """Takes a seed and the number of peers."""
    size: int
    """The number of peers for which the bounds are stated."""
    small_size: int
    """A number of peers that takes a few seconds."""
    full_size_only: tuple[str, ...] = ()
    """The figures whose bounds no implementation could meet at the small size."""
    terms: Mapping[str, str] = {}
    """Words for the terse parts of the names in its figures and chart; see ``spell_out``."""
