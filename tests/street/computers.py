"""A computer with a real peer, its backup disk, and the people who use it."""

import asyncio
import shutil
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import httpx

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.features.hosting.host import Host
from lichen.feed.identity import Identity
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.service import Service
from lichen.store.log import Stored

START_S_MAX = 30
MESSAGES_MAX = 10_000


async def call(peer: Service, method: str, **members: Any) -> Any:
    return await OfflineClient(peer).call(method, members)


class Disk:
    """A backup disk. A file that is open when it drops out receives nothing more."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.promised: set[str] = set()
        """The ids of the messages and files that the manual says a restore brings back."""
        self._drawer = folder.with_suffix(".unplugged")
        folder.mkdir()

    @property
    def is_plugged(self) -> bool:
        return not self._drawer.exists()

    def unplug(self) -> None:
        if self.is_plugged:
            shutil.copytree(self.folder, self._drawer)
            shutil.rmtree(self.folder)

    def plug(self) -> None:
        if not self.is_plugged:
            self._drawer.rename(self.folder)


@dataclass(eq=False)
class Computer:
    owner: str
    folder: Path
    port: int
    disk: Disk | None = None
    origin: str = ""
    """The origin of the computer's site, if it is a host."""
    is_dead: bool = False
    service: Service | None = None
    to_dial: list[str] = field(default_factory=list)
    """The owners of the computers whose addresses will be typed here, once both are on."""
    messages: dict[str, Stored] = field(default_factory=dict)
    """What its peers held when they were last looked at, like the next three."""
    files: set[str] = field(default_factory=set)
    forked: set[str] = field(default_factory=set)
    keyrings: dict[str, Keyring] = field(default_factory=dict)
    _running: AsyncExitStack = field(default_factory=AsyncExitStack)
    dialled_by: Computer | None = None
    """The one computer that was given its address, if it was given none itself."""
    offer: str = ""
    """The message with which its owner has offered a site as the standby."""

    @property
    def is_host(self) -> bool:
        return bool(self.origin)

    async def start(self) -> None:
        if self.service is not None:
            return
        settings = Settings(
            port=self.port, host="127.0.0.1", has_lan=False, has_pubs=False, allows_loopback=True
        )
        service = Service(Home(self.folder), settings, all_apps(), LOCAL_API)
        await service.open(is_online=True)
        self._running.push_async_callback(service.close)
        await service.listen()
        await self._running.enter_async_context(run_app_work(service))
        self.service = service
        for _ in range(START_S_MAX):
            await asyncio.sleep(1)
            if all(hosted.service or not hosted.should_run for hosted in self._hosted()):
                break

    async def stop(self) -> None:
        self.look()
        self.service = None
        await self._running.aclose()

    def peers(self) -> list[Service]:
        everybody = [self.service, *(hosted.service for hosted in self._hosted())]
        return [peer for peer in everybody if peer is not None]

    def peer_of(self, feed: str) -> Service | None:
        return next((peer for peer in self.peers() if peer.keyring.id == feed), None)

    def look(self) -> None:
        """Note what the running peers hold, which stays known while the computer is off."""
        for peer in self.peers():
            log = peer.store.log
            self.messages |= {message.key: message for message in log.since(0, MESSAGES_MAX)}
            self.forked |= log.forked()
            self.keyrings[peer.keyring.id] = peer.keyring

    def holdings(self) -> set[str]:
        self.look()
        return self.files.union(self.messages)

    def _hosted(self) -> list[Any]:
        return Host.of(self.service).roster.all() if self.service and self.is_host else []


@dataclass(eq=False)
class Person:
    name: str
    identity: Identity
    computer: Computer | None
    """Where they use their key; None if it is lost."""
    has_words: bool = True
    cookies: httpx.Cookies = field(default_factory=httpx.Cookies)
    """The cookies of the person's phone."""
    arrival: str = ""
    """The message with which a hosted key has joined the circle."""
    other_keys: list[Person] = field(default_factory=list)
    """The same person with each key that was replaced, and where that key is."""

    @property
    def feed(self) -> str:
        return self.identity.id

    @property
    def feeds(self) -> list[str]:
        return [person.feed for person in (self, *self.other_keys)]

    @property
    def is_hosted(self) -> bool:
        return self.computer is not None and self.computer.owner != self.name

    @property
    def peer(self) -> Service | None:
        return self.computer.peer_of(self.feed) if self.computer else None
