"""``lichen lab``: lists, runs, tables and error messages."""

import re
import subprocess
import sys
from collections.abc import Callable
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import msgspec
import pytest
from sizes import sized

from lichen.program.commands import lab, lab_runs
from lichen.research.experiments.catalogue import EXPERIMENTS
from lichen.research.reproduce.catalogue import NAMES
from lichen.research.reproduce.table import Row

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Lichen = Callable[..., Any]


def test_list_names_everything(lichen: Lichen) -> None:
    ended = lichen("lab", "list")
    assert ended.code == 0
    assert all(name in ended.out for name in (*EXPERIMENTS, *NAMES))
    values = [
        msgspec.json.decode(line) for line in lichen("lab", "list", "--json").out.splitlines()
    ]
    assert [value["name"] for value in values] == [*EXPERIMENTS, *NAMES]
    assert all(value["parameters"] for value in values if value["kind"] == "experiment")


def test_every_experiment_is_explained() -> None:
    page = (Path(__file__).parents[2] / "docs" / "explanation" / "lab.md").read_text("utf-8")
    for name, experiment in EXPERIMENTS.items():
        assert f"\n## {name}: " in page
        start = page.index(f"\n## {name}: ")
        section = page[start : page.find("\n## ", start + 1)]
        assert "**The picture.**" in section
        assert f"lichen lab run {name}" in section or f"lichen lab sweep {name}" in section
        known = {parameter.flag for parameter in experiment.parameters}
        used = set(re.findall(r"--[a-z-]+", section)) - {"--out", "--seeds", "--report"}
        assert used <= known, name


def test_run_says_the_same_as_table_and_as_json(lichen: Lichen) -> None:
    command = ("lab", "run", "flood", "--peers", "500", "--seed", "7")
    ended = lichen(*command)
    report = msgspec.json.decode(lichen(*command, "--json").out)
    assert ended.code == 0
    assert report["parameters"]["peers"] == 500
    assert report["seed"] == 7
    assert f"hash {report['hash']}" in ended.out
    assert re.search(f"copies sent in all +{report['results'][0]['sends']:,}", ended.out)


class _Links(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.found: list[str] = []
        self.tags: list[str] = []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append(tag)
        for name, value in attrs:
            if name in {"src", "href", "xlink:href"} and value and not value.startswith("#"):
                self.found.append(value)


@pytest.mark.parametrize("name", EXPERIMENTS)
def test_report_needs_nothing_else_and_has_a_picture(
    name: str, lichen: Lichen, tmp_path: Path
) -> None:
    file = tmp_path / "report.html"
    size = sized("30", "200") if name == "gossip" else "200"
    ended = lichen("lab", "run", name, EXPERIMENTS[name].size.flag, size, "--report", str(file))
    assert ended.code == 0
    text = file.read_text("utf-8")
    parser = _Links()
    parser.feed(text)
    assert parser.found == []
    assert "_" not in ended.out + re.sub(r"<[^>]*>", "", text), "a field has no label"
    assert {"svg", "table", "h1"} <= set(parser.tags)
    assert not {"script", "link", "img", "iframe"} & set(parser.tags)
    assert not re.search(r"@import|url\((?!#)", text)


@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [
        (("run", "weather"), 2, "Available: ants, broadcast, degree"),
        (("sweep", "weather"), 2, "Available: ants, broadcast, degree"),
        (("reproduce", "weather"), 4, "There is no table weather"),
        (("reproduce",), 2, "--all"),
        (("run", "flood", "--peers", "many"), 2, "--peers is a whole number, not many"),
        (("run", "flood", "--loss", "-0.1"), 2, "--loss lies between 0 and 0.99"),
        (("run", "flood", "--graph", "cube"), 2, "--graph is one of regular"),
        (("run", "flood", "--peers", "100", "--degree", "100"), 2, "fewer links than peers"),
        (("run", "flood", "--colour", "red"), 2, "--colour"),
        (("sweep", "flood", "--seeds", "x"), 2, "seeds are whole numbers"),
        (("sweep", "flood", "--peers", "100,-5"), 2, "--peers lies between"),
        (("run", "flood", "--peers", "50", "--report", "/no/such/place.html"), 1, "/no/such/place"),
        (("sweep", "flood", "--peers", "50", "--out", "/dev/null/x"), 1, "/dev/null/x"),
    ],
)
def test_what_is_wrong_is_a_sentence_and_a_code(
    arguments: tuple[str, ...], code: int, words: str, lichen: Lichen
) -> None:
    ended = lichen("lab", *arguments)
    assert ended.code == code
    assert words in ended.err
    assert "Traceback" not in ended.err


