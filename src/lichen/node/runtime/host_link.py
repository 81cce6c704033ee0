"""Connects each hosted member's peer to the host's, within their common process.

A *host* runs a separate peer for each of its *members*. Those accept no connections, so the host's
peer fetches and relays for them, over one socket pair each. Each peer has its own *core*, which
decides what travels (``gossip/exchange/hosting.py``). This module gives the cores their
connections, and tells each what it must know of the others:

    to all          who is hosted here, and whose peer runs
    to the host     each member's interests (wanted feeds and contacts), and the computers of
                    their private circles
    to a member     changes of clock, network and proxy, and the receipts that the host collects

A *receipt* says how much of a feed another peer has. *Delivery marks* show on a page who has a
message. ``features/hosting`` creates one ``HostLinks``, and connects each member while their peer
is open.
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
    """One end of an in-process connection: the client to ``remote``, or the server for None."""

    def __init__(self, service: Service, remote: FeedId | None, ended: asyncio.Event) -> None:
        connection = service.keyring.open_connection(remote)
        super().__init__(service.shell, connection, is_client=remote is not None)
        self.address = events.IN_PROCESS
        self._ended = ended

    def connection_lost(self, exc: Exception | None) -> None:
        self._ended.set()
        super().connection_lost(exc)


class _RunningPeer(NamedTuple):
    """A peer, and its context variables: no callback may inherit those of another peer.

    They say for whom work is done, such as whose turn at the threads it takes and in which time
    zone.
    """

    service: Service
    variables: contextvars.Context

    def run(self, work: Callable[[], object]) -> None:
        """Call a function with this peer's context variables, and only log its failure."""
        try:
            self.variables.copy().run(work)
        except Exception:  # one peer's damaged folder must not stop the peer that has news for it
            log.exception("host-link-failed", peer=self.service.keyring.id[:9])

    def deliver(self, event: events.Event) -> None:
        self.run(partial(self.service.shell.deliver, event))

    async def attach(self, end: _End, stream: socket.socket) -> None:
        """Serve a socket with ``end``, whose callbacks get this peer's context variables."""
        connecting = asyncio.get_running_loop().create_connection(lambda: end, sock=stream)
        await asyncio.create_task(connecting, context=self.variables.copy())


