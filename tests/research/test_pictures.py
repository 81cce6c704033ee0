"""The mould and the ants, the files that show them, and the charts of a sweep."""

import itertools
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import msgspec
import numpy as np
import pytest

from lichen.program.commands.lab_show import save_picture
from lichen.research.arrays import slime
from lichen.research.arrays.growth import GAMMA, mean_growth
from lichen.research.arrays.tokyo import tokyo
from lichen.research.experiments.catalogue import ANTS, BROADCAST, EXPERIMENTS, FLOOD, SLIME
from lichen.research.experiments.experiment import Run, perform
from lichen.research.experiments.slime import grown
from lichen.research.report.comparison import MAIN_FIELDS, comparisons, lines_of
from lichen.research.report.page import report
from lichen.research.report.summaries import means
from lichen.research.rng import ArrayRng
from lichen.research.sweeps import plan
from lichen.words import words_for

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Lichen = Callable[..., Any]
ENGLISH = words_for("en")


def test_towns_and_tubes_are_on_land_and_the_bay_is_not() -> None:
    mesh = grown(1, 200, 2.6).mesh
    assert tokyo().is_land(mesh.places).all()
    assert tokyo().is_land((mesh.places[mesh.first] + mesh.places[mesh.second]) / 2).all()
    assert not tokyo().is_land(np.array([[18.0, -20.0]])).any()


def test_feeding_all_pairs_at_once_is_the_mean_of_feeding_each() -> None:
    rng = ArrayRng(1)
    mesh = slime.Mesh(slime.strewn(30, rng), 4, 2.0, rng)
    tubes = 0.5 + rng.fractions(len(mesh.lengths))
    conductance = tubes / mesh.lengths
    growths = []
    for source, sink in itertools.combinations(mesh.cities, 2):
        pressure = slime._Pressures(mesh).solve(conductance, source, sink, 3.0)
        carried = abs(conductance * (pressure[mesh.first] - pressure[mesh.second])) ** GAMMA
        growths.append(carried / (1 + carried))
    assert mean_growth(mesh, tubes, 3.0) == pytest.approx(np.mean(growths, axis=0), abs=1e-6)


def test_more_food_keeps_more_tubes_and_spare_paths() -> None:
    poor, rich = (grown(1, 200, flow).mould for flow in (1.5, 5.0))
    assert 1 < poor.cost < rich.cost
    assert poor.fault_tolerance < rich.fault_tolerance
    assert poor.distance > rich.distance


def test_a_starved_mould_is_not_called_a_network() -> None:
    run = perform(SLIME, 1, {"points": 200, "flow": 0.0})
    assert run.results[0]["length_ratio"] is None
    assert "Some towns were cut off" in report([run], ENGLISH)


def test_ants_queue_less_alone_and_lose_more_in_a_crowd() -> None:
    by_rule = means([perform(ANTS, 2, {})], "rule", "queue", "lost_in_crowd")
    assert by_rule["ants"][0] < by_rule["TCP"][0] / 3
    assert by_rule["ants"][1] > 1 / 3 > 3 * by_rule["TCP"][1]


@pytest.mark.parametrize(("name", "field"), [("slime", "journey_ratio"), ("ants", "utilisation")])
def test_a_run_writes_a_picture_and_three_sentences(
    name: str, field: str, lichen: Lichen, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    command = ("lab", "run", name, EXPERIMENTS[name].size.flag, "200")
    ended = lichen(*command)
    picture = (tmp_path / f"{name}.svg").read_bytes()
    output = " ".join(ended.out.split())
    assert (ended.code, ended.err) == (0, f"Pictures: {name}.svg\n")
    assert len(output.split(". ")) == 3
    drawn = " ".join(" ".join(ET.fromstring(picture).itertext()).split())
    assert output in drawn
    assert "scripted" in drawn
    row = msgspec.json.decode(lichen(*command, "--json").out)["results"][0]
    assert f"{100 * row[field]:.0f} %" in output
    assert [file.read_bytes() for file in tmp_path.iterdir()] == [picture]


def test_only_an_unchanged_picture_of_ours_is_replaced(tmp_path: Path) -> None:
    path = tmp_path / "a.svg"
    assert save_picture(path, "first") == save_picture(path, "second") == path
    edited = path.read_bytes().replace(b"second", b"edited")
    path.write_bytes(edited)
    (tmp_path / "a-2.svg").touch()
    (tmp_path / "a-3.svg").mkdir()
    (tmp_path / "a-4.svg").symlink_to("missing")
    assert save_picture(path, "third") == save_picture(path, "fourth") == tmp_path / "a-5.svg"
    assert path.read_bytes() == edited


def test_show_opens_one_page_with_four_models(
    lichen: Lichen, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    opened: list[Path] = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("lichen.system.desktop.session.open_file", opened.append)
    ended = lichen("lab", "show", "--open", "--json")
    assert opened == [tmp_path / "lab.html"]
    assert (ended.code, msgspec.json.decode(ended.out)) == (0, {"path": str(opened[0])})
    sections = opened[0].read_text("utf-8").split("<section>")[1:]
    for section, expected in zip(
        sections, ("GeoNames", "TCP", "long links", "robust"), strict=True
    ):
        assert expected in section
        assert "<svg" in section


def test_a_wide_table_is_split_to_fit(lichen: Lichen, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "70")
    output = lichen("lab", "run", "topology", "--peers", "50", "--cost", "equal").out
    assert max(map(len, output.splitlines())) <= 70
    assert "".join(re.findall(r"(?m)^robustness  .*", output)).count("%") == 8


def swept(name: str, **grid: list[Any]) -> list[Run]:
    experiment = EXPERIMENTS[name]
    return [perform(experiment, task.seed, task.values) for task in plan(experiment, [1, 2], grid)]


def test_a_sweep_has_all_values_in_one_chart() -> None:
    assert MAIN_FIELDS.keys() == EXPERIMENTS.keys()
    runs = swept(FLOOD.name, peers=[50, 60], graph=["ring", "tree", "regular"])
    lines = lines_of(runs, "graph", "links", ENGLISH)
    assert lines["peers 60"] == {"ring": [240, 240], "tree": [59, 59], "regular": [240, 240]}
    first = report(runs, ENGLISH).partition("</svg>")[0]
    assert all(f">{text}<" in first for text in ("ring", "tree", "regular", "peers 50", "peers 60"))
    assert list(comparisons(runs[:2], ENGLISH)) == []


def test_a_crowded_chart_is_split_by_the_other_parameters() -> None:
    runs = swept(BROADCAST.name, peers=[20, 30, 40, 50, 60], degree=[3, 4, 5, 6])
    settings = [setting for setting, _sheet in comparisons(runs, ENGLISH)]
    assert settings == ["degree 3", "degree 4", "degree 5", "degree 6"]


def test_a_report_that_ends_in_svg_is_a_picture(lichen: Lichen, tmp_path: Path) -> None:
    path = tmp_path / "thin.SVG"
    assert lichen("lab", "run", "slime", "--points", "500", "--report", path).code == 0
    assert path.read_text().startswith("<svg")
