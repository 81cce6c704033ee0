"""Connected peers in processes of their own, each running a release or the current code."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from itertools import product
from typing import Any

import forking
import msgspec
from releases import Release
from replay import HARNESS, PEER, WAIT_S_MAX, Machine, until

from lichen.library import blocking
from lichen.node.interface.requests import StreamRequest, result_type


class Neighbour(ExitStack):
    """A data folder, and the peer that runs on it until ``close``."""

    def __init__(self, machine: Machine, name: str) -> None:
        super().__init__()
        self._machine = machine
        self._home = machine.folder / name

    def __repr__(self) -> str:
        return self._home.name

    def start(self, release: Release | None, *, has_web: bool = False) -> None:
        variables = self._machine.environment | {"LICHEN_HOME": str(self._home)}
        spawn = forking.spawn
        if release is not None:
            variables["PYTHONPATH"] += f"{os.pathsep}{release.unpack_code(self._machine.folder)}"
            spawn = subprocess.Popen  # a forked process has imported the current code
        command = [sys.executable, str(HARNESS / "launcher.py"), "run", *PEER, "--json"]
        command += [] if has_web else ["--no-web"]
        output = self._home.with_suffix(".output")
        with output.open("w") as file:
            process = self.enter_context(spawn(command, stdout=file, env=variables))
        self.callback(process.terminate)
        until(lambda: "\n" in output.read_text() or process.poll() is not None)
        assert process.returncode is None
        started = json.loads(output.read_text().splitlines()[0])
        self.id = started["id"]
        self.address = started["addresses"][0]
        if has_web:
            events = until(lambda: re.findall(r'"origin":"([^"]+)"', output.read_text()))
            self.origin = events[0]
        self.client = self.enter_context(blocking.connect(self._home, timeout_s=WAIT_S_MAX))
        if release is not None:
            new = self.client.manifest().keys() - release.load("interface")["methods"].keys()
            assert not new, f"this is not the release: {new}"

    def call(self, request: Any) -> Any:
        """Send a request of the current code, and read the result as a command would."""
        kind = result_type(type(request))
        args = request.to_args()
        if isinstance(request, StreamRequest):
            return msgspec.convert([*self.client.source(request.METHOD, *args)], list[kind])
        return msgspec.convert(self.client.call(request.METHOD, *args), kind)

    def publish(self, content: dict[str, Any]) -> str:
        return self.client.call("publish", content)["key"]

    def content(self, key: str) -> Any:
        """Return the content of a message; empty if this peer cannot decrypt it."""
        return self.client.get(key, private=True).content

    def clock(self) -> dict[str, int]:
        return self.client.call("getVectorClock")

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

    def add(self, name: str, release: Release | None = None, *, has_web: bool = False) -> Neighbour:
        new = self._machine.enter_context(Neighbour(self._machine, name))
        new.start(release, has_web=has_web)
        for other in self.peers:
            for follower, followed in (new, other), (other, new):
                follower.publish({"type": "contact", "contact": followed.id, "following": True})
        self.peers.append(new)
        self._connect(new)
        return new

    def update(self, peer: Neighbour) -> None:
        """Restart a peer with the current code."""
        peer.close()
        peer.start(None)
        self._connect(peer)

    def sync(self) -> None:
        sync(*self.peers)

    @contextmanager
    def apart(self, *some: Neighbour) -> Iterator[None]:
        """Cut some peers off from the others, between two syncs."""
        self.sync()
        for inside, outside in product(some, {*self.peers} - {*some}):
            inside.client.call("gossip.disconnect", outside.address)
            outside.client.call("gossip.disconnect", inside.address)
        try:
            yield
        finally:
            for peer in some:
                self._connect(peer)
        self.sync()

    def _connect(self, peer: Neighbour) -> None:
        for other in self.peers:
            if other is not peer:
                peer.client.call("conn.connect", other.address)
