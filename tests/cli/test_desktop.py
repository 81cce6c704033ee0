"""``desktop`` and ``stop``, with the desktop's own tools and a script in place of the browser."""

import os
import plistlib
import shlex
import socket
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import httpx
import psutil
import pytest

from lichen.cli import background
from lichen.node.errors import ApiError
from lichen.node.runtime import autostart
from lichen.system.desktop import services

pytestmark = [pytest.mark.slow, pytest.mark.unix("a desktop file and shell scripts")]

ODD = 'Zoë\'s "50%u" $HOME `id` a\\b'
LOCAL = ("--host", "127.0.0.1", "--port", "0", "--web-port", "0", "--no-lan", "--no-pubs")
BROWSER = '#!/bin/sh\necho "$1" >> "$0.shown"\n'


class Desktop:
    """A user with a home folder of their own, whose data is not in the usual place."""

    def __init__(self, folder: Path) -> None:
        self.user = folder / ODD
        self.data = folder / f"data {ODD}"
        self.browser = folder / "browser"
        self.home = ("--home", str(self.data))

    def command(self, *link: str) -> list[str]:
        """Return the ``Exec`` line, read as the Desktop Entry Specification says."""
        (file,) = self.user.glob(".local/share/applications/*.desktop")
        line = file.read_text().partition("\nExec=")[2].partition("\n")[0].replace("\\\\", "\\")
        *arguments, field = shlex.split(line.replace("\\$", "$").replace("\\`", "`"))
        assert field == "%u"
        return [*(argument.replace("%%", "%") for argument in arguments), *link]

    def click(self, *link: str) -> int:
        return subprocess.run(self.command(*link), capture_output=True, check=False).returncode

    def shown(self) -> list[str]:
        """Return the text of the files that the browser was given since the last call."""
        record = self.browser.with_suffix(".shown")
        addresses = record.read_text().split()
        record.unlink()
        return [Path(unquote(address.removeprefix("file://"))).read_text() for address in addresses]

    def peers(self) -> list[psutil.Process]:
        return [
            process
            for process in psutil.process_iter(["cmdline"])
            if {"lichen.cli.background", str(self.data)} <= set(process.info["cmdline"] or ())
        ]


@pytest.fixture
def desktop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Desktop]:
    desktop = Desktop(tmp_path)
    desktop.user.mkdir()
    desktop.browser.write_text(BROWSER)
    desktop.browser.chmod(0o700)
    (tmp_path / "systemctl").write_text("#!/bin/sh\n")
    (tmp_path / "systemctl").chmod(0o700)
    for name in [name for name in os.environ if name.startswith("XDG_")]:
        monkeypatch.delenv(name)
    variables = {
        "HOME": desktop.user,
        "BROWSER": desktop.browser,
        "DISPLAY": ":99",
        "PATH": tmp_path,
    }
    for name, value in variables.items():
        monkeypatch.setenv(name, str(value))
    yield desktop
    for peer in desktop.peers():
        peer.kill()


def follow(page: str) -> httpx.Response:
    """Follow a sign-in file to the page that it leads to."""
    with httpx.Client(follow_redirects=True, trust_env=False) as browser:
        entered = browser.get(page.partition("url=")[2].partition('"')[0])
        return browser.get(entered.url.join(entered.text.partition("url=")[2].partition('"')[0]))