@pytest.mark.parametrize(
    "arguments", [("run", "flood"), ("sweep", "flood"), ("reproduce", "--all")]
)
def test_without_its_libraries_the_lab_says_what_to_install(
    arguments: tuple[str, ...], lichen: Lichen, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(lab_runs, "missing", lambda: ["numpy", "scipy"])
    ended = lichen("lab", *arguments)
    assert ended.code == 13
    assert ended.err.splitlines() == [
        "Error: The lab needs numpy, scipy, which this installation does not have.",
        "Install Lichen again, and add [lab] to the file or folder in the install command.",
    ]
    assert ended.out == ""


@pytest.mark.real_start
def test_a_peer_and_every_help_need_no_library_of_the_lab() -> None:
    script = (
        "import sys\n"
        "for name in ('numpy', 'scipy', 'matplotlib', 'numba', 'distributed', 'networkx'):\n"
        "    sys.modules[name] = None\n"
        "import lichen.node.runtime.shell, lichen.apps, lichen.web\n"
        "from lichen.cli.main import run\n"
        "assert run(['start', '--help']) == 0\n"
        "assert run(['lab', 'list']) == 0\n"
        "assert run(['lab', 'run', 'topology', '--help']) == 0\n"
        "sys.exit(run(['lab', 'reproduce', '--help']))\n"
    )
    subprocess.run([sys.executable, "-c", script], check=True, capture_output=True)


def test_reproduce_prints_paper_ours_tolerance_and_pass(lichen: Lichen) -> None:
    command = ("lab", "reproduce", "stigmergy/traces", "beeps/threshold", "--jobs", "1")
    ended = lichen(*command)
    assert ended.code == 0
    for expected in (
        "figure",
        "paper",
        "ours",
        "tolerance",
        "pass",
        "our earlier program",
        "4.33",
        "source:",
        "gate:",
    ):
        assert expected in ended.out
    assert "M remembered only" in ended.err
    assert "12 of 12 gates are met" in ended.err
    rows = [
        msgspec.json.decode(line, type=Row) for line in lichen(*command, "--json").out.splitlines()
    ]
    assert len(rows) == 12
    assert all(row.passes for row in rows)


def test_a_missed_tolerance_is_reported_and_fails_the_command(
    lichen: Lichen, monkeypatch: pytest.MonkeyPatch
) -> None:
    missed = Row("stigmergy/traces", "made up", 1.0, "S", None, 2.0, "± 0", False, "known why")
    monkeypatch.setattr(
        "lichen.research.reproduce.jobs.reproduce",
        lambda names, effort, jobs: iter([(names[0], [missed])]),
    )
    ended = lichen("lab", "reproduce", "stigmergy/traces")
    assert ended.code == 1
    assert "FAIL" in ended.out
    assert "FAIL  stigmergy/traces: made up\n      known why\n" in ended.err
    assert lab.MARKS in ended.err


def test_a_sweep_says_that_its_folder_has_other_runs(lichen: Lichen, tmp_path: Path) -> None:
    sweep = ("lab", "sweep", "flood", "--peers", "100", "--jobs", "1", "--out", str(tmp_path))
    assert "only this sweep" not in lichen(*sweep, "--seeds", "1").err
    second = lichen(*sweep, "--seeds", "2")
    assert "2 runs in " in second.out
    assert "only this sweep" in second.err


def test_a_corpus_is_to_be_imported_into_a_data_folder_of_its_own(
    lichen: Lichen, tmp_path: Path
) -> None:
    ended = lichen("lab", "corpus", "--messages", "9", "--authors", "2", str(tmp_path))
    assert f"corpus.jsonl.gz --home {tmp_path / 'peer'}" in ended.err


def test_a_run_is_replayed_from_its_seed(lichen: Lichen) -> None:
    first, again, other = (lichen("lab", "replay", seed) for seed in ("7", "7", "8"))
    assert first.code == 0
    assert first.out == again.out != other.out
    assert "all checks passed" in first.out
    assert re.search(r"swizzle +\d+ s +Clog links one after the other", first.out)
    assert re.search(r"each rule was checked:\n +\d+  \w", first.err)
    assert "nothing to shrink" not in first.err
    assert "Nothing to check" not in first.err
    assert "nothing to shrink" in lichen("lab", "replay", "7", "--shrink").err
    report, looks = map(
        msgspec.json.decode, lichen("lab", "replay", "7", "--json").out.splitlines()
    )
    assert sum(looks["looks"].values()) > 100
    assert report["trace_hash"] in first.out
    assert report["plan"]["seed"] == report["seed"] == 7


def test_runs_in_which_a_checker_never_fired_prove_nothing(lichen: Lichen) -> None:
    ended = lichen("lab", "replay", "1,2")
    assert ended.code == 3
    assert "Nothing to check in any run:" in ended.err
    assert len(ended.out.splitlines()) == 2
    report = msgspec.json.decode(lichen("lab", "replay", "1,2", "--json").out.splitlines()[-1])
    assert all(name in ended.err for name in report["idle"])


def test_a_violation_is_reported_and_its_plan_shrunk(
    lichen: Lichen, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    def forget(_core: Any, _event: Any, _now: float) -> list[Any]:
        raise RuntimeError("planted")

    monkeypatch.setattr("lichen.gossip.node.Node._on_messages_sent", forget)
    ended = lichen("lab", "replay", "7", "--shrink")
    assert ended.code == 1
    assert "exception: RuntimeError: planted" in ended.out
    assert "Checks failed in 1 of 1 runs" in ended.err
    small = tmp_path / "small.json"
    small.write_text(ended.out[ended.out.index("{") :], encoding="utf-8")
    assert lichen("lab", "replay", "--plan", str(small)).code == 1
    monkeypatch.undo()
    assert lichen("lab", "replay", "--plan", str(small)).code == 0


@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [
        ((), 2, "Specify a seed"),
        (("x",), 2, "seeds are whole numbers"),
        (("7", "--plan", "life.json"), 2, "Specify a seed, or a file"),
        (("--plan", "no such file"), 4, "There is no file no such file"),
        (("--plan", __file__), 1, "is not a valid simulation plan"),
    ],
)
def test_what_cannot_be_replayed(
    arguments: tuple[str, ...], code: int, words: str, lichen: Lichen
) -> None:
    ended = lichen("lab", "replay", *arguments)
    assert ended.code == code
    assert words in ended.err
