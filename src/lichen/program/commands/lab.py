"""``lab``: experiments, checks of models, simulations with faults, and generated messages.

The commands below ``run`` and ``sweep`` are generated from the catalogue of experiments.
"""

import math
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.cli import settings
from lichen.cli.command import LichenCommand, command, command_group, usage_error
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _, ngettext
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError, cannot_write, no_file
from lichen.program.commands.lab_failures import failures_command
from lichen.program.commands.lab_runs import (
    impossible_as_usage_error,
    jobs_option,
    lost_worker_as_error,
    progress_bar,
    require_libraries,
)
from lichen.program.commands.lab_show import show_command, show_run, write_picture_of
from lichen.research.experiments.catalogue import EXPERIMENTS
from lichen.research.experiments.experiment import (
    Experiment,
    Run,
    Value,
    parse_seeds,
    perform,
)
from lichen.research.reproduce.catalogue import NAMES, PAGES, load, named
from lichen.research.reproduce.table import Effort, Origin, Row, Table
from lichen.system import shell

if TYPE_CHECKING:
    from lichen.lab.checkers.ledger import Tally
    from lichen.lab.faults.plan import Plan
    from lichen.lab.faults.run import Outcome
    from lichen.research.sweeps import Results, Task


@command("list", examples=("lichen lab list", "lichen lab list --json"), exits=(), sets=())
def list_command(session: Session) -> None:
    """List the experiments with their parameters, and the tables of reference values."""
    out = session.out
    if out.is_json:
        for experiment in EXPERIMENTS.values():
            out.line_of_json({"kind": "experiment", **_described(experiment)})
        for name in NAMES:
            out.line_of_json({"kind": "table", "name": name})
        return
    out.text(out.style(_("Experiments"), "bold") + _(" (lichen lab run NAME --help)"))
    for experiment in EXPERIMENTS.values():
        out.text(f"  {experiment.name:<15} {_(experiment.title)}")
    out.text("\n" + out.style(_("Tables"), "bold") + _(" (lichen lab reproduce NAME)"))
    for page, tables in PAGES.items():
        out.text(f"  {page:<15} {', '.join(f'{page}/{table}' for table in tables)}")


def _described(experiment: Experiment) -> dict[str, JsonValue]:
    """Return an experiment as JSON. Infinite bounds are omitted, since JSON has no infinity."""
    parameters: list[JsonValue] = []
    for parameter in experiment.parameters:
        value = msgspec.to_builtins(parameter)
        bounds = {name: value[name] for name in ("low", "high") if math.isfinite(value[name])}
        plain = {name: value[name] for name in ("name", "default", "words")}
        parameters.append(
            {**plain, **({"choices": list(parameter.choices)} if parameter.choices else bounds)}
        )
    return {"name": experiment.name, "title": experiment.title, "parameters": parameters}


def _run_command(experiment: Experiment) -> LichenCommand:

    @click.option(
        "--seed",
        type=click.IntRange(min=0),
        default=1,
        show_default=True,
        help=_("The same seed gives the same bytes."),
    )
    @click.option(
        "--report",
        type=click.Path(path_type=Path, dir_okay=False),
        metavar="FILE",
        help=_("Also write a page with pictures."),
    )
    def run(session: Session, seed: int, report: Path | None, **typed: str) -> None:
        require_libraries()

        with impossible_as_usage_error(experiment.name):
            typed_parameters = (
                parameter
                for parameter in experiment.parameters
                if typed[parameter.name] is not None
            )
            values = {
                parameter.name: parameter.parse(typed[parameter.name])
                for parameter in typed_parameters
            }
            began = time.process_time()
            finished_run = perform(experiment, seed, values)
            lasted_s = time.process_time() - began
        show_run(session.out, finished_run)
        _show_pace(session.out, finished_run, lasted_s)
        if experiment.is_illustration and (report is None or report.suffix.lower() == ".svg"):
            write_picture_of(session.out, finished_run, report)
        elif report is not None:
            write_report_of(session.out, report, [finished_run])

    run.__doc__ = _(experiment.title) + "."
    if experiment.is_illustration:
        template = _(
            "It writes {file} here, or a numbered one if that file is yours. With --report, it "
            "writes that file instead: a picture if it ends in .svg, otherwise a page."
        )
        run.__doc__ += "\n\n" + template.format(file=f"{experiment.name}.svg")
    examples = ("--seed 7", f"{experiment.size.flag} 500 --report report.html")
    return _experiment_command("run", experiment, run, examples)


