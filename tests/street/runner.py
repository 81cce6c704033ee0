"""Plays lives of a street. Each street is built once, and each life runs on a copy, in a fork.

    runner.py "usual: restore ana"    plays that line
    runner.py 7                       plays the life of six events with that seed
    runner.py --campaign 500          plays each single event, and then so many seeds

Without arguments, it reads a line or a seed from each line of input, and answers in JSON.
A seed fixes the events, but neither the keys nor the order of threads.
"""

import sys
from pathlib import Path

sys.path += [str(Path(__file__).parents[1] / folder) for folder in ("support", "support/startup")]

import guard  # noqa: F401
import timeouts  # noqa: F401

# isort: split
import argparse
import asyncio
import faulthandler
import gc
import json
import logging
import os
import random
import shutil
import tempfile
import threading
import time
import traceback
from collections.abc import Callable, Coroutine, Iterator
from contextlib import ExitStack
from dataclasses import asdict
from typing import Any

import lives
import pytest
import reuse
import structlog
from building import PLANS, build
from clock import Clock
from deeds import DAY_S
from lives import Outcome, line_of, parse_line
from ports import reserve_port
from public_sites import resolve_sites
from sizes import SLICE
from state import Street

from lichen.store.origin import forget_origin

STEPS = 6
PORTS = 13
"""For two sites, three computers, and what six events and the ending can add."""
LIFE_S_MAX = 200
"""In real time. Only a life that hangs takes so long."""
Steps = Callable[[Street], Iterator[str]]


class Errors(logging.Handler):
    """The errors that the product and asyncio log."""

    def __init__(self) -> None:
        super().__init__(logging.ERROR)
        self.found: list[str] = []
        logging.getLogger().addHandler(self)
        structlog.configure(processors=[self._note])

    def emit(self, record: logging.LogRecord) -> None:
        self.found.append(f"8: an error was logged: {self.format(record)}")

    def _note(self, _logger: object, level: str, entry: Any) -> Any:
        if level in ("error", "critical"):
            self.found.append(f"8: an error was logged: {entry}")
        raise structlog.DropEvent


