"""Somebody who runs Lichen's commands on Windows."""

import asyncio
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from lichen.api.socket_client import running_peer
from lichen.cli import main
from lichen.node.runtime.home import Home

WAIT_S_MAX = 120
LOOPBACK = ("--host", "127.0.0.1", "--port", "0", "--no-lan", "--no-pubs")
CONSOLE = Path(__file__).with_name("console.py")


def until(claim: Callable[[], Any]) -> Any:
    """Return the first true result of a function."""
    deadline = time.monotonic() + WAIT_S_MAX
    while not (outcome := claim()):
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.1)
    return outcome


class User:
    """A data folder, and the peer that may run on it."""

    def __init__(self, folder: Path) -> None:
        self.home = Home(folder)
        self.program = ("-m", "lichen")
        self.peer: subprocess.Popen[bytes] | None = None

    def command(self, *arguments: object, python: str = sys.executable) -> list[str]:
        """Return the words of a command for this folder."""
        return [python, *self.program, *map(str, arguments), "--home", str(self.home.directory)]

    def do(self, *arguments: object) -> int:
        """Run a command in this process, which is much faster, and return its exit code."""
        return main.run([*map(str, arguments), "--home", str(self.home.directory)])

    def run(self, *arguments: object, **options: Any) -> subprocess.CompletedProcess[bytes]:
        """Run a command with pipes."""
        options = {"input": b"", "capture_output": True, "timeout": WAIT_S_MAX} | options
        return subprocess.run(self.command(*arguments), check=False, **options)

    def start(self, *flags: str, python: str = sys.executable, **options: Any) -> None:
        """Start the peer, and return once it answers."""
        command = self.command("start", *LOOPBACK, *flags, python=python)
        if python == sys.executable:
            pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
            options = pipes | {"creationflags": subprocess.CREATE_NO_WINDOW} | options
        self.peer = subprocess.Popen(command, **options)
        until(lambda: self.peer.poll() is not None or self.call("whoami"))
        assert self.peer.poll() is None, self.peer.communicate()

    def call(self, name: str, *args: Any) -> Any:
        """Call a method of the running peer; return None if there is none."""

        async def ask() -> Any:
            async with asyncio.timeout(WAIT_S_MAX), running_peer(self.home) as client:
                return client and await client.call(name, *args)

        return asyncio.run(ask())

    def await_end(self) -> bytes:
        """Wait until the peer has ended well, and return its standard error.

        This waits for the process and not for the pipe, which Wine's own programs can inherit.
        """
        code = self.peer.wait(WAIT_S_MAX)
        errors = self.peer.stderr.read1(1 << 20)
        assert code == 0, errors
        return errors

    def kill(self) -> None:
        """Kill the peer if it runs."""
        if self.peer is not None:
            with self.peer:
                self.peer.kill()
