"""``service``, ``health`` and ``token``. Scripts take the place of systemctl and journalctl."""

import asyncio
import os
import plistlib
import shlex
import socket
import subprocess
from pathlib import Path
from typing import Any

import pytest

from lichen.cli.output import Output
from lichen.cli.session import Session
from lichen.node.runtime import autostart
from lichen.system.desktop import services

pytestmark = pytest.mark.slow


SYSTEMCTL = """#!/bin/sh
case $2 in
start) [ -z "$FAILS" ] && echo on > "$0.state" || { echo "Job failed."; exit 1; };;
disable) : > "$0.state";;
is-active) [ -s "$0.state" ];;
esac
"""


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[str, str]:
    for name, text in {"systemctl": SYSTEMCTL, "journalctl": '#!/bin/sh\necho "$@"'}.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o700)
    for name in ("PATH", "HOME", "XDG_CONFIG_HOME"):
        monkeypatch.setenv(name, str(tmp_path))
    monkeypatch.setattr(autostart, "unit_of", services.systemd)
    return "--home", str(tmp_path / "my peer")


@pytest.mark.unix("needs systemd or launchd")
def test_a_service_from_install_to_uninstall(lichen: Any, home: Any, monkeypatch: Any) -> None:
    unit = lichen("service", "install", "--dry-run", "--json", *home).lines[0]
    assert lichen("service", "status", *home).code == 4
    assert lichen("service", "install", "--port", "8010", *home).code == 0
    assert Path(unit["path"]).read_text() == unit["text"]
    assert lichen("config", "get", "port", *home).out == "8010\n"
    assert lichen("service", "status", *home).code == 0
    assert lichen("service", "status").code == 4, "another directory has another service"
    assert f"-f --user-unit {unit['name']}" in lichen("service", "logs", "-f", *home).out
    monkeypatch.setenv("FAILS", "1")
    fault = lichen("service", "install", "--json", *home).fault
    assert "Job failed." in fault["message"]
    assert "lichen service logs --home" in fault["hint"]
    assert lichen("service", "status", *home).code == 5
    removed = [lichen("service", "uninstall", "--json", *home).lines[0] for _ in range(2)]
    assert [report["wasInstalled"] for report in removed] == [True, False]
    monkeypatch.setenv("PATH", home[1])
    assert lichen("service", "install", *home).code == 13
    assert not Path(unit["path"]).exists()


@pytest.mark.unix("needs systemd or launchd")
def test_installing_again_keeps_the_role_and_the_network(lichen: Any, home: Any) -> None:
    lichen("whoami", *home)
    lichen("service", "install", "--as-ssb-server", *home)
    assert "--as-ssb-server" in lichen("service", "install", "--dry-run", *home).out
    assert lichen("service", "install", "--network-key", "A" * 43 + "=", *home).code == 12
    assert lichen("whoami", *home).code == 0


@pytest.mark.unix("needs systemd or launchd")
def test_the_command_of_the_unit_reports_to_systemd(
    lichen: Any, home: Any, monkeypatch: Any
) -> None:
    assert lichen("health", *home).code == 5
    assert not Path(home[1]).exists()
    text = lichen("service", "install", "--dry-run", *home).out
    command = shlex.split(text.partition("ExecStart=")[2].partition("\n")[0])
    command += ["--host", "127.0.0.1", "--port", "0", "--no-lan", "--no-web"]
    monkeypatch.chdir(Path(home[1]).parent)  # the whole path may be too long for a socket
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("notify")
        manager.settimeout(60)
        variables = os.environ | {"NOTIFY_SOCKET": "notify", "WATCHDOG_USEC": "90000"}
        with subprocess.Popen(command, env=variables, stdout=subprocess.DEVNULL) as peer:
            try:
                assert [manager.recv(99) for _ in range(3)] == [b"READY=1", *[b"WATCHDOG=1"] * 2]
                assert lichen("health", "--ready", *home).out == "ok\n"
                assert lichen("service", "install", *home).code == 11
                config = Path(home[1], "config.toml")
                config.write_text("hops = 1\n")
                program = Session(Output(is_json=False), {"home": home[1]})
                asyncio.run(program.call("lichen.setHops", 3))
                assert config.read_text() == "hops = 3\n", "the next start keeps the change"
            finally:
                peer.terminate()
        assert peer.returncode == 0


def test_paths_stay_text_in_both_files() -> None:
    command = ("/bin/python", '/a "b" 5%h $HOME\nUser=<root>')
    line = r'ExecStart="/bin/python" "/a \"b\" 5%%h $$HOME\nUser=<root>"'
    job = services.Job("lichen", command, command, {}, ())
    assert line in services.systemd(job).text.splitlines()
    agent = plistlib.loads(services.launchd(job, 501).text.encode())
    assert agent["ProgramArguments"] == [*command]


@pytest.mark.main_path("tokens")
def test_a_token_is_shown_once(lichen: Any, home: Any) -> None:
    create = ("token", "create", "bot", *home)
    for wrong in (
        ("--scope", "write"),
        ("--scope", "publish:"),
        ("--expires", "0d"),
        ("--expires", "3"),
    ):
        assert lichen(*create, *wrong).code == 2
    secret = lichen(*create, "--scope", "Read, publish:post", "--expires", "30D").out.strip()
    (token,) = lichen("token", "list", "--json", *home).lines
    assert token["scopes"] == ["read", "publish:post"]
    assert token["expiresAt"] - token["createdAt"] == 30 * 86_400
    assert secret not in str(token) + lichen("token", "list", *home).out
    assert [lichen("token", "remove", "bot", *home).code for _ in range(2)] == [0, 4]