def _experiment_command(
    group: str,
    experiment: Experiment,
    run: Callable[..., object],
    examples: Sequence[str],
    *exits: Exit,
) -> LichenCommand:
    """Return ``lab GROUP NAME``, with an option for each parameter; in a sweep, for a list."""
    lines = [f"lichen lab {group} {experiment.name} {example}" for example in examples]
    subcommand = command(
        experiment.name, examples=lines, exits=(Exit.NOT_INSTALLED, *exits), sets=()
    )(run)
    for index, parameter in enumerate(experiment.parameters):
        help_text = _(parameter.words)
        help_text = f"{help_text[:1].upper()}{help_text[1:]}. [{_('default')}: {parameter.default}]"
        metavar = f"[{'|'.join(parameter.choices)}]" if parameter.choices else "VALUE"
        if group == "sweep":
            help_text += " " + _("Separate several values with commas.")
            metavar += "[,...]"
        subcommand.params.insert(
            index, click.Option([parameter.flag], metavar=metavar, help=help_text)
        )
    return subcommand


def _show_pace(out: Output, run: Run, lasted_s: float) -> None:
    """Report the event rate, if the run has events. It varies, so it is not in the result."""
    counts = [row.get("events") for row in run.results]
    count = sum(events for events in counts if isinstance(events, int))
    if count:
        template = _(
            "{count} gossip events processed in {seconds} s on one core: {pace} per second"
        )
        seconds = WORDS.number(round(lasted_s, 1))
        pace = WORDS.number(round(count / lasted_s))
        out.info(template.format(count=WORDS.number(count), seconds=seconds, pace=pace))


def write_report_of(out: Output, path: Path, runs: Sequence[Run]) -> None:
    """Write the HTML report and print its path. Raises ApiError."""
    from lichen.research.report.page import write_report  # noqa: PLC0415 (slow, and not for --help)

    try:
        write_report(path, runs, WORDS)
    except OSError as error:
        raise cannot_write(path, error) from error
    out.info(_("Pictures: {path}").format(path=path))


def _sweep_command(experiment: Experiment) -> LichenCommand:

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
        **typed: str | None,
    ) -> int:
        require_libraries()
        from lichen.research.sweeps import Results, plan  # noqa: PLC0415 (slow)

        with impossible_as_usage_error(experiment.name):
            grid: dict[str, list[Value]] = {
                parameter.name: [
                    parameter.parse(text) for text in str(typed[parameter.name]).split(",")
                ]
                for parameter in experiment.parameters
                if typed[parameter.name] is not None
            }
            tasks = plan(experiment, parse_seeds(seeds), grid)
            try:
                results = Results(out)
            except OSError as error:
                raise cannot_write(out, error) from error
        return _sweep(session.out, tasks, results, out, jobs, scheduler=scheduler)

    help_end = _("over seeds and parameters. Finished runs are kept; an interrupted sweep goes on.")
    run.__doc__ = f"{_(experiment.title)}, {help_end}"
    examples = (
        f"--seeds 1-20 {experiment.size.flag} 200,500 --out {experiment.name}",
        "--scheduler tcp://127.0.0.1:8786",
    )
    return _experiment_command(
        "sweep", experiment, run, examples, Exit.PARTLY_DONE, Exit.UNREACHABLE
    )


