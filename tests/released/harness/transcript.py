"""The answers that a story gets, each under a label that is the same in every run."""

import shlex
import time
from typing import Any

from replay import Machine, Peer


class Transcript:
    """A label is the data folder, then ``lichen`` and a command line, or the name of a method."""

    def __init__(self, machine: Machine, ids: dict[str, Any], pause_s: float = 0) -> None:
        self.machine = machine
        self.ids = ids
        self.answers: dict[str, Any] = {}
        self._pause_s = pause_s

    def start(self, home: str) -> Peer:
        return self.machine.enter_context(self.machine.peer(home))

    def path(self, name: str) -> str:
        return str(self.machine.folder / name)

    def note(self, home: str, question: str, answer: Any) -> Any:
        label = f"{home}: {question}"
        while label in self.answers:
            label += " (again)"
        self.answers[label] = answer
        time.sleep(self._pause_s)
        return answer

    def call(self, peer: Peer, method: str, *args: Any) -> Any:
        """Call a method that must succeed."""
        return self.note(peer.home, method, {"result": peer.call(method, *args)})["result"]

    def run(self, home: str, line: str, code: int = 0, cwd: str = ".", **values: str) -> Any:
        """Run a command that must end with this code; return its last record.

        ``{name}`` stands for one of the values, or for an id of the scenario.
        """
        words = [word.format_map(self.ids | values) for word in shlex.split(line)]
        answer = self.note(home, f"lichen {line}", self.machine.command(home, words, cwd))
        assert answer["exit"] == code, (line, answer)
        return (answer.get("output") or [None])[-1]
