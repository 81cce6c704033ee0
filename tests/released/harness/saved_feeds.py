"""The feeds that peers of different releases signed together, read by the current code.

Each scene is a folder in ``feeds``. ``messages.jsonl.gz`` has everybody's messages in the order of
their signing, as ``lichen export`` writes them. ``scene.json`` has the people with their releases,
the ids of some messages by name, the secret files of the readers, and the blobs in base64.
"""

import base64
import gzip
import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from replay import Machine, Peer

FEEDS = Path(__file__).resolve().parents[1] / "feeds"


class Reader:
    """A peer that has the key of somebody in a scene, and at first none of its messages."""

    def __init__(self, peer: Peer, scene: dict[str, Any], lines: list[str]) -> None:
        self.peer = peer
        self.ids: dict[str, str] = scene["ids"] | {
            name: person["id"] for name, person in scene["people"].items()
        }
        """The ids of people and messages, by name."""
        self._names = {key: name for name, key in self.ids.items()}
        self._lines = lines

    def receive(self, *, before: str = "", without: str = "") -> None:
        """Import the messages: all, or those before a named one. ``without`` names a person."""
        messages = [json.loads(line) for line in self._lines]
        keys = [message["key"] for message in messages]
        end = keys.index(self.ids[before]) if before else len(keys)
        left_out = self.ids[without] if without else None
        lines = [
            line
            for line, message in zip(self._lines[:end], messages, strict=False)
            if message["value"]["author"] != left_out
        ]
        file = self.peer.machine.folder / "messages.jsonl"
        file.write_text("\n".join(lines), "utf-8")
        (report,) = self.peer.call("lichen.importFile", {"path": str(file), "verify": "all"})
        assert report["accepted"] + report["duplicates"] == len(lines), report
        for _ in range(2):  # a group's first key opens the message with its second
            self.peer.wait_for_views()
            self.peer.call("groups.list")  # waits for the keys, with which views fold again
        self.peer.wait_for_views()

    def call(self, method: str, /, **members: str) -> Any:
        """Call a method, with the names of the scene in place of ids, also in the result."""
        request = {member: self.ids.get(value, value) for member, value in members.items()}
        return self._with_names(self.peer.call(method, request))

    def git(self, cwd: str, *arguments: str) -> str:
        return self.peer.machine.git(self.peer.home, cwd, *arguments)

    def _with_names(self, value: Any) -> Any:
        if isinstance(value, dict):
            return {self._with_names(key): self._with_names(part) for key, part in value.items()}
        if isinstance(value, list):
            return [self._with_names(part) for part in value]
        return self._names.get(value, value) if isinstance(value, str) else value


@contextmanager
def reading(scene_name: str, person: str, folder: Path) -> Iterator[Reader]:
    """Run the current code with a person's key and all blobs of a scene.

    A key that was made elsewhere waits for other peers before it publishes, so this signs nothing.
    """
    scene = json.loads((FEEDS / scene_name / "scene.json").read_text("utf-8"))
    messages = gzip.decompress((FEEDS / scene_name / "messages.jsonl.gz").read_bytes())
    (folder / person).mkdir(0o700)
    secret = folder / person / "secret"
    secret.touch(0o600)
    secret.write_text(json.dumps(scene["secrets"][person]))
    with Machine(folder, later_s=7200) as machine:
        machine.environment["LICHEN_GIT_WAIT"] = "0"
        with machine.peer(person) as peer:
            for blob in scene["blobs"]:
                (folder / "blob").write_bytes(base64.b64decode(blob))
                peer.call("blobs.addFile", {"path": str(folder / "blob")})
            yield Reader(peer, scene, messages.decode().rstrip("\n").split("\n"))
