"""``lab replay``: run simulations with injected faults from their seeds."""

from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.cli.command import command, usage_error
from lichen.cli.commands.laboratory.run import impossible_as_usage_error
from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.cli.words import _
from lichen.node.errors import ApiError, no_file

if TYPE_CHECKING:
    from lichen.feed.canonical import JsonValue
    from lichen.lab.checkers.tally import Tally
    from lichen.lab.faults.plan import Plan
    from lichen.lab.faults.run import Outcome


@command(
    "replay",
    examples=(
        "lichen lab replay 7",
        "lichen lab replay 1-200 --json",
        "lichen lab replay 7 --shrink",
        "lichen lab replay --plan life.json",
    ),
    exits=(Exit.PARTLY_DONE, Exit.NOT_FOUND),
    sets=(),
)
@click.option(
    "--plan",
    "path",
    type=click.Path(path_type=Path, dir_okay=False),
    metavar="FILE",
    help=_("Run the simulation described in a file."),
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
    from lichen.lab.checkers.tally import Tally  # noqa: PLC0415 (slow, and not for --help)
    from lichen.lab.faults.fuzz import shrink  # noqa: PLC0415
    from lichen.lab.faults.run import CHECKS, run_plan  # noqa: PLC0415 (see above)

    plans = _plans(path, seeds)
    tally, failed = Tally(), 0
    for plan in plans:
        outcome = run_plan(plan, tally)
        _show(session.out, plan, outcome, is_long=len(plans) == 1 or outcome.failure is not None)
        if outcome.failure is not None:
            failed += 1
            if shrinks:
                _show_small(session.out, shrink(plan))
    if failed:
        session.out.info(
            _("Checks failed in {failed} of {count} runs.").format(failed=failed, count=len(plans))
        )
        return Exit.FAILED
    return _judge(session.out, tally, tally.idle(CHECKS), len(plans))


def _plans(path: Path | None, seeds: str | None) -> "list[Plan]":
    """Return the plans that a file or the seeds select. Raises ApiError."""
    from lichen.lab.faults.plan import draw_plan, read_plan  # noqa: PLC0415 (not for --help)
    from lichen.research.seeds import parse_seeds  # noqa: PLC0415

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


def _show(out: Output, plan: "Plan", outcome: "Outcome", *, is_long: bool) -> None:
    if out.is_json:
        out.line_of_json({"plan": _plain(plan), **_plain(outcome)})
        return
    from lichen.lab.faults.fuzz import describe  # noqa: PLC0415 (see above)

    if is_long:
        roles = ", ".join(f"{number} {role}" for number, role in sorted(plan.roles.items()))
        out.text(
            _("{peers} peers, {links} links, {follows} follows; not honest: {roles}").format(
                peers=plan.peers,
                links=len(plan.links),
                follows=len(plan.follows),
                roles=roles or _("nobody"),
            )
        )
        if plan.faults:
            out.text(describe(plan.faults))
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


def _plain(value: msgspec.Struct) -> "dict[str, JsonValue]":
    """Convert a struct to plain JSON: lists for tuples, and strings for numeric keys."""
    made: dict[str, JsonValue] = msgspec.json.decode(msgspec.json.encode(value))
    return made


def _show_small(out: Output, plan: "Plan") -> None:
    if out.is_json:
        out.line_of_json({"smaller": _plain(plan)})
        return
    out.text(_("A smaller run fails in the same way:"))
    out.text(msgspec.json.format(msgspec.json.encode(plan), indent=1).decode())


def _judge(out: Output, tally: "Tally", idle: list[str], count: int) -> int:
    """Report what was checked. A check that had no case in several runs proves nothing."""
    if out.is_json:
        out.line_of_json({"looks": dict(sorted(tally.counts.items())), "idle": [*idle]})
    looks = ", ".join(f"{name} {number}" for name, number in sorted(tally.counts.items()))
    out.info(_("Checked: {looks}").format(looks=looks))
    if not idle:
        return Exit.DONE
    names = ", ".join(idle)
    out.info(_("Nothing to check in any run: {names}.").format(names=names))
    return Exit.DONE if count == 1 else Exit.PARTLY_DONE
