"""The state of a street: its people, their computers, and the model of what they have done."""

import asyncio
import itertools
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import excuses
from clock import Clock
from computers import Computer, Person, call
from model import Deed, Model

from lichen.api.client import OfflineClient
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service
from released import NAME, ReleasedPeer

FIRST_HOST = "ana"
QUIET_S = 6
"""Logs that have not grown for so long are at rest. The host forwards requests every 5 s."""
GROWTH_S_MAX = 300
PATIENCE_S = (0, 70, 630, 1500, 3600)
"""The waits before each check. The longer an address was off, the later a peer dials it again."""


class Refused(Exception):  # noqa: N818 (as the product says it)
    """A person could not do something, or chose to wait."""


@dataclass(frozen=True)
class Poster:
    link: str
    circle: str
    until_s: float


@dataclass(eq=False)
class Street:
    clock: Clock
    folder: Path
    ports: Iterator[int]
    model: Model = field(default_factory=Model)
    people: dict[str, Person] = field(default_factory=dict)
    computers: dict[str, Computer] = field(default_factory=dict)
    """By their owners."""
    host_name: str = FIRST_HOST
    old_host: Computer | None = None
    """A host's computer that was replaced, and could start again."""
    lost_host: Computer | None = None
    """A host's computer whose street was taken over."""
    discarded: list[Computer] = field(default_factory=list)
    """The computers that nobody uses, but that have run to the end.

    What they signed counts for forks.
    """
    released: ReleasedPeer | None = None
    """The computer of a member who has not updated."""
    posters: dict[str, Poster] = field(default_factory=dict)
    """By the message with which the host has agreed."""
    group: str = ""
    rota: str = ""
    account: str = ""
    pledge: str = ""
    village: str = ""
    clock_error_s: float = 0
    faults: list[str] = field(default_factory=list)
    """Broken promises that were noticed between judgements."""
    _numbers: Iterator[int] = field(default_factory=lambda: itertools.count(1))

    @property
    def host(self) -> Computer:
        return self.computers[self.host_name]

    @property
    def steward(self) -> Person:
        return self.people[self.model.steward()]

    @property
    def circle(self) -> str:
        return self.model.circles()[-1]

    def circle_at(self, peer: Service) -> str:
        """Return the street's circle as far as a peer knows."""
        return next((e for e in self.model.circles()[::-1] if peer.store.log.get(e)), self.circle)

    def poster(self) -> Poster | None:
        """Return the poster that leads to the street's circle and host, unless it has expired."""
        hung = [deed for deed in self.model.of_kind("poster") if deed.key in self.posters]
        poster = self.posters[hung[-1].key] if hung else None
        if poster is None or poster.circle != self.circle or time.time() > poster.until_s:
            return None
        return poster if poster.link.startswith(self.host.origin) else None

    def members(self) -> list[Person]:
        """Return the members of the circle whose keys exist."""
        names = self.model.members()
        return [
            person for person in self.people.values() if person.name in names and person.computer
        ]

    def hosted(self) -> list[Person]:
        return [person for person in self.members() if person.is_hosted]

    def keyless(self) -> list[Person]:
        """Return the members who have lost their keys."""
        names = self.model.members() - {NAME}
        return [
            person
            for person in self.people.values()
            if person.name in names and not person.computer
        ]

    def name_of(self, feed: str) -> str:
        return next((person.name for person in self.people.values() if feed in person.feeds), feed)

    def running(self) -> list[Computer]:
        return [computer for computer in self.computers.values() if computer.service]

    def surviving(self) -> set[str]:
        """Return the ids of the messages and files on all computers that are not dead."""
        living = [computer for computer in self.computers.values() if not computer.is_dead]
        return set().union(*(computer.holdings() for computer in living))

    def surviving_of(self, feed: str) -> set[str]:
        """Return the ids of the messages of one key among them."""
        messages = [
            message
            for computer in self.computers.values()
            for message in computer.messages.values()
        ]
        return self.surviving() & {message.key for message in messages if message.author == feed}

    def unique(self, name: str) -> str:
        return f"{name}-{next(self._numbers)}"

    def note(
        self, kind: str, peer: Service, about: str = "", hidden_from: frozenset[str] = frozenset()
    ) -> None:
        """Tell the model that a peer's newest message is a deed of its owner."""
        actor = self.name_of(peer.keyring.id)
        self.model.deeds.append(Deed(kind, actor, about, newest_key(peer), hidden_from))

    async def remove(self, steward: Service, kind: str, name: str) -> str:
        """Publish one of ``REMOVALS``, and return the id of its message."""
        arguments = {"circle": self.circle_at(steward), "people": [self.people[name].feed]}
        if kind == "remove":
            done = await call(steward, "circles.remove", **arguments)
        else:
            done = await call(steward, "circles.removeForGood", anyway=True, **arguments)
        return done["messages"][0] if done["messages"] else newest_key(steward)

    def set_clock_error(self, error_s: float) -> None:
        self.clock.set(time.time() - self.clock_error_s + error_s)
        self.clock_error_s = error_s

    async def dial(self, caller: Computer, callee: Computer) -> None:
        await OfflineClient(caller.service).call("conn.connect", callee.service.addresses()[0])

    async def settle(self) -> None:
        """Wait until no log grows. Equal logs would be the wrong condition."""
        for computer in self.running():
            owners = [running.owner for running in self.running()]
            for owner in [name for name in computer.to_dial if name in owners]:
                computer.to_dial.remove(owner)
                with suppress(ApiError):  # a peer turns away somebody whom it blocks in public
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
        return [peer.store.log.last_no for computer in self.running() for peer in computer.peers()]

    def _note_holdings(self) -> None:
        for computer in self.running():
            computer.look()
            for photo in self.model.of_kind("photo"):
                if any(peer.blobs.size(photo.key) for peer in computer.peers()):
                    computer.files.add(photo.key)
        if not excuses.promises_nothing(self.host):
            self.host.disk.promised |= self.host.holdings()


def newest_key(peer: Service) -> str:
    feed = peer.keyring.id
    return peer.store.log.at(feed, peer.store.log.received(feed)).key
