"""Which command runs a test, and what happens when a need is missing."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import needs
import pytest

from lichen import apps, features

pytestmark = [pytest.mark.slow, pytest.mark.main_path("suites")]


TESTS = Path(__file__).resolve().parents[1]
FILES = {
    "feed/test_plain.py": """
def test_unit(): pass
@pytest.mark.needs("whole-chromium")
def test_needy(): pass
""",
    "feed/test_lists.py": """
from sizes import sliced
@pytest.mark.parametrize("case", sliced("ab", 2))
def test_sliced(case): pass
def test_whole(): pass
""",
    "feed/test_constant.py": """
from sizes import sliced
CASES = sliced("ab", 2)
def test_indirect(): pass
""",
    "browser/test_story.py": """
pytestmark = pytest.mark.slow
@pytest.mark.main_path("sample")
def test_story(): pass
def test_story_end(): pass
""",
    "feed/test_long.py": """
pytestmark = [pytest.mark.slow]
@pytest.mark.parametrize("case", [pytest.param("a", marks=pytest.mark.main_path("sample")), "b"])
def test_case(case): pass
""",
    "feed/test_mixed.py": """
def test_unmarked(): pass
@pytest.mark.slow
def test_marked(): pass
""",
    "crash/test_cuts.py": """
pytestmark = pytest.mark.slow
def test_cut(): pass
""",
}
ROTATING_FILES = {
    "feed/test_many.py": """
pytestmark = [pytest.mark.slow, pytest.mark.rotating]
@pytest.mark.parametrize("case", "abc")
def test_many(case): pass
@pytest.mark.vital
def test_privacy(): pass
""",
    "feed/test_single.py": """
pytestmark = [pytest.mark.slow, pytest.mark.rotating]
def test_single(): pass
""",
}
LISTING_PARTS = """
import sys, pytest
class Listing:
    def pytest_collection_finish(self, session):
        for item in session.items:
            for marker in item.iter_markers("main_path"):
                print("\\nmain path of", *marker.args)
sys.exit(pytest.main(["--suite=quick", "--collect-only", *sys.argv[1:]], plugins=[Listing()]))
"""
"""Prints the part that each main path of the first suite shows."""


def run_suite(
    project: Path, suite: str, files: dict[str, str] = FILES, **variables: str
) -> tuple[dict[str, str], str]:
    """Run the sample on a machine without a browser; return each test's outcome and the output."""
    shutil.copy(TESTS.parent / "pyproject.toml", project)
    for name, text in files.items():
        file = project / "tests" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"import pytest\n{text}")
    options = ("-v", "-oaddopts=", "-ppytest_timeout", "-pplugins.suites", f"--suite={suite}")
    output = subprocess.run(
        [sys.executable, "-m", "pytest", "--disable-plugin-autoload", *options],
        cwd=project,
        env={"PYTHONPATH": str(TESTS / "support"), "PATH": os.devnull, **variables},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    ).stdout
    return dict(re.findall(r"::test_(\S+) ([A-Z]+)", output)), output


def test_the_first_suite_runs_what_it_can_and_names_the_rest(tmp_path: Path) -> None:
    outcomes, output = run_suite(tmp_path, "quick")
    passed = dict.fromkeys(
        ("unit", "sliced[a]", "whole", "indirect", "case[a]", "unmarked"), "PASSED"
    )
    assert outcomes == passed | {"story": "SKIPPED"}
    assert re.search(
        r"left out.*\n.*apt install chromium.*\n +1 in tests/browser/test_story", output
    )


def test_the_second_has_the_others_and_its_slice_and_in_ci_omits_nothing(tmp_path: Path) -> None:
    outcomes, _ = run_suite(tmp_path, "systems", LICHEN_SLICE="1", CI="true")
    passed = dict.fromkeys(("cut", "marked", "sliced[b]", "indirect", "case[b]"), "PASSED")
    assert outcomes == passed | {"needy": "ERROR", "story_end": "ERROR"}


def test_three_slices_run_a_rotating_file_and_each_runs_its_vital_tests(tmp_path: Path) -> None:
    in_turn = []
    for number in "012":
        outcomes, _ = run_suite(tmp_path, "systems", ROTATING_FILES, LICHEN_SLICE=number)
        assert outcomes.keys() >= {"privacy", "single"}
        in_turn.append(sorted(outcomes.keys() - {"privacy", "single"}))
    assert sorted(in_turn) == [["many[a]"], ["many[b]"], ["many[c]"]]


def test_the_full_size_runs_a_rotating_file_whole(tmp_path: Path) -> None:
    outcomes, _ = run_suite(tmp_path, "systems", ROTATING_FILES, LICHEN_FULL_SIZE="1")
    assert outcomes.keys() == {"many[a]", "many[b]", "many[c]", "privacy", "single"}


def test_the_first_suite_refuses_a_test_that_the_second_would_miss(tmp_path: Path) -> None:
    (tmp_path / "tests").mkdir()
    text = "from pytest import mark as m\n@m.needs('root')\ndef test_lost(): pass"
    (tmp_path / "tests" / "test_lost.py").write_text(text)
    outcomes, output = run_suite(tmp_path, "quick")
    assert outcomes == {}
    assert "would miss ['tests/test_lost.py::test_lost']" in output


def test_the_first_suite_has_a_main_path_of_every_app_and_feature() -> None:
    """One would be missing if it were deleted, marked as a campaign, or in need of a server."""
    files = [file for file in TESTS.rglob("test_*.py") if b"mark.main_path" in file.read_bytes()]
    command = [sys.executable, "-c", LISTING_PARTS, *files]
    variables = os.environ | {"PYTEST_ADDOPTS": "", "LICHEN_SLICE": "0"}
    output = subprocess.check_output(command, cwd=TESTS, env=variables, text=True)
    parts = {package.rpartition(".")[2] for package in apps.PACKAGES}
    parts |= {*features.NAMES, "browser", "demo", "interop"}
    assert parts - {*re.findall(r"(?m)^main path of (.+)", output)} == set()


@pytest.mark.parametrize(
    ("goal", "is_ci", "code"), [("quick", False, 0), ("quick", True, 1), ("js", False, 1)]
)
def test_a_failed_installation_is_explained_before_any_test(
    goal: str,
    is_ci: bool,
    code: int,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    tmp_path: Path,
) -> None:
    monkeypatch.setattr(needs, "IS_CI", is_ci)
    monkeypatch.setattr(needs.install, "TARGET", tmp_path)
    monkeypatch.setattr(needs.install, "NODE", tmp_path / "missing")
    monkeypatch.setenv("LICHEN_CHROMIUM", sys.executable)
    assert needs.main([goal]) == code
    assert "need Node and the JavaScript peers. Put Node.js 26" in capsys.readouterr().err


def test_the_headless_shell_is_not_the_whole_browser(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (tmp_path / "chromium-headless-shell").symlink_to(sys.executable)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("LICHEN_CHROMIUM", raising=False)
    assert needs.provide(needs.NEEDS["chromium"])
    assert not needs.provide(needs.NEEDS["whole-chromium"])
