"""A whole data folder moves to the other system, after its peer was killed."""

import shutil
import stat
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from lichen_peer import LichenPeer
from wine_peer import COMMAND_S_MAX, ONLY_COPY, Start, WinePeer

from lichen.cli.exits import Exit

pytestmark = pytest.mark.campaign

NOTES = "line\r\nand line\n\x1a Ünd mehr".encode()
"""Bytes that a file in text mode would change."""


class Linux(WinePeer):
    """The same commands for a data folder on Linux."""

    def attempt(self, *arguments: object, typed: str = "") -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-m", "lichen", *map(str, arguments), "--home", str(self.home)]
        return subprocess.run(
            command, input=typed, capture_output=True, text=True, timeout=COMMAND_S_MAX, check=False
        )


def test_from_windows_to_linux(windows: WinePeer, start: Start, folder: Path) -> None:
    held = fill(windows.start(), folder)
    windows.kill()
    linux = Linux(folder / "linux")
    copy(windows.home, linux.home)
    assert (linux.home / "run" / "lichen.socket").is_file()
    assert linux.messages() == held
    assert start(LichenPeer(linux.home)).feed == windows.feed
    go_on(linux, held, folder)


def test_from_linux_to_windows(
    windows: WinePeer, start: Start, folder: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    linux = Linux(tmp_path_factory.mktemp("l") / "home")  # short enough to hold its socket
    running = start(LichenPeer(linux.home))
    held = fill(linux, folder)
    running.kill()
    copy(linux.home, windows.home)
    assert (windows.home / "run" / "lichen.socket").is_file()
    assert windows.messages() == held
    assert windows.start().feed == running.feed
    go_on(windows, held, folder)


def copy(home: Path, to: Path) -> None:
    """Copy a folder as an archiver does that stores a socket as an empty file."""

    def copy_file(path: str, target: str) -> None:
        if stat.S_ISSOCK(Path(path).stat().st_mode):
            Path(target).touch()
        else:
            shutil.copy2(path, target)

    shutil.copytree(home, to, copy_function=copy_file)


def fill(old: WinePeer, folder: Path) -> dict[str, Any]:
    """Give a data folder a post with a file, a setting and automatic backups."""
    notes = folder / "notes.bin"
    backups = folder / "Sauvegardes"
    notes.write_bytes(NOTES)
    backups.mkdir()
    old.command("post", "--attach", notes, "Avant le déménagement")
    old.command("config", "set", "blob_limit", 7)
    words = old.attempt("identity", "words", "--reveal").stdout
    old.command("identity", "check", typed=words)
    old.command("identity", "backups", "set", backups)
    return old.messages()


def go_on(new: WinePeer, held: dict[str, Any], folder: Path) -> None:
    """Find everything in the moved folder, confirm the move, and publish."""
    [(first, post)] = held.items()
    new.command("blob", "get", post["content"]["mentions"][0]["link"], "-o", folder / "read.bin")
    assert (folder / "read.bin").read_bytes() == NOTES
    assert new.attempt("config", "get", "blob_limit").stdout == "7\n"
    new.command("fsck", "--full")

    assert new.command("status")[0]["paused"]["reason"] == "copy"
    assert new.attempt("post", "Too early").returncode == Exit.REFUSED
    new.command("allow-publishing", ONLY_COPY)
    second = new.command("post", "Après")[0]["message"]["key"]
    assert new.messages()[second]["previous"] == first

    backups = (folder / "Sauvegardes").rename(folder / "Clé USB")  # Wine would find it on drive Z
    absent = new.attempt("identity", "backups", "now")
    assert absent.returncode == Exit.NOT_FOUND, absent.stderr
    assert "choose another folder" in absent.stderr
    new.command("identity", "backups", "set", backups)
    new.command("identity", "backups", "now")
    assert sum(path.is_dir() for path in backups.iterdir()) >= 2
