"""Lives of a whole street. ``lives.py`` explains a line, and ``promises.py`` what is judged.

They run in a separate program, because it forks and replaces the clocks.
"""

import json
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import forking
import pytest

pytestmark = pytest.mark.unix("it forks, and Windows cannot host")

REGRESSIONS = {
    "a member's truthful answer": "usual: remove_for_good eve, restore ana without dan eve",
    "an owner's truthful answer": "usual: remove_for_good eve, restore dan without ana eve",
    "a silent host": "usual: take_words bea, host_returns 14 without bea dan eve",
    "a replaced host": "usual: restore ana, old_host_starts 2 without dan eve",
    "a lost removal": "one_computer: back_up ana, unplug ana, remove_for_good cy, restore ana",
    "moving-in day": "one_computer: restore ana",
    "a wrong clock": "one_computer: clock_ahead ana",
    "a computer that was turned away": (
        "one_computer: take_words bea, vote bea, restore ana, old_host_starts 2, "
        "host_returns 14 without cy bea"
    ),
    "a late next attempt": (
        "dan_leads: move_out cy, away eve without ana dan cy, from_words eve, "
        "take_words bea without dan, away dan without eve cy bea"
    ),
}
"""Every life that has once failed. A failing seed prints the line to add."""
QUICK_STREETS = ("usual", "one_computer")
"""``make test`` builds only these, the first two of the four that seeds take in turn."""
NAMES = [
    pytest.param(name, marks=[pytest.mark.quick] * line.startswith(QUICK_STREETS))
    for name, line in REGRESSIONS.items()
]
SEEDS = [pytest.param(seed, marks=[pytest.mark.quick] * (seed % 4 < 2)) for seed in range(10)]


@pytest.fixture(scope="module")
def play(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[object], None]]:
    runner = Path(__file__).with_name("runner.py")
    command = [sys.executable, str(runner), "--folder", str(tmp_path_factory.mktemp("street"))]
    pipe = subprocess.PIPE
    with forking.spawn(command, stdin=pipe, stdout=pipe, text=True) as process:

        def play_life(life: object) -> None:
            print(life, file=process.stdin, flush=True)
            answer = json.loads(process.stdout.readline())
            if answer["faults"]:
                pytest.fail("\n".join([f'"{answer["line"]}"', *answer["faults"]]), pytrace=False)

        yield play_life


@pytest.mark.parametrize("name", NAMES)
def test_a_life_that_once_failed(play: Callable[[object], None], name: str) -> None:
    play(REGRESSIONS[name])


@pytest.mark.parametrize("seed", SEEDS)
def test_a_random_life(play: Callable[[object], None], seed: int) -> None:
    play(seed)
