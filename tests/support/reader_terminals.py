"""Runs the shell commands of a page of the manual as a reader would."""

import os
import re
import shlex
import signal
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from forking.protocol import fixed_at_start

DOCS = Path(__file__).resolve().parents[2] / "docs"
END = "-- end of block --"


class Terminals:
    """A reader's terminals: one for a running peer, and a shell for the other commands."""

    def __init__(self, home: Path, stack: ExitStack) -> None:
        self.stack = stack
        self.environment = {
            "HOME": str(home),
            "TMPDIR": str(home),
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "PYTHONPATH": os.environ["PYTHONPATH"],
            "BROWSER": "true",
            "LICHEN_LANGUAGE": "en",
            # The last step starts a peer with default settings; confine it to loopback.
            "LICHEN_HOST": "127.0.0.1",
            "LICHEN_PORT": "0",
            "LICHEN_WEB_PORT": "0",
            "LICHEN_LAN": "off",
            "LICHEN_PUBS": "false",
        }
        path = self.environment["PATH"]
        if scripts := os.getenv("FORKED_SCRIPTS"):
            self.environment |= fixed_at_start(os.environ)
            path = f"{scripts}{os.pathsep}{path}"  # not for the peer, which must get Ctrl-C
        self.shell = self._open(["bash", "-e", "-o", "pipefail"], PATH=path)
        self.peer: subprocess.Popen[str] | None = None

    def run(self, block: str) -> str:
        """Run a block and return its output. A peer runs until the next one starts."""
        if re.match(r"lichen (start |demo --)", block):
            self.stop_peer()
            self.peer = self._open(["bash", "-c", f"exec {block}"])
            return read_until(self.peer, "http://127.0.0.1" if "--open" in block else "Ctrl-C")
        assert self.shell.stdin is not None
        script = f"{{\n{block}}} < /dev/null\necho {shlex.quote(END)}"
        print(script, file=self.shell.stdin, flush=True)
        return read_until(self.shell, END)

    def stop_peer(self) -> None:
        if self.peer is not None:
            self.peer.send_signal(signal.SIGINT)
            output, _ = self.peer.communicate()
            assert self.peer.returncode == 0, output
            self.peer = None

    def _open(self, command: list[str], **variables: str) -> subprocess.Popen[str]:
        process = subprocess.Popen(
            command,
            env=self.environment | variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )
        self.stack.enter_context(process)
        self.stack.callback(process.kill)
        return process


def read_until(process: subprocess.Popen[str], marker: str) -> str:
    assert process.stdout is not None
    output = ""
    for line in process.stdout:
        output += line
        if marker in line:
            return output
    pytest.fail(f"The command ended early:\n{output}")


def blocks_of(page: str) -> list[str]:
    """Return the blocks of a page that are marked as ``sh``."""
    return re.findall(r"```sh\n(.*?)```", (DOCS / page).read_text("utf-8"), re.DOTALL)
