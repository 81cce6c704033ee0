"""Imitated Android phones that run Lichen in Termux, and a hotspot between two of them.

A phone is a network namespace, and each of its commands runs in ``android/sandbox.py``, like one in
a terminal of its own. Whatever runs in the namespace without the sandbox stands for another app.
"""

import json
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import debian
from android import sandbox
from networks import Machine, ip, namespace, wire, within
from peers import CALL_S_MAX, START_S_MAX, wait_until

FLAVOURS = ("container", "termux")
HOTSPOT = "ap0"
WIFI = "wlan0"
_DROP_BROADCASTS = f"""
table ip phone {{
    chain input {{
        type filter hook input priority 0
        iifname {WIFI} meta pkttype {{ broadcast, multicast }} drop
    }}
}}
"""


class Phone:
    """One phone. Its peer and its namespace end with ``stack``."""

    def __init__(self, folder: Path, flavour: str, stack: ExitStack) -> None:
        folder.mkdir()
        self.storage = sandbox.Storage(folder)
        self.namespace = stack.enter_context(namespace())
        self.machine = Machine(within(self.namespace), host="")
        self._terminal = (*self.machine.within, sys.executable, sandbox.__file__, flavour, folder)
        self._output = folder / "printed.txt"
        self._output.touch()
        self._process: subprocess.Popen[bytes] | None = None
        stack.callback(lambda: print(f"--- {folder.name} printed:\n{self.printed[-3000:]}"))
        stack.callback(self.kill)

    @property
    def printed(self) -> str:
        """What all runs of the peer have printed."""
        return self._output.read_text("utf-8")

    def run(self, *command: str, code: int = 0) -> subprocess.CompletedProcess[str]:
        """Run a command in a new terminal, and check its exit code."""
        ended = subprocess.run(
            (*self._terminal, *command),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=5 * CALL_S_MAX,
            check=False,
        )
        assert ended.returncode == code, ended.stderr
        return ended

    def ask(self, *arguments: str) -> list[Any]:
        """Run a command of Lichen, and return its lines of JSON."""
        printed = self.run("lichen", *arguments, "--json").stdout
        return [json.loads(line) for line in printed.splitlines()]

    def start(self, *options: str) -> str:
        """Start the peer as the guide does, and return the link that it gives to the browser."""
        self.storage.opened.unlink(missing_ok=True)
        with self._output.open("ab") as output:
            self._process = subprocess.Popen(
                (*self._terminal, "lichen", "start", "--open", "--no-pubs", *options),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        wait_until(self.storage.opened.exists, START_S_MAX)
        return self.storage.opened.read_text("ascii").strip()

    def open_again(self) -> str:
        """Run ``lichen open``, and return the link that it gives to the browser."""
        self.run("lichen", "open")
        return self.storage.opened.read_text("ascii").strip()

    def kill(self) -> None:
        """End the peer without warning, as Android does."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def turn_on_mobile_data(self) -> None:
        """Add a default route with a private address, as carriers give. It leads nowhere."""
        ip("-n", self.namespace, "tuntap", "add", "rmnet0", "mode", "tun")
        ip("-n", self.namespace, "address", "add", "10.201.4.9/30", "dev", "rmnet0")
        ip("-n", self.namespace, "link", "set", "rmnet0", "up")
        ip("-n", self.namespace, "route", "add", "default", "dev", "rmnet0")


class Hotspot:
    """The Wi-Fi that one phone offers to another. The guest receives no broadcasts."""

    def __init__(self, owner: Phone, guest: Phone, subnet: str = "192.168.43") -> None:
        self._owner = owner
        self._guest = guest
        wire(owner.namespace, HOTSPOT, guest.namespace, WIFI)
        nft = (*guest.machine.within, debian.program("nft"), "--file", "-")
        subprocess.run(nft, input=_DROP_BROADCASTS, text=True, check=True)
        self.use_subnet(subnet)

    def use_subnet(self, subnet: str) -> None:
        """Give both phones new addresses, as Android does for a new hotspot."""
        for phone, interface, number in ((self._owner, HOTSPOT, 1), (self._guest, WIFI, 57)):
            ip("-n", phone.namespace, "address", "flush", "dev", interface)
            ip("-n", phone.namespace, "address", "add", f"{subnet}.{number}/24", "dev", interface)
        ip("-n", self._guest.namespace, "route", "add", "default", "via", f"{subnet}.1")
