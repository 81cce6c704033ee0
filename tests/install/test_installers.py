"""Installing, updating and removing Lichen with uv and pipx, as docs/guides/install.md says.

Dependencies come from the package index in their newest versions. A git URL gives the last commit.
"""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest

from lichen import __version__

pytestmark = pytest.mark.campaign

PROJECT = Path(__file__).resolve().parents[2]
INSTALLERS = PROJECT / "build" / "installers" / "bin"
GIT = f"git+{PROJECT.as_uri()}"
SOURCES = {"wheel": str(PROJECT / "dist" / f"lichen-{__version__}-py3-none-any.whl"), "git": GIT}
RELEASES = {"73e2bf9": "0.1.0", "385b0c59": "0.1.0", "d883760c": "0.2.0", "b76538dc": "0.3.0"}
WRITTEN = {
    "73e2bf9": [("post TEXT", "log")],
    "385b0c59": [
        ("post TEXT --to ID", "private ID"),
        ("group new TEXT", "group list"),
        ("market have TEXT", "market nearby"),
    ],
    "d883760c": [
        ("circle new TEXT --private", "circle list"),
        ("poll new proposal TEXT --yes", "poll list"),
    ],
    "b76538dc": [("poll create sign-up TEXT --slot 2099-01-03T10:00 --weeks 2 --yes", "poll list")],
}
"""For what each release added, a command that stores a text and one that shows it."""
COMMANDS = {"uv": (INSTALLERS / "uv", "tool"), "pipx": (INSTALLERS / "pipx",)}
AGAIN = {"uv": "--reinstall", "pipx": "--force"}
WAIT_S_MAX = 60


