"""The installed ``lichen.exe`` under Wine, used through its command line alone."""

import json
import os
import signal
import subprocess
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any, Self

import wine
from peers import wait_until

COMMAND_S_MAX = 180
LOOPBACK = ("--host", "127.0.0.1", "--port", "0", "--no-lan", "--no-pubs")
ONLY_COPY = "this is the only copy"
Start = Callable[[Any], Any]


def _open(*command: object) -> subprocess.Popen[str]:
    """Start a Windows program. Paths among its arguments get their names under Wine."""
    arguments = [
        wine.windows_path(argument) if isinstance(argument, Path) else str(argument)
        for argument in command
    ]
    return subprocess.Popen(
        ["wine", *arguments],
        env=wine.environment(PYTHONPATH=wine.windows_path(wine.STARTUP)),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        encoding="utf-8",
        umask=0o077,
        start_new_session=True,
    )


def run(*command: object, typed: str = "") -> subprocess.CompletedProcess[str]:
    """Run a Windows program to its end."""
    with _open(*command) as process:
        try:
            output, errors = process.communicate(typed, COMMAND_S_MAX)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            raise
    return subprocess.CompletedProcess(command, process.returncode, output, errors)


class WinePeer:
    """A data folder on Windows, and the peer that may run on it."""

    def __init__(self, home: Path) -> None:
        self.home = home
        self.feed = self.address = self.origin = ""
        self.printed: list[str] = []
        """The lines of both output streams in the last run."""
        self._process: subprocess.Popen[str] | None = None
        self._readers: list[threading.Thread] = []

    def start(self) -> Self:
        """Start the peer, and return once it serves its web app."""
        self.printed = []
        process = _open(wine.LICHEN, "start", "--home", self.home, *LOOPBACK, "--web-port", 0)
        self._process = process
        self._readers = [
            threading.Thread(target=self._read, args=(pipe,), daemon=True)
            for pipe in (process.stdout, process.stderr)
        ]
        for reader in self._readers:
            reader.start()
        wait_until(
            lambda: process.poll() is not None or (self.row("Web app") and self.row("Data in")),
            COMMAND_S_MAX,
        )
        assert process.poll() is None, self.printed
        self.feed, self.address, self.origin = map(self.row, ("You are", "Reachable at", "Web app"))
        return self

    def row(self, name: str) -> str:
        """Return a value from the table that the peer prints at its start, or ""."""
        rows = (line.removeprefix(name) for line in self.printed if line.startswith(name))
        return next(rows, "").strip()

    def stop(self) -> None:
        """Stop the peer with ``lichen stop``."""
        self.command("stop")
        assert self._wait() == 0, self.printed

    def kill(self) -> None:
        """Kill the launcher and its Python at once."""
        if self._process is not None:
            if self._process.poll() is None:
                os.killpg(self._process.pid, signal.SIGKILL)
            self._wait()

    def attempt(self, *arguments: object, typed: str = "") -> subprocess.CompletedProcess[str]:
        """Run a command that may fail."""
        return run(wine.LICHEN, *arguments, "--home", self.home, typed=typed)

    def command(self, *arguments: object, typed: str = "") -> list[Any]:
        """Run a command, and return its lines of JSON."""
        done = self.attempt(*arguments, "--json", typed=typed)
        assert done.returncode == 0, done.stderr
        return [json.loads(line) for line in done.stdout.splitlines()]

    def messages(self) -> dict[str, Any]:
        """Return all messages by their ids."""
        done = self.attempt("export")
        assert done.returncode == 0, done.stderr
        return {
            message["key"]: message["value"]
            for message in map(json.loads, done.stdout.splitlines())
        }

    def link(self) -> str:
        """Return a one-time login link."""
        return self.command("open", "--print")[0]["url"]

    def _read(self, pipe: Any) -> None:
        for line in pipe:
            self.printed.append(line)

    def _wait(self) -> int:
        process, self._process = self._process, None
        process.wait(COMMAND_S_MAX)
        for reader in self._readers:
            reader.join(COMMAND_S_MAX)
            assert not reader.is_alive(), "a process of the peer lives on"
        with process:
            return process.returncode
