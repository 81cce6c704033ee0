"""``lab show``, and what ``lab run`` shows of a result: sentences, a table or a picture."""

import hashlib
import itertools
import os
import shutil
import sys
import textwrap
from collections.abc import Iterator, Sequence
from pathlib import Path

import click
import msgspec

from lichen.cli.command import command
from lichen.cli.exits import Exit
from lichen.cli.files import atomic_file
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.terminal import text_width
from lichen.cli.words import WORDS, _
from lichen.node.errors import cannot_write
from lichen.program.commands.lab_runs import require_libraries
from lichen.research.experiments.catalogue import EXPERIMENTS
from lichen.research.experiments.experiment import Run
from lichen.research.report.labels import KEYS, cell, run_label, table_fields
from lichen.system import shell

PICTURE_BYTES_MAX = 10_000_000
"""A larger file is none of our pictures, and is not read."""


@command(
    "show",
    examples=("lichen lab show --open", "lichen lab show --seed 7 --out nature.html"),
    exits=(Exit.NOT_INSTALLED,),
    sets=(),
)
@click.option("--seed", type=click.IntRange(min=0), default=1, show_default=True)
@click.option(
    "--out",
    "path",
    type=click.Path(path_type=Path, dir_okay=False),
    default="lab.html",
    show_default=True,
    metavar="FILE",
    help=_("Write the page here. If that would replace a file of yours, the name gets a number."),
)
@click.option("--open", "is_opened", is_flag=True, help=_("Open the page in the browser."))
def show_command(session: Session, seed: int, path: Path, is_opened: bool) -> None:
    """Draw four ideas from nature on one page.

    They are the slime mould, the ants, the small world, and speed against robustness.
    """
    require_libraries()
    try:
        path.parent.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise cannot_write(path, error) from error
    session.out.info(_("Running four models. This takes a moment."))
    from lichen.research.report.overview import overview  # noqa: PLC0415 (slow)
    from lichen.system.desktop.session import open_file  # noqa: PLC0415 (not for --help)

    path = save_picture(path.absolute(), overview(seed, _program(), WORDS))
    session.out.value({"path": str(path)}, _("Pictures: {path}").format(path=path))
    if is_opened and not open_file(path):
        session.out.info(_("No browser could be opened here."))


def _program() -> str:
    """Return what starts Lichen. After ``make lab``, it is not on the PATH."""
    needs_path = Path(sys.argv[0]).stem == "lichen" and not shutil.which("lichen")
    return shell.join([sys.argv[0]]) if needs_path else "lichen"


def show_run(out: Output, run: Run) -> None:
    """Print a run. The figures of an illustration are all in its summary."""
    if out.is_json:
        out.line_of_json(msgspec.to_builtins(run))
        return
    from lichen.research.report.summaries import summary  # noqa: PLC0415 (slow)

    width = shutil.get_terminal_size().columns
    text = textwrap.fill(summary([run], WORDS), width)
    if EXPERIMENTS[run.experiment].is_illustration:
        out.text(text)
        return
    _show_figures(out, run, width)
    if text:
        out.text(text)
    out.text(_("hash {hash} (of this result)").format(hash=run.hash))


def _show_figures(out: Output, run: Run, width: int) -> None:
    """Print a line for each field, since its label is too long to head a column."""
    fields = table_fields(run.results[0])
    labels = [run_label(field, [run], WORDS) for field in fields]
    columns = [[cell(field, row[field], WORDS) for field in fields] for row in run.results]
    for block in _blocks(columns, width - max(map(text_width, labels))):
        lines = list(zip(labels, *block, strict=True))
        header = lines.pop(0) if fields[0] in KEYS else (_("figure"), _("result"))
        out.table(header, lines)
        out.text("")
    if isinstance(counts := run.results[0].get("reached_at"), list):
        hops = "  ".join(f"{hop}: {count}" for hop, count in enumerate(counts))
        out.text(_("Reached at hop  {hops}").format(hops=hops))


def _blocks(columns: Sequence[list[str]], width: int) -> Iterator[list[list[str]]]:
    """Yield as many columns at a time as fit into a width, and at least one."""
    block: list[list[str]] = []
    for column in columns:
        if block and sum(2 + max(map(text_width, cells)) for cells in (*block, column)) > width:
            yield block
            block = []
        block.append(column)
    yield block


def write_picture_of(out: Output, run: Run, path: Path | None) -> None:
    """Write a run's picture, by default into the current folder. Raises ApiError."""
    from lichen.research.report.poster import poster  # noqa: PLC0415 (slow)

    picture = poster(run, WORDS)
    if path is None:
        path = save_picture(Path(f"{run.experiment}.svg"), picture)
    else:
        with atomic_file(path) as file:
            file.write(picture.encode())
    out.info(_("Pictures: {path}").format(path=path))


def save_picture(path: Path, markup: str) -> Path:
    """Write SVG or HTML, and return where. Raises ApiError.

    The last line is a hash of the rest, by which we recognise a picture that we wrote and nobody
    changed. Only such a file is replaced. Beside any other, the name gets a number.
    """
    numbered = (path.with_stem(f"{path.stem}-{number}") for number in itertools.count(2))
    names = itertools.chain([path], numbered)
    free = next(name for name in names if not os.path.lexists(name) or _is_ours(name))
    data = markup.encode()
    with atomic_file(free) as file:
        file.write(data + _mark(data))
    return free


def _mark(data: bytes) -> bytes:
    return f"<!-- Drawn by Lichen: {hashlib.sha256(data).hexdigest()[:16]} -->\n".encode()


def _is_ours(path: Path) -> bool:
    try:
        if path.is_symlink() or not path.is_file() or path.stat().st_size > PICTURE_BYTES_MAX:
            return False
        data = path.read_bytes()
    except OSError:
        return False
    return data.endswith(_mark(data[: -len(_mark(b""))]))
