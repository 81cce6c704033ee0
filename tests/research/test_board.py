"""``lichen lab failures``: the board as text, as JSON and as pictures."""

import json
from collections.abc import Callable
from math import inf, nan
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest

from lichen.lab.acceptance.harness import Figure
from lichen.lab.failures import NAMES, board
from lichen.lab.failures.scenario import Chart, Result
from lichen.research import parallel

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
    assert "wait <= 60 never (2 to never) other 7 FAIL" in " ".join(ended.out.split())
    assert "ideal 0 (assumed), empty no case" in ended.out
    assert all("ours (assumed)" in path.read_text() for path in tmp_path.glob("*.svg"))
    assert "note: why" in ended.out
    rows = json.loads((tmp_path / "board.json").read_text())
    assert [row["name"] for row in rows] == list(NAMES)
    assert [figure["mean"] for figure in rows[0]["figures"]] == [None, 5.0]
    assert [figure["assumed"] for figure in rows[0]["figures"]] == [[], ["ideal"]]
    assert rows[0]["figures"][1]["baselines"] == {"ideal": 0, "empty": None}
    assert rows[0]["chart"]["series"] == {"ours": [1.5, None]}
    assert {path.stem for path in tmp_path.glob("*.svg")} == set(NAMES)


def test_mistakes_are_refused_before_anything_runs(lichen: Lichen, tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    assert "monoculture" in lichen("lab", "failures", "bgp").err
    assert lichen("lab", "failures", "--seeds", "three").code == 2
    ended = lichen("lab", "failures", "--out", tmp_path / "file" / "below")
    assert (ended.code, "below" in ended.err) == (1, True)
