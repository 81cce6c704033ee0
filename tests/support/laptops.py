"""Members' own computers, which know a street only through its sites."""

from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

from hosts import Street, open_street
from ports import reserve_port
from public_sites import own_address

from lichen.features.hosting import api
from lichen.feed.identity import Identity

SETTINGS = {"has_lan": False, "has_pubs": False, "allows_loopback": True}


def feed_of(computer: Street) -> Any:
    return computer.service.keyring.id


def circle_at(computer: Street) -> Any:
    return computer.service.peer_for("").circles.get(computer.circle)


def is_connected(computer: Street, other: Street) -> bool:
    return feed_of(other) in computer.service.peer_for("").neighbours()


def has_all_of(holder: Street, author: Any) -> bool:
    """Return whether a computer has every message of another one, or of a phone."""
    feed = author.service.keyring.id
    return holder.service.store.log.received(feed) == author.service.store.log.received(feed)


def failures(computer: Street) -> set[str | None]:
    return {address.last_error for address in computer.service.shell.core.snapshot().addresses}


class Laptops:
    """Ana's street, and the computers around it. Each is a ``Street`` as its owner sees it."""

    ana: Street

    def __init__(self, open_peer: Any, until: Any, folder: Path) -> None:
        self._open_peer = open_peer
        self._until = until
        self._folder = folder
        self._running: dict[Street, AsyncExitStack] = {}

    @asynccontextmanager
    async def running(self) -> AsyncIterator[Laptops]:
        stack = AsyncExitStack()
        street = open_street(self._open_peer, self._until, self._folder, is_dialled=True)
        self.ana = await stack.enter_async_context(street)
        self._running[self.ana] = stack
        try:
            yield self
        finally:
            for computer in reversed([*self._running]):
                await self.stop(computer)

    async def start(self, name: str, identity: Identity | None = None) -> Street:
        stack = AsyncExitStack()
        peer = await stack.enter_async_context(self._open_peer(name, identity=identity, **SETTINGS))
        computer = Street(peer, self._until, stack)
        computer.circle = self.ana.circle
        self._running[computer] = stack
        return computer

    async def stop(self, computer: Street) -> None:
        await self._running.pop(computer).aclose()

    async def join(self, name: str) -> Street:
        """Return the computer of somebody who has joined by the poster."""
        computer = await self.start(name)
        await computer.call("poster.ask", self.ana.link, {"name": name})
        await self.admit(computer)
        return computer

    async def admit(self, computer: Street) -> None:
        ana = self.ana
        feed = feed_of(computer)
        await ana.call("poster.admit", ana.circle, [feed], {"shareHistory": True, "asNew": True})
        await self._until(lambda: circle_at(ana).has_joined(feed))
        await self._until(lambda: computer.service.circle_feeds.needs.streets)

    async def open_site(self, computer: Street) -> None:
        name = computer.service.home.directory.name.lower()
        port = self._running[computer].enter_context(reserve_port())
        address = own_address(self._folder, f"{name}.localhost", port)
        computer.origin = (await computer.ask(api.StartHosting(address))).site.origin
        await computer.ask(api.HostPoster(computer.circle))
        await self._until(lambda: feed_of(computer) in circle_at(self.ana).sites())
