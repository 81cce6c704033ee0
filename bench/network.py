"""Run the network's acceptance tests in virtual time: ``make bench-network``, or some by name.

python bench/network.py                                     all tests, seeds 1 to 3
python bench/network.py carriers --seeds 7 --scale 0.4      one test, one seed, a smaller world

A row shows the mean over the seeds and their range. It passes if every seed is within its bound.
The exit code is 1 if a row does not pass. The modules of lichen.lab.acceptance have the scenarios.
"""

import argparse
import math
import os
import sys
import time
from collections.abc import Sequence
from concurrent.futures import ProcessPoolExecutor

import msgspec
from scale import IS_SMALL, sized

from lichen.lab.acceptance import community, dissemination, laptop
from lichen.lab.acceptance.harness import Figure
from lichen.lab.acceptance.summaries import summarise
from lichen.lab.world.tuning import rare_collections

TESTS = {gate.name: gate for gate in (*dissemination.TESTS, *community.TESTS, *laptop.TESTS)}
SIZE_MIN = 20
"""A smaller scenario has too few peers for its roles."""


class Run(msgspec.Struct, frozen=True):
    """One test with one seed."""

    gate: str
    seed: int
    size: int
    cpu_s: float
    passes: bool
    figures: Sequence[Figure]


def run(name: str, seed: int, scale: float) -> Run:
    """Run one test."""
    size = max(SIZE_MIN, round(TESTS[name].size * scale))
    before = time.process_time()
    with rare_collections():
        figures = TESTS[name].measure(seed, size)
    passes = all(figure.passes for figure in figures)
    return Run(name, seed, size, time.process_time() - before, passes, figures)


def print_test(runs: Sequence[Run]) -> None:
    """Print the figures of one test over all seeds."""
    cpu_s = sum(run.cpu_s for run in runs)
    print(f"\n{runs[0].gate} (size {runs[0].size:,}; {cpu_s:.0f} s of CPU)")
    for figure in summarise([run.figures for run in runs]):
        verdict = {True: "pass", False: "MISS", None: ""}[figure.passes]
        _print_row("" if IS_SMALL else verdict, *figure.cells())


def _print_row(verdict: str, name: str, bound: str, ours: str, rivals: str) -> None:
    print(f"  {verdict:4}  {name:52}  {bound:8}  {ours:28}  {rivals}".rstrip(), flush=True)


def main() -> int:
    """Run the chosen tests; return the exit code."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(TESTS))
    parser.add_argument(
        "--seeds", type=int, nargs="+", default=sized([1, 2, 3], [1]), metavar="SEED"
    )
    parser.add_argument(
        "--scale", type=float, default=sized(1.0, 0.001), help="factor on the size of each test"
    )
    parser.add_argument("--jobs", type=int, default=min(4, os.cpu_count() or 1), help="processes")
    parser.add_argument("--json", action="store_true", help="write a line of JSON for each run")
    chosen = parser.parse_args()
    for name in chosen.names:
        if name not in TESTS:
            parser.error(f"there is no gate {name!r}; choose from {', '.join(TESTS)}")
    if chosen.jobs < 1 or not 0 < chosen.scale < math.inf:
        parser.error("--jobs and --scale must be positive numbers")
    if not chosen.json:
        _print_row("", f"seeds {', '.join(map(str, chosen.seeds))}", "gate", "Lichen", "rivals")
    missed = []
    # A process for each run, so that the memory of a large world is given back.
    pool = ProcessPoolExecutor(chosen.jobs, max_tasks_per_child=1)
    try:
        started = [
            [pool.submit(run, name, seed, chosen.scale) for seed in chosen.seeds]
            for name in chosen.names or TESTS
        ]
        for futures in started:
            runs = [future.result() for future in futures]
            missed += [f"{run.gate} (seed {run.seed})" for run in runs if not run.passes]
            if chosen.json:
                print(msgspec.json.Encoder().encode_lines(runs).decode(), end="", flush=True)
            else:
                print_test(runs)
    finally:
        pool.shutdown(cancel_futures=True)
    if IS_SMALL:
        return 0
    if missed:
        print(f"\nMissed: {', '.join(missed)}.", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
