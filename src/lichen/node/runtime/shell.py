"""The shell around the core: it delivers events to the core and performs its effects.

The *core* (``gossip.Node``) makes the protocol's decisions, such as retries, back-off, timeouts and
the choice of peers, but does no I/O. It takes *events*, and returns *effects*: what to send, dial,
store or save. ``Service`` creates one shell for each peer, and other parts attach themselves
through its callbacks.

There is one inbox. Each event is handled completely before the next, effects are performed in
order, and sockets are flushed once the inbox is empty. The core runs on the listening clock
(``node/net/listening.py``), which stands still during a *stall*: a time in which no socket is read.

A *link* is one socket or tunnel, and reports to the shell as its ``LinkOwner``. The core knows it
by a ``ConnectionId`` once its handshake is over. To *ingest* is to validate and store messages. The
*guard* blocks publishing while the own feed may be incomplete here, since a new message could then
fork it. A *receipt* says how much of the own feed another peer has.
"""

import asyncio
from collections import Counter, deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from functools import partial

import msgspec

from lichen.feed.content import Contact
from lichen.feed.intervals import Interval
from lichen.feed.message import FeedId
from lichen.feed.sites import may_be_site
from lichen.gossip import effects, events
from lichen.gossip.effects import Effect
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.node import Node
from lichen.node.invites.guests import Guests
from lichen.node.logs import log
from lichen.node.net.blobs import UNSENT, PeerBlobs
from lichen.node.net.dialer import Dialer
from lichen.node.net.endpoints import TRANSPORTS
from lichen.node.net.links import Handshakes, Link
from lichen.node.net.listening import Deadline, listening_clock
from lichen.node.net.relays import Relays
from lichen.node.net.sender import Remote, Sender
from lichen.node.net.transports.transport import Transport
from lichen.node.net.transports.tunnel import tunnel_transport
from lichen.node.private.contacts import secret_contacts
from lichen.node.runtime import limits
from lichen.node.runtime.automatic import AutomaticSigning
from lichen.node.runtime.hub import Hub, notify_ingested
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.pacing import PacedQueue
from lichen.node.runtime.phone_clocks import PhoneClocks
from lichen.node.runtime.receipts import Copies
from lichen.node.runtime.uptimes import save_uptime
from lichen.node.tasks import wait_at_most
from lichen.store.auditor import AuditNews, FeedsAudited
from lichen.store.errors import StoreError
from lichen.store.ingest import IngestResult
from lichen.store.local import SavedAddress
from lichen.store.store import Store
from lichen.wire.events import Command, MuxrpcEvent

ELSEWHERE = ConnectionId(-1)
"""Stands for the connection of messages that came by other ways, such as radio or a bundle.

No session has it. Own messages from it raise the guard, as from a peer, whereas the connection None
would pass them off as published here.
"""
OWN_AT_ONCE = 10
"""Fewer new own messages than this are decrypted in the event loop: a thread would add delay."""


