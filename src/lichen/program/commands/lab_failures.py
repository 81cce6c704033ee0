"""``lab failures``: the board of seven failures, as text, JSON and pictures."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.lab.failures import NAMES
from lichen.node.errors import cannot_write
from lichen.program.commands.lab_runs import (
    impossible_as_usage_error,
    jobs_option,
    lost_worker_as_error,
    progress_bar,
    require_libraries,
)
from lichen.research.experiments.experiment import parse_seeds

if TYPE_CHECKING:
    from lichen.lab.failures.board import BoardFigure, Row, Task


@command(
    "failures",
    examples=(
        "lichen lab failures --small",
        "lichen lab failures hijack names outage bicycle --json",
        "lichen lab failures abuse observers monoculture --seeds 1-5 --out board",
    ),
    exits=(Exit.NOT_INSTALLED,),
    sets=(),
)
@click.option(
    "--seeds", default="1-3", show_default=True, help=_("Seeds, such as 7, 1-20 or 1,2,5-9.")
)
@click.option("--small", "is_small", is_flag=True, help=_("Use few peers, for a quick look."))
@click.option(
    "--out",
    type=click.Path(path_type=Path, file_okay=False),
    default="lab-failures",
    show_default=True,
    metavar="FOLDER",
    help=_("Store the board as JSON, and a picture of each row, here."),
)
@jobs_option
@click.argument(
    "names", nargs=-1, type=click.Choice(NAMES, case_sensitive=False), metavar="[NAME]..."
)
def failures_command(
    session: Session, seeds: str, is_small: bool, out: Path, jobs: int, names: tuple[str, ...]
) -> int:
    """Measure how Lichen meets seven failures of other networks, each beside a baseline.

    Without names, all rows are computed, which takes up to an hour. The bounds are meant for the
    full size; with --small, those that cannot hold are marked as not applicable. The exit code is 1
    if a seed misses any other.
    """
    with impossible_as_usage_error():
        numbers = parse_seeds(seeds)
    require_libraries()
    from lichen.lab.failures.board import Task  # noqa: PLC0415 (slow, and not for --help)

    rows: list[Row] = []
    _save(out, rows)  # now, so that a wrong folder costs no hour
    chosen = dict.fromkeys(names or NAMES)
    groups = [[Task(name, seed, is_small) for seed in numbers] for name in chosen]
    for row in _compute(session.out, groups, jobs):
        rows.append(row)
        _show(session.out, row)
        _save(out, rows)
    session.out.info(_("Pictures: {path}").format(path=out))
    return Exit.DONE if all(row.passes for row in rows) else Exit.FAILED


def _compute(out: Output, groups: "Sequence[Sequence[Task]]", jobs: int) -> "Iterator[Row]":
    """Yield a row for each group of tasks, in order, as soon as it is complete."""
    from lichen.lab.failures.board import make_row, perform  # noqa: PLC0415 (slow)
    from lichen.research.parallel import perform_here  # noqa: PLC0415

    tasks = [task for group in groups for task in group]
    waiting = list(groups)
    done = {}
    show_progress = progress_bar(out, len(tasks), 0)
    with lost_worker_as_error():
        for count, (number, result) in enumerate(perform_here(perform, tasks, jobs), 1):
            done[tasks[number]] = result
            show_progress(count)
            while waiting and all(task in done for task in waiting[0]):
                group = waiting.pop(0)
                out.end_progress()
                yield make_row(group, [done[task] for task in group])


def _show(out: Output, row: "Row") -> None:
    from lichen.lab.failures.board import parts_in_words  # noqa: PLC0415 (slow)

    if out.is_json:
        out.line_of_json(row)
    else:
        heading = _("{title} (peers: {size}; seeds: {seeds})").format(
            title=row.title, size=WORDS.number(row.size), seeds=WORDS.number(len(row.seeds))
        )
        out.text(out.style(heading, "bold"))
        header = [_("figure"), _("bound"), "Lichen", _("baseline"), _("pass")]
        for part in parts_in_words(row):
            if part.conditions:
                out.text(part.conditions)
            out.table(header, [[*figure.cells(), _verdict(figure)] for figure in part.figures])
            for note in dict.fromkeys(_notes(part.figures)):
                out.text(note)
            out.text("")
    out.flush()


def _verdict(figure: "BoardFigure") -> str:
    if not figure.is_applicable:
        return _("not applicable")
    if figure.passes and figure.known_miss:
        return _("pass at this size")
    return {True: _("pass"), False: _("FAIL"), None: "-"}[figure.passes]


def _notes(figures: "Sequence[BoardFigure]") -> Iterator[str]:
    for figure in figures:
        template = _("note: {words}")
        if not figure.is_applicable:
            yield _("Not applicable: the bound cannot hold among so few peers.")
            template = _("The full size is known to miss it too: {words}")
        if figure.reason:
            yield template.format(words=figure.reason)
        if figure.known_miss:
            template = _("Passes here, but is missed at full size: {figure}.")
            yield template.format(figure=figure.description)


def _save(folder: Path, rows: "Sequence[Row]") -> None:
    """Write the board so far, and the picture of its last row. Raises ApiError."""
    from lichen.lab.failures.board import parts_in_words  # noqa: PLC0415 (slow)
    from lichen.research.report.plots import draw_row  # noqa: PLC0415 (slow)

    try:
        folder.mkdir(parents=True, exist_ok=True)
        for row in rows[-1:]:
            (folder / "board.json").write_bytes(msgspec.json.format(msgspec.json.encode(rows)))
            picture = draw_row(row.title, parts_in_words(row))
            (folder / f"{row.name}.svg").write_text(picture, "utf-8")
    except OSError as error:
        raise cannot_write(folder, error) from error
