"""The peers of the demo. Each has its own folder, key and port; all share a new network key.

The visitor can switch any neighbour off at any time. So the script holds no peer across a wait: it
goes through ``act`` or ``use``, which wait for the peer and tell the running job why.
"""

import asyncio
import os
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from pathlib import Path

from msgspec.structs import replace

from lichen.api.client import OfflineClient
from lichen.apps.circles.membership.actions import STILL_INDEXING
from lichen.demo import script
from lichen.demo.arrivals import Arrivals, Item
from lichen.demo.computer import Computer, OpenWeb
from lichen.demo.jobs import Changes, Jobs, Need, Obstacle, waiting_for
from lichen.demo.links import POLL_S, Links
from lichen.demo.relay import LOOPBACK
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.gossip.events import BlobStored
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.requests import Request
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish
from lichen.people.abouts import encode_follow, encode_profile
from lichen.store.ingest import IngestResult

FILES_MIN = 1024
"""File descriptors that eight peers may need. The soft limit on macOS is 256."""


class Neighbourhood:
    """The computers by their names in the script, their links, and what has arrived where."""

    def __init__(self, folder: Path, apps: Sequence[App], open_web: OpenWeb) -> None:
        settings = Settings(port=0, host=LOOPBACK, network_key=os.urandom(32), lan="off")
        # Only the visitor reads announced addresses, or everybody would dial the one that there is.
        own_settings = {script.VISITOR: replace(settings, has_pubs=True, allows_loopback=True)}
        self._apps = apps
        self._computers = {
            name: Computer(
                name, Home(folder / name.lower()), own_settings.get(name, settings), open_web
            )
            for name in script.EVERYBODY
        }
        self._names: dict[FeedId | None, str] = {}
        self.folder = folder
        self.changes = Changes()
        self.jobs = Jobs(self.changes)
        self.links = Links(self._computers, self.jobs, self.changes)
        self.arrivals = Arrivals()

    def __getitem__(self, name: str) -> Computer:
        return self._computers[name]

    @property
    def visitor(self) -> Service:
        """The visitor's peer, which runs as long as the demo."""
        with self[script.VISITOR].in_use() as service:
            return service

    def name_of(self, feed: FeedId | None) -> str | None:
        """Return the name that a feed has in the script."""
        return self._names.get(feed)

    @asynccontextmanager
    async def running(self) -> AsyncIterator[None]:
        """Run the peers, with their names, follows and links. Raises ApiError."""
        async with AsyncExitStack() as opened:
            for computer in self._computers.values():
                opened.push_async_callback(computer.switch_off)
            opened.push_async_callback(self.links.close)
            opened.push_async_callback(self.jobs.close)
            for name in script.EVERYBODY:
                await self.switch_on(name)
            await asyncio.gather(*map(self._introduce, script.EVERYBODY))
            await self.links.open()
            await self._announce_chosen_link()
            yield

    async def _introduce(self, name: str) -> None:
        about = {"name": name + script.NAME_SUFFIX, "description": script.DESCRIPTIONS[name]}
        friends = [
            friend for pair in script.FRIENDS if name in pair for friend in pair if friend != name
        ]
        followed = [script.VISITOR] if name == script.STRANGER else friends
        follows = [encode_follow(self[other].feed) for other in followed]
        async with self.use(name) as service:
            await service.publish([encode_profile(self[name].feed, {**about}), *follows])

    async def _announce_chosen_link(self) -> None:
        """Publish the address of ``CHOSEN_LINK``, and wait until the visitor's peer has used it."""
        reader, announcer = script.CHOSEN_LINK
        port = self.links.relay_port(script.CHOSEN_LINK)
        address: JsonValue = {"host": LOOPBACK, "port": port, "key": self[announcer].feed}
        async with self.use(announcer) as service:
            await service.publish([{"type": "pub", "address": address}])
        await self.catch_up(reader, announcer)
        async with self.use(reader) as service:
            # By itself, a peer looks for new addresses only every few seconds.
            while not service.candidates.offered:
                await asyncio.sleep(POLL_S)
                await service.candidates.scan()
        await self.changes.until(lambda: script.CHOSEN_LINK in self.links.connections())

    # Switching

    async def switch_on(self, name: str) -> None:
        """Start a peer, and connect it. Raises ApiError."""
        await finish(self[name].switch_on(self._apps, partial(self._observe, name)))
        self.links.redial(name)
        self.changes.notify()

    async def switch_off(self, name: str) -> None:
        """Close a neighbour's peer."""
        await finish(self[name].switch_off())
        self.changes.notify()

    def _observe(self, name: str, service: Service) -> None:
        def on_messages(result: IngestResult, sender: FeedId | None) -> None:
            for grown in result.progress:
                if author := self.name_of(grown.feed):
                    sequences = range(grown.first, grown.last + 1)
                    self.arrivals.add_messages(name, self.name_of(sender), author, sequences)
            self.changes.notify()

        def on_blob(stored: BlobStored) -> None:
            sender = service.shell.peer_at(stored.connection)
            self.arrivals.add_blob(name, self.name_of(sender), stored.blob)
            self.changes.notify()

        def on_notice(notice: Notice) -> None:
            if notice.topic in {"connected", "disconnected"}:
                self.changes.notify()

        self._names[service.keyring.id] = name
        self._note_stored(name, service)
        service.shell.ingest_listeners.append(on_messages)
        service.shell.blob_listeners.append(on_blob)
        service.hub.listen(on_notice)
        if name != script.VISITOR:
            self.jobs.start(self._obey_stop(name, service))

    def _note_stored(self, name: str, service: Service) -> None:
        """Record what a peer has already. It dials while it opens, before anybody can listen."""
        for feed, sequence in service.store.log.clock().items():
            if sequence and (author := self.name_of(feed)):
                self.arrivals.add_messages(name, None, author, range(1, sequence + 1))
        for blob in service.store.blobs.sizes():
            self.arrivals.add_blob(name, None, blob)

    async def _obey_stop(self, name: str, service: Service) -> None:
        """Switch a neighbour off when its peer asks to stop, as it does for a repair."""
        await service.run_until_stopped()
        if self[name].service is service:
            await self.switch_off(name)

    # Acting

    async def receive(self, reader: str, item: Item) -> None:
        """Wait until a peer has stored an item."""
        if reader not in self.arrivals.of(item):
            with waiting_for(Need(reader, item)):
                await self.changes.until(lambda: reader in self.arrivals.of(item))

    async def catch_up(self, reader: str, *authors: str) -> None:
        """Wait until ``reader`` has every message that ``authors`` have published so far."""
        for item in [self.arrivals.newest(author) for author in authors]:
            await self.receive(reader, item)

    @asynccontextmanager
    async def use(self, name: str) -> AsyncIterator[Service]:
        """Wait until a peer runs, and keep it open during a block, which must be short."""
        if self[name].service is None:
            with waiting_for(Obstacle("off", name)):
                await self.changes.until(lambda: self[name].service)
        with self[name].in_use() as service:
            yield service

    async def act[Result](self, name: str, request: Request[Result], *heard: str) -> Result:
        """Make a request as somebody, once they have the messages of ``heard``. Raises ApiError."""
        await self.catch_up(name, *heard)
        async with self.use(name) as service:
            return await ask(service, request)

    async def ask_until[Result](
        self, name: str, request: Request[Result], is_so: Callable[[Result], object]
    ) -> None:
        """Repeat a reading request as the peer's log grows, until ``is_so`` accepts the result."""
        while True:
            async with self.use(name) as service:
                grown = service.hub.growth()
                if is_so(await ask(service, request)):
                    return
            while not grown.is_set() and self[name].service is service:
                await self.changes.next.wait()


async def ask[Result](service: Service, request: Request[Result]) -> Result:
    """Make a request once a peer has indexed its circles. Raises ApiError."""
    while True:
        await asyncio.wrap_future(service.store.wait_folded("circles", "polls"))
        try:
            return await request.call(OfflineClient(service))
        except ApiError as error:
            if error.message != STILL_INDEXING:  # another message can arrive at any moment
                raise
