"""Which command runs a test, and what happens when a need is missing."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import needs
import pytest
from plugins.suites import SYSTEMS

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
@pytest.mark.quick
def test_story(): pass
def test_page(): pass
""",
    "crash/test_cuts.py": "def test_cut(): pass",
}


def run_suite(project: Path, suite: str, **variables: str) -> tuple[dict[str, str], str]:
    """Run the sample on a machine without a browser; return each test's outcome and the output."""
    shutil.copy(TESTS.parent / "pyproject.toml", project)
    for name, text in FILES.items():
        file = project / "tests" / name
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"import pytest\n{text}")
    options = ("-v", "-oaddopts=", "-ppytest_timeout", "-pplugins.suites", f"--suite={suite}")
    said = subprocess.run(
        [sys.executable, "-m", "pytest", "--disable-plugin-autoload", *options],
        cwd=project,
        env={"PYTHONPATH": str(TESTS / "support"), "PATH": os.devnull, **variables},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    ).stdout
    return dict(re.findall(r"::test_(\S+) ([A-Z]+)", said)), said


def test_the_first_suite_runs_what_it_can_and_names_the_rest(tmp_path: Path) -> None:
    outcomes, said = run_suite(tmp_path, "quick")
    passed = dict.fromkeys(("unit", "sliced[a]", "whole", "indirect"), "PASSED")
    assert outcomes == passed | {"story": "SKIPPED"}
    assert re.search(r"left out.*\n.*apt install chromium.*\n +1 in tests/browser/test_story", said)


def test_the_second_has_the_others_and_its_slice_and_in_ci_omits_nothing(tmp_path: Path) -> None:
    outcomes, _ = run_suite(tmp_path, "systems", LICHEN_SLICE="1", CI="true")
    passed = dict.fromkeys(("cut", "sliced[b]", "indirect"), "PASSED")
    assert outcomes == passed | {"needy": "ERROR", "page": "ERROR"}


def test_the_first_suite_refuses_a_test_that_the_second_would_miss(tmp_path: Path) -> None:
    (tmp_path / "tests").mkdir()
    text = "from pytest import mark as m\n@m.needs('root')\ndef test_lost(): pass"
    (tmp_path / "tests" / "test_lost.py").write_text(text)
    outcomes, said = run_suite(tmp_path, "quick")
    assert outcomes == {}
    assert "would miss ['tests/test_lost.py::test_lost']" in said


def test_the_places_of_the_second_suite_exist() -> None:
    assert [place for place in SYSTEMS if not (TESTS / place).exists()] == []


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
    assert "need Node and the JavaScript peers. Run `make js`" in capsys.readouterr().err


def test_the_headless_shell_is_not_the_whole_browser(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (tmp_path / "chromium-headless-shell").symlink_to(sys.executable)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("LICHEN_CHROMIUM", raising=False)
    assert needs.provide(needs.NEEDS["chromium"])
    assert not needs.provide(needs.NEEDS["whole-chromium"])
