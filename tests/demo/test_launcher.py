"""The README's commands work in a running demo, and leave nothing behind without one."""

import json
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import httpx
import pytest
from reader_terminals import DOCS, Terminals, read_until

from lichen.cli.exits import Exit
from lichen.cli.main import run
from lichen.node.runtime.home import network_key_default
from lichen.store.binding import read_binding

ROW = re.compile(r"(?m)^\| (.+?) \|.*\| `\.venv/bin/lichen (.+?)`")
COMMANDS = dict(ROW.findall((DOCS.parent / "README.md").read_text("utf-8")))
OUTPUTS = {
    "gossip": "lichen demo log --follow",
    "local agents": "Cladonia (demo)",
    "subjective views": "Old Tangle",
    "coordination problems": "Pledge · private · Wall Lane",
    "stigmergy": "Count the raindrops",
    "groups within groups": "The meadow",
    "ssb": '"previous":"%',
    "scuttlebot": "3 peers",
    "Patchwork": "Hello",
    "git-ssb": "Do not fail in fog",
    "swarmbot": "Lobaria (demo)",
    "Value Flows": "A ladder of six twigs",
}

pytestmark = [
    pytest.mark.slow,
    pytest.mark.rotating,
    pytest.mark.unix("the README's commands need make"),
]


@pytest.fixture
def empty_machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setenv("LICHEN_HOME", str(tmp_path / "real"))
    return tmp_path


@contextmanager
def making(goal: str, terminals: Terminals) -> Iterator[subprocess.Popen[str]]:
    """Run a goal with the installed Lichen, and press Ctrl-C after the block."""
    with subprocess.Popen(
        ["make", goal, f"BIN={Path(sys.executable).parent}", "RUNNABLE="],
        cwd=DOCS.parent,
        env=terminals.environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        process_group=0,
    ) as make:
        try:
            yield make
        finally:
            os.killpg(make.pid, signal.SIGINT)
            make.communicate()


def test_the_table_works_in_a_demo_and_make_run_is_real_afterwards(tmp_path: Path) -> None:
    assert COMMANDS.keys() == OUTPUTS.keys()
    with ExitStack() as stack:
        terminals = Terminals(tmp_path, stack)
        browser = stack.enter_context(httpx.Client(trust_env=False, timeout=60))
        with making("demo", terminals) as make:
            printed = read_until(make, "Ctrl-C")
            assert "LICHEN_HOME" not in printed
            assert "Try in another terminal" not in printed
            link, origin = re.findall(r"((http://\S+)/enter/\S+)", printed)[0]
            assert "url=/demo" in browser.get(link).text
            read_until(make, "Try in another terminal")
            assert 'data-kind="busy"' not in browser.get(f"{origin}/demo").text
            for row, command in COMMANDS.items():
                output = terminals.run(f"lichen {command}\n")
                assert OUTPUTS[row] in output, row
                assert not re.search(": lichen (?!demo)", output), "a hint leads out of the demo"
            assert "<bdi>Hello</bdi>" in browser.get(f"{origin}/demo").text
        assert not list(tmp_path.rglob("secret"))
        with making("run", terminals) as make:
            assert "Created a new identity" in read_until(make, "http://127.0.0.1")
    (secret,) = tmp_path.rglob("secret")
    assert secret.parent == tmp_path / ".local/share/lichen"
    assert read_binding(secret.parent).network_key == network_key_default()


@pytest.mark.parametrize("row", COMMANDS)
def test_without_a_demo_nothing_is_made(
    row: str, empty_machine: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    assert run(shlex.split(COMMANDS[row])) == Exit.UNREACHABLE
    assert "No demo is running." in capfd.readouterr().err
    assert list(empty_machine.iterdir()) == []


def test_the_folder_of_a_killed_demo_is_not_opened(empty_machine: Path) -> None:
    home = empty_machine / "lichen-demo-killed" / "visitor"
    assert run(["--home", str(home), "post", "Hello"]) == Exit.DONE
    assert run(["demo", "post", "Hello"]) == Exit.UNREACHABLE


def test_a_demo_that_ends_meanwhile_leaves_no_identity(
    empty_machine: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    async def was_running(_home: object) -> bool:
        return True

    monkeypatch.setattr("lichen.api.socket_client.is_running", was_running)
    assert run(["demo", "--json", f"--folder={empty_machine}", "post", "Hi"]) == Exit.UNREACHABLE
    assert json.loads(capfd.readouterr().err)["message"] == "No demo is running."
    for home in ["--home=other"], ["--home", "other"]:
        assert run(["demo", f"--folder={empty_machine}", "post", "Hi", *home]) == Exit.USAGE
    assert list(empty_machine.iterdir()) == []


@pytest.mark.vital
@pytest.mark.parametrize("words", ["start", "service install", "stop", "-- -q start"])
def test_no_command_leaves_the_demo(words: str, empty_machine: Path) -> None:
    assert run(["demo", *words.split()]) == Exit.USAGE