class Shell:
    """Connects the core to the store and the sockets."""

    def __init__(self, store: Store, keyring: Keyring, core: Node, hub: Hub) -> None:  # noqa: PLR0915 (one a field)
        self.store = store
        self.keyring = keyring
        self.core = core
        self.hub = hub
        self.accept_local: Callable[[Link], None] | None = None
        """Takes over the link of a local program. None unless the peer listens."""
        self.guests: Guests | None = None
        """Serves the links that are made with the key of an invite. They never reach the core."""
        self.transports = list(TRANSPORTS)
        self.restricted: Callable[[str], Sequence[Transport] | None] = lambda _address: None
        """Returns the transports for an address that a message or a friend has named.

        Others choose such an address, so not all may be dialled. None means no restriction.
        """
        self.site_transports: Callable[[str], Sequence[Transport] | None] = self.restricted
        """Returns the transports for a saved address that may be the site of a circle."""
        self.is_guarded = True
        """Whether the guard is up. ``Service`` sets the saved state before the core starts."""
        self.automatic = AutomaticSigning(store.local, keyring.id)
        self.handshakes = Handshakes()
        self.links_max = limits.CONNECTIONS_MAX
        self._is_stopped = False
        self._loop = asyncio.get_running_loop()
        self._clock = listening_clock()
        self._stalled_s = 0.0
        """The length of the loop's stalls, as the core knows it."""
        self._store_results = PacedQueue()
        self._inbox: deque[Event] = deque()
        self._is_handling = False
        self._remotes: dict[ConnectionId, Remote] = {}
        self._connections: dict[Link, ConnectionId] = {}
        self._last_connection_id = 0
        self._timer: Deadline | None = None
        self._dialer = Dialer(keyring, self, self.handshakes, self._dial_failed, self.transports)
        self._waiters: dict[FeedId, list[asyncio.Future[None]]] = {}
        """The calls of ``connected`` that wait for each peer."""
        self._all_lost: asyncio.Event | None = None
        """Exists during ``stop``, and is set when the last link has closed."""
        self._readers = ThreadPoolExecutor(max_workers=1, thread_name_prefix="read")
        self._sender = Sender(self._remotes, store, self._readers, self.deliver)
        self.relays = Relays(self)
        self.transports.append(tunnel_transport(self.relays))
        self.blobs = PeerBlobs(store, self._deliver_blob_event)
        self.blobs.moved_at = core.blobs_moved_at
        self.blob_listeners: list[Callable[[events.BlobStored], None]] = []
        self.ingest_listeners: list[Callable[[IngestResult, FeedId | None], None]] = []
        """Called with each stored batch, and the peer that sent it."""
        self.copies = Copies(store, self.core, keyring.id)
        self.on_own_messages: Callable[[int, int], None] = lambda _first, _last: None
        """Called with the first and the last sequence of new own messages."""
        self.on_own_contacts: Callable[[], None] = lambda: None
        """Called after the owner has followed or blocked somebody, or undone that."""
        self.on_own_searched: Callable[[Interval, Sequence[Contact]], None] = lambda *_: None
        """Called with the sequences of new own messages, and the private contacts in them."""
        self.on_incoming: Callable[[Link], None] = lambda _link: None
        """Called with each peer that has dialled in."""
        self.on_handled: Callable[[], None] = lambda: None
        """Called after events, which may have changed the log or what is replicated."""
        self._phone_clocks = PhoneClocks()
        self.host: Shell | None = None
        """The shell of the host, if this peer is a hosted member. ``HostLinks`` sets it.

        It also sets the three callbacks below, by which host and members learn of each other.
        """
        self.on_interests: Callable[[], None] = lambda: None
        self.on_receipt: Callable[[effects.ReportReceipt], None] = lambda _receipt: None
        self.on_ingested: Callable[[IngestResult], None] = lambda _result: None
        core.withhold_drafts(lambda blob: self.blobs.mark(blob) == UNSENT)

    @property
    def phone_clocks(self) -> PhoneClocks:
        """The readings of signed-in phones, which a host and its members share."""
        return self.host.phone_clocks if self.host else self._phone_clocks

    def deliver(self, event: Event) -> None:
        """Deliver an event to the core and perform its effects. Safe to call within an effect."""
        if self._is_stopped:
            return
        self._inbox.append(event)
        # An effect has caused this event. The loop below is running, and takes it after the earlier
        # ones.
        if self._is_handling:
            return
        self._is_handling = True
        try:
            while self._inbox:
                now, stalled_s = self._clock.read()
                if stalled_s != self._stalled_s:
                    self._stalled_s = stalled_s
                    self._handle(events.Stalled(stalled_s), now)
                self._handle(self._inbox.popleft(), now)
        finally:
            self._is_handling = False
        self._sender.flush()
        self.on_handled()

    def _handle(self, event: Event, now: float) -> None:
        for effect in self.core.handle(event, now):
            self._perform(effect)

    def _deliver_blob_event(self, event: Event) -> None:
        self.deliver(event)
        if isinstance(event, events.BlobStored):
            for listener in self.blob_listeners:
                listener(event)

    def ingested(
        self, result: IngestResult, connection: ConnectionId | None, *, is_public: bool = False
    ) -> None:
        """Report stored messages to the core and the listeners.

        ``connection`` is where they came from, or None if they came from none, as when they are
        published here. ``is_public`` says that none is encrypted, which spares the search for
        private contacts.
        """
        if self._is_stopped:
            return
        self.deliver(
            events.Ingested(
                connection=connection,
                count=result.count,
                progress=tuple(
                    events.Progress(grown.feed, grown.first, grown.last, grown.key)
                    for grown in result.progress
                ),
                rejected=result.rejected,
                forks=result.forks,
                contacts=result.contacts,
                duplicates=result.duplicates,
            )
        )
        for grown in result.progress:
            if grown.feed == self.keyring.id:
                self.on_own_messages(grown.first, grown.last)
                if is_public:
                    self.on_own_searched((grown.first, grown.last), ())
                else:
                    self._find_private_contacts(grown.first, grown.last)
                self.deliver(events.ReceiptsWanted())
        if any(contact.source == self.keyring.id for contact in result.contacts):
            self.on_own_contacts()
        if result.progress:
            self.hub.log_grew()
            self.on_ingested(result)
        peer = self.peer_at(connection)
        for listener in self.ingest_listeners:
            listener(result, peer)
        # Let the live streams run first; notifying reads the messages again.
        self._loop.call_soon(notify_ingested, self.hub, self.store, result, peer)

    def peer_at(self, connection: ConnectionId | None) -> FeedId | None:
        """Return the peer at the other end of a connection, while that is open."""
        remote = None if connection is None else self._remotes.get(connection)
        return remote.link.peer if remote else None

    def _find_private_contacts(self, first: int, last: int) -> None:
        """Decrypt new own messages to find private follows and blocks."""
        contacts = secret_contacts(self.keyring, self.store.log, first, last)
        report = partial(self._report_contacts, (first, last))
        if last - first < OWN_AT_ONCE:
            report(partial(list, contacts))
            return
        future = self._readers.submit(list, contacts)
        # ``report`` gets a function, so that it can handle the errors of reading in both cases.
        future.add_done_callback(lambda done: self._loop.call_soon_threadsafe(report, done.result))

    def _report_contacts(self, sequences: Interval, read: Callable[[], list[Contact]]) -> None:
        """Report private follows and blocks to the core.

        They are encrypted, so neither a view nor the result of an ingest has them.
        """
        try:
            contacts = read()
        except StoreError as error:
            log.warning("own-feed-unreadable", reason=str(error))
            return
        self.on_own_searched(sequences, contacts)
        if contacts:
            self.deliver(events.Ingested(None, 0, (), contacts=tuple(contacts)))
            self.on_own_contacts()

    def audited(self, news: AuditNews) -> None:
        """Report a result of the signature audit to the core, after the ingests before it.

        The audit verifies in the background the signatures that were not verified on receipt.
        """
        event: Event
        if isinstance(news, FeedsAudited):
            event = events.Audited(news.feeds)
        else:
            event = events.AuditFailed(news.feed, news.sequence, news.source)
        self._store_results.add(partial(self.deliver, event))

    def lift_guard(self) -> None:
        """Lift the publishing guard at the user's request."""
        self.deliver(events.GuardLifted())
        self.resume_duties()

    def resume_duties(self) -> None:
        """Let background work sign again, unless the guard is up, and wake it.

        After the guard was lifted, such work waits until the owner has published or confirmed.
        """
        self.automatic.resume()
        self.hub.log_grew()

    def sendable(self, feed: FeedId) -> int:
        """Return the last sequence of a feed that may be passed on. Safe from any thread.

        Only verified messages are passed on. The result is 0 for the own feed while it is guarded:
        a peer that got the newest message from here would count as confirming that the feed is
        complete. It is also 0 while the own feed is forked, since the owner may give this branch
        up.
        """
        is_in_doubt = self.is_guarded or self.store.log.is_forked(feed)
        return 0 if is_in_doubt and feed == self.keyring.id else self.store.log.audited(feed)

    async def connected(self, peer: FeedId) -> None:
        """Wait until a peer is connected and responsive. Raises ``ConnectionError``.

        The caller must first have asked the core to connect to this peer.
        """
        if not self.core.is_reached(peer):
            waiter: asyncio.Future[None] = self._loop.create_future()
            self._waiters.setdefault(peer, []).append(waiter)
            await waiter
        # The user has chosen this peer, so its name and picture are fetched.
        self.deliver(events.IntroductionWanted(peer, is_anew=True))

    def link_of(self, connection: ConnectionId) -> Link:
        """Return the link of an open connection."""
        return self._remotes[connection].link

    def send_now(self, connection: ConnectionId, command: Command) -> None:
        """Send on a call that the core has relayed to the shell, after what the core has sent."""
        if connection in self._remotes:
            self._sender.send(connection, command)
            self.link_of(connection).flush()

    def report_held(self, link: Link, *, is_held: bool) -> None:
        """Tell the core that a link is not read, or read again, because of a tunnel."""
        if (connection := self._connections.get(link)) is not None:
            self.deliver(events.ReadingHeld(connection, is_held))

    def remote_hosts(self) -> set[str]:
        """Return the IP addresses of the connected peers."""
        return {remote.link.host for remote in self._remotes.values()} - {""}

    @property
    def link_count(self) -> int:
        """Return how many sockets are open."""
        return len(self._remotes) + len(self.handshakes)

    @property
    def is_crowded(self) -> bool:
        """Return whether the limit of connections is reached. A host's members do not count."""
        in_process = sum(link.address == events.IN_PROCESS for link in self._connections)
        return self.link_count - in_process >= self.links_max

    @property
    def close_reasons(self) -> dict[str, int]:
        """Return how often connections ended for each reason, also during the handshake."""
        return dict(
            Counter(self.core.snapshot().close_reasons) + Counter(self.handshakes.close_reasons)
        )

    async def stop(self) -> None:
        """Close every connection with a goodbye, and wait for pending work."""
        if self.guests is not None:
            await self.guests.close()
        self._dialer.stop()
        if self._timer is not None:
            self._timer.cancel()
        for remote in list(reversed(self._remotes.values())):  # tunnels before their rooms
            remote.link.close("stopping")
        self.handshakes.abort("stopping")
        if self.link_count:
            self._all_lost = asyncio.Event()
            await wait_at_most(limits.CLOSE_S_MAX, self._all_lost.wait())
        self._is_stopped = True
        self._readers.shutdown(wait=True)
        self.blobs.close()

    # LinkOwner

    def identified(self, link: Link, peer: FeedId) -> bool:
        """Return whether a peer whose key the handshake has shown may connect, and limit its calls.

        Programs with the own key and the peers of the same host always may. For others but guests,
        the core decides.
        """
        if peer == self.keyring.id:
            link.allow_calls(limits.LOCAL_CALLS_MAX)
            return True
        if self.guests is not None and self.guests.expects(peer):
            return self.guests.identified(link, peer)
        link.allow_calls(self.core.calls_max(peer))
        if link.address == events.IN_PROCESS:
            return True
        return self.core.may_connect(peer) and self.relays.admits(link, peer)

    def ready(self, link: Link, *, calls_made: int = 0) -> None:
        """Pass a peer to the core, or a program with the own key to the local API.

        ``calls_made`` is the number of the last call that an earlier owner of the link has made.
        """
        assert link.peer is not None, "a handshake ends with a peer"
        self.handshakes.complete(link)
        if link.peer == self.keyring.id:
            if self.accept_local is not None:
                self.accept_local(link)
            else:
                link.abort("own-identity")
            return
        if self.guests is not None and self.guests.expects(link.peer):
            self.guests.ready(link)
            return
        self._last_connection_id += 1
        connection = ConnectionId(self._last_connection_id)
        self._remotes[connection] = Remote(connection, link)
        self._connections[link] = connection
        link.report_arriving()
        self._wake_waiters(link.peer, None)
        if link.address == events.IN_PROCESS:  # it needs neither a saved clock nor receipts
            self.deliver(
                events.Connected(
                    connection=connection,
                    peer=link.peer,
                    is_client=link.is_client,
                    address=link.address,
                    saved_clock={},
                )
            )
            self._recall_fork(connection, link.peer)
            return
        self.deliver(
            events.Connected(
                connection=connection,
                peer=link.peer,
                is_client=link.is_client,
                address=link.address,
                saved_clock=self.store.local.load_clock(link.peer),
                calls_made=calls_made,
            )
        )
        self.deliver(events.ReceiptRecalled(connection, self.copies.recall(link.peer)))
        self._recall_fork(connection, link.peer)
        if link.is_client and self.restricted(link.address) is None:  # the user gave the address
            self.deliver(events.IntroductionWanted(link.peer))
        if not link.is_client:
            self.on_incoming(link)

    def _recall_fork(self, connection: ConnectionId, peer: FeedId) -> None:
        """If a new peer's feed is forked, give the core the proof, to send to that author."""
        with suppress(StoreError):  # the store reports its trouble itself
            if self.store.log.is_forked(peer) and (fork := self.store.log.fork(peer)):
                self.deliver(events.ForkRecalled(connection, fork.first, fork.second))

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        """Pass a peer's event to the core."""
        if (connection := self._connections.get(link)) is not None:
            self.deliver(events.FromPeer(connection, event))

    def drained(self, link: Link) -> None:
        """Notify the core that a send queue has drained."""
        if (connection := self._connections.get(link)) is not None:
            self.deliver(events.Drained(connection, link.queued_bytes))
            self.relays.drained(connection)

    def lost(self, link: Link, reason: str) -> None:
        """Forget a socket."""
        self.handshakes.fail(link, reason)
        self._sender.forget(link)
        connection = self._connections.pop(link, None)
        if connection is not None:
            del self._remotes[connection]
            log.info("disconnected", peer=(link.peer or "")[:9], reason=reason)
            self.deliver(events.Disconnected(connection, reason))
            self.relays.lost(connection)
        if self._all_lost is not None and not self.link_count:
            self._all_lost.set()

    # Effects

    def _perform(self, effect: Effect) -> None:
        match effect:
            case effects.Send():
                self._sender.send(effect.connection, effect.command)
            case effects.SendMessages() | effects.ReadBlob() | effects.AwaitDrain():
                self._sender.send(effect.connection, effect)
            case effects.Ingest():
                self._ingest(effect)
            case effects.WakeAt():
                if self._timer is not None:
                    self._timer.cancel()
                self._timer = Deadline(effect.at, partial(self.deliver, events.Woke()))
            case effects.Dial():
                self._dial(effect.address, effect.peer)
            case effects.Reached():
                self._wake_waiters(effect.peer, None)
            case effects.CallOpened() | effects.Relay() | effects.ReportIntroducers():
                self.relays.perform(effect)
            case effects.ReportInterests():
                self.on_interests()
            case effects.ReportReceipt():
                self.on_receipt(effect)
            case effects.Notify():
                self.hub.notify(**msgspec.structs.asdict(effect))
            case effects.SaveClock():
                self.store.local.save_clock(effect.peer, effect.clock)
            case effects.SaveUptime():
                save_uptime(self.store.local, effect.uptime, effect.host)
            case effects.SaveReceipt():
                self.copies.save(effect.peer, effect.sequence)
            case effects.SaveOtherBranch():
                self.copies.save_other_branch(effect.peer)
            case effects.SaveAddress():
                saved = msgspec.convert(effect, SavedAddress, from_attributes=True)
                self.store.local.save_address(saved)
            case effects.ForgetAddress():
                self.store.local.forget_address(effect.address)
            case effects.SaveGuard():
                self._save_guard(effect)
            case effects.SaveClaims():
                self.store.local.save_claims(effect.claims, effect.unasked)
            case (
                effects.WriteBlob() | effects.FinishBlob() | effects.DropBlob() | effects.SavePush()
            ):
                self.blobs.perform(effect)
            case effects.Close() | effects.PauseReading() | effects.ResumeReading():
                self._control_link(effect)

    def _dial(self, address: str, peer: FeedId) -> None:
        """Dial an address with the transports that its source allows."""
        is_site = may_be_site(address) and self.store.local.address(address) is not None
        choose = self.site_transports if is_site else self.restricted
        self._dialer.begin(address, peer, choose(address))

    def _save_guard(self, effect: effects.SaveGuard) -> None:
        if not effect.is_guarded:
            # The guard's evidence is no proof, so background work goes on waiting for the owner.
            # This is saved first, so that the flush of the guard's state covers it.
            self.automatic.hold()
        self.is_guarded = effect.is_guarded
        self.store.local.save_guard(effect.is_guarded, effect.asked_peers)

    def _control_link(
        self, effect: effects.Close | effects.PauseReading | effects.ResumeReading
    ) -> None:
        remote = self._remotes.get(effect.connection)
        if remote is None:
            return
        if isinstance(effect, effects.Close):
            remote.link.close(effect.reason)
            return
        if isinstance(effect, effects.PauseReading):
            remote.link.pause_reading()
        else:
            remote.link.resume_reading()
        self.relays.report_reading(effect.connection)

    def _ingest(self, effect: effects.Ingest) -> None:
        remote = self._remotes.get(effect.connection)
        is_in_process = remote is not None and remote.link.address == events.IN_PROCESS
        # A host passes on only verified messages, so its member need not verify them again.
        future = self.store.ingest(
            effect.batch,
            source=effect.source,
            verifies_all=effect.verifies_all,
            is_from_host=is_in_process and self.host is not None,
        )
        report = partial(self._report_ingest, effect.connection, len(effect.batch))
        future.add_done_callback(partial(self._loop.call_soon_threadsafe, report))

    def _report_ingest(
        self, connection: ConnectionId, count: int, done: Future[IngestResult]
    ) -> None:
        """Queue the result of an ingest of ``count`` messages for the core."""
        try:
            result = done.result()
        except StoreError as error:
            failure = events.IngestFailed(connection, count, str(error))
            self._store_results.add(partial(self.deliver, failure))
            return
        # Paced: a pub may get a thousand results at once, and sends each to a thousand members.
        self._store_results.add(partial(self.ingested, result, connection))
        # Own messages from a peer raise the guard. That must not wait in the queue, because
        # something could be signed meanwhile.
        if any(grown.feed == self.keyring.id for grown in result.progress):
            self._store_results.run_all()

    def _dial_failed(self, address: str, peer: FeedId, reason: str) -> None:
        self.deliver(events.DialFailed(address, reason))
        if not self._dialer.is_dialling(peer):  # at another address
            self._wake_waiters(peer, reason)

    def _wake_waiters(self, peer: FeedId, reason: str | None) -> None:
        """End the calls of ``connected`` for a peer. They fail unless ``reason`` is None."""
        for waiter in self._waiters.pop(peer, ()):
            if waiter.done():
                continue
            if reason is None:
                waiter.set_result(None)
            else:
                waiter.set_exception(ConnectionError(reason))
