"""The trial on one computer, with the commands of the guide."""

import os
import re
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest
from peers import CALL_S_MAX, wait_until
from ports import reserve_port

pytestmark = pytest.mark.slow


GUIDE = Path(__file__).parents[2] / "docs/guides/rooms.md"


def test_the_documented_commands_make_two_friends(tmp_path: Path) -> None:
    section = GUIDE.read_text().partition("## Try it on one computer")[2]
    servers, steps = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)[:2]
    path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "LICHEN_LANGUAGE": "en", "LICHEN_ALLOW_LOOPBACK": ""}

    def run(script: str) -> str:
        done = subprocess.run(
            ["sh", "-ec", script],
            cwd=tmp_path,
            env=environment,
            capture_output=True,
            text=True,
            timeout=4 * CALL_S_MAX,
            check=False,
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    with reserve_port() as port, ExitStack() as stack:
        logs = []
        for line in servers.replace("8991", str(port)).splitlines():
            logs.append(tmp_path / f"{len(logs)}.txt")
            log = stack.enter_context(logs[-1].open("w"))
            command = ["env", *line.split()]
            server = subprocess.Popen(
                command, cwd=tmp_path, env=environment, stdout=log, stderr=log
            )
            stack.enter_context(server)
            stack.callback(server.kill)
        wait_until(lambda: all("http://" in log.read_text() for log in logs), 4 * CALL_S_MAX)
        assert re.search(r"^http://localhost:\d+/join/me#\w{28}$", run(steps), re.MULTILINE)
        wait_until(lambda: "has confirmed you" in logs[2].read_text())
        assert "lichen invite requests" in logs[1].read_text()
        assert re.search(r"\d{3}-\d{3} +Anna .*confirmed", run("lichen invite requests --home ben"))
