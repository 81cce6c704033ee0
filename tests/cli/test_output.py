"""Streams, colour, settings and the way a program ends."""

import io
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click
import pytest

from lichen import __version__, daemon
from lichen.cli import settings
from lichen.cli.exits import Exit
from lichen.cli.output import Output, wants_colour
from lichen.cli.tree import built_in_tree
from lichen.system.processes import raise_file_limit

pytestmark = [pytest.mark.slow, pytest.mark.real_start]

KEY = "MTIzNDU2Nzg5MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTI="


def test_version_says_nothing_else(lichen: Callable[..., Any]) -> None:
    assert lichen("--version").out == f"lichen {__version__}\n"
    assert lichen("--version", "--json").out == f"lichen {__version__}\n"


def test_version_imports_no_peer() -> None:
    code = (
        "import sys; from lichen.cli.main import run; run(['--version']);"
        "heavy = {'apsw', 'nacl', 'asyncio', 'structlog', 'msgspec', 'lichen.node.runtime'};"
        "sys.exit(' '.join(heavy & set(sys.modules)) or 0)"
    )
    ended = subprocess.run([sys.executable, "-c", code], capture_output=True, check=False)
    assert ended.stderr == b""
    assert ended.returncode == 0


# Forks for each command, so that none sees the imports of another.
HELP_OF_EACH = """
import gc, os, sys
import lichen.cli.command, lichen.cli.group
from lichen.cli.main import run
from lichen.cli.tree import built_in_tree

gc.disable()
for name in built_in_tree().commands:
    if os.fork() == 0:
        code = run([name, "--help"])
        heavy = {"lichen.node.interface.peer", "segno"}
        print(name, code, *heavy & set(sys.modules), file=sys.stderr)
        os._exit(0)
    os.wait()
"""


@pytest.mark.unix("forks")
def test_the_help_of_no_command_imports_the_peer_or_the_qr_library() -> None:
    ended = subprocess.run(
        [sys.executable, "-c", HELP_OF_EACH], capture_output=True, text=True, check=True
    )
    assert ended.stderr.splitlines() == [f"{name} 0" for name in built_in_tree().commands]


@pytest.mark.parametrize(
    ("limits", "raised"),
    [((256, -1), [(1024, -1)]), ((256, 512), [(512, 512)]), ((4096, 8192), []), ((-1, -1), [])],
)
@pytest.mark.unix("Windows has no such limit")
def test_the_limit_on_open_files_is_raised_within_the_hard_one_and_never_lowered(
    monkeypatch: pytest.MonkeyPatch, limits: tuple[int, int], raised: list[tuple[int, int]]
) -> None:
    calls: list[tuple[int, int]] = []
    monkeypatch.setattr("resource.RLIM_INFINITY", -1)
    monkeypatch.setattr("resource.getrlimit", lambda _kind: limits)
    monkeypatch.setattr("resource.setrlimit", lambda _kind, new: calls.append(new))
    raise_file_limit(1024)
    assert calls == raised


@pytest.mark.parametrize("is_terminal", [True, False])
def test_a_result_appears_at_once_on_a_terminal_and_elsewhere_before_the_next_message(
    monkeypatch: pytest.MonkeyPatch, is_terminal: bool
) -> None:
    stdout = io.BytesIO()
    stdout.isatty = lambda: is_terminal
    monkeypatch.setattr(sys, "stdout", io.TextIOWrapper(io.BufferedWriter(stdout), "utf-8"))
    out = Output(is_json=False)
    out.text("Code 4711")
    assert bool(stdout.getvalue()) == is_terminal
    out.info("Waiting")
    assert stdout.getvalue() == b"Code 4711\n"


def test_module_form_is_the_command() -> None:
    ended = subprocess.run(
        [sys.executable, "-m", "lichen", "--version"], capture_output=True, check=True
    )
    assert ended.stdout.decode() == f"lichen {__version__}{os.linesep}"


