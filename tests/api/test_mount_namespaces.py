"""Commands beside a peer that has mounts of its own, as the units in ``deploy`` give it.

The folders of a test stand for those of a computer: the peer has another ``tmp``, an empty
``home``, and can write only to its data folder and to ``backups``.
"""

import asyncio
import json
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import httpx
import pytest
from commanding import run_command
from hosts import open_street

from lichen.api.socket_client import is_running, running_peer
from lichen.cli.exits import Exit
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.home import Home

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("js", "released")]

from harness import last_release
from working import Work, lichen_environment

pytestmark = [pytest.mark.slow, pytest.mark.needs("root")]

# PrivateTmp, ProtectHome, ProtectSystem=strict and StateDirectory. Remounting with "bind" changes
# only this namespace.
UNIT = """
set -e
findmnt --list --noheadings --output TARGET | while read -r point; do
    mount -o remount,bind,ro "$point" 2>/dev/null || true
done
writable() { mount --bind "$1" "$2"; mount -o remount,bind,rw "$2"; }
writable private-tmp tmp
writable "$DATA" "$LICHEN_HOME"
writable backups backups
mount -t tmpfs -o ro inaccessible home
exec "$0" -m lichen start --json --port 0 --web-port 0 --host 127.0.0.1 --no-lan --no-pubs
"""
NOT_SHARED = "does not see the same"
StartUnit = Callable[..., None]


@pytest.fixture
def tmp_path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a short path. With a long one, the peer's socket would be in its read-only /tmp."""
    return tmp_path_factory.mktemp("unit")


@pytest.fixture
def start_unit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[StartUnit]:
    """Return a function that starts the peer of the folder ``Ana``."""
    for name in ("tmp", "private-tmp", "home", "backups", "srv", "volume"):
        (tmp_path / name).mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "tmp"))
    monkeypatch.delenv("TESTS_REUSED", raising=False)  # that cache is read-only for the peer
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))

    def start(**variables: str) -> None:
        data = tmp_path / "Ana"
        data.mkdir(0o700, exist_ok=True)
        folders = {"DATA": data, "LICHEN_HOME": data, "HOME": tmp_path / "backups"}
        process = subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", UNIT, sys.executable],
            cwd=tmp_path,
            env={**os.environ, **folders, **variables},
            stdout=subprocess.PIPE,
        )
        stack.enter_context(process)
        stack.callback(process.kill)
        assert any(json.loads(line).get("topic") == "web" for line in process.stdout)

    with ExitStack() as stack:
        yield start


def files_in(folder: Path) -> list[Path]:
    return [path for path in folder.rglob("*") if path.is_file()]


def test_a_place_that_the_peer_does_not_share_is_refused(
    start_unit: StartUnit, tmp_path: Path
) -> None:
    start_unit()
    data = tmp_path / "Ana"
    for folder in ("tmp", "private-tmp", "home"):
        (tmp_path / folder / "file").write_text(folder)
    (tmp_path / "backups/link").symlink_to(tmp_path / "tmp")
    for *command, relative_path, cause in (
        ("backup", "tmp/new/deeper", NOT_SHARED),
        ("backup", "backups/link/new", NOT_SHARED),
        ("backup", "home/new", NOT_SHARED),
        ("backup", "srv/new", "is read-only"),
        ("identity", "backups", "set", "tmp", NOT_SHARED),
        ("bundle", "clock", "tmp/new", NOT_SHARED),
        ("bundle", "read", "home/file", NOT_SHARED),
        ("blob", "add", "tmp/file", NOT_SHARED),
        ("post", "Look", "--attach", "tmp/file", NOT_SHARED),
        ("import", "home/file", NOT_SHARED),
        ("host", "restore", "tmp", NOT_SHARED),
    ):
        refused = run_command(data, *command, str(tmp_path / relative_path))
        assert refused.returncode == Exit.REFUSED, (command, refused.stderr)
        assert cause in refused.stderr
        assert f"such as {tmp_path / 'backups'}." in refused.stderr
    assert files_in(tmp_path / "private-tmp") == [tmp_path / "private-tmp/file"]

    assert run_command(data, "backup", str(tmp_path / "backups/new")).returncode == 0
    assert (tmp_path / "backups/new/log.db").exists()
    (tmp_path / "srv/file").write_text("Reading needs no write access.")
    assert run_command(data, "blob", "add", str(tmp_path / "srv/file")).returncode == 0


def test_standard_input_reaches_the_peer(start_unit: StartUnit, tmp_path: Path) -> None:
    start_unit()
    data = tmp_path / "Ana"
    blob = run_command(data, "blob", "add", "-", stdin="moss").stdout.strip()
    assert run_command(data, "blob", "get", blob).stdout == "moss"
    run_command(tmp_path / "Ben", "post", "Hello")
    messages = run_command(tmp_path / "Ben", "export").stdout
    imported = run_command(data, "import", "-", stdin=messages)
    assert imported.returncode == 0, imported.stderr
    assert "Hello" in run_command(data, "export").stdout
    assert not [*data.glob("lichen-input-*")]


