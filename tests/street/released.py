"""The computer of a member who runs the last release. It is on for one command at a time.

The commands run in another process, and the street's clock skips nothing meanwhile.
"""

import asyncio
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from computers import Computer

from lichen.feed.identity import Identity
from lichen.node.runtime.home import Home, load_identity

HARNESS = Path(__file__).parents[1] / "released" / "harness"
sys.path.append(str(HARNESS))

import last_release  # noqa: E402 (found by the path above)

NAME = "oli"
SETTINGS = {"host": "127.0.0.1", "lan": "off", "pubs": "false"}
_real_time = time.time


class CommandFailed(Exception):  # noqa: N818 (like ``Refused``)
    pass


class ReleasedPeer:
    """A peer that runs a released program.

    Its process ends with the life, which closes the input of its shell.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._home = folder / "home"
        folder.mkdir(parents=True, exist_ok=True)
        variables = os.environ | {
            "PYTHONPATH": str(HARNESS.parents[1] / "support" / "startup"),
            "HOME": str(folder),
            "LICHEN_HOME": str(self._home),
            "RELEASED_SHIFT_S": str(time.time() - _real_time()),
        }
        variables = last_release.select(variables, folder)
        command = [sys.executable, str(HARNESS / "launcher.py"), "shell"]
        pipe = subprocess.PIPE
        self._shell = subprocess.Popen(command, stdin=pipe, stdout=pipe, env=variables, text=True)

    async def set_up(self) -> Identity:
        """Keep the peer on loopback, and return its new identity."""
        (about,) = await self.run("version")
        assert about["version"].endswith(last_release.VERSION_MARK), "this is not the release"
        for name, value in SETTINGS.items():
            await self.run("config", "set", name, value)
        await self.run("name", "me", NAME.title())
        return load_identity(Home(self._home))

    async def run(self, *words: str) -> list[Any]:
        """Run a command, and return its lines of JSON. Raises ``CommandFailed``."""
        command = json.dumps([str(self._folder), [*words, "--json"]])
        print(command, file=self._shell.stdin, flush=True)
        result = json.loads(await asyncio.to_thread(self._shell.stdout.readline))
        if result["exit"]:
            raise CommandFailed(f"lichen {' '.join(words)}: {result['err']}{result['out']}")
        return [json.loads(line) for line in result["out"].splitlines()]

    async def sync(self, other: Computer) -> None:
        await self.run("sync", "--peer", other.service.addresses()[0])
