"""The shell commands of the first tutorial, read from the page and run with real peers."""

import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

PAGE = Path(__file__).resolve().parents[2] / "docs" / "tutorials" / "first-hour.md"
END = "-- end of block --"


class Terminals:
    """A reader's terminals: one for a running peer, and a shell for the other commands."""

    def __init__(self, home: Path, stack: ExitStack) -> None:
        self.stack = stack
        self.environment = {
            "HOME": str(home),
            "TMPDIR": str(home),
            "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
            "BROWSER": "true",
            "LICHEN_LANGUAGE": "en",
            # The last step starts a peer with default settings; confine it to loopback.
            "LICHEN_HOST": "127.0.0.1",
            "LICHEN_PORT": "0",
            "LICHEN_WEB_PORT": "0",
            "LICHEN_LAN": "off",
            "LICHEN_PUBS": "false",
        }
        self.shell = self._open(["bash", "-e", "-o", "pipefail"])
        self.peer: subprocess.Popen[str] | None = None

    def run(self, block: str) -> str:
        """Run a block and return its output. A peer runs until the next one starts."""
        if re.match(r"lichen (start|demo) ", block):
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

    def _open(self, command: list[str]) -> subprocess.Popen[str]:
        process = subprocess.Popen(
            command,
            env=self.environment,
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


@pytest.fixture
def terminals(tmp_path: Path) -> Iterator[Terminals]:
    with ExitStack() as stack:
        yield Terminals(tmp_path, stack)


def test_the_commands_do_what_the_page_says(terminals: Terminals, tmp_path: Path) -> None:
    blocks = re.findall(r"```sh\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)
    demo, start, _names, post, sync, _reply, read, own = map(terminals.run, blocks)
    terminals.stop_peer()

    assert "demo" in demo
    assert re.search(r"@\S+\.ed25519.*net:127\.0\.0\.1:", start, re.DOTALL)
    assert re.search(r"is now called Anna.*The clay oven is dry", post, re.DOTALL)
    assert re.search(r"Anna.*The clay oven is dry", sync, re.DOTALL)
    thread_activity_private = (
        r"The clay oven is dry.*Rye or wheat.*Bert[^\n]*mention.*Rye or wheat.*under the pot"
    )
    assert re.search(thread_activity_private, read, re.DOTALL), read
    assert "Created a new identity" in own
    # Anna, Bert and the reader remain; the demo has deleted its peers.
    assert sorted(path.parent.name for path in tmp_path.rglob("secret")) == [
        "anna",
        "bert",
        "lichen",
    ]