def _sweep(
    out: Output,
    tasks: "Sequence[Task]",
    results: "Results",
    folder: Path,
    jobs: int,
    *,
    scheduler: str | None,
) -> int:
    from lichen.research.parallel import ClusterError, WorkerError  # noqa: PLC0415 (slow)
    from lichen.research.sweeps import Failed, sweep  # noqa: PLC0415

    first = len(tasks) - len(results.missing(tasks))
    show_progress = progress_bar(out, len(tasks), first)
    refused: list[Failed] = []
    try:
        for done, outcome in enumerate(sweep(tasks, results, jobs, scheduler), first + 1):
            if isinstance(outcome, Failed):
                refused.append(outcome)
            show_progress(done)
    except (ClusterError, WorkerError) as error:
        message = _("{words}; {count} runs are kept.").format(
            words=WORDS.translate(error.args[0]), count=WORDS.number(len(results.runs))
        )
        if isinstance(error, ClusterError):
            hint = _("Start it, check the address, or omit --scheduler.")
            raise ApiError(Exit.UNREACHABLE.slug, message, hint) from error
        hint = _("Memory may have run out: try fewer --jobs, then run the same command again.")
        raise ApiError(Exit.FAILED.slug, message, hint) from error
    except OSError as error:
        raise cannot_write(folder, error) from error
    except KeyboardInterrupt:
        out.info(_("Interrupted. Finished runs are kept; run the same command again to continue."))
        raise
    results.put_in_order()
    runs = results.of(tasks)
    if out.is_json:
        for run in runs:
            out.line_of_json(msgspec.to_builtins(run))
    else:
        count = len(results.runs)
        template = ngettext("{count} run in {path}", "{count} runs in {path}", count)
        out.text(template.format(count=WORDS.number(count), path=folder / "results.jsonl"))
    if runs:
        write_report_of(out, folder / "report.html", runs)
        if len(runs) < len(results.runs):
            out.info(_("The page shows only this sweep. To keep each page, use another --out."))
    if refused:
        out.info(
            _("{count} runs are not possible: {words}.").format(
                count=WORDS.number(len(refused)), words=refused[0].reason
            )
        )
    return Exit.PARTLY_DONE if refused else Exit.DONE


MARKS = _(
    "Marks: S read in the source; M remembered only, not checked; R computed by us from a "
    "formula. A tolerance without a value is our own target."
)
ORIGINS = {
    Origin.PUBLISHED: _("Published values, read in a source: {passed} of {count} met."),
    Origin.REMEMBERED: _("Remembered values, not checked in a source: {passed} of {count} met."),
    Origin.OWN: _("Our own results, formulas and targets: {passed} of {count} met."),
}


@command(
    "reproduce",
    examples=(
        "lichen lab reproduce --published",
        "lichen lab reproduce --all",
        "lichen lab reproduce gossip small_world/kleinberg",
        "lichen lab reproduce beeps --seed 7 --json",
    ),
    exits=(Exit.NOT_INSTALLED, Exit.NOT_FOUND),
    sets=(),
)
@click.option(
    "--published",
    "is_published",
    is_flag=True,
    help=_("Show and judge only published values: of all tables, unless some are named."),
)
@click.option("--all", "is_all", is_flag=True, help=_("Every table."))
@click.option("--seed", type=click.IntRange(min=0), default=1, show_default=True)
@jobs_option
@click.argument("tables", nargs=-1, metavar="[TABLE]...")
def reproduce_command(
    session: Session,
    is_published: bool,
    is_all: bool,
    seed: int,
    jobs: int,
    tables: tuple[str, ...],
) -> int:
    """Check models against published, remembered and our own values, counted apart.

    --published judges only the values that were read in a source. Most others are our own results,
    formulas and targets, and meeting them does not show that a model agrees with a paper.

    Tables are named as in lichen lab list; the part before the slash stands for all of its tables.
    The exit code is 1 if any figure misses its gate.
    """
    names = list(NAMES) if is_all or (is_published and not tables) else _named_tables(tables)
    require_libraries()
    if is_published:
        names = _published_tables(names)
    from lichen.research.reproduce.jobs import reproduce  # noqa: PLC0415 (slow)

    rows_by_table: dict[str, list[Row]] = {}
    printed_count = 0
    with lost_worker_as_error():
        for name, rows in reproduce(names, Effort(seed), jobs):
            rows_by_table[name] = [
                row for row in rows if not is_published or row.origin is Origin.PUBLISHED
            ]
            # Tables finish in any order, and are printed in the order requested.
            while printed_count < len(names) and names[printed_count] in rows_by_table:
                _show_table(
                    session.out, load(names[printed_count]), rows_by_table[names[printed_count]]
                )
                session.out.flush()
                printed_count += 1
    return _judge_tables(session.out, [row for name in names for row in rows_by_table[name]])


