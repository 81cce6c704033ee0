"""Connects each hosted member's peer to the host's, within their common process.

The cores decide what travels (``gossip/exchange/hosting.py``). This module gives them their
connections, and tells each what it must know of the others.
"""

import asyncio
import contextvars
import socket
from collections.abc import AsyncIterator, Callable, Collection
from contextlib import asynccontextmanager
from functools import partial
from typing import NamedTuple

from lichen.feed.message import FeedId
from lichen.gossip import effects, events
from lichen.gossip.exchange.hosting import Interests
from lichen.node.errors import store_errors
from lichen.node.logs import log
from lichen.node.net.links import Link
from lichen.node.runtime.service import Service
from lichen.store.ingest import IngestResult
from lichen.words import N_

RECONNECT_S = 1.0
"""The pause before a broken connection is replaced."""
CHECK_S = 0.05
"""How often the host's log is compared with that of a member who moves out."""
MARKS_S = 0.3
"""The delay of delivery marks, so that all members' copies of a message cause one update."""


class _End(Link):
    """One end of an in-process connection."""

    def __init__(self, service: Service, remote: FeedId | None, ended: asyncio.Event) -> None:
        connection = service.keyring.open_connection(remote)
        super().__init__(service.shell, connection, is_client=remote is not None)
        self.address = events.IN_PROCESS
        self._ended = ended

    def connection_lost(self, exc: Exception | None) -> None:
        self._ended.set()
        super().connection_lost(exc)


class _Running(NamedTuple):
    """A peer, and its context variables: no callback may inherit those of another peer."""

    service: Service
    variables: contextvars.Context

    def run(self, work: Callable[[], object]) -> None:
        try:
            self.variables.copy().run(work)
        except Exception:  # one peer's damaged folder must not stop the peer that has news for it
            log.exception("host-link-failed", peer=self.service.keyring.id[:9])

    def deliver(self, event: events.Event) -> None:
        self.run(partial(self.service.shell.deliver, event))

    async def attach(self, end: _End, stream: socket.socket) -> None:
        connecting = asyncio.get_running_loop().create_connection(lambda: end, sock=stream)
        await asyncio.create_task(connecting, context=self.variables.copy())


