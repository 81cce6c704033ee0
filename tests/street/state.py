"""The state of a street: its people, their computers, and the model of what they have done."""

import asyncio
import itertools
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from clock import Clock
from computers import Computer, Person, call
from model import Deed, Model

from lichen.api.client import OfflineClient
from lichen.node.runtime.service import Service

HOST = "ana"
QUIET_S = 6
"""Logs that have not grown for so long are at rest. The host forwards requests every 5 s."""
GROWTH_S_MAX = 300


class Refused(Exception):  # noqa: N818 (as the product says it)
    """A person could not do something, or chose to wait."""


@dataclass(eq=False)
class Street:
    clock: Clock
    folder: Path
    ports: Iterator[int]
    model: Model
    people: dict[str, Person] = field(default_factory=dict)
    computers: dict[str, Computer] = field(default_factory=dict)
    """By their owners."""
    old_host: Computer | None = None
    """A host's computer that was replaced, and could start again."""
    discarded: list[Computer] = field(default_factory=list)
    """Those that have started after they were replaced. What they signed counts for forks."""
    origin: str = ""
    poster: str = ""
    poster_until_s: float = 0
    circle: str = ""
    group: str = ""
    rota: str = ""
    account: str = ""
    clock_error_s: float = 0
    faults: list[str] = field(default_factory=list)
    """Broken promises that were noticed between judgements."""
    _numbers: Iterator[int] = field(default_factory=lambda: itertools.count(1))

    @property
    def host(self) -> Computer:
        return self.computers[HOST]

    @property
    def steward(self) -> Person:
        return self.people[self.model.steward]

    def members(self) -> list[Person]:
        """Return those of the circle whose keys exist, the host first."""
        names = self.model.members()
        return [each for each in self.people.values() if each.name in names and each.computer]

    def name_of(self, feed: str) -> str:
        return next((each.name for each in self.people.values() if each.feed == feed), feed)

    def running(self) -> list[Computer]:
        return [each for each in self.computers.values() if each.service]

    def surviving(self) -> set[str]:
        """Return the ids of the messages and files on all computers that are not dead."""
        living = [each for each in self.computers.values() if not each.is_dead]
        return set().union(*(each.holdings() for each in living))

    def unique(self, name: str) -> str:
        return f"{name}-{next(self._numbers)}"

    def note(
        self, kind: str, peer: Service, about: str = "", hidden_from: frozenset[str] = frozenset()
    ) -> None:
        """Tell the model that a peer's newest message is a deed of its owner."""
        actor = self.name_of(peer.keyring.id)
        self.model.deeds.append(Deed(kind, actor, about, _newest_key(peer), hidden_from))

    async def remove(self, steward: Service, kind: str, name: str) -> str:
        """Publish one of ``REMOVALS``, and return the id of its message."""
        asked = {"circle": self.circle, "people": [self.people[name].feed]}
        if kind == "remove":
            done = await call(steward, "circles.remove", **asked)
        else:
            done = await call(steward, "circles.removeForGood", anyway=True, **asked)
        return done["messages"][0] if done["messages"] else _newest_key(steward)

    def set_clock_error(self, error_s: float) -> None:
        self.clock.set(time.time() - self.clock_error_s + error_s)
        self.clock_error_s = error_s

    async def dial(self, one: Computer, other: Computer) -> None:
        await OfflineClient(one.service).call("conn.connect", other.service.addresses()[0])

    async def settle(self) -> None:
        """Wait until no log grows. Equal logs would be the wrong condition."""
        for computer in self.running():
            for owner in [each for each in computer.to_dial if self.computers[each].service]:
                computer.to_dial.remove(owner)
                await self.dial(computer, self.computers[owner])
        for _ in range(GROWTH_S_MAX // QUIET_S):
            before = self._log_sizes()
            await asyncio.sleep(QUIET_S)
            if self._log_sizes() == before:
                break
        else:
            self.faults.append("8: the logs do not stop growing")
        self._note_holdings()

    def _log_sizes(self) -> list[int]:
        return [peer.store.log.last_no for each in self.running() for peer in each.peers()]

    def _note_holdings(self) -> None:
        for computer in self.running():
            computer.look()
            for photo in self.model.of_kind("photo"):
                if any(peer.blobs.size(photo.key) for peer in computer.peers()):
                    computer.files.add(photo.key)
        host = self.host
        # Backups wait while a restored host cannot publish.
        if host.service and host.disk.is_plugged and not host.service.shell.is_guarded:
            host.disk.promised |= host.holdings()


def _newest_key(peer: Service) -> str:
    feed = peer.keyring.id
    return peer.store.log.at(feed, peer.store.log.received(feed)).key