def _named_tables(tables: Sequence[str]) -> list[str]:
    if not tables:
        raise usage_error(
            _("Name the tables, or say --all."),
            _("Available: {names}").format(names=", ".join(PAGES)),
        )
    names: list[str] = []
    for text in tables:
        matches = named(text)
        if not matches:
            raise ApiError(
                Exit.NOT_FOUND.slug,
                _("There is no table {name}.").format(name=text),
                _("Available: {names}").format(names=", ".join((*PAGES, *NAMES))),
            )
        names += [name for name in matches if name not in names]
    return names


def _published_tables(names: Sequence[str]) -> list[str]:
    """Return the named tables that have a published value. Raises ApiError if none has."""
    available = [name for name in NAMES if load(name).has_published]
    if chosen := [name for name in names if name in available]:
        return chosen
    raise ApiError(
        Exit.NOT_FOUND.slug,
        _("These tables judge no published values."),
        _("Available: {names}").format(names=", ".join(available)),
    )


def _show_table(out: Output, table: Table, rows: Sequence[Row]) -> None:
    if out.is_json:
        for row in rows:
            out.line_of_json(msgspec.to_builtins(row))
        return
    out.text(out.style(f"{table.name}: {_(table.title)}", "bold"))
    out.text(_("source: {words}").format(words=_(table.source)))
    out.text(_("how: {words}").format(words=_(table.parameters)))
    out.text(_("gate: {words}").format(words=_(table.gate)))
    if table.note:
        out.text(_("note: {words}").format(words=_(table.note)))
    references = [_("paper or formula"), _("our earlier program")]
    header = [_("figure"), *references, _("ours"), _("tolerance"), _("pass")]
    out.table(header, [_cells(row) for row in rows])
    out.text("")


def _cells(row: Row) -> list[str]:
    paper = "" if row.published is None else f"{row.published:g} [{row.mark or 'R'}]"
    before = "" if row.before is None else f"{row.before:g}"
    verdict = {True: _("pass"), False: _("FAIL"), None: "-"}[row.passes]
    name = row.description or row.label
    return [name, paper, before, f"{row.ours:.4g}", row.tolerance or "-", verdict]


def _judge_tables(out: Output, rows: Sequence[Row]) -> int:
    gated = [row for row in rows if row.passes is not None]
    failed = [row for row in gated if not row.passes]
    out.info(MARKS)
    out.info(
        _("{passed} of {count} gates are met; {shown} figures have no gate.").format(
            passed=len(gated) - len(failed), count=len(gated), shown=len(rows) - len(gated)
        )
    )
    for origin, template in ORIGINS.items():
        _show_verdicts(out, template, [row for row in gated if row.origin is origin])
    return Exit.FAILED if failed else Exit.DONE


def _show_verdicts(out: Output, template: str, rows: Sequence[Row]) -> None:
    """Print how many judged values of one origin are met, and explain each miss."""
    failed = [row for row in rows if not row.passes]
    if rows:
        out.info(template.format(passed=len(rows) - len(failed), count=len(rows)))
    for row in failed:
        label = row.description or row.label
        out.info(_("FAIL  {table}: {label}").format(table=row.table, label=label))
        if row.why:
            out.info(f"      {_(row.why)}")


