"""Run the deployed radio stations and their baselines in virtual time: ``make bench-radio``.

python bench/radio.py              40 seeds
python bench/radio.py --seeds 200

A row shows the mean over the seeds. The exit code is 1 if a row is outside its bound.
docs/explanation/lab.md describes the channel and the scenarios.
"""

import argparse
import sys
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor, ProcessPoolExecutor
from functools import partial
from math import isinf
from statistics import fmean, median

from scale import IS_SMALL, sized

from lichen.gossip.radio.budget import HOUR_S
from lichen.lab.acceptance.harness import Figure
from lichen.lab.radio import newcomer, scenarios
from lichen.lab.radio.scenarios import RadioOutcome

Measure = Callable[[Sequence[RadioOutcome]], float]


def airtime_s(runs: Sequence[RadioOutcome]) -> float:
    """Return the mean airtime."""
    return fmean(run.airtime_s for run in runs)


def served(runs: Sequence[RadioOutcome]) -> float:
    """Return the mean percentage that was delivered."""
    return 100 * fmean(run.served for run in runs)


def duration_s(runs: Sequence[RadioOutcome]) -> float:
    """Return the median time until everything was delivered."""
    return median(run.duration_s for run in runs)


def measure(pool: Executor, seeds: range) -> Iterator[Figure]:
    """Run every scenario with every seed."""

    def run(
        scenario: Callable[..., RadioOutcome],
    ) -> tuple[list[RadioOutcome], list[RadioOutcome], float]:
        ours = list(pool.map(scenario, seeds))
        flooded = list(pool.map(partial(scenario, floods=True), seeds))
        return ours, flooded, fmean(outcome.pairwise_s for outcome in ours)

    def figure(name: str, unit: str, of: Measure, **bound: float) -> Figure:
        rivals = {"flooding": of(flooded)} | ({"pairwise": pairwise_s} if of is airtime_s else {})
        return Figure(name, unit, of(ours), bound.get("at_most"), bound.get("at_least"), rivals)

    ours, flooded, pairwise_s = run(scenarios.post_to_neighbours)
    yield figure("10 neighbours: served in 15 minutes", "%", served, at_least=100)
    yield figure("10 neighbours: airtime", "s", airtime_s, at_most=12)
    yield figure("10 neighbours: until the last, median", "s", duration_s)
    ours, flooded, pairwise_s = run(scenarios.post_over_hops)
    yield figure("30 stations: served in 15 minutes", "%", served, at_least=99)
    yield figure("30 stations: airtime", "s", airtime_s)
    yield figure("30 stations: until the last, median", "s", duration_s)
    ours, flooded, pairwise_s = run(scenarios.missed_day)
    minimum_s = fmean(outcome.minimum_s for outcome in ours)
    yield figure("missed day: delivered in an hour", "%", served, at_least=100)
    rivals = {"pairwise": pairwise_s / minimum_s}
    yield Figure(
        "missed day: airtime to the minimum", "x", airtime_s(ours) / minimum_s, 1.6, rivals=rivals
    )
    yield figure("missed day: until the last, median", "s", duration_s)
    idle = list(pool.map(scenarios.idle_hour, seeds))
    yield Figure("idle, 200 feeds: share of the channel", "%", 100 * airtime_s(idle) / HOUR_S, 2)
    yield from measure_newcomer(pool, seeds)


def measure_newcomer(pool: Executor, seeds: range) -> Iterator[Figure]:
    """Run the scenarios with a budget of 1 %."""
    for name, lacking, channel, minutes_max, hours_max in (
        ("newcomer", [60], newcomer.ONE_PERCENT, 3, 5),
        ("newcomer, 30 feeds", [2] * 30, newcomer.ONE_PERCENT, 3, 5),
        ("newcomer, SF12", [60], newcomer.LONG_RANGE, 20, 20),
    ):
        scenario = partial(newcomer.join_street, lacking=lacking, channel=channel)
        runs = list(pool.map(scenario, seeds))
        lost_s = fmean(run.lost_post_s for run in runs)
        own_s = fmean(run.own_messages_s for run in runs)
        backlog_s = fmean(run.backlog_s for run in runs)
        yield Figure(f"{name}: a lost post", "min", lost_s / 60, minutes_max)
        yield Figure(f"{name}: own messages", "min", own_s / 60, minutes_max)
        yield Figure(f"{name}: backlog", "h", backlog_s / HOUR_S, hours_max)
        yield Figure(f"{name}: busiest hour of all", "s", max(r.busiest_hour_s for r in runs), 36)


def _write(value: float) -> str:
    return "never" if isinf(value) else f"{value:.4g}"


def main() -> int:
    """Print the figures; return the exit code."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--seeds", type=int, default=sized(40, 1), help="how many, from 1 on")
    seeds = range(1, max(parser.parse_args().seeds, 1) + 1)
    print(f"1,200 bit/s, {scenarios.LOSS:.0%} loss, {len(seeds)} seeds")
    passes = True
    with ProcessPoolExecutor() as pool:
        for figure in measure(pool, seeds):
            bound = (
                f"<= {figure.at_most}"
                if figure.at_most
                else f">= {figure.at_least}"
                if figure.at_least
                else ""
            )
            verdict = ""
            if bound and not IS_SMALL:
                verdict = "pass" if figure.passes else "MISS"
            rivals = ", ".join(f"{who} {_write(value)}" for who, value in figure.rivals.items())
            ours = f"{_write(figure.ours)} {figure.unit}"
            print(
                f"{verdict:4}  {figure.name:40}  {bound:7}  {ours:9}  {rivals}".rstrip(), flush=True
            )
            passes &= figure.passes
    return 0 if passes or IS_SMALL else 1


if __name__ == "__main__":
    sys.exit(main())
