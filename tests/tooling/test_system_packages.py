"""System packages are installed only in CI or on request. A script stands in for apt-get."""

import os
import runpy
import shutil
import subprocess
from pathlib import Path

import debian
import needs
import pytest

PROJECT = Path(__file__).resolve().parents[2]


def write_program(path: Path, commands: str) -> None:
    path.write_text(f"#!/bin/sh\n{commands}\n")
    path.chmod(0o755)


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Path:
    """Be root on a machine without programs or lists of packages; return the log of apt-get."""
    log = tmp_path / "calls"
    log.touch()
    write_program(
        tmp_path / "apt-get", f'echo "$*" >> "{log}"; case "$*" in *--simulate*) exit 100; esac'
    )
    monkeypatch.setenv("PATH", str(tmp_path))
    for name in ("CI", debian.REQUEST, needs.chromium.VARIABLE):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    monkeypatch.setattr(needs, "IS_CI", False)
    monkeypatch.setattr(needs, "OF_SUITE", {"quick": ("chromium",)})
    monkeypatch.setattr(debian, "FOLDER", tmp_path / "debian")
    return log


@pytest.mark.parametrize(
    ("goal", "package", "code"),
    [
        ("quick", "chromium-headless-shell", 0),
        ("chromium", "chromium-headless-shell", 1),
        ("whole-chromium", "chromium", 1),
        ("webkit", "webkit2gtk-driver", 1),
    ],
)
def test_root_is_told_what_is_missing_and_how_to_ask(
    goal: str, package: str, code: int, calls: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert needs.main([goal]) == code
    assert calls.read_text() == ""
    stderr = capsys.readouterr().err
    assert f"apt install {package}" in stderr
    assert "LICHEN_INSTALL_PACKAGES=1" in stderr
    assert ("left out" in stderr) == (code == 0)


@pytest.mark.parametrize(
    ("variable", "value", "user", "is_installed"),
    [
        ("LICHEN_INSTALL_PACKAGES", "1", 0, True),
        ("CI", "true", 0, True),
        ("LICHEN_INSTALL_PACKAGES", "0", 0, False),
        ("CI", "false", 0, False),
        ("LICHEN_INSTALL_PACKAGES", "1", 1000, False),
    ],
)
def test_root_installs_in_ci_or_on_request(
    variable: str,
    value: str,
    user: int,
    is_installed: bool,
    calls: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv(variable, value)
    monkeypatch.setattr(os, "geteuid", lambda: user)
    needs.main(["chromium"])
    assert ("chromium-headless-shell" in calls.read_text()) == is_installed


@pytest.mark.parametrize("is_asked", [False, True])
def test_the_lists_of_packages_are_updated_only_on_request(
    is_asked: bool, calls: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(debian.REQUEST, str(is_asked))
    with pytest.raises(subprocess.CalledProcessError):
        debian.program("absent")
    assert (" update\n" in calls.read_text()) == is_asked


def test_wine_is_not_installed_unasked(calls: Path) -> None:
    prepare = runpy.run_path(str(PROJECT / "tests" / "windows" / "wine.py"))["prepare"]
    with pytest.raises(SystemExit, match=r"apt install wine .*LICHEN_INSTALL_PACKAGES=1"):
        prepare()
    assert calls.read_text() == ""


def test_the_script_of_ci_asks_without_the_variable_ci(tmp_path: Path) -> None:
    write_program(tmp_path / "make", f'echo "$* ${debian.REQUEST}"')
    for name in ("bash", "dirname"):
        (tmp_path / name).symlink_to(shutil.which(name))
    output = subprocess.check_output([PROJECT / ".ci/run"], env={"PATH": str(tmp_path)}, text=True)
    assert {"test 1", "test-systems 1"} <= set(output.splitlines())