@command(
    "replay",
    examples=(
        "lichen lab replay 7",
        "lichen lab replay 1-200 --json",
        "lichen lab replay 7 --shrink",
    ),
    exits=(Exit.PARTLY_DONE, Exit.NOT_FOUND),
    sets=(),
)
@click.option(
    "--plan",
    "path",
    type=click.Path(path_type=Path, dir_okay=False),
    metavar="FILE",
    help=_("Run a plan from a file, such as one that --shrink has printed."),
)
@click.option("--shrink", "shrinks", is_flag=True, help=_("Reduce a failing run to a smaller one."))
@click.argument("seeds", required=False, metavar="[SEED]")
def replay_command(session: Session, path: Path | None, shrinks: bool, seeds: str | None) -> int:
    """Simulate small networks in which links, disks and peers fail, and check everything.

    A seed determines a whole run: who takes part, who lies, what goes wrong and when. Seeds are
    written as 7, 1-20 or 1,2,5-9.

    The exit code is 1 if a check fails, and 3 if none does but some never had anything to check in
    several runs: then they prove nothing.
    """
    from lichen.lab.checkers.ledger import Tally  # noqa: PLC0415 (slow, and not for --help)
    from lichen.lab.faults.fuzz import shrink  # noqa: PLC0415
    from lichen.lab.faults.run import CHECKS, run_plan  # noqa: PLC0415 (slow)

    plans = _plans(path, seeds)
    tally = Tally()
    failed = 0
    for plan in plans:
        outcome = run_plan(plan, tally)
        _show_outcome(
            session.out, plan, outcome, is_long=len(plans) == 1 or outcome.failure is not None
        )
        if outcome.failure is not None:
            failed += 1
            if shrinks:
                _show_small(session.out, shrink(plan))
    if failed:
        session.out.info(
            _("Checks failed in {failed} of {count} runs.").format(failed=failed, count=len(plans))
        )
        return Exit.FAILED
    if shrinks:
        session.out.info(_("No check failed, so there is nothing to shrink."))
    return _judge_checks(session.out, tally, tally.idle(CHECKS), len(plans))


def _plans(path: Path | None, seeds: str | None) -> "list[Plan]":
    """Return the plans that a file or the seeds select. Raises ApiError."""
    from lichen.lab.faults.plan import draw_plan, read_plan  # noqa: PLC0415 (not for --help)

    if (path is None) == (seeds is None):
        raise usage_error(
            _("Specify a seed, or a file with --plan."), _("For example: lichen lab replay 7")
        )
    if path is None:
        assert seeds is not None, "one of both is there"
        with impossible_as_usage_error():
            return [draw_plan(seed) for seed in parse_seeds(seeds)]
    try:
        return [read_plan(path)]
    except FileNotFoundError as error:
        raise no_file(path, _("lichen lab replay SEED needs no file.")) from error
    except (OSError, ValueError) as error:
        raise ApiError(
            Exit.FAILED.slug,
            _("{path} is not a valid simulation plan: {words}.").format(path=path, words=error),
            _("Plans are JSON, as in tests/lab/regressions."),
        ) from error


def _show_outcome(out: Output, plan: "Plan", outcome: "Outcome", *, is_long: bool) -> None:
    if out.is_json:
        out.line_of_json({"plan": _plain(plan), **_plain(outcome)})
        return
    if is_long:
        roles = ", ".join(f"{number} {role}" for number, role in sorted(plan.roles.items()))
        out.text(
            _("Peers: {peers}; links: {links}; follows: {follows}; not honest: {roles}").format(
                peers=plan.peers,
                links=len(plan.links),
                follows=len(plan.follows),
                roles=roles or _("nobody"),
            )
        )
        if plan.faults:
            _show_faults(out, plan)
    verdict = _("all checks passed") if outcome.failure is None else outcome.failure
    out.text(
        _("seed {seed}: {events} events in {seconds} s, trace {trace}: {told}").format(
            seed=outcome.seed,
            events=outcome.events,
            seconds=f"{outcome.virtual_s:.0f}",
            trace=outcome.trace_hash,
            told=verdict,
        )
    )