class Computer:
    """A folder outside the checkout, with an installer's tools and a data folder."""

    def __init__(self, folder: Path, installer: str) -> None:
        self.folder, self.installer = folder, installer
        self.program = folder / "bin" / "lichen"
        places = {
            "UV_TOOL_DIR": "tools",
            "UV_TOOL_BIN_DIR": "bin",
            "PIPX_HOME": "tools",
            "PIPX_BIN_DIR": "bin",
            "PIPX_MAN_DIR": "man",
            "LICHEN_HOME": "data",
        }
        self._environment = {
            **os.environ,
            **{name: str(folder / place) for name, place in places.items()},
            "UV_PYTHON": sys.executable,
            "PIPX_DEFAULT_PYTHON": sys.executable,
            "PIPX_DEFAULT_BACKEND": "pip",
        }

    def run(self, *command: str | Path, code: int = 0) -> subprocess.CompletedProcess[str]:
        ended = subprocess.run(
            command,
            cwd=self.folder,
            env=self._environment,
            capture_output=True,
            text=True,
            check=False,
        )
        assert ended.returncode == code, ended.stderr
        return ended

    def tool(self, *arguments: str) -> None:
        self.run(*COMMANDS[self.installer], *arguments)

    def update(self, source: str) -> None:
        self.tool("install", AGAIN[self.installer], source)

    def lichen(self, *arguments: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        return self.run(self.program, *arguments, code=code)

    def warnings(self, *arguments: str) -> list[str]:
        told = self.lichen(*arguments, "--json").stderr.splitlines()
        return [json.loads(line)["warning"] for line in told]

    @contextmanager
    def peer(self, *flags: str) -> Iterator[Any]:
        """Run a peer until it serves, and yield its id."""
        command = [self.program, "start", "--json", "--host", "127.0.0.1", "--port", "0"]
        command += ["--web-port", "0", "--no-lan", *flags]
        with subprocess.Popen(
            command, cwd=self.folder, env=self._environment, stdout=subprocess.PIPE
        ) as process:
            try:
                assert process.stdout is not None
                notices = map(json.loads, process.stdout)
                started = next(notices)
                assert "--no-web" in flags or any(notice["topic"] == "web" for notice in notices)
                yield started["id"]
            finally:
                process.terminate()
                assert process.wait(WAIT_S_MAX) == 0

    @contextmanager
    def browser(self) -> Iterator[httpx.Client]:
        link = httpx.URL(self.lichen("open", "--print").stdout.strip())
        with httpx.Client(
            base_url=link.join("/"), follow_redirects=True, trust_env=False, timeout=WAIT_S_MAX
        ) as browser:
            browser.get(link).raise_for_status()
            yield browser


@pytest.fixture(params=COMMANDS)
def computer(request: pytest.FixtureRequest, tmp_path: Path) -> Computer:
    folder = tmp_path / "Zoë's files"
    folder.mkdir()
    return Computer(folder, request.param)


@pytest.mark.parametrize("source", SOURCES)
def test_install_use_and_remove(computer: Computer, source: str) -> None:
    computer.tool("install", SOURCES[source])
    assert computer.lichen("--version").stdout == f"lichen {__version__}\n"
    assert computer.program.with_name("git-remote-ssb").exists()
    with computer.peer("--no-pubs"), computer.browser() as browser:
        assert computer.warnings("post", "Hello, neighbours") == []
        page = browser.get("/search?q=neighbours", headers={"accept-language": "de"}).text
        assert "Hello, " in page
        assert "Einstellungen" in page
        files = re.findall(r'"(/static/[^"#]+)', page)
        assert files
        for file in files:
            browser.get(file).raise_for_status()
    computer.tool("uninstall", "lichen")
    assert not computer.program.exists()
    assert (computer.folder / "data" / "secret").exists()


@pytest.mark.parametrize("release", RELEASES)
def test_an_update_beside_a_running_release_loses_nothing(computer: Computer, release: str) -> None:
    computer.tool("install", f"{GIT}@{release}")
    age = list(RELEASES).index(release)
    flags = ("--no-pubs",) if age else ()  # the first one dials no pubs
    steps = [step for added in list(WRITTEN.values())[: age + 1] for step in added]
    with computer.peer(*flags) as own:

        def run(line: str, text: str = "") -> str:
            words = ({"TEXT": text, "ID": own}.get(word, word) for word in line.split())
            return computer.lichen(*words).stdout

        for no, (write, _read) in enumerate(steps):
            run(write, f"Before{no}")
        messages = run("export")
        computer.update(SOURCES["wheel"])
        (warning,) = computer.warnings("whoami")
        if RELEASES[release] == __version__:  # until the next version gets its number
            assert "was updated while it was running" in warning
        else:
            versions = f"{RELEASES[release]} is running, but Lichen {__version__} is installed"
            assert versions in warning
        second = computer.lichen("start", "--host", "127.0.0.1", "--port", "0", *flags, code=11)
        assert warning in " ".join(second.stderr.split())
        if age < list(RELEASES).index("b76538dc"):  # the first with posters
            missing = computer.lichen("poster", "waiting", "--json", code=1).stderr.splitlines()[-1]
            assert json.loads(missing)["hint"].startswith("Restart it")
    with computer.peer("--no-pubs") as again:
        assert again == own
        assert computer.warnings("post", "After the update") == []
    assert run("export").startswith(messages)
    assert "After the update" in run("log")
    for no, (_write, read) in enumerate(steps):
        assert f"Before{no}" in run(read), read
    computer.lichen("fsck", "--full")


def test_the_last_release_can_be_stopped_after_the_update(computer: Computer) -> None:
    computer.tool("install", f"{GIT}@{list(RELEASES)[-1]}")
    with computer.peer("--no-pubs"):
        computer.update(SOURCES["wheel"])
        assert json.loads(computer.lichen("stop", "--json").stdout) == {"wasRunning": True}


def test_a_release_without_a_web_app_cannot_import_its_methods(computer: Computer) -> None:
    computer.tool("install", f"{GIT}@385b0c59")
    with computer.peer("--no-pubs", "--no-web"):
        computer.update(SOURCES["wheel"])
        assert "Restart it" in computer.lichen("whoami", code=5).stderr


def test_a_replaced_peer_without_a_web_app_can_be_stopped(computer: Computer) -> None:
    computer.tool("install", SOURCES["wheel"])
    with computer.peer("--no-pubs", "--no-web"):
        computer.update(SOURCES["wheel"] + "[radio]")
        assert json.loads(computer.lichen("stop", "--json").stdout) == {"wasRunning": True}


def test_adding_an_extra_beside_a_running_peer_asks_for_a_restart(computer: Computer) -> None:
    computer.tool("install", SOURCES["wheel"])
    with computer.peer("--no-pubs"):
        assert (
            "[radio]"
            in computer.lichen(
                "radio", "add", "COM3", "--bitrate", "1200", "--duty", "1", code=13
            ).stderr
        )
        computer.update(SOURCES["wheel"] + "[radio]")
        (warning,) = computer.warnings("whoami")
        assert "was updated while it was running" in warning
    computer.run(next(computer.folder.glob("tools/**/lichen/bin/python")), "-c", "import serial")
