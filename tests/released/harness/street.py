"""Connected peers in processes of their own, each running the last release or the current code.

Calls are plain JSON, since the current code's requests may have members that the release lacks.
"""

import json
import re
import subprocess
import sys
from contextlib import ExitStack
from copy import copy
from typing import Any

import forking
import last_release
from replay import HARNESS, PEER, WAIT_S_MAX, Machine, until

from lichen.library import blocking


class Neighbour(ExitStack):
    """A data folder, and the peer that runs on it until ``close``."""

    def __init__(self, machine: Machine, name: str, *, has_web: bool) -> None:
        super().__init__()
        self._machine = machine
        self._home = machine.folder / name
        self._has_web = has_web

    def __repr__(self) -> str:
        return self._home.name

    def start(self, *, is_released: bool) -> None:
        self._environment = self._machine.environment | {"LICHEN_HOME": str(self._home)}
        spawn = forking.spawn
        if is_released:
            self._environment = last_release.select(self._environment, self._machine.folder)
            spawn = subprocess.Popen  # a forked process has imported the current code
        command = [sys.executable, str(HARNESS / "launcher.py"), "run", *PEER, "--json"]
        command += [] if self._has_web else ["--no-web"]
        output = self._home.with_suffix(".output")
        with output.open("w") as file:
            process = self.enter_context(spawn(command, stdout=file, env=self._environment))
        self.callback(process.terminate)
        until(lambda: "\n" in output.read_text() or process.poll() is not None)
        assert process.returncode is None
        started = json.loads(output.read_text().splitlines()[0])
        self.id = started["id"]
        self.address = started["addresses"][0]
        if self._has_web:
            until(lambda: re.search('"origin":', output.read_text()))
        self.client = self.enter_context(blocking.connect(self._home, timeout_s=WAIT_S_MAX))
        self._kinds = self.client.manifest()
        version = self.call("status")["version"]
        assert version.endswith(last_release.VERSION_MARK) == is_released, version

    def call(self, method: str, /, *args: Any, **members: Any) -> Any:
        """Call a method. ``members`` are its last argument. A stream gives a list."""
        arguments = [*args, members] if members else args
        if self._kinds[method] == "source":
            return [*self.client.source(method, *arguments)]
        return self.client.call(method, *arguments)

    def git(self, cwd: str, *arguments: str) -> str:
        """Run git with the helper of this peer's version; return its output."""
        machine = copy(self._machine)
        machine.environment = self._environment
        return machine.git(self._home.name, cwd, *arguments)

    def publish(self, content: dict[str, Any]) -> str:
        return self.call("publish", content)["key"]

    def content(self, key: str) -> Any:
        """Return the content of a message; empty if this peer cannot decrypt it."""
        return self.client.get(key, private=True).content

    def clock(self) -> dict[str, int]:
        return self.call("getVectorClock")

    def wait_for(self, feed: str, sequence: int) -> None:
        until(lambda: self.clock().get(feed, 0) >= sequence)


def sync(*peers: Neighbour) -> None:
    """Wait until these peers have all that any of them has published so far."""
    for author in peers:
        last = author.clock()[author.id]
        for reader in peers:
            reader.wait_for(author.id, last)


class Street:
    """Neighbours who all follow each other, and are connected."""

    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self.peers: list[Neighbour] = []

    def add(self, name: str, *, is_released: bool = False, has_web: bool = False) -> Neighbour:
        new = self._machine.enter_context(Neighbour(self._machine, name, has_web=has_web))
        new.start(is_released=is_released)
        for other in self.peers:
            for follower, followed in (new, other), (other, new):
                follower.publish({"type": "contact", "contact": followed.id, "following": True})
        self.peers.append(new)
        self._connect(new)
        return new

    def update(self, peer: Neighbour) -> None:
        """Restart a peer with the current code."""
        peer.close()
        peer.start(is_released=False)
        self._connect(peer)

    def sync(self) -> None:
        sync(*self.peers)

    def found_circle(self, name: str, steward: Neighbour, *members: Neighbour) -> str:
        """Found a private circle, and wait until everybody knows all its members."""
        people = [member.id for member in members]
        circle = steward.call("circles.create", name=name, private=True, people=people)["id"]
        self.sync()
        for member in members:
            until(lambda member=member: member.call("groups.invitations"))
            member.call("groups.acceptCircle", circle=name)
        for peer in steward, *members:
            until(lambda peer=peer: peer.call("circles.get", circle)["memberCount"] > len(members))
        self.sync()
        return circle

    def _connect(self, peer: Neighbour) -> None:
        for other in self.peers:
            if other is not peer:
                peer.call("conn.connect", other.address)
