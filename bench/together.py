"""Acting together: a pledge among 1,000 people, bytes per member, and the page of a question.

Prints every figure, draws the pictures of docs/explanation/together.md, and fails if a bound is
missed.
"""

import argparse
import io
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import matplotlib as mpl
import question_pages
from figures import Row, machine, print_table
from matplotlib.axes import Axes
from matplotlib.figure import Figure as Drawing
from pledges import LOOKS, Result, Setting, run
from scale import IS_SMALL, sized

from lichen.lab.acceptance.harness import Figure

PICTURES = Path(__file__).resolve().parents[1] / sized("docs", "build") / "pictures"
SPREAD_PERCENT_MAX = 10
PARTS = ("pledge", "bytes", "pages")
BLUE = "#0b62a4"
ORANGE = "#b34700"
GREY = "#595959"
STYLE: Any = {
    "svg.hashsalt": "lichen",
    "svg.fonttype": "none",
    "font.family": "sans-serif",
    "font.sans-serif": ["DejaVu Sans", "Helvetica", "Arial"],
    "font.size": 11,
    "axes.spines.top": False,
    "axes.spines.right": False,
    "axes.grid": True,
    "axes.titlelocation": "left",
    "grid.alpha": 0.3,
    "lines.linewidth": 2.2,
}


@contextmanager
def picture(file: Path) -> Iterator[Axes]:
    """Draw an SVG file. Its background is white, so that it is readable on a dark page too."""
    with mpl.rc_context(STYLE):
        drawing = Drawing(figsize=(7.2, 3.9), layout="constrained")
        text = io.StringIO()
        yield drawing.subplots()
        drawing.savefig(text, format="svg", metadata={"Date": None})
    file.parent.mkdir(exist_ok=True)
    file.write_text(text.getvalue())


def report_pledge(results: Sequence[Result], folder: Path) -> list[Figure]:
    """Print and draw the runs of all seeds; return the figures of the worst."""
    print_table(
        Row(
            "% of everybody at the end",
            f"seed {result.setting.seed}",
            {
                "counted_in_the_close": 100 * result.counted,
                "act_with_pledge": 100 * result.acting[-1],
                "act_without": 100 * result.imitating[-1],
            },
        )
        for result in results
    )
    worst = min(results, key=lambda result: result.acting[-1])
    with picture(folder / "together-pledge.svg") as axes:
        days = [look / LOOKS for look in range(len(worst.acting) + 1)]
        for label, shares, color, style in (
            ("have pledged", worst.answered, GREY, "--"),
            ("act, with a pledge", worst.acting, BLUE, "-"),
            ("act, without a pledge", worst.imitating, ORANGE, "-"),
        ):
            percents = [0, *(100 * share for share in shares)]
            axes.plot(days, percents, style, color=color, label=f"{label}: {percents[-1]:.1f} %")
        axes.legend(loc="center", bbox_to_anchor=(0.42, 0.45), frameon=False)
        axes.set(xlabel="days", ylabel="% of everybody", xlim=(0, days[-1]), ylim=(-3, 103))
        people = worst.setting.people
        offline = 100 * worst.setting.offline
        axes.set_title(f"{people:,} simulated people, {offline:.0f} % offline each day")
    most = max(result.imitating[-1] for result in results)
    return [
        Figure("act with a pledge", "%", 100 * worst.acting[-1], at_least=95),
        Figure("act without a pledge", "%", 100 * most, at_most=4.99),
    ]


def report_bytes(results: Sequence[Result], folder: Path) -> list[Figure]:
    """Print and draw the runs of all sizes; return the spread for each number of hops."""
    names = ("stored_kb", "circle_kb", "received_kb", "delegate_kb", "everything_kb")
    print_table(
        Row(
            "per member",
            f"hops {result.setting.hops}, {result.setting.people:,} people",
            {name: getattr(result, name) for name in names},
        )
        for result in results
    )
    with picture(folder / "together-bytes.svg") as axes:
        near, far = (
            [result for result in results if result.setting.hops == hops] for hops in (1, 2)
        )
        sizes = [result.setting.people for result in near]
        for label, values, color, style in (
            ("a peer that stores everybody", [result.everything_kb for result in far], GREY, "s--"),
            ("a member, 2 hops", [result.stored_kb for result in far], ORANGE, "^-"),
            ("a member, 1 hop", [result.stored_kb for result in near], BLUE, "o-"),
        ):
            label_with_range = f"{label}: {values[0]:,.1f} to {values[-1]:,.1f} kB"
            axes.plot(sizes, values, style, color=color, label=label_with_range)
        axes.legend(loc="upper left", frameon=False)
        axes.set(xlabel="people", ylabel="kB stored", xticks=sizes, ylim=(0, None))
        axes.set_title(f"One pledge in circles of {near[0].setting.circle_size}")
    # At two hops, members also store people outside their circle, whom circles do not limit.
    print(f"target: a spread of at most {SPREAD_PERCENT_MAX} %; only 1 hop decides the exit code")
    return [
        Figure("spread of stored bytes, 1 hop", "%", spread(near), at_most=SPREAD_PERCENT_MAX),
        Figure("spread of stored bytes, 2 hops", "%", spread(far)),
    ]


def spread(results: Sequence[Result]) -> float:
    stored = [result.stored_kb for result in results]
    return 100 * (max(stored) / min(stored) - 1)


def report_pages(rows: Sequence[Row]) -> list[Figure]:
    print_table(rows)
    slowest = max(row.figures["p99_ms"] for row in rows if row.subject.startswith("question"))
    return [Figure("page of a question, p99", "ms", slowest, at_most=question_pages.P99_MS_MAX)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", help=f"some of {', '.join(PARTS)}; all by default")
    parser.add_argument("--seeds", type=int, nargs="+", default=[1], help="of the pledge")
    parser.add_argument("--pictures", type=Path, default=PICTURES, help="the folder for them")
    options = parser.parse_args()
    parts = options.parts or PARTS
    figures = []
    if unknown := set(parts) - set(PARTS):
        parser.error(f"no such part: {', '.join(unknown)}")
    print_table([machine()])
    with ProcessPoolExecutor() as pool:
        if "pledge" in parts:
            people, size = sized((1000, 100), (12, 4))
            settings = [Setting(people, size, seed) for seed in options.seeds]
            figures += report_pledge([*pool.map(run, settings)], options.pictures)
        if "bytes" in parts:
            sizes, size = sized(([100, 300, 1000], 50), ([8, 12], 4))
            settings = [Setting(n, size, hops=hops, offline=0) for hops in (1, 2) for n in sizes]
            figures += report_bytes([*pool.map(run, settings)], options.pictures)
    if "pages" in parts:
        answers, questions, visits = sized((200, 300, 200), (8, 2, 1))
        figures += report_pages(question_pages.measure(answers, questions, visits))
    print()
    for figure in figures:
        bounds = {"at most": figure.at_most, "at least": figure.at_least}
        bound = "".join(f"{name} {value:g}" for name, value in bounds.items() if value)
        verdict = "" if figure.passes or IS_SMALL else " FAILS"
        print(f"{figure.name:34}{figure.ours:7.1f} {figure.unit:4}{bound}{verdict}")
    return 0 if IS_SMALL or all(figure.passes for figure in figures) else 1


if __name__ == "__main__":
    sys.exit(main())
