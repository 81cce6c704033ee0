"""What ``make`` installs, and which slice of the large tests a commit gets."""

import re
import subprocess
from pathlib import Path

import pytest
import sizes

pytestmark = pytest.mark.slow


PROJECT = Path(__file__).resolve().parents[2]


def pins(lock: str) -> set[str]:
    return set(re.findall(r"(?m)^\S+==\S+", (PROJECT / lock).read_text()))


def test_a_peer_runs_with_the_versions_that_are_tested() -> None:
    """Both go into one environment, so neither may replace a package of the other."""
    assert pins("requirements/base.lock") | pins("requirements/build.lock") < pins(
        "requirements/dev.lock"
    )


def test_a_host_runs_with_the_versions_that_are_tested() -> None:
    assert pins("requirements/base.lock") < pins("requirements/hosting.lock")
    assert pins("requirements/heic.lock") < pins("requirements/dev.lock")
    assert pins("requirements/hosting.lock") < pins("requirements/dev.lock")


def test_the_lab_runs_with_the_versions_that_are_tested() -> None:
    assert pins("requirements/lab.lock") < pins("requirements/dev.lock")


@pytest.mark.parametrize(("goal", "has_tools"), [("run", False), ("demo", False), ("unit", True)])
def test_only_development_installs_the_tools(goal: str, has_tools: bool) -> None:
    command = ["make", "--dry-run", "--always-make", goal]
    output = subprocess.run(command, cwd=PROJECT, capture_output=True, text=True, check=True).stdout
    assert "requirements/hosting.lock" in output
    assert ("requirements/dev.lock" in output) == has_tools


@pytest.mark.parametrize(
    ("failing", "tried", "is_ready"),
    [("nothing", ["uv"], True), ("-m uv", ["uv", "pip"], True), ("dev.lock", ["uv", "pip"], False)],
)
def test_pip_installs_the_tools_only_if_uv_fails(
    failing: str, tried: list[str], is_ready: bool, tmp_path: Path
) -> None:
    python = tmp_path / "bin" / "python"
    python.parent.mkdir()
    python.write_text(f'#!/bin/sh\necho "$*"\ncase "$*" in *"{failing}"*) exit 1; esac\n')
    python.chmod(0o700)
    (tmp_path / "created").touch()
    ready = tmp_path / "tools-ready"
    command = ["make", "--silent", "setup", f"VENV={tmp_path}", f"READY={ready}"]
    output = subprocess.run(
        command, cwd=PROJECT, capture_output=True, text=True, check=False
    ).stdout
    assert re.findall(r"-m (\w+) .*--require-hashes .*requirements/dev.lock", output) == tried
    assert ready.exists() == is_ready


def test_the_commit_chooses_the_slice(tmp_path: Path) -> None:
    assert sizes.slice_of_commit(tmp_path) == 0
    for folder in ("objects", "refs"):
        (tmp_path / ".git" / folder).mkdir(parents=True)
    (tmp_path / ".git" / "HEAD").write_text(f"{sizes.SLICES * 1000 + 17:040x}\n")
    assert sizes.slice_of_commit(tmp_path) == 17
    assert sizes.slice_of_commit(tmp_path / "inside") == 0


def test_the_slices_together_have_every_case(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sizes, "IS_FULL", False)
    cases = []
    pairs = set()
    for number in range(3):
        monkeypatch.setattr(sizes, "SLICE", number)
        cases += sizes.sliced(range(10), 3)
        pairs.update(sizes.crossed("ab", "xyz"))
    assert sorted(cases) == [*range(10)]
    assert len(pairs) == 6


def test_the_help_begins_with_what_a_newcomer_needs() -> None:
    output = subprocess.check_output(["make", "--silent", "help"], cwd=PROJECT, text=True)
    first = re.findall(r"(?m)^  make (\S+)", output.split("\n\n")[0])
    assert first == ["run", "demo", "lab", "test", "test-systems", "lint"]
