"""Twelve real processes behind relays that delay, cut and throttle, beside the same in the lab.

The exit code is 1 if a figure of the lab is more than 15 % from the real one. The processes run in
real time, so the machine should be idle.
"""

import argparse
import asyncio
import os
import sys
import tempfile
from pathlib import Path

from figures import Row, machine, medians, print_json, print_table
from scale import IS_SMALL, sized
from twins import processes, simulated
from twins.records import Record
from twins.scenario import Phase, measure

BENCH = "twelve processes and the lab"
TOLERANCE = 0.15
SEEDS = sized(range(1, 16), range(1, 2))
"""The p99 after a cut depends on the path of a few posts, and differs much between seeds."""

Figures = dict[str, dict[str, float]]
"""By phase and name."""


def summarise(runs: list[tuple[list[Phase], list[Record]]]) -> Figures:
    """Return the medians of several runs."""
    run_figures = [
        {phase.name: measure(phase, records) for phase in phases} for phases, records in runs
    ]
    return {name: medians([run[name] for run in run_figures]) for name in run_figures[0]}


def compare(real: Figures, lab: Figures) -> list[Row]:
    """Return a row for each figure."""
    rows = []
    for phase, figures in real.items():
        for name, figure in figures.items():
            apart = abs(lab[phase][name] / figure - 1)
            comparison = {"real": figure, "lab": lab[phase][name], "apart_%": round(100 * apart, 1)}
            verdict = "pass" if apart <= TOLERANCE else "FAIL"
            note = f"target: apart_% <= {100 * TOLERANCE:g} {verdict}"
            rows.append(Row(BENCH, f"{phase}: {name}", comparison, "" if IS_SMALL else note))
    return rows


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=sized(3, 1), help="runs of the processes")
    parser.add_argument("--json", action="store_true", help="print lines of JSON")
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    lab = summarise([asyncio.run(simulated.play(seed)) for seed in SEEDS])
    runs = []
    for number in range(1, options.runs + 1):
        load = os.getloadavg()[0]
        print(f"real processes, run {number} of {options.runs}; load {load:.1f}", file=sys.stderr)
        with tempfile.TemporaryDirectory(prefix="lichen-") as folder:
            runs.append(asyncio.run(processes.play(Path(folder))))
    rows = compare(summarise(runs), lab)
    show = print_json if options.json else print_table
    show([machine()])
    show(rows)
    return int(any(row.note.endswith("FAIL") for row in rows))


if __name__ == "__main__":
    sys.exit(main())
