"""The general commands in the folder of a room or a pub, and what these servers log."""

import asyncio
import json
import os
import select
import signal
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import apsw
import pytest
from callers import Caller
from commanding import run_command
from lichen_room import LichenRoom
from peers import wait_until

from lichen.api.socket_client import running_peer
from lichen.cli import outdated
from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home
from lichen.node.runtime.installation import replaced_error
from lichen.program.commands import health as health_module
from lichen.program.commands import pub_delete
from lichen.program.commands.peer import stop
from lichen.rooms.database import ServerDatabase
from lichen.rooms.pub_health import problems_of_peer
from lichen.rooms.requests import PreviewDelete
from lichen.store.errors import DISK_FULL, READ_ONLY
from lichen.store.lock import DirectoryLock, is_locked
from lichen.store.maintenance.trouble import Trouble

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows runs no server")]


@pytest.mark.parametrize("kind", ["room", "pub"])
def test_health_and_stop_reach_a_running_server(tmp_path: Path, kind: str) -> None:
    with LichenRoom(tmp_path, kind) as server:
        health = run_command(server.home, "health")
        assert (health.returncode, health.stdout, health.stderr) == (0, "ok\n", "")
        assert run_command(server.home, "whoami").stdout == f"{server.feed}\n"
        assert json.loads(run_command(server.home, "stop", "--json").stdout) == {"wasRunning": True}
        assert not is_locked(server.home)
        assert (server.stop(), server.printed) == (0, "")
    health = run_command(server.home, "health")
    assert (health.returncode, health.stdout) == (5, "unreachable\n")
    assert f"{kind} start" in health.stderr
    assert run_command(server.home, "stop").stdout == "The server is not running.\n"
    assert run_command(server.home, "whoami").stdout == f"{server.feed}\n"
    with DirectoryLock(server.home):  # as a room of version 0.5.0 does, which has no socket
        for command in ("stop", "health"):
            ended = run_command(server.home, command)
            assert (ended.returncode, "does not answer" in ended.stderr) == (5, True)


def test_a_room_names_its_commands_and_gets_no_log(tmp_path: Path) -> None:
    def check_refusals() -> None:
        for line in (
            "status",
            "doctor",
            "peers",
            "log",
            "post hello",
            "fsck",
            "compact",
            "service install --dry-run",
        ):
            ended = run_command(room.home, *line.split())
            printed = ended.stdout + ended.stderr
            assert (ended.returncode, "lichen room status" in printed) == (6, True), line
            for misleading in ("run this to publish", "fail  open", "Compacting"):
                assert misleading not in printed, line

    with LichenRoom(tmp_path) as room:
        check_refusals()
        room.stop()
    check_refusals()
    assert not (room.home / "log.db").exists()


def test_a_pub_gives_only_advice_that_works_on_a_pub(tmp_path: Path) -> None:
    with LichenRoom(tmp_path, "pub") as pub:
        for ended in (
            run_command(pub.home, "post", "hello"),
            run_command(pub.home, "post", "-", stdin="hello"),
        ):
            assert (ended.returncode, "folder of a pub" in ended.stderr) == (6, True)
            assert "run this to publish" not in ended.stderr
        wait_until(lambda: pub.metric("messages") == 1)
        assert "lichen pub delete" in run_command(pub.home, "storage").stderr
        assert "pub admin" in run_command(pub.home, "open").stderr
        ended = run_command(pub.home, "invite", "create", "--name", "A")
        assert (ended.returncode, "lichen pub invite" in ended.stderr) == (6, True)
        assert "lan:" not in run_command(pub.home, "doctor").stdout
        pub.stop()
    for command in ("status", "peers", "doctor"):
        ended = run_command(pub.home, command)
        assert "pub start" in ended.stdout + ended.stderr