def _show_faults(out: Output, plan: "Plan") -> None:
    """Print the faults under the names that a plan has for them, each with what it does."""
    from lichen.lab.faults import injector  # noqa: PLC0415 (slow)

    header = [_("seconds"), _("event"), _("peers"), _("amount"), _("meaning")]
    rows = [
        [
            f"{fault.at_s:.3f}",
            fault.kind,
            injector.describe_peers(fault),
            injector.describe_amount(fault),
            injector.describe(fault.kind),
        ]
        for fault in plan.faults
    ]
    out.table(header, rows)
    out.text(_("Then the peers get time to catch up. The total also counts their own events."))


def _plain(value: msgspec.Struct) -> dict[str, JsonValue]:
    """Convert a struct to plain JSON: lists for tuples, and strings for numeric keys."""
    decoded: dict[str, JsonValue] = msgspec.json.decode(msgspec.json.encode(value))
    return decoded


def _show_small(out: Output, plan: "Plan") -> None:
    if out.is_json:
        out.line_of_json({"smaller": _plain(plan)})
        return
    out.text(_("A smaller run fails in the same way:"))
    out.text(msgspec.json.format(msgspec.json.encode(plan), indent=1).decode())


def _judge_checks(out: Output, tally: "Tally", idle: list[str], count: int) -> int:
    """Report what was checked. A check that had no case in several runs proves nothing."""
    if out.is_json:
        out.line_of_json({"looks": dict(sorted(tally.counts.items())), "idle": [*idle]})
    looks = "".join(f"\n{number:>8}  {name}" for name, number in sorted(tally.counts.items()))
    out.info(_("How often each rule was checked:") + looks)
    # One run never meets the case of every rule.
    if not idle or count == 1:
        return Exit.DONE
    out.info(_("Nothing to check in any run:") + "".join(f"\n  {name}" for name in idle))
    return Exit.PARTLY_DONE


@command(
    "corpus",
    examples=(
        "lichen lab corpus --messages 10000 --authors 50 --seed 1 village",
        "lichen import village/corpus.jsonl.gz --home village/peer",
    ),
    exits=(Exit.REFUSED,),
    sets=(settings.HMAC_KEY,),
)
@click.option("--messages", type=click.IntRange(min=1), default=10_000, show_default=True)
@click.option("--authors", type=click.IntRange(min=1), default=50, show_default=True)
@click.option("--seed", type=int, default=1, show_default=True)
@click.argument("out", metavar="FOLDER", type=click.Path(path_type=Path))
def corpus_command(session: Session, messages: int, authors: int, seed: int, out: Path) -> None:
    """Write the log of made-up people into a folder: the same seed gives the same messages.

    Keys and signatures are real. The folder also holds the secret of the first author and the
    follow graph.
    """
    from lichen.lab.corpus import generate_corpus  # noqa: PLC0415 (imported to be run)

    try:
        summary = generate_corpus(messages, authors, seed, out, session.settings.hmac_key)
    except FileExistsError as error:
        raise ApiError(
            Exit.REFUSED.slug,
            _("{path} holds a secret that is not of this corpus.").format(path=out),
            _("Choose another folder."),
        ) from error
    except OSError as error:
        raise cannot_write(out, error) from error
    path = out / "corpus.jsonl.gz"
    text = _("{count} messages of {authors} people written to {path}").format(
        count=WORDS.number(messages), authors=WORDS.number(authors), path=path
    )
    session.out.value({"folder": str(out), **msgspec.to_builtins(summary)}, text)
    # With a data folder of its own, since made-up messages would stay in the user's log.
    step = f"lichen import {shell.quote(str(path))} --home {shell.quote(str(out / 'peer'))}"
    session.out.info(_("Next: {command}").format(command=step))


lab_command = command_group(
    "lab",
    _("Experiments, checks of models, test data."),
    list_command,
    show_command,
    command_group("run", _("Run an experiment once."), *map(_run_command, EXPERIMENTS.values())),
    command_group(
        "sweep",
        _("Run an experiment over seeds and parameters."),
        *map(_sweep_command, EXPERIMENTS.values()),
    ),
    reproduce_command,
    replay_command,
    failures_command,
    corpus_command,
)
