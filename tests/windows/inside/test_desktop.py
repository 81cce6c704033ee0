"""The Start menu, the key for links and the Startup folder, opened through the shell."""

import json
import os
import subprocess
import sys
import tempfile
import time
import winreg
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from lichen.node.runtime.autostart import LOGO, unit_for
from lichen.system.desktop import windows

LOCAL = ("--host", "127.0.0.1", "--port", "0", "--web-port", "0", "--no-lan", "--no-pubs")
COMMAND_KEY = rf"{windows.LINKS_KEY}\shell\open\command"
RECORDER = """import json, os, sys
with open(sys.argv[0] + ".new", "w") as file:
    json.dump(sys.argv[1:], file)
os.replace(file.name, sys.argv[0] + ".json")
"""
Lichen = Callable[..., Any]


def wait_for(file: Path) -> str:
    """Return the text of a file once it has one, and delete it."""
    while not (file.exists() and (text := file.read_text()).endswith(("]", "\n"))):
        time.sleep(0.1)
    file.unlink()
    return text


def open_link(link: str) -> None:
    """Open a link. Unlike Windows, Wine does not merge the user's classes into the root key."""
    key = r"ssb\shell\open\command"
    line = windows.read_value(COMMAND_KEY)
    assert len(line) < 256, "Wine 8 reads no longer command for links"
    winreg.SetValue(winreg.HKEY_CLASSES_ROOT, key, winreg.REG_SZ, line)
    try:
        os.startfile(link)
    finally:
        winreg.DeleteKey(winreg.HKEY_CLASSES_ROOT, key)


@pytest.fixture
def data(tmp_path: Path) -> Path:
    return tmp_path / "Zoë's 50% $data & more"


@pytest.fixture
def lichen(data: Path) -> Iterator[Lichen]:
    def run(*arguments: str) -> Any:
        command = [sys.executable, "-m", "lichen", *arguments, "--json", "--home", data]
        # Not a pipe: COM makes Wine start its desktop, which would keep that open.
        with tempfile.TemporaryFile() as output:
            subprocess.run(command, input=b"", stdout=output, stderr=output, check=False)
            output.seek(0)
            return json.loads(output.read().splitlines()[-1])

    yield run
    run("stop")
    run("desktop", "uninstall")


def test_the_shortcut_starts_the_peer_and_is_removed(
    lichen: Lichen, data: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    browser = tmp_path / "browser.py"
    browser_record = tmp_path / "browser.py.json"
    browser.write_text(RECORDER)
    monkeypatch.setenv("BROWSER", f"'{sys.executable}' '{browser}' %s")
    installed = lichen("desktop", "install", "--at-login", *LOCAL)
    assert (installed["isInMenu"], installed["startsAtLogin"]) == (True, True)
    assert "pythonw.exe" in windows.read_value(COMMAND_KEY)

    os.startfile(installed["path"])
    assert "-open-" in wait_for(browser_record)
    open_link("ssb:feed/classic/" + "A" * 43)
    assert "-open-" in wait_for(browser_record)
    assert lichen("stop") == {"wasRunning": True}
    assert Path(installed["log"]).read_text().count("event=started") == 1

    (data / "secret").unlink()
    (data / "secret").write_text("no key")
    os.startfile(installed["path"])
    assert "-problem.html" in wait_for(browser_record)

    assert lichen("desktop", "uninstall") == {"wasInstalled": True, "directory": str(data)}
    assert windows.read_value(COMMAND_KEY) == ""
    assert not any(map(os.path.exists, (installed["path"], installed["log"], unit_for(data).path)))


def test_the_service_is_a_shortcut_in_the_startup_folder(lichen: Lichen, data: Path) -> None:
    installed = lichen("service", "install", *LOCAL)
    assert installed["isRunning"]
    assert Path(installed["path"]).parent.name.lower() == "startup"
    assert ".log" in lichen("service", "logs")["message"]
    lichen("stop")
    assert not lichen("service", "status")["isRunning"]
    os.startfile(installed["path"])
    while not lichen("service", "status")["isRunning"]:
        time.sleep(0.1)
    assert lichen("service", "uninstall")["wasInstalled"]
    assert lichen("stop") == {"wasRunning": False}


def test_a_link_stays_behind_the_options(tmp_path: Path, data: Path) -> None:
    data = Path(data.anchor, data.name)  # shorter, and never opened
    recorder = tmp_path / "recorder.py"
    recorder.write_text(RECORDER)
    entry = windows.Shortcut("test", "Test", (sys.executable, str(recorder), str(data)), {}, LOGO)
    with ThreadPoolExecutor() as threads:  # as the welcome page does
        threads.submit(entry.install).result()
    try:
        open_link('ssb:a%20b&c" --home "elsewhere')
        arguments = json.loads(wait_for(tmp_path / "recorder.py.json"))
        assert arguments == [str(data), "--", "ssb:a%20b&c", "--home", "elsewhere"]
        windows.write_value(COMMAND_KEY, "", "other.exe")
        entry.remove()
        assert windows.read_value(COMMAND_KEY) == "other.exe"
    finally:
        windows.delete_key(windows.LINKS_KEY)
