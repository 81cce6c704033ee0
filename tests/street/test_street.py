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

pytestmark = [pytest.mark.slow, pytest.mark.unix("it forks, and Windows cannot host")]

Play = Callable[[object], list[str]]
"""Plays a line or a seed, fails for a broken promise, and returns the refusals."""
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
    "a restore that nobody has called yet": (
        "dan_leads: continue eve without ana, away dan without ana eve, dies dan, host_returns 2"
    ),
    "a kept answer of a second key": "dan_leads: join_twice eve, move eve",
    "a standby without a public name": "bea_leads: move_out bea, take_over bea",
    "a request that has not arrived": "dan_leads: leave eve, rejoin eve without ana",
    "a block of the only computer": "one_computer: block bea ana, take_words cy",
    "a block of one's own host": "usual: block_host bea, vote bea",
    "leaving after a deadline": "dan_leads: leave_late eve",
    "leaving while an overdue vote waits": (
        "one_computer: away ana, deadline_passes, back ana, leave bea"
    ),
    "a restored leaver whom the steward blocks": (
        "dan_leads: remove_for_good cy, leave bea, block dan bea, restore ana"
    ),
    "a vote that a returning host holds back": (
        "usual: continue dan, away dan, vote ana without eve, host_returns 2 without eve, "
        "restore ana without eve, host_returns 14 without eve"
    ),
    "a removal of the only link": (
        "usual: move_out bea, from_words_dialled bea, remove_for_good dan, write bea"
    ),
    "a change of host across a block": "bea_leads: block ana cy, move_out cy",
    "a host's block of a steward who moves out": "bea_leads: block ana bea, take_words bea",
    "a block by the only caller": "bea_leads: block dan eve, from_words_dialled eve",
    "an answer in the old circle": "one_computer: continue bea, deadline_passes",
    "a deadline on the last computer, without the lost host's people": (
        "bea_leads: hand_over eve, take_over eve, lose_words dan, deadline_passes"
    ),
    "a laptop that the backup does not know": (
        "one_computer: unplug ana, join_with_laptop fay, restore ana"
    ),
    "the same, admitted by a hosted steward": (
        "one_computer: hand_over bea, unplug ana, join_with_laptop fay, restore ana"
    ),
    "a stale copy that reaches the steward first": (
        "dan_leads: join_with_laptop fay, stale_copy_comes_first fay, has_closed"
    ),
    "a host who has moved away": (
        "one_computer: join_with_laptop fay, hand_over fay, host_moves_away, away fay, back fay"
    ),
}
"""Every life that has once failed. A failing seed prints the line to add."""
EXAMPLES = {
    "blocking the steward": (
        "usual: vote dan, block_privately dan ana, vote dan, mute cy ana, lend cy ana, leave bea, "
        "rejoin bea, remove_for_good eve, from_words dan"
    ),
    "a lost host": "usual: take_over dan, come_back bea, lost_host_starts 2",
    "a removed founder and delegate": (
        "bea_leads: seat eve, hand_over ana, remove_for_good eve, block eve dan, block ana eve, "
        "from_words dan"
    ),
    "a steward who returns": (
        "bea_leads: block_privately ana eve, block_privately dan cy, block cy ana, "
        "continue dan without ana, join fay, tidy bea hands_over, tidy bea removes_deputy, "
        "leave bea"
    ),
    "a comeback without dialling, and a seat that moves": (
        "dan_leads: move_out bea, from_words_dialled bea, seat dan, continue eve, seat eve"
    ),
    "a deadline before a restore": (
        "one_computer: host_misses_deadline is_restored, extend, deadline_passes"
    ),
    "a deadline without the host, whose steward has a computer": (
        "dan_leads: host_misses_deadline starts, extend, deadline_passes, has_closed"
    ),
    "a deadline without the host of the steward": "bea_leads: host_misses_deadline starts",
    "a deadline before a deputy takes over": (
        "usual: take_over_late dan, vote dan, vote eve, deadline_waits, extend"
    ),
    "a deadline before a steward takes over": (
        "dan_leads: take_over_late dan, come_back cy, deadline_waits, extend"
    ),
    "a pledge for two": "dan_leads: pledge eve, move eve, pledge eve, lose_words bea",
    "a member with the release": (
        "dan_leads: release_joins, remove_for_good cy, continue eve, tidy dan hands_over, "
        "release_votes, join_twice bea"
    ),
}
"""Lives in which nobody may be refused. Each has several events that once broke a promise."""
SEEDS = range(10)
"""``make campaign-street`` plays the others."""


@pytest.fixture(scope="module")
def play(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Play]:
    runner = Path(__file__).with_name("runner.py")
    command = [sys.executable, str(runner), "--folder", str(tmp_path_factory.mktemp("street"))]
    pipe = subprocess.PIPE
    with forking.spawn(command, stdin=pipe, stdout=pipe, text=True) as process:

        def play_life(life: object) -> list[str]:
            print(life, file=process.stdin, flush=True)
            answer = json.loads(process.stdout.readline())
            if answer["faults"]:
                lines = [f'"{answer["line"]}"', *answer["faults"], *answer["refusals"]]
                pytest.fail("\n".join(lines), pytrace=False)
            return answer["refusals"]

        yield play_life


@pytest.mark.parametrize("name", REGRESSIONS)
def test_a_life_that_once_failed(play: Play, name: str) -> None:
    play(REGRESSIONS[name])


@pytest.mark.parametrize("name", EXAMPLES)
def test_a_worked_example(play: Play, name: str) -> None:
    assert play(EXAMPLES[name]) == []


@pytest.mark.parametrize("seed", SEEDS)
def test_a_random_life(play: Play, seed: int) -> None:
    play(seed)