class Runner:
    def __init__(self, root: Path, stack: ExitStack, *, shortens: bool) -> None:
        self._shortens = shortens
        self._root = root
        self._ports = [stack.enter_context(reserve_port()) for _ in range(PORTS)]
        self._clock = Clock()
        self._errors = Errors()
        self._built: dict[str, tuple[Street, float]] = {}
        # In the morning, so that no daily backup falls due by chance.
        self._morning_s = time.mktime((*time.localtime(time.time() + DAY_S)[:3], 9, 0, 0, 0, 0, -1))

    def answer(self, request: str) -> tuple[str, Outcome]:
        """Play a line or a seed. For a seed that fails, return the shortest line that does."""
        if not request.isdigit():
            plan, steps = parse_line(request)
            return request, self._play(plan, lambda _: iter(steps))
        plan = [*PLANS][int(request) % len(PLANS)]
        outcome = self._play(plan, lambda street: lives.draw_steps(street, int(request), STEPS))
        if outcome.faults and self._shortens:
            outcome = self._shorten(plan, outcome)
        return line_of(plan, outcome.steps), outcome

    def single_events(self) -> Iterator[str]:
        """Yield a line for each event and role in each street."""
        for plan in PLANS:
            for step in self._in_fork(plan, lives.list_steps).steps:
                yield line_of(plan, [step])

    def _shorten(self, plan: str, outcome: Outcome) -> Outcome:
        """Leave out steps and absences, as long as the same promise is the first to be broken."""
        for at in reversed(range(len(outcome.steps))):
            steps = outcome.steps
            simpler = [step.partition(" without ")[0] for step in steps[at : at + 1]]
            for tried in ([], simpler):
                if (shorter := [*steps[:at], *tried, *steps[at + 1 :]]) != steps:
                    _, shorter_outcome = self.answer(line_of(plan, shorter))
                    if (
                        shorter_outcome.faults
                        and shorter_outcome.faults[0][:2] == outcome.faults[0][:2]
                    ):
                        outcome = shorter_outcome
                        break
        return outcome

    def _play(self, plan: str, steps: Steps) -> Outcome:
        return self._in_fork(
            plan, lambda street, outcome: lives.live(street, steps(street), outcome)
        )

    def _in_fork(self, plan: str, work: Callable[[Street, Outcome], Coroutine]) -> Outcome:
        street = self._fresh_copy(plan)
        result = self._root / "outcome.json"
        result.unlink(missing_ok=True)
        assert threading.active_count() == 1, threading.enumerate()
        if child := os.fork():
            os.waitpid(child, 0)
            if not result.exists():
                return Outcome(faults=["the life hung or crashed; see the standard error"])
            return Outcome(**json.loads(result.read_text()))
        faulthandler.dump_traceback_later(LIFE_S_MAX, exit=True)
        outcome = Outcome()
        try:
            self._clock.new_loop().run_until_complete(work(street, outcome))
        except Exception:  # noqa: BLE001 (reported as a fault)
            outcome.faults.append(traceback.format_exc())
        finally:
            outcome.faults += self._errors.found
            result.write_text(json.dumps(asdict(outcome)))
            os._exit(0)

    def _fresh_copy(self, plan: str) -> Street:
        """Put the built folders at their paths, which settings contain, as they do the ports."""
        folder = self._root / plan
        built = self._root / f"{plan}.built"
        if plan not in self._built:
            self._built[plan] = (self._build(plan, folder), time.time())
            folder.rename(built)
            for database in built.rglob("local.db"):
                forget_origin(database)
            gc.collect()
            gc.freeze()
        street, built_s = self._built[plan]
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(built, folder, ignore=shutil.ignore_patterns("run"))
        self._clock.set(built_s)
        return street

    def _build(self, plan: str, folder: Path) -> Street:
        folder.mkdir()
        self._clock.set(self._morning_s)
        street = Street(self._clock, folder, iter(self._ports))

        async def build_and_stop() -> None:
            try:
                await build(street, PLANS[plan])
            finally:
                for computer in street.running():
                    await computer.stop()

        with asyncio.Runner(loop_factory=self._clock.new_loop) as loop:
            loop.run(build_and_stop())
        assert not self._errors.found, self._errors.found
        return street


def report(runner: Runner, requests: list[str]) -> bool:
    """Play and print lives, and return whether all promises held."""
    failed = []
    refused = 0
    for request in requests:
        line, outcome = runner.answer(request)
        print(
            "FAILED" if outcome.faults else "held  ",
            f'"{line}",',
            f"# seed {request}" * request.isdigit(),
        )
        for problem in (*outcome.faults, *(f"refused: {refusal}" for refusal in outcome.refusals)):
            print(f"           {problem}")
        sys.stdout.flush()
        failed += [line] if outcome.faults else []
        refused += bool(outcome.refusals)
    print(f"{len(requests)} lives, {len(failed)} failed, {refused} with an actor who was refused")
    for line in dict.fromkeys(failed):
        print(f'    "{line}",')
    return not failed


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("lives", nargs="*")
    parser.add_argument("--campaign", type=int, default=0, metavar="SEEDS")
    parser.add_argument("--no-shortening", action="store_true")
    parser.add_argument("--folder", help="where to put the temporary files")
    options = parser.parse_args()
    gc.set_threshold(100_000)
    if hasattr(os, "sched_setaffinity"):
        # On one core, the threads' turns at the interpreter cost a fifth less.
        os.sched_setaffinity(0, [random.choice([*os.sched_getaffinity(0)])])
    with ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(dir=options.folder)))
        if reuse.FOLDER not in os.environ:
            os.environ[reuse.FOLDER] = str(root)
        reuse.install()
        resolve_sites(pytest.MonkeyPatch(), root)
        runner = Runner(root, stack, shortens=not options.no_shortening)
        if options.campaign:
            seeds = range(SLICE * options.campaign, (SLICE + 1) * options.campaign)
            options.lives += [*runner.single_events(), *map(str, seeds)]
        if options.lives:
            sys.exit(not report(runner, options.lives))
        for request in sys.stdin:
            line, outcome = runner.answer(request.strip())
            print(json.dumps({"line": line, **asdict(outcome)}), flush=True)


if __name__ == "__main__":
    main()