def test_health_fails_with_the_website_while_a_ban_cannot_be_published(tmp_path: Path) -> None:
    with LichenRoom(tmp_path, "pub") as pub:
        wait_until(lambda: pub.metric("messages") == 1)
        pub.stop()
    (pub.home / "local.db").unlink()
    run_command(pub.home, "pub", "ban", Caller().id)
    with pub, pub.browser() as browser:
        wait_until(lambda: browser.get("/health").status_code == 503)
        health = run_command(pub.home, "health")
        assert (health.stdout, "allow-publishing" in health.stderr) == ("failing\n", True)


@pytest.mark.parametrize("kind", ["room", "pub"])
def test_joins_and_bans_are_logged_once_whoever_makes_them(tmp_path: Path, kind: str) -> None:
    invited, added, on_page, offline = (Caller().id for _ in range(4))

    def change(*words: str) -> None:
        assert run_command(server.home, kind, *words).returncode == 0

    def events() -> list[tuple[str, str]]:
        return [(entry["event"], entry["id"]) for entry in server.logged()]

    with LichenRoom(tmp_path, kind) as server, server.browser() as browser:
        invite = run_command(server.home, kind, "invite", "--json", "--note", "choir").stdout
        code = json.loads(invite)["url"][-64:]
        for _ in range(2):
            browser.post("/invite/consume", json={"id": invited, "invite": code}).raise_for_status()
        change("add", added)
        change("add", added, "--role", "moderator")
        change("ban", added)
        change("ban", added, "--comment", "choir")
        token = server.admin_link()[-64:]
        browser.post("/login", data={"token": token})
        for part in ("members", "bans"):
            browser.post(f"/admin/{part}", data={"id": on_page}).raise_for_status()
        change("unban", added)
        wait_until(lambda: ("unbanned", added) in events())
        with server.book() as book:
            wait_until(lambda: not book.unlogged.after(0))
        server.stop()
    change("ban", offline)
    with closing(apsw.Connection(str(server.home / f"{kind}.db"))) as db:
        db.execute("UPDATE unlogged SET changed_s = 86400")
    with server:
        wait_until(lambda: ("banned", offline) in events())
    assert events() == [
        ("joined", invited),
        ("joined", added),
        ("role-moderator", added),
        ("removed", added),
        ("banned", added),
        ("joined", on_page),
        ("removed", on_page),
        ("banned", on_page),
        ("unbanned", added),
        ("banned", offline),
    ]
    assert server.logged()[-1]["changed"] == "1970-01-02T00:00:00Z"
    for secret in (code, token, "127.0.0.1", "choir"):
        assert secret not in server.printed


def test_a_log_that_a_release_left_in_the_folder_of_a_room_still_opens(tmp_path: Path) -> None:
    assert run_command(tmp_path, "post", "Written with the key of the room").returncode == 0
    (tmp_path / "room.db").touch()
    assert "Written with the key" in run_command(tmp_path, "log").stdout


@pytest.mark.parametrize("line", ["status", "stop", "pub delete x"])
def test_a_command_says_that_it_waits_for_a_frozen_server(tmp_path: Path, line: str) -> None:
    with LichenRoom(tmp_path, "pub") as pub:
        os.kill(pub.pid, signal.SIGSTOP)
        arguments = [sys.executable, "-m", "lichen", *line.split(), "--home", str(pub.home)]
        with subprocess.Popen(arguments, stderr=subprocess.PIPE, text=True) as command:
            assert command.stderr is not None
            has_spoken = bool(select.select([command.stderr], [], [], 30)[0])
            os.kill(pub.pid, signal.SIGCONT)
            assert has_spoken
            assert "does not answer" in command.stderr.read()


def test_stop_gives_up_on_a_frozen_server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(stop, "STOP_S_MAX", 0.5)
    with LichenRoom(tmp_path) as room:
        os.kill(room.pid, signal.SIGSTOP)
        with pytest.raises(ApiError, match="has not stopped"):
            asyncio.run(stop.stop_peer(Session(Output(is_json=False), {"home": room.home})))


