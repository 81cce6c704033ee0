"""Commands beside a peer that needs a restart. ``tests/install`` does this with real releases."""

import asyncio
import json
import sys
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command
from running_peers import OpenPeer, open_peer, umask  # noqa: F401 (fixtures)

from lichen import __version__
from lichen.api import health, shared_paths
from lichen.api.methods import MODULES
from lichen.api.sessions import LocalSession
from lichen.node.runtime import installation

pytestmark = pytest.mark.slow


@pytest.fixture
def beside(open_peer: OpenPeer, tmp_path: Path) -> Any:  # noqa: F811
    """Return a function that runs a command beside a peer."""

    async def play(arguments: tuple[str, ...]) -> Any:
        async with open_peer():
            return await asyncio.to_thread(run_command, tmp_path / "peer", *arguments)

    return lambda *arguments: asyncio.run(play(arguments))


@pytest.fixture
def older(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(health, "__version__", "0.5.0")


@pytest.fixture
def replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(installation, "_LOADED_AT", 0)


def test_the_installed_version_needs_no_restart(beside: Any) -> None:
    ended = beside("health", "--json")
    assert (json.loads(ended.stdout), ended.stderr) == ({"status": "ok"}, "")


@pytest.mark.parametrize(
    "command",
    [
        "post Hello",
        "health",
        "fsck",
        "fsck --heal",
        "config set hops 1",
        "sync --once --timeout 0.1",
    ],
)
def test_a_command_warns_once(beside: Any, older: None, command: str) -> None:
    stderr = beside(*command.split(), "--quiet").stderr
    assert stderr.count(f"Lichen 0.5.0 is running, but Lichen {__version__} is installed") == 1
    assert "lichen stop" in stderr


def test_a_second_start_says_that_the_first_needs_a_restart(beside: Any, older: None) -> None:
    ended = beside("start", "--host", "127.0.0.1", "--port", "0", "--no-lan", "--no-pubs")
    assert "Lichen 0.5.0 is running" in ended.stderr
    assert "is in use by" in ended.stderr


def test_a_script_is_warned_and_gets_its_answer(
    beside: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(health, "__version__", "0.1.9")
    ended = beside("whoami", "--json")
    assert (ended.returncode, json.loads(ended.stdout)["id"][0]) == (0, "@")
    assert "0.1.9" in json.loads(ended.stderr)["warning"]
    assert "lichen stop" in ended.stderr


def test_a_peer_that_cannot_check_a_path_is_not_trusted_and_needs_a_restart(
    beside: Any, older: None, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.delitem(shared_paths.METHODS, "lichen.locatePath")
    ended = beside("backup", str(tmp_path / "copy"), "--json")
    assert not (tmp_path / "copy").exists()
    warning, error = map(json.loads, ended.stderr.splitlines())
    assert (ended.returncode, error["error"]) == (1, "failed")
    assert "does not have this feature" in error["message"]
    assert warning["warning"].endswith(error["hint"])
    assert error["hint"].startswith("Restart it")


def test_a_replaced_peer_that_cannot_import_says_why(
    beside: Any, replaced: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "lichen.api.blobs", None)
    warning, error = map(json.loads, beside("identity", "backups", "--json").stderr.splitlines())
    assert error["message"] == "Lichen was updated while it was running."
    assert warning["warning"] == f"{error['message']} {error['hint']}"


def test_health_and_stop_need_no_other_table(
    beside: Any, replaced: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    for module in MODULES:
        monkeypatch.setitem(sys.modules, f"lichen.api.{module}", None)
    ended = beside("health")
    assert (ended.returncode, ended.stdout) == (0, "ok\n")
    assert "was updated" in ended.stderr
    assert "part of another program" in beside("stop").stderr, "the method itself has answered"


def test_a_peer_that_drops_every_connection_is_not_called_stopped(
    beside: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(LocalSession, "received", lambda _self, link, _event: link.abort("bug"))
    ended = beside("whoami")
    assert ended.returncode == 5
    assert "does not answer. This can happen after an update.\nRestart it" in ended.stderr


def test_a_page_that_fails_after_an_update_says_why(
    visit: Any, replaced: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr("lichen.web.rendering.Renderer.render", None)
        page = await site.get("/settings")
        assert page.status_code == 503
        assert page.text.startswith("Lichen was updated while it was running.\nRestart it")

    visit(scene)
