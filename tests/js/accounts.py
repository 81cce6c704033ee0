"""A user's home with a ``~/.ssb``, the server on it, and the programs that the user runs.

The config names loopback only, and turns off every search for other peers.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

import psutil
from peers import CALL_S_MAX, PeerError, Process, port_for, wait_until

import install

HOST = "127.0.0.1"
SETS = ("legacy", "private", "programs")
PLUGINS = {"ssb-backlinks": "programs", "ssb-private": "private"}
SSB_SERVER = install.modules("legacy") / "ssb-server" / "bin.js"
SCRIPTS = install.SOURCE / "programs"
OUTPUT_TO_LOG = ("sh", "-c", 'exec "$@" >&2', "sh")
"""Put before the command of a server, whose standard output would fill an unread pipe."""


class Account:
    """A user's home folder. ``close`` stops every process that was started in it."""

    def __init__(self, home: Path, secret: str) -> None:
        for kind in SETS:
            install.install(kind)
        self.home = home
        self.folder = home / ".ssb"
        self.port = port_for(self)
        self._processes: list[Process] = []
        (self.folder / "node_modules").mkdir(parents=True)
        for name, kind in PLUGINS.items():
            (self.folder / "node_modules" / name).symlink_to(install.modules(kind) / name)
        (home / "printed.txt").touch()
        (self.folder / "secret").touch(0o600)
        (self.folder / "secret").write_text(secret)
        self._config = _config(self.port)
        self.configure({})
        self.environment = {
            "HOME": str(home),
            "XDG_CONFIG_HOME": str(home / ".config"),
            "XDG_DATA_HOME": str(home / ".local" / "share"),
            "LICHEN_HOME": str(home / ".local" / "share" / "lichen"),
            "ssb_appname": "ssb",
            "ssb_path": str(self.folder),
            "NODE_NO_WARNINGS": "1",
            "NODE_PATH": str(install.modules("programs")),
        }

    @property
    def printed(self) -> str:
        """What its processes wrote to standard error."""
        return (self.home / "printed.txt").read_text(errors="replace")

    def configure(self, more: dict[str, Any]) -> None:
        """Add members to ``~/.ssb/config``."""
        self._config |= more
        (self.folder / "config").write_text(json.dumps(self._config))

    def start(self, *command: str | Path) -> Process:
        """Start a program that keeps running."""
        process = Process(list(map(str, command)), self.home / "printed.txt", self.environment)
        self._processes.append(process)
        return process

    def run(self, *command: str | Path, tolerated: bytes | None = None) -> str:
        """Run a program that has to succeed, or to fail with a ``tolerated`` text."""
        done = subprocess.run(
            command,
            input=b"",
            env=os.environ | self.environment,
            cwd=self.home,
            capture_output=True,
            timeout=CALL_S_MAX,
            check=False,
        )
        if tolerated is None or tolerated not in done.stderr:
            assert done.returncode == 0, (done.stdout + done.stderr).decode(errors="replace")
        return done.stdout.decode()

    def start_ssb_server(self) -> Process:
        """Run ``ssb-server start`` with ssb-backlinks and ssb-private; return once it listens."""
        process = self.start(*OUTPUT_TO_LOG, install.NODE, SSB_SERVER, "start")
        self.wait_for_port(process, self.port)
        return process

    def start_lichen(self, *arguments: str | Path) -> Process:
        """Run ``lichen start``; return once it listens."""
        alone = ("--host", HOST, "--no-lan", "--no-pubs", "--no-web")
        lichen = (sys.executable, "-m", "lichen", "start", *arguments, *alone, "--json")
        earlier = len(self.printed)
        process = self.start(*OUTPUT_TO_LOG, *lichen)
        wait_until(lambda: '"started"' in self.printed[earlier:] or process.popen.poll())
        assert process.popen.poll() is None, self.printed
        return process

    def wait_for_port(self, process: Process, port: int) -> None:
        """Wait until a process listens."""

        def listens() -> bool:
            assert process.popen.poll() is None, self.printed
            sockets = psutil.Process(process.popen.pid).net_connections("tcp")
            return any(s.status == psutil.CONN_LISTEN and s.laddr.port == port for s in sockets)

        wait_until(listens, every_s=0.1)

    def close(self) -> None:
        """End every process."""
        while self._processes:
            self._processes.pop().kill()


class Client:
    """ssb-client, connected as the config of an account says, or to ``remote``."""

    def __init__(self, account: Account, *remote: str) -> None:
        self.account = account
        self._popen = account.start(install.NODE, SCRIPTS / "client.js", *remote).popen

    def ask(self, request: dict[str, Any]) -> dict[str, Any]:
        """Make a call as ``client.js`` describes it."""
        assert self._popen.stdin is not None
        assert self._popen.stdout is not None
        self._popen.stdin.write(json.dumps(request).encode() + b"\n")
        self._popen.stdin.flush()
        line = self._popen.stdout.readline()
        assert line, self.account.printed
        answer: dict[str, Any] = json.loads(line)
        assert "failed" not in answer, f"{self.account.home.name}, {request['name']}: {answer}"
        return answer

    def call(self, name: str, *args: object, **more: object) -> Any:
        """Return the value of a call, or all its items."""
        answer = self.ask({"name": name, "args": args, **more})
        if "error" in answer:
            raise PeerError(answer["error"]["message"])
        return answer.get("items", answer.get("value"))


def _config(port: int) -> dict[str, Any]:
    net = {"host": HOST, "port": port, "scope": ["device", "local", "public"], "transform": "shs"}
    searches = ("pub", "friends", "seed", "local", "global", "autoPopulate")
    return {
        "host": HOST,
        "port": port,
        "connections": {
            "incoming": {"net": [net], "unix": [{"scope": "device", "transform": "noauth"}]}
        },
        "allowPrivate": True,
        "gossip": dict.fromkeys(searches, False),
        "timers": {"handshake": 60_000, "inactivity": 3_600_000},
        "plugins": dict.fromkeys(PLUGINS, True),
    }