def test_the_entry_starts_one_peer_opens_links_and_is_removed(
    lichen: Any, desktop: Desktop
) -> None:
    home = desktop.home
    assert lichen("desktop", "install", "--at-login", *home, *LOCAL).code == 0
    assert lichen("desktop", "status", "--json", *home).lines[0]["isInMenu"]
    assert not lichen("desktop", "status", "--json").lines[0]["isInMenu"]

    clicks = [subprocess.Popen(desktop.command(), stderr=subprocess.DEVNULL) for _ in range(2)]
    assert [click.wait() for click in clicks] == [0, 0]
    assert [follow(page).status_code for page in desktop.shown()] == [200, 200]
    while len(desktop.peers()) > 1:  # the second gives up once it has seen the first
        time.sleep(0.05)
    (peer,) = desktop.peers()
    assert os.getsid(peer.pid) == peer.pid, "it does not end with a terminal"

    own = lichen("whoami", *home).out.strip()
    assert lichen("post", "--to", own, "xylophone", *home).code == 0
    key = own[1:45].replace("+", "-").replace("/", "_")
    assert desktop.click(f"ssb:feed/classic/{key}") == 0
    assert follow(*desktop.shown()).url.path.startswith(f"/people/{key[:43]}")
    assert desktop.click("--home=elsewhere", "$(false)", "--help") == 0
    assert "--home=elsewhere $(false) --help" in follow(*desktop.shown()).text

    assert lichen("stop", "--json", *home).lines == [{"wasRunning": True}]
    assert desktop.peers() == []
    assert lichen("stop", "--json", *home).lines == [{"wasRunning": False}]
    log = Path(lichen("desktop", "status", "--json", *home).lines[0]["log"])
    assert "event=started" in log.read_text()
    assert "xylophone" not in log.read_text()
    assert log.stat().st_mode & 0o077 == 0

    removed = lichen("desktop", "uninstall", *home)
    assert str(desktop.data) in removed.out
    left = {path.name: path.read_text() for path in desktop.user.rglob("*") if path.is_file()}
    assert left == {"mimeapps.list": "[Default Applications]\n"}
    assert lichen("whoami", *home).out.strip() == own
    assert not lichen("desktop", "uninstall", "--json", *home).lines[0]["wasInstalled"]


def test_the_browser_shows_why_the_peer_did_not_start(lichen: Any, desktop: Desktop) -> None:
    lichen("desktop", "install", *desktop.home, *LOCAL)
    with socket.create_server(("127.0.0.1", 0)) as other:
        port = str(other.getsockname()[1])
        lichen("config", "set", "web_port", port, *desktop.home)
        assert desktop.click() == 1
    (page,) = desktop.shown()
    assert "Lichen could not start." in page
    assert f"cannot listen on 127.0.0.1, port {port}" in page

    (desktop.data / "secret").chmod(0o600)
    (desktop.data / "secret").write_text("<b>")
    assert desktop.click() == 12
    (page,) = desktop.shown()
    assert "Zoë&#x27;s" in page
    assert "cannot listen" not in page, "that was the last start"

    lichen("config", "set", "web", "false", *desktop.home)
    assert desktop.click() == 5
    assert "The web app is turned off." in desktop.shown()[0]


def test_launchd_is_told_of_no_failure_that_would_last(lichen: Any, desktop: Desktop) -> None:
    lichen("desktop", "install", *desktop.home, *LOCAL)
    job = autostart.job_for(desktop.data)
    agent = plistlib.loads(services.launchd(job, 501).text.encode())
    assert agent["KeepAlive"] == {"SuccessfulExit": False}
    assert agent["SoftResourceLimits"]["NumberOfFiles"] > 256

    def run() -> int:
        variables = os.environ | agent["EnvironmentVariables"]
        return subprocess.run(agent["ProgramArguments"], env=variables, check=False).returncode

    with socket.create_server(("127.0.0.1", 0)) as other:
        lichen("config", "set", "port", str(other.getsockname()[1]), *desktop.home)
        assert run() != 0, "the port may become free"
    (desktop.data / "secret").chmod(0o600)
    (desktop.data / "secret").write_text("no key")
    assert run() == 0
    assert "secret" in Path(job.logging_command[4]).read_text()


def test_the_log_is_bounded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(background, "LOG_BYTES_MAX", 100)
    with background.LogFile(tmp_path / "lichen.log") as log:
        for number in range(100):
            log.write(b"%10d" % number)
    assert sum(file.stat().st_size for file in tmp_path.iterdir()) <= 220
    assert (tmp_path / "lichen.log").read_text().endswith("99")


def test_a_folder_that_cannot_be_written_is_named(lichen: Any, desktop: Desktop) -> None:
    (desktop.user / ".local").write_text("")
    ended = lichen("desktop", "install", *desktop.home)
    assert ended.code == 1
    assert ".local/share/lichen-desktop cannot be written" in ended.err


def test_an_older_peer_cannot_be_stopped(
    lichen: Any, client: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    @asynccontextmanager
    async def running_peer(home: object) -> AsyncIterator[Any]:
        yield client

    monkeypatch.setattr("lichen.api.socket_client.running_peer", running_peer)
    client.answers["lichen.stop"] = ApiError("usage", "There is no async method lichen.stop.")
    ended = lichen("stop")
    assert ended.code == 6
    assert "Ctrl-C" in ended.err


def test_the_entry_names_the_python_that_an_update_keeps(desktop: Desktop) -> None:
    assert autostart.entry_for(desktop.data).command[0] == sys.executable, "and not its target"
