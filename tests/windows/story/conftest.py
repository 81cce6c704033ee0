"""Fixtures for tests on Linux that use the installed ``lichen.exe`` under Wine."""

import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest

HERE = Path(__file__).resolve().parent
sys.path += map(str, (HERE, HERE.parent, HERE.parents[1] / "js", HERE.parents[1] / "browser"))

import wine  # noqa: E402 (found by the line above)
from wine_peer import Start, WinePeer  # noqa: E402


@pytest.fixture(scope="session", autouse=True)
def _wine() -> Iterator[None]:
    """Install the wheel, and keep one program open: Wine ends with its last, and starts slowly."""
    wine.prepare()
    wine.install()
    with subprocess.Popen(
        ["wine", "cmd"],
        env=wine.environment(),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.DEVNULL,
        umask=0o077,
    ) as idle:
        idle.stdout.read1()
        yield
        idle.communicate(b"exit\r\n")


@pytest.fixture
def folder() -> Iterator[Path]:
    """Return a user's folder; no legacy code page has all letters of its name.

    It is on drive C, because Wine cannot name the file system of other mount points.
    """
    with TemporaryDirectory(prefix="Zoë Søren Dvořák ", dir=wine.DRIVE_C) as path:
        yield Path(path)


@pytest.fixture
def windows(folder: Path) -> Iterator[WinePeer]:
    """Return a peer on Windows that has not been started."""
    peer = WinePeer(folder / "lichen à moi")
    yield peer
    peer.kill()


@pytest.fixture
def start(folder: Path) -> Iterator[Start]:
    """Return a function that starts a peer on Linux, which ends before ``folder`` is deleted."""
    started = []

    def start_one(peer: Any) -> Any:
        started.append(peer)
        return peer.start()

    yield start_one
    for peer in started:
        peer.kill()
