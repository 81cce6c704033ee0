"""Installing, updating and removing Lichen with uv and pipx, as docs/guides/install.md says.

Dependencies come from the package index in their newest versions. A git URL gives the last commit.
"""

import json
import re

import pytest
from installation import GIT, SOURCES, Computer

from lichen import __version__

pytestmark = pytest.mark.campaign

RELEASES = {
    "73e2bf9": "0.1.0",
    "385b0c59": "0.1.0",
    "d883760c": "0.2.0",
    "b76538dc": "0.3.0",
    "a7f43747": "0.4.0",
    "f7ebb7a9": "0.5.0",
    "f2fa3fa72": "0.6.0",
}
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
    "a7f43747": [
        ("circle profile Before --text TEXT", "circle people Before"),
        ("market have TEXT --way lend --circle Before", "market nearby --circle Before"),
    ],
    "f7ebb7a9": [("git create TEXT --circle Before", "git list")],
    "f2fa3fa72": [
        ("market bill create 30EUR TEXT --circle Before", "market bill list --circle Before")
    ],
}
"""For what each release added, a command that stores a text and one that shows it.

Each text begins with "Before", so that word finds the circle.
"""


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


def check_restart_warning(computer: Computer, running: str) -> None:
    """Check that commands, and a second start, ask to restart the peer of an earlier release."""
    (warning,) = computer.warnings("whoami")
    if running == __version__:  # until the next version gets its number
        assert "was updated while it was running" in warning
    else:
        assert f"{running} is running, but Lichen {__version__} is installed" in warning
    second = computer.lichen("start", "--host", "127.0.0.1", "--port", "0", "--no-pubs", code=11)
    assert warning in " ".join(second.stderr.split())


@pytest.mark.parametrize("release", RELEASES)
def test_an_update_beside_a_running_release_loses_nothing(computer: Computer, release: str) -> None:
    computer.tool("install", f"{GIT}@{release}")
    age = list(RELEASES).index(release)
    flags = ("--no-pubs",) if age else ()  # the first one dials no pubs
    steps = [step for added in list(WRITTEN.values())[: age + 1] for step in added]
    with computer.peer(*flags) as own:

        def run(line: str, text: str = "") -> str:
            arguments = ({"TEXT": text, "ID": own}.get(word, word) for word in line.split())
            return computer.lichen(*arguments).stdout

        for no, (write, _read) in enumerate(steps):
            run(write, f"Before{no}")
        messages = run("export")
        computer.update(SOURCES["wheel"])
        if RELEASES[release] != "0.1.0":  # which does not report its version
            check_restart_warning(computer, RELEASES[release])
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