@pytest.mark.anyio
async def test_a_host_does_not_stop_for_a_backup_that_would_be_lost(
    start_unit: StartUnit, open_peer: Any, until: Any, tmp_path: Path
) -> None:
    async with open_street(open_peer, until, tmp_path) as street:
        street.service.store.local.set_setting(CHECKED, street.service.keyring.id)
    start_unit()
    home = Home(tmp_path / "Ana")

    async def move_to(folder: str) -> subprocess.CompletedProcess[str]:
        arguments = ("host", "move", "--yes", str(tmp_path / folder))
        return await asyncio.to_thread(run_command, home.directory, *arguments)

    assert NOT_SHARED in (await move_to("tmp")).stderr
    assert await is_running(home)
    assert not home.is_retired
    assert files_in(tmp_path / "private-tmp") == []

    moved = await move_to("backups")
    assert moved.returncode == 0, moved.stderr
    assert home.is_retired
    assert "move.lichen" in {file.name for file in files_in(tmp_path / "backups")}


@pytest.mark.anyio
async def test_a_page_refuses_a_private_folder_and_a_program_is_not_checked(
    start_unit: StartUnit, tmp_path: Path
) -> None:
    start_unit()
    home = Home(tmp_path / "Ana")
    opened = await asyncio.to_thread(run_command, home.directory, "open", "--print")
    assert opened.returncode == 0, opened.stderr
    async with httpx.AsyncClient(follow_redirects=True, trust_env=False, timeout=60) as browser:
        origin = str((await browser.get(opened.stdout.strip())).url.join("/")).rstrip("/")

        async def back_up(folder: str) -> str:
            form = {"act": "backup", "folder": str(tmp_path / folder)}
            headers = {"Origin": origin}
            return (await browser.post(f"{origin}/settings/data", data=form, headers=headers)).text

        assert NOT_SHARED in await back_up("tmp")
        assert f"such as {tmp_path / 'backups'}." in await back_up("home/ana")
        assert files_in(tmp_path / "private-tmp") == []
        await back_up("backups")
        assert "log.db" in {file.name for file in files_in(tmp_path / "backups")}

    async with running_peer(home) as peer:
        await peer.call("lichen.makeClock", {"path": str(tmp_path / "tmp/clock")})
    assert (tmp_path / "private-tmp/clock").exists()


def test_git_names_the_cause_if_the_data_folder_is_mounted_elsewhere(
    start_unit: StartUnit, tmp_path: Path
) -> None:
    start_unit(LICHEN_HOME=str(tmp_path / "volume"))
    work = Work(tmp_path / "work", lichen_environment(tmp_path / "Ana")).init()
    work.commit("Begin")
    assert work.run("lichen", "git", "create", "notes").returncode == 0
    for command in ("push", "fetch"):
        refused = work.run("git", command, "ssb", "main")
        assert refused.returncode != 0
        assert NOT_SHARED in refused.stderr.decode()


def test_a_peer_of_the_last_release_still_makes_backups(
    start_unit: StartUnit, tmp_path: Path
) -> None:
    code = last_release.unpack(tmp_path)
    start_unit(PYTHONPATH=os.pathsep.join((str(code), os.environ["PYTHONPATH"])))
    status = run_command(tmp_path / "Ana", "status", "--json")
    assert json.loads(status.stdout)["version"].endswith(last_release.VERSION_MARK)
    backed_up = run_command(tmp_path / "Ana", "backup", str(tmp_path / "backups/new"))
    assert backed_up.returncode == 0, backed_up.stderr
    assert (tmp_path / "backups/new/log.db").exists()


def test_a_push_works_where_no_file_may_be_run(tmp_path: Path) -> None:
    variables = {**lichen_environment(tmp_path / "noexec/data"), "TMPDIR": str(tmp_path / "noexec")}
    (tmp_path / "noexec").mkdir()
    work = Work(tmp_path / "work", variables).init()
    commit = work.commit("Begin")
    script = """
        mount -t tmpfs -o noexec data ../noexec
        lichen post Hello && lichen git create notes && git push ssb main && git ls-remote ssb
    """
    # Not the forking stand-ins for these programs, whose processes are outside the namespace.
    work.environment["PATH"] = os.pathsep.join(
        (str(Path(sys.executable).parent), os.environ["PATH"])
    )
    pushed = work.run("unshare", "--mount", "sh", "-ec", script)
    assert f"{commit}\trefs/heads/main" in pushed.stdout.decode(), pushed.stderr.decode()