class HostLinks:
    """The connections of one host's members. The host's peer must be open."""

    def __init__(self, host: Service) -> None:
        self._host = _Running(host, contextvars.Context())
        self._id = host.keyring.id
        self._members: frozenset[FeedId] = frozenset()
        self._moved_out: frozenset[FeedId] = frozenset()
        self._connected: dict[FeedId, _Running] = {}
        self._interests: dict[FeedId, Interests] = {}
        self._computers: dict[FeedId, set[FeedId]] = {}
        """The ``Needs.computers`` of each member. They are kept while a member restarts."""
        self._copied: set[FeedId] = set()
        """The authors whose delivery marks are about to be updated."""
        self.on_overtaken: Callable[[FeedId], None] = lambda _feed: None
        """Called when a message of a connected member arrives that their own peer lacks."""
        host.machine_listeners.append(self._on_machine_event)
        host.shell.on_ingested = self._on_ingested
        host.shell.on_receipt = self._on_receipt
        host.route.watchers.append(self._on_proxy)

    def set_members(self, feeds: Collection[FeedId], moved_out: Collection[FeedId] = ()) -> None:
        """Name all members, running or not. The host's peer replicates their feeds privately.

        The key of one who has ``moved_out`` stands for another computer, which can be a witness.
        """
        self._moved_out = frozenset(moved_out)
        self._members = frozenset(feeds)
        self._tell_all()

    def note_moved_out(self, feed: FeedId) -> None:
        """Count a member's key as another computer from now on."""
        self.set_members(self._members, self._moved_out | {feed})

    @asynccontextmanager
    async def connect(self, member: Service) -> AsyncIterator[None]:
        """Keep an open member connected to the host's peer during a block."""
        feed = member.keyring.id
        shell = member.shell
        running = self._connected[feed] = _Running(member, contextvars.copy_context())
        shell.host = self._host.service.shell
        shell.on_interests = partial(self._on_interests, feed)
        shell.on_ingested = self._on_ingested
        member.circle_feeds.on_computers = partial(self._on_computers, member)
        self._interests[feed] = shell.core.interests()
        self._computers[feed] = member.circle_feeds.needs.computers
        self._tell_all()
        self._share_proxy(running)
        stay_connected = partial(self._stay_connected, running)
        task = member.context.loops.start("host-link", N_("Network"), stay_connected)
        try:
            yield
        finally:
            task.cancel()
            del self._connected[feed]
            shell.on_interests = member.circle_feeds.on_computers = lambda: None
            shell.copies.in_process = {}
            self._tell_all()
            await asyncio.wait([task])

    async def holds_all(self, member: Service) -> None:
        """Wait until every own message of a member is on the host's disk, and can be passed on.

        It has no timeout, and a guarded member sends nothing. Raises ApiError if a disk fails.
        """
        with store_errors():
            await asyncio.to_thread(member.store.wait_published)
            flushed = None
            while flushed != (last := member.store.log.received(member.keyring.id)):
                if self._holds(member, last):
                    await asyncio.wrap_future(self._host.service.store.flush())
                    flushed = last
                else:
                    await asyncio.sleep(CHECK_S)

    def _holds(self, member: Service, sequence: int) -> bool:
        feed = member.keyring.id
        held = self._host.service.store.log
        own = member.store.log.at(feed, sequence)
        copy = held.at(feed, sequence)
        if own is None or copy is None:
            return sequence == 0
        return own.key == copy.key and held.audited(feed) >= sequence

    async def _stay_connected(self, member: _Running) -> None:
        while True:
            try:
                await self._connect_once(member)
            except OSError as error:  # such as too many open files
                log.warning("host-link", reason=str(error))
            await asyncio.sleep(RECONNECT_S)

    async def _connect_once(self, member: _Running) -> None:
        ended = asyncio.Event()
        server = _End(self._host.service, None, ended)
        client = _End(member.service, self._id, ended)
        first, second = socket.socketpair()
        try:
            await asyncio.shield(
                asyncio.gather(self._host.attach(server, first), member.attach(client, second))
            )
            await ended.wait()
        finally:
            self._host.run(partial(server.abort, "stopping"))
            client.abort("stopping")

    def _everybody(self) -> dict[FeedId, _Running]:
        return {self._id: self._host, **self._connected}

    def _tell_all(self) -> None:
        everybody = self._everybody()
        logs = {feed: each.service.store.log for feed, each in everybody.items()}
        here = (self._members - self._moved_out).union(logs)
        event = events.HostingChanged(self._id, here, frozenset(logs))
        for each in everybody.values():
            each.service.shell.copies.in_process = logs
            each.deliver(event)
        members = sorted(self._members.union(self._connected))
        self._interests = {feed: self._interests.get(feed, Interests()) for feed in members}
        self._tell_host()
        self._computers = {feed: self._computers[feed] for feed in here & self._computers.keys()}
        self._tell_computers()

    def _on_computers(self, member: Service) -> None:
        self._computers[member.keyring.id] = member.circle_feeds.needs.computers
        self._tell_computers()

    def _tell_computers(self) -> None:
        computers = set[FeedId]().union(*self._computers.values())
        self._host.run(partial(self._host.service.circle_feeds.set_computers_of_hosted, computers))

    def _tell_host(self) -> None:
        """Pass on all interests. The core reads only those that have been replaced."""
        self._host.deliver(events.InterestsChanged(dict(self._interests)))

    def _on_interests(self, feed: FeedId) -> None:
        interests = self._connected[feed].service.shell.core.interests()
        if interests != self._interests[feed]:
            self._interests[feed] = interests
            self._tell_host()

    def _on_machine_event(self, event: events.Event) -> None:
        for member in self._connected.values():
            member.run(partial(member.service.on_machine_event, event))

    def _on_proxy(self) -> None:
        for member in self._connected.values():
            self._share_proxy(member)

    def _share_proxy(self, member: _Running) -> None:
        member.run(partial(member.service.route.change, self._host.service.route.proxy))
        member.deliver(events.Resumed())

    def _on_receipt(self, receipt: effects.ReportReceipt) -> None:
        if (member := self._connected.get(receipt.member)) is not None:
            member.run(partial(self._save_receipt, member.service, receipt))

    def _save_receipt(self, member: Service, receipt: effects.ReportReceipt) -> None:
        copies = member.shell.copies
        is_new = receipt.sequence > copies.held_by(receipt.peer)
        if is_new and self._holds(member, receipt.sequence):
            copies.save(receipt.peer, receipt.sequence)

    def _on_ingested(self, result: IngestResult) -> None:
        for grown in result.progress:
            member = self._connected.get(grown.feed)
            if member and grown.last > member.service.store.log.received(grown.feed):
                member.run(partial(self.on_overtaken, grown.feed))
            if grown.feed == self._id or grown.feed in self._connected:
                if not self._copied:
                    asyncio.get_running_loop().call_later(MARKS_S, self._update_marks)
                self._copied.add(grown.feed)

    def _update_marks(self) -> None:
        authors, self._copied = self._copied, set()
        for feed, each in self._everybody().items():
            if feed in authors:
                each.run(each.service.shell.copies.on_change)