def test_stop_says_that_a_refusing_pub_is_older(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def refuse_as_released(*_arguments: object) -> None:
        raise ApiError("refused", "This peer is part of another program.")

    monkeypatch.setattr("lichen.api.requests.health.Stop.call", refuse_as_released)
    with LichenRoom(tmp_path, "pub") as pub, pytest.raises(ApiError, match="older version"):
        asyncio.run(stop.stop_peer(Session(Output(is_json=False), {"home": pub.home})))


@pytest.mark.parametrize(("kind", "typed"), [("room", "pub"), ("pub", "room")])
def test_the_command_of_the_other_kind_names_the_folder(
    tmp_path: Path, kind: str, typed: str
) -> None:
    ServerDatabase(tmp_path / f"{kind}.db").close()
    ended = run_command(tmp_path, typed, "members")
    assert (ended.returncode, f"is the folder of a {kind}." in ended.stderr) == (6, True)
    assert "--anyway" not in ended.stderr


def test_delete_does_not_say_that_pubs_lack_it_if_an_older_one_runs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def answer_as_released(*_arguments: object) -> None:
        raise ApiError("failed", "method:lichen,pub,delete is not in list of allowed methods")

    monkeypatch.setattr(PreviewDelete, "call", answer_as_released)
    with LichenRoom(tmp_path, "pub") as pub:
        session = Session(Output(is_json=False), {"home": pub.home})
        with pytest.raises(ApiError, match="this feature yet"):
            asyncio.run(pub_delete._ask_pub(session, PreviewDelete(Caller().id)))


@pytest.mark.parametrize("kind", ["room", "pub"])
def test_config_lists_only_what_a_server_reads(tmp_path: Path, kind: str) -> None:
    ServerDatabase(tmp_path / f"{kind}.db").close()
    lines = run_command(tmp_path, "config", "list", "--json").stdout.splitlines()
    names = {json.loads(line)["name"] for line in lines}
    assert {"host", "port"} <= names
    assert names.isdisjoint({"lan", "pubs", "web_port"})
    assert ("hops" in names) == (kind == "pub")
    for words in (("get", "web_port"), ("set", "web_port", "9000")):
        ended = run_command(tmp_path, "config", *words)
        assert (ended.returncode, "does not use the setting" in ended.stderr) == (0, True)


@pytest.mark.parametrize(
    ("reason", "remedy"), [(DISK_FULL, "Free up space"), (READ_ONLY, "lichen doctor --home")]
)
def test_the_remedy_for_the_disk_of_a_pub_concerns_that_pub(
    tmp_path: Path, reason: str, remedy: str
) -> None:
    store = Mock(trouble=Trouble(reason, 0), health=Mock(damage=""), pause=None)
    service = Mock(store=store, home=Home(tmp_path), context=Mock(loops=Mock(problems=list)))
    (problem,) = problems_of_peer(service)
    assert remedy in problem.remedy


def test_an_outdated_server_is_restarted_as_a_server(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def find(home: Home) -> ApiError | None:
        async with running_peer(home) as peer:
            assert peer is not None
            return await outdated.find_outdated(peer, home)

    monkeypatch.setattr(outdated, "__version__", "99.0.0")
    with LichenRoom(tmp_path, "pub") as pub:
        warning = asyncio.run(find(Home(pub.home)))
    assert warning is not None
    failure = replaced_error()
    outdated.explain(failure, warning)
    for hint in (warning.hint, failure.hint):
        assert "restart its service" in hint
        assert ("lichen stop" in hint, "service install" in hint) == (False, False)


def test_health_does_not_advise_ending_a_server_that_may_be_busy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(health_module, "ANSWER_S_MAX", 0.5)
    with LichenRoom(tmp_path) as room:
        os.kill(room.pid, signal.SIGSTOP)
        try:
            ended = run_command(room.home, "health")
        finally:
            os.kill(room.pid, signal.SIGCONT)
    assert (ended.returncode, ended.stdout) == (5, "unreachable\n")
    assert ("may be busy" in ended.stderr, "end its process" in ended.stderr) == (True, False)
