"""``lab sweep``: an experiment over seeds and parameters, on all cores or on a Dask cluster."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.cli.command import LichenCommand, command, command_group
from lichen.cli.commands.laboratory.run import (
    impossible_as_usage_error,
    jobs_option,
    parameter_option,
    require_libraries,
    write_report_of,
)
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _, ngettext
from lichen.node.errors import ApiError, cannot_write
from lichen.research.experiments.catalogue import EXPERIMENTS
from lichen.research.experiments.experiment import Experiment, Value

if TYPE_CHECKING:
    from lichen.research.sweeps import Results, Task

BAR_CELLS = 24
QUIET_S = 5.0
"""The interval between progress lines when standard error is not a terminal."""


def _sweep_command(experiment: Experiment) -> LichenCommand:
    """Return ``lab sweep NAME``: every parameter takes a list."""

    @click.option(
        "--seeds", default="1-10", show_default=True, help=_("Seeds, such as 7, 1-20 or 1,2,5-9.")
    )
    @click.option(
        "--out",
        type=click.Path(path_type=Path, file_okay=False),
        default="lab-results",
        show_default=True,
        metavar="FOLDER",
        help=_("Store the results and the page with pictures here."),
    )
    @jobs_option
    @click.option(
        "--scheduler", metavar="ADDRESS", help=_("Compute on the workers of this Dask scheduler.")
    )
    def run(
        session: Session,
        seeds: str,
        out: Path,
        jobs: int,
        scheduler: str | None,
        **given: str | None,
    ) -> int:
        require_libraries()
        from lichen.research.seeds import parse_seeds  # noqa: PLC0415 (see above)
        from lichen.research.sweeps import Results, plan  # noqa: PLC0415 (see above)

        with impossible_as_usage_error():
            grid: dict[str, list[Value]] = {
                one.name: [one.parse(text) for text in str(given[one.name]).split(",")]
                for one in experiment.parameters
                if given[one.name] is not None
            }
            tasks = plan(experiment, parse_seeds(seeds), grid)
            try:
                results = Results(out)
            except OSError as error:
                raise cannot_write(out, error) from error
        return _sweep(session.out, tasks, results, out, jobs, scheduler=scheduler)

    run.__doc__ = (
        _(experiment.title)
        + ", "
        + _("over seeds and parameters. Finished runs are kept; an interrupted sweep goes on.")
    )
    size = experiment.size.flag
    made = command(
        experiment.name,
        examples=(
            f"lichen lab sweep {experiment.name} --seeds 1-20 {size} 200,500 --out results",
            f"lichen lab sweep {experiment.name} --scheduler tcp://127.0.0.1:8786",
        ),
        exits=(Exit.NOT_INSTALLED, Exit.PARTLY_DONE, Exit.UNREACHABLE),
        sets=(),
    )(run)
    more = " " + _("Separate several values with commas.")
    made.params[:0] = [parameter_option(one, more) for one in experiment.parameters]
    return made


def _sweep(
    out: Output,
    tasks: "Sequence[Task]",
    results: "Results",
    folder: Path,
    jobs: int,
    *,
    scheduler: str | None,
) -> int:
    from lichen.research.parallel import ClusterError, WorkerError  # noqa: PLC0415 (see above)
    from lichen.research.sweeps import Failed, sweep  # noqa: PLC0415

    bar = _Bar(out, len(tasks), len(tasks) - len(results.missing(tasks)))
    refused: list[Failed] = []
    try:
        for outcome in sweep(tasks, results, jobs, scheduler):
            if isinstance(outcome, Failed):
                refused.append(outcome)
            bar.step()
    except (ClusterError, WorkerError) as error:
        words = _("{words}; {count} runs are kept.").format(
            words=WORDS.translate(error.args[0]), count=WORDS.number(len(results.runs))
        )
        if isinstance(error, ClusterError):
            hint = _("Start it, check the address, or omit --scheduler.")
            raise ApiError(Exit.UNREACHABLE.slug, words, hint) from error
        hint = _("Memory may have run out: try fewer --jobs, then run the same command again.")
        raise ApiError(Exit.FAILED.slug, words, hint) from error
    except OSError as error:
        raise cannot_write(folder, error) from error
    except KeyboardInterrupt:
        out.info(_("Interrupted. Finished runs are kept; run the same command again to continue."))
        raise
    results.put_in_order()
    made = results.of(tasks)
    if out.is_json:
        for run in made:
            out.line_of_json(msgspec.to_builtins(run))
    else:
        words = ngettext("{count} run in {path}", "{count} runs in {path}", len(made))
        out.text(words.format(count=WORDS.number(len(made)), path=folder / "results.jsonl"))
    if made:
        write_report_of(out, folder / "report.html", made)
    if refused:
        out.info(
            _("{count} runs are not possible: {words}.").format(
                count=WORDS.number(len(refused)), words=refused[0].reason
            )
        )
    return Exit.PARTLY_DONE if refused else Exit.DONE


class _Bar:
    """A progress bar on a terminal, and an occasional line elsewhere."""

    __slots__ = ("_all", "_done", "_first", "_out", "_shown_at", "_started_at")

    def __init__(self, out: Output, count: int, done: int) -> None:
        self._out = out
        self._all = count
        self._done = self._first = done
        self._started_at = self._shown_at = time.monotonic()
        if done:
            out.info(
                _("{done} of {count} runs are already done.").format(
                    done=WORDS.number(done), count=WORDS.number(count)
                )
            )

    def step(self) -> None:
        """Count a finished run and show the progress."""
        self._done += 1
        now = time.monotonic()
        if not self._out.is_error_tty and now - self._shown_at < QUIET_S and self._done < self._all:
            return
        self._shown_at = now
        filled = BAR_CELLS * self._done // self._all
        left_s = (now - self._started_at) / (self._done - self._first) * (self._all - self._done)
        bar = "#" * filled + "." * (BAR_CELLS - filled)
        self._out.progress(
            _("[{bar}] {done}/{count}, {left} left").format(
                bar=bar,
                done=WORDS.number(self._done),
                count=WORDS.number(self._all),
                left=WORDS.duration(left_s),
            )
        )


sweep_section = command_group(
    "sweep",
    _("Run an experiment over seeds and parameters."),
    *(_sweep_command(one) for one in EXPERIMENTS.values()),
)