class HostLinks:
    """The connections of one host's members. The host's peer must be open."""

    def __init__(self, host: Service) -> None:
        self._host = _RunningPeer(host, contextvars.Context())
        self._id = host.keyring.id
        self._members: frozenset[FeedId] = frozenset()
        """All members, also those whose peer does not run and those who have moved out."""
        self._moved_out: frozenset[FeedId] = frozenset()
        self._connected: dict[FeedId, _RunningPeer] = {}
        self._interests: dict[FeedId, Interests] = {}
        self._computers: dict[FeedId, set[FeedId]] = {}
        """The ``Needs.computers`` of each member. They are kept while a member restarts."""
        self._marks_due: set[FeedId] = set()
        """The authors whose delivery marks are about to be updated."""
        self.on_overtaken: Callable[[FeedId], None] = lambda _feed: None
        """Called when a message of a connected member arrives that their own peer lacks.

        Their key then signs on another computer too, which could fork their feed.
        """
        host.machine_listeners.append(self._on_machine_event)
        host.shell.on_ingested = self._on_ingested
        host.shell.on_receipt = self._on_receipt
        host.route.watchers.append(self._on_proxy)

    def set_members(self, feeds: Collection[FeedId], moved_out: Collection[FeedId] = ()) -> None:
        """Name all members, running or not. The host's peer replicates their feeds privately.

        The key of one who has ``moved_out`` stands for another computer. Unlike a peer of this
        host, it can thus confirm that a restored feed is complete.
        """
        self._moved_out = frozenset(moved_out)
        self._members = frozenset(feeds)
        self._announce_members()

    def note_moved_out(self, feed: FeedId) -> None:
        """Count a member's key as another computer from now on."""
        self.set_members(self._members, self._moved_out | {feed})

    @asynccontextmanager
    async def connect(self, member: Service) -> AsyncIterator[None]:
        """Keep an open member connected to the host's peer during a block."""
        feed = member.keyring.id
        shell = member.shell
        running = self._connected[feed] = _RunningPeer(member, contextvars.copy_context())
        shell.host = self._host.service.shell
        shell.on_interests = partial(self._on_interests, feed)
        shell.on_ingested = self._on_ingested
        member.circle_feeds.on_computers = partial(self._on_computers, member)
        self._interests[feed] = shell.core.interests()
        self._computers[feed] = member.circle_feeds.needs.computers
        self._announce_members()
        self._share_proxy(running)
        stay_connected = partial(self._stay_connected, running)
        task = member.context.loops.start("host-link", N_("Network"), stay_connected)
        try:
            yield
        finally:
            task.cancel()
            del self._connected[feed]
            shell.on_interests = lambda: None
            member.circle_feeds.on_computers = lambda: None
            shell.copies.in_process = {}
            self._announce_members()
            await asyncio.wait([task])

    async def holds_all(self, member: Service) -> None:
        """Wait until every own message of a member is on the host's disk, and can be passed on.

        It is for a member who moves out. It has no timeout, and can wait for ever for a member
        whose publishing guard is up, since that one sends no own messages. Raises ApiError if a
        disk fails.
        """
        with store_errors():
            await asyncio.to_thread(member.store.wait_published)
            flushed_sequence = None
            # The member's feed may have grown during the flush, so its length is read again.
            while flushed_sequence != (last := member.store.log.received(member.keyring.id)):
                if self._host_holds(member, last):
                    await asyncio.wrap_future(self._host.service.store.flush())
                    flushed_sequence = last
                else:
                    await asyncio.sleep(CHECK_S)

    def _host_holds(self, member: Service, sequence: int) -> bool:
        """Return whether the host has verified a member's own message with this sequence.

        The ids are compared, since the host could have another branch of a fork. Sequence 0 stands
        for an empty feed, which is always held.
        """
        feed = member.keyring.id
        host_log = self._host.service.store.log
        own = member.store.log.at(feed, sequence)
        copy = host_log.at(feed, sequence)
        if own is None or copy is None:
            return sequence == 0
        return own.key == copy.key and host_log.audited(feed) >= sequence

    async def _stay_connected(self, member: _RunningPeer) -> None:
        while True:
            try:
                await self._connect_once(member)
            except OSError as error:  # such as too many open files
                log.warning("host-link", reason=str(error))
            await asyncio.sleep(RECONNECT_S)

    async def _connect_once(self, member: _RunningPeer) -> None:
        """Connect a member to the host, and return when either end is lost."""
        ended = asyncio.Event()
        server = _End(self._host.service, None, ended)
        client = _End(member.service, self._id, ended)
        server_socket, client_socket = socket.socketpair()
        try:
            await asyncio.shield(
                asyncio.gather(
                    self._host.attach(server, server_socket), member.attach(client, client_socket)
                )
            )
            await ended.wait()
        finally:
            self._host.run(partial(server.abort, "stopping"))
            client.abort("stopping")

    def _everybody(self) -> dict[FeedId, _RunningPeer]:
        return {self._id: self._host, **self._connected}

    def _announce_members(self) -> None:
        """Tell each peer who is hosted here and runs, and update what the host does for them."""
        everybody = self._everybody()
        logs = {feed: peer.service.store.log for feed, peer in everybody.items()}
        hosted_here = (self._members - self._moved_out).union(logs)
        event = events.HostingChanged(self._id, hosted_here, frozenset(logs))
        for peer in everybody.values():
            peer.service.shell.copies.in_process = logs
            peer.deliver(event)
        members = sorted(self._members.union(self._connected))
        # A member whose peer is closed keeps their last interests, so the host goes on fetching for
        # them.
        self._interests = {feed: self._interests.get(feed, Interests()) for feed in members}
        self._tell_interests()
        self._computers = {
            feed: self._computers[feed] for feed in hosted_here & self._computers.keys()
        }
        self._tell_computers()

    def _on_computers(self, member: Service) -> None:
        self._computers[member.keyring.id] = member.circle_feeds.needs.computers
        self._tell_computers()

    def _tell_computers(self) -> None:
        computers = set[FeedId]().union(*self._computers.values())
        self._host.run(partial(self._host.service.circle_feeds.set_computers_of_hosted, computers))

    def _tell_interests(self) -> None:
        """Give the host's core all members' interests. It reads only those that were replaced."""
        self._host.deliver(events.InterestsChanged(dict(self._interests)))

    def _on_interests(self, feed: FeedId) -> None:
        interests = self._connected[feed].service.shell.core.interests()
        if interests != self._interests[feed]:
            self._interests[feed] = interests
            self._tell_interests()

    def _on_machine_event(self, event: events.Event) -> None:
        for member in self._connected.values():
            member.run(partial(member.service.on_machine_event, event))

    def _on_proxy(self) -> None:
        for member in self._connected.values():
            self._share_proxy(member)

    def _share_proxy(self, member: _RunningPeer) -> None:
        """Make a member dial through the host's proxy, or through none if the host has none."""
        member.run(partial(member.service.route.change, self._host.service.route.proxy))
        # As after sleep, this makes the core test its connections and dial again.
        member.deliver(events.Resumed())

    def _on_receipt(self, receipt: effects.ReportReceipt) -> None:
        if (member := self._connected.get(receipt.member)) is not None:
            member.run(partial(self._save_receipt, member.service, receipt))

    def _save_receipt(self, member: Service, receipt: effects.ReportReceipt) -> None:
        """Save a receipt that the host has collected for a member, if it is higher than the last.

        The other peer has confirmed the host's copy, so that must be the member's own message.
        """
        copies = member.shell.copies
        is_new = receipt.sequence > copies.held_by(receipt.peer)
        if is_new and self._host_holds(member, receipt.sequence):
            copies.save(receipt.peer, receipt.sequence)

    def _on_ingested(self, result: IngestResult) -> None:
        """React to messages that the host or any member has stored."""
        for grown in result.progress:
            member = self._connected.get(grown.feed)
            if member and grown.last > member.service.store.log.received(grown.feed):
                member.run(partial(self.on_overtaken, grown.feed))
            # A peer of this process has got a message of another, whose delivery marks may change.
            # The first such author starts the timer.
            if grown.feed == self._id or grown.feed in self._connected:
                if not self._marks_due:
                    asyncio.get_running_loop().call_later(MARKS_S, self._update_marks)
                self._marks_due.add(grown.feed)

    def _update_marks(self) -> None:
        authors, self._marks_due = self._marks_due, set()
        for feed, peer in self._everybody().items():
            if feed in authors:
                peer.run(peer.service.shell.copies.on_change)