def test_broken_pipe_is_silent() -> None:
    reading, writing = os.pipe()
    os.close(reading)
    with os.fdopen(writing, "wb") as stdout:
        ended = subprocess.run(
            [sys.executable, "-m", "lichen", "help", "exit-codes"],
            stdout=stdout,
            stderr=subprocess.PIPE,
            check=False,
        )
    assert ended.stderr == b""
    assert ended.returncode == Exit.DONE


@pytest.mark.skipif(not Path("/dev/full").exists(), reason="a disk that is always full")
@pytest.mark.unix("writes to /dev/full")
def test_output_to_a_full_disk_is_explained() -> None:
    with Path("/dev/full").open("wb") as stdout:
        ended = subprocess.run(
            [sys.executable, "-m", "lichen", "help", "exit-codes"],
            stdout=stdout,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
        )
    assert ended.returncode == Exit.LIMIT
    assert "disk full" in ended.stderr
    assert "Traceback" not in ended.stderr
    assert "Lichen" not in ended.stderr, "it is no mistake of ours"


@pytest.mark.parametrize(
    ("choice", "variables", "is_tty", "wants"),
    [
        ("auto", {}, True, True),
        ("auto", {}, False, False),
        ("auto", {"NO_COLOR": "1"}, True, False),
        ("auto", {"NO_COLOR": "1", "CLICOLOR_FORCE": "1"}, True, False),
        ("auto", {"NO_COLOR": ""}, True, True),
        ("auto", {"CLICOLOR_FORCE": "1"}, False, True),
        ("auto", {"CLICOLOR_FORCE": "0"}, False, False),
        ("auto", {"CLICOLOR": "0"}, True, False),
        ("auto", {"TERM": "dumb"}, True, False),
        ("always", {"NO_COLOR": "1"}, False, True),
        ("never", {"CLICOLOR_FORCE": "1"}, True, False),
    ],
)
def test_colour(
    choice: str,
    variables: dict[str, str],
    is_tty: bool,
    wants: bool,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    for name in ("NO_COLOR", "CLICOLOR", "CLICOLOR_FORCE", "TERM"):
        monkeypatch.delenv(name, raising=False)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert wants_colour(choice, is_tty=is_tty) is wants


def test_table_aligns_by_columns(capfd: pytest.CaptureFixture[str]) -> None:
    out = Output(is_json=False)
    out.table(["A", "B"], [["漢", "x"], ["abc", "y\x1b[1m"]])
    out.flush()
    assert capfd.readouterr().out == "A    B\n漢   x\nabc  y\n"


def test_flag_counts_before_group_before_variable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LICHEN_PORT", "1")
    none: dict[str, object] = {}
    assert settings.chosen(settings.ALL, none, none)["port"] == 1
    assert settings.chosen(settings.ALL, none, {"port": 2})["port"] == 2
    assert settings.chosen(settings.ALL, {"port": 3}, {"port": 2})["port"] == 3
    monkeypatch.setenv("LICHEN_PORT", "")
    assert settings.chosen(settings.ALL, none, none)["port"] is None


def test_wrong_variable_is_named(
    lichen: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_PORT", "harbour")
    ended = lichen("whoami")
    assert ended.code == Exit.USAGE
    assert "LICHEN_PORT" in ended.err


@pytest.mark.parametrize("text", ["", "abc", "MTIz", KEY[:-1], "-" * 44])
def test_wrong_key_is_refused(text: str) -> None:
    with pytest.raises(click.BadParameter, match="32 bytes"):
        settings.parse_key(text)


def test_key_is_read() -> None:
    assert settings.parse_key(KEY) == b"12345678901234567890123456789012"


def test_start_is_the_command_without_a_name(
    lichen: Callable[..., Any], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    seen: list[Any] = []

    def run_service(home: Any, chosen: Any, apps: Any, **how: Any) -> int:
        seen.append((home.directory, chosen.port, chosen.hops))
        return 0

    monkeypatch.setattr(daemon, "run_service", run_service)
    assert lichen("--home", str(tmp_path), "--port", "0").code == Exit.DONE
    assert lichen("--home", str(tmp_path), "start", "--port", "7", "--hops", "1").code == Exit.DONE
    assert seen == [(tmp_path, 0, None), (tmp_path, 7, 1)]
