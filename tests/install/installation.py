"""Lichen as uv or pipx installs it, in a folder of a test."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import httpx

from lichen import __version__

PROJECT = Path(__file__).resolve().parents[2]
INSTALLERS = PROJECT / "build" / "installers" / "bin"
GIT = f"git+{PROJECT.as_uri()}"
SOURCES = {"wheel": str(PROJECT / "dist" / f"lichen-{__version__}-py3-none-any.whl"), "git": GIT}
COMMANDS = {"uv": (INSTALLERS / "uv", "tool"), "pipx": (INSTALLERS / "pipx",)}
AGAIN = {"uv": "--reinstall", "pipx": "--force"}
WAIT_S_MAX = 60


class Computer:
    """A folder outside the checkout, with an installer's tools and a data folder."""

    def __init__(self, folder: Path, installer: str) -> None:
        self.folder = folder
        self.installer = installer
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
            **{name: str(folder / subfolder) for name, subfolder in places.items()},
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

    def results(self, *arguments: str) -> list[Any]:
        return [json.loads(line) for line in self.lichen(*arguments, "--json").stdout.splitlines()]

    def warnings(self, *arguments: str) -> list[str]:
        lines = self.lichen(*arguments, "--json").stderr.splitlines()
        return [json.loads(line)["warning"] for line in lines]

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
