"""What the lab's commands share when they run something: libraries, processes, progress."""

import os
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import click

from lichen.cli.command import usage_error
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.words import WORDS, _
from lichen.node.errors import ApiError
from lichen.node.runtime.installation import extra_hint
from lichen.research.experiments.experiment import ParameterError
from lichen.research.extras import missing, one_thread_each

BAR_CELLS = 24
QUIET_S = 5.0
"""The interval between progress lines when standard error is not a terminal."""

jobs_option = click.option(
    "--jobs",
    type=click.IntRange(1, 1024),
    default=os.cpu_count() or 1,
    show_default=_("all cores"),
    help=_("Number of processes to use."),
)


def require_libraries() -> None:
    """Raise ApiError if the lab's optional libraries are not installed."""
    if names := ", ".join(missing()):
        template = _("The lab needs {names}, which this installation does not have.")
        raise ApiError(Exit.NOT_INSTALLED.slug, template.format(names=names), extra_hint("lab"))
    one_thread_each()


@contextmanager
def impossible_as_usage_error(experiment: str = "NAME") -> Iterator[None]:
    """Turn impossible parameters into a usage error."""
    try:
        yield
    except ParameterError as error:
        raise usage_error(
            _("This is not possible: {words}.").format(words=error),
            _("lichen lab run {name} --help names the parameters and their defaults.").format(
                name=experiment
            ),
        ) from error


@contextmanager
def lost_worker_as_error() -> Iterator[None]:
    """Turn the death of a worker process into an ApiError."""
    from lichen.research.parallel import WorkerError  # noqa: PLC0415 (slow)

    try:
        yield
    except WorkerError as error:
        raise ApiError(
            Exit.FAILED.slug,
            WORDS.translate(error.args[0]) + ".",
            _("Memory may have run out: try fewer --jobs."),
        ) from error


def progress_bar(out: Output, count: int, first: int) -> Callable[[int], None]:
    """Return a function that shows a progress bar, given how many of ``count`` runs are done.

    ``first`` is the number of runs that were done before the start.
    """
    started_at = shown_at = time.monotonic()
    if first:
        template = _("{done} of {count} runs are already done.")
        out.info(template.format(done=WORDS.number(first), count=WORDS.number(count)))

    def show(done: int) -> None:
        nonlocal shown_at
        now = time.monotonic()
        if out.is_error_tty or now - shown_at >= QUIET_S or done == count:
            shown_at = now
            bar = ("#" * (BAR_CELLS * done // count)).ljust(BAR_CELLS, ".")
            left = WORDS.duration((now - started_at) / (done - first) * (count - done))
            line = _("[{bar}] {done}/{count}, {left} left").format(
                bar=bar, done=WORDS.number(done), count=WORDS.number(count), left=left
            )
            out.progress(line)

    return show
