"""Runs the plans of many seeds until one fails, and shrinks a failing plan.

A campaign in which some checker never had anything to check also fails, as it proves nothing.
"""

from collections.abc import Callable, Iterable
from typing import Final

import msgspec
from msgspec.structs import replace

from lichen.lab.checkers.ledger import Tally
from lichen.lab.faults.plan import Plan, draw_plan
from lichen.lab.faults.run import CHECKS, Outcome, run_plan

RUNS_MAX: Final = 400
"""The number of runs allowed for shrinking one plan."""


class Fuzzed(msgspec.Struct, frozen=True):
    """The result of a fuzzing campaign."""

    runs: int
    events: int
    virtual_s: float
    failures: tuple[Outcome, ...]
    looks: dict[str, int]
    fault: str | None
    """Why the campaign failed, or None."""


def fuzz(
    seeds: Iterable[int],
    *,
    failures_max: int = 1,
    on_run: Callable[[Outcome], None] | None = None,
) -> Fuzzed:
    """Run the plan of each seed, until ``failures_max`` have failed."""
    tally = Tally()
    failures: list[Outcome] = []
    runs = 0
    events = 0
    virtual_s = 0.0
    for seed in seeds:
        outcome = run_plan(draw_plan(seed), tally)
        runs += 1
        events += outcome.events
        virtual_s += outcome.virtual_s
        if on_run is not None:
            on_run(outcome)
        if outcome.failure is not None:
            failures.append(outcome)
            if len(failures) >= failures_max:
                break
    failure_reason = tally.fault(CHECKS)
    if failures:
        failure_reason = f"seed {failures[0].seed}: {failures[0].failure}"
    return Fuzzed(runs, events, virtual_s, tuple(failures), dict(tally.counts), failure_reason)


class Shrinker:
    """Shrinks a plan by delta debugging (Zeller and Hildebrandt 2002).

    Large chunks of faults are removed first, then smaller ones, then single faults. Links, follows,
    roles and messages follow.
    """

    def __init__(self, plan: Plan, fails: Callable[[Plan], bool]) -> None:
        self.plan = plan
        self._fails = fails
        self._runs = 0

    def shrink(self) -> Plan:
        """Return the smallest plan found that still fails."""
        for part in ("faults", "links", "follows"):
            self._reduce(part, getattr(self.plan, part), tuple)
        self._reduce("roles", tuple(self.plan.roles.items()), dict)
        self._try(replace(self.plan, posts=(0,) * self.plan.peers))
        self._reduce("faults", self.plan.faults, tuple)
        return self.plan

    def _try(self, plan: Plan) -> bool:
        self._runs += 1
        if self._runs > RUNS_MAX or not self._fails(plan):
            return False
        self.plan = plan
        return True

    def _reduce(self, name: str, parts: tuple[object, ...], kind: type) -> None:
        size = max(1, len(parts) // 2)
        while parts:
            start = 0
            was_reduced = False
            while start < len(parts):
                rest = parts[:start] + parts[start + size :]
                if self._try(replace(self.plan, **{name: kind(rest)})):
                    parts = rest
                    was_reduced = True
                else:
                    start += size
            if size == 1 and not was_reduced:
                return
            size = max(1, size // 2)


def shrink(plan: Plan) -> Plan:
    """Return a plan with as few faults as possible that fails the same checker."""
    check = run_plan(plan).check
    assert check is not None, "only what fails can be made smaller"
    return Shrinker(plan, lambda smaller: run_plan(smaller).check == check).shrink()
