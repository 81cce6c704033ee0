"""``lichen lab failures``: the board as text, as JSON and as pictures."""

import json
import re
from collections.abc import Callable
from math import inf, nan
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest

from lichen.lab.acceptance.harness import Figure
from lichen.lab.failures import NAMES, board
from lichen.lab.failures.scenario import Chart, Defaults, Result
from lichen.lab.labels import spell_out
from lichen.research import parallel

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Lichen = Callable[..., Any]


def test_a_small_board_is_printed_saved_and_drawn(lichen: Lichen, tmp_path: Path) -> None:
    out = tmp_path / "new" / "board"
    ended = lichen("lab", "failures", "Names", "--small", "--seeds", "1", "--out", out, "--json")
    assert ended.code == 0
    (row,) = json.loads((out / "board.json").read_text())
    assert json.loads(ended.out) == row
    assert (row["name"], row["seeds"], row["passes"]) == ("names", [1], True)
    assert row["title"] in "".join(ET.parse(out / "names.svg").getroot().itertext())


def test_one_seed_that_misses_fails_its_row(
    lichen: Lichen, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def perform(task: board.Task) -> Result:
        wait = Figure("wait", "s", (2.0, inf)[task.seed - 1], 60, rivals={"other": 7}, reason="why")
        rivals = {"ideal": 0.0, "empty": nan}
        rare = Figure("rare", "%", (nan, 5.0)[task.seed - 1], rivals=rivals, assumed=("ideal",))
        x = [1.0, 2.0] if task.name == NAMES[0] else ["one", "two"]
        return Result(
            [wait, rare], Chart("x", "y", x, {"ours": [task.seed, nan]}, assumed=("ours",))
        )

    def backwards(_function: Any, tasks: Any, _jobs: int) -> Any:
        return reversed(list(enumerate(map(perform, tasks))))

    monkeypatch.setattr(parallel, "perform_here", backwards)
    ended = lichen("lab", "failures", "--seeds", "1-2", "--out", tmp_path)
    assert ended.code == 1
    assert "wait <= 60 s never (2 to never) other 7 s FAIL" in " ".join(ended.out.split())
    assert "ideal 0 % (assumed), empty no case" in ended.out
    assert all("ours (assumed)" in path.read_text() for path in tmp_path.glob("*.svg"))
    assert "note: why" in ended.out
    rows = json.loads((tmp_path / "board.json").read_text())
    assert [row["name"] for row in rows] == list(NAMES)
    assert [figure["mean"] for figure in rows[0]["figures"]] == [None, 5.0]
    assert [figure["assumed"] for figure in rows[0]["figures"]] == [[], ["ideal"]]
    assert rows[0]["figures"][1]["baselines"] == {"ideal": 0, "empty": None}
    assert rows[0]["chart"]["series"] == {"ours": [1.5, None]}
    assert {path.stem for path in tmp_path.glob("*.svg")} == set(NAMES)


@pytest.mark.parametrize(
    ("flags", "stored", "code"), [(["--small"], 0, 0), (["--small"], 1, 1), ([], 0, 1)]
)
def test_a_small_board_skips_only_the_bounds_that_cannot_hold(
    lichen: Lichen,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    flags: list[str],
    stored: int,
    code: int,
) -> None:
    readers = Figure("newcomer's readers, worst introducer", "", 5, at_least=15, reason="few")
    spam = Figure("messages stored from outside two hops", "", stored, at_most=0)
    late = Figure("handover", "s", 1, at_most=2, reason="far")
    result = Result([readers, spam, late], Chart("x", "y", ["rows, inside"], {"Lichen": [1]}))
    monkeypatch.setattr(parallel, "perform_here", lambda *_: [(0, result)])
    ended = lichen("lab", "failures", "abuse", *flags, "--seeds", "1", "--out", tmp_path)
    assert ended.code == code
    verdict = "not applicable" if flags else "FAIL"
    assert f"fewest with one introduction >= 15 5 {verdict}" in " ".join(ended.out.split())
    assert ("known to miss it too: few" if flags else "note: few") in ended.out
    assert ("missed at full size: handover" in ended.out) == bool(flags)
    assert ("pass at this size" in ended.out) == bool(flags)
    assert "<= 2 s" in ended.out
    assert "rows under Requests" in (tmp_path / "abuse.svg").read_text()
    (row,) = json.loads((tmp_path / "board.json").read_text())
    saved = row["figures"][0]
    assert (saved["passes"], saved["is_applicable"]) == ((None, False) if flags else (False, True))
    assert (saved["name"], saved["at_least"]) == (readers.name, 15)
    assert row["chart"]["x"] == ["rows, inside"]


def test_the_default_settings_lead_and_are_in_fields_of_their_own(
    lichen: Lichen, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def chart(curve: str) -> Chart:
        return Chart("x", "y", [1.0, 2.0], {curve: [1, 2]})

    defaults = Defaults("As installed", [Figure("members", "%", 40, at_least=50)], chart("beeps"))
    result = Result([Figure("readers", "%", 99)], chart("announced"), "All visible", defaults)
    monkeypatch.setattr(parallel, "perform_here", lambda *_: [(0, result)])
    ended = lichen("lab", "failures", "outage", "--seeds", "1", "--out", tmp_path)
    assert ended.code == 1, "a bound of the defaults counts"
    assert re.search("(?s)As installed.*members.*FAIL.*All visible.*readers", ended.out)
    picture = (tmp_path / "outage.svg").read_text()
    assert re.search("(?s)As installed.*beeps.*All visible.*announced", picture)
    (row,) = json.loads((tmp_path / "board.json").read_text())
    for part, conditions, figure, curve in (
        (row, "All visible", "readers", "announced"),
        (row["defaults"], "As installed", "members", "beeps"),
    ):
        assert part["conditions"] == conditions
        assert [saved["name"] for saved in part["figures"]] == [figure]
        assert list(part["chart"]["series"]) == [curve]


@pytest.mark.campaign
@pytest.mark.parametrize("name", NAMES)
def test_the_small_size_passes_and_its_terms_name_real_figures(name: str) -> None:
    task = board.Task(name, 1, is_small=True)
    result = board.perform(task)
    row = board.make_row([task], [result])
    scenario = board.load(name)
    assert row.passes
    assert result.missed == list(scenario.full_size_only)
    names = repr(result)
    assert [term for term in scenario.terms if spell_out(names, {term: ""}) == names] == []


def test_mistakes_are_refused_before_anything_runs(lichen: Lichen, tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    assert "monoculture" in lichen("lab", "failures", "bgp").err
    assert lichen("lab", "failures", "--seeds", "three").code == 2
    ended = lichen("lab", "failures", "--out", tmp_path / "file" / "below")
    assert (ended.code, "below" in ended.err) == (1, True)
