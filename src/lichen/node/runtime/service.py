"""``Service`` opens a data folder, starts the core and the listeners, and closes them again.

It creates all parts of one peer in order. The *store* has the databases. The *core* decides what to
send to whom without any I/O, and the *shell* performs that on sockets and the store. *Apps* add
kinds of messages and get a narrow ``Peer``. *Features* add to the peer itself, and get the whole
``Service``. A host runs one more ``Service`` for each *hosted member*, in the same process.

Its life is ``open``, ``listen``, ``run_until_stopped`` and ``close``. Without ``listen`` it is the
same peer without a network. Commands use it that way on a data folder that no other process has
locked. Whatever is started registers how to close it, and is closed in reverse order, also if a
later step fails.

A publication passes these steps:

    publish             leaves out empty objects, which Go peers cannot verify
    publish_as_given    checks for the readers that a call asks for, and for keys of private files
    public_network      checks a form's consent, and whether a call asks for privacy
    groups              prepares the encryption
    publish_sealed      has the gate decide whether the key may sign without forking the feed
    _publish            signs, stores, and tells the core
"""

import asyncio
import os
import random
import time
from collections.abc import Awaitable, Callable, MutableMapping, Sequence
from contextlib import AbstractContextManager, AsyncExitStack, ExitStack
from functools import cached_property, partial

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.formats import FeedFormat
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.formats.sealing import OwnContent, Sequel
from lichen.feed.message import FeedId, Message
from lichen.gossip import events
from lichen.gossip.exchange.replication import BLOCK
from lichen.gossip.node import Node
from lichen.node.errors import from_store_error, store_errors
from lichen.node.first_message import require_warning
from lichen.node.interface.app import App, Method, is_built_in, private_views_of, views_of
from lichen.node.interface.circles import CIRCLES
from lichen.node.interface.peer import Peer
from lichen.node.invites.nearby import InvitationBoard
from lichen.node.invites.pending_circles import applications
from lichen.node.invites.rooms import Rooms
from lichen.node.items import Item, noting_obstacle, pending_item
from lichen.node.later import later
from lichen.node.logs import log
from lichen.node.migration.predecessor import Predecessors
from lichen.node.neighbours.candidates import Candidates
from lichen.node.net.blob_quota import BlobQuota
from lichen.node.net.blob_refusals import BlobRefusals
from lichen.node.net.blob_sharing import BlobSharing
from lichen.node.net.blobs import PeerBlobs
from lichen.node.net.endpoints import TRANSPORTS, transports_over
from lichen.node.net.http import HttpClient
from lichen.node.net.lan import Lan, LanStatus, saved_choice, status_of
from lichen.node.net.links import LinkOwner
from lichen.node.net.listeners import Listeners
from lichen.node.net.monitor import NetworkMonitor, read_clocks
from lichen.node.net.transports.proxy import load_proxy
from lichen.node.private.boxes import decrypt
from lichen.node.private.contacts import PrivateContacts
from lichen.node.private.groups import Groups
from lichen.node.private.messages import Opened
from lichen.node.recovery.move_state import finish_move, seek_lost_feed
from lichen.node.runtime.autostart import Autostart
from lichen.node.runtime.circle_backlog import CircleBacklog
from lichen.node.runtime.circle_feeds import CircleFeeds
from lichen.node.runtime.composed import composed
from lichen.node.runtime.context import Context
from lichen.node.runtime.declared_settings import HOPS, LAN
from lichen.node.runtime.devices import Devices
from lichen.node.runtime.feature import Feature, Part, used_features
from lichen.node.runtime.feed_limit import FeedLimit, Tie
from lichen.node.runtime.home import (
    Home,
    Settings,
    draw_identity,
    make_private_directory,
    network_key_default,
    open_identity,
    refuse_member,
    refuse_opening,
    refuse_retired,
    refuse_room,
    sharing_warning,
)
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.key_guard import KeyGuard
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.limits import DISK_RESERVE_BYTES
from lichen.node.runtime.loops import END_S_MAX
from lichen.node.runtime.progress import Backlog, RateMeter
from lichen.node.runtime.public_network import PublicNetwork
from lichen.node.runtime.quota import Quota
from lichen.node.runtime.shell import Shell
from lichen.node.runtime.store_events import StoreEvents
from lichen.node.runtime.turns import for_member
from lichen.node.signing.rules import Request
from lichen.node.tasks import finish
from lichen.node.wishes import heed_readers, heed_signing
from lichen.store.auditor import AuditNews
from lichen.store.binding import LOG_FILE, Binding, read_binding
from lichen.store.blobs import has_javascript_log
from lichen.store.errors import StoreError, Unreadable, opening
from lichen.store.ingest import Grown, IngestResult
from lichen.store.local import BEEPS_BY_DEFAULT
from lichen.store.pending_writes import note_published
from lichen.store.store import Store
from lichen.store.views.private import PRIVATE_FILE, PrivateRows
from lichen.store.views.rows import ViewsFile
from lichen.system.imports import import_packages_first
from lichen.words import Phrase

WRITE_RETRY_S = 5.0
"""How often a failed write to the disk is retried."""
_site_transports = later("lichen.node.neighbours.sites:site_transports")


class LocalApi(msgspec.Struct, frozen=True):
    """The local API and the features, which are built on this package and therefore passed in."""

    methods: Callable[[Sequence[App]], MutableMapping[str, Method]]
    """Returns the methods of a peer with these apps."""
    session: Callable[[Service], LinkOwner]
    """Returns the handler for the connection of one local program."""
    features: Sequence[Feature]


class Service:
    """One peer on one data folder. The annotated members exist once it is open."""

    store: Store
    keyring: Keyring
    format: FeedFormat
    shell: Shell
    blob_refusals: BlobRefusals
    candidates: Candidates
    circle_feeds: CircleFeeds
    feed_limit: FeedLimit
    predecessors: Predecessors
    rooms: Rooms

    def __init__(self, home: Home, settings: Settings, apps: Sequence[App], api: LocalApi) -> None:
        import_packages_first()  # before the peer starts its threads
        context = self.context = Context(home, settings, self)
        self.home = home
        self.settings = settings
        self.apps = apps
        self.devices = Devices(home.directory / "devices")
        self.gate = context.gate
        self.hub = context.hub
        self.route = context.route
        self.lock = context.lock
        self.http_client = HttpClient(self.route, allows_loopback=settings.allows_loopback)
        self.groups = Groups(self)
        self.blob_quota = BlobQuota(context, self.groups.memberships)
        self.quota = Quota(context, self.blob_quota.review_uploads)
        self.machine_listeners: list[Callable[[events.Event], None]] = []
        """Called after each change of clock or network."""
        self.draw_identity = draw_identity
        """Returns the identity for a data folder that has none."""
        self.features = api.features
        self.parts: dict[type[Part], Part] = {}
        """The running parts of the features, in the order of their creation."""
        self.invitation_board = InvitationBoard(self.context)
        self.listeners: Listeners | None = None
        self.local_network: Lan | None = None
        """None unless this peer listens, and was started to take part in the local network."""
        self.autostart: Autostart | None = None  # set by ``lichen start``
        self.started_at = time.time()
        self.is_clean_start = True
        """The last run on this data folder was closed properly."""
        self.is_new_identity = False
        """The identity was created when this run opened the folder."""
        self.is_restarting = False
        self._api = api
        self._started = AsyncExitStack()
        """How to close all that has been started; see ``_close_later``."""
        self._has_core = False
        """False while the store's threads may already report, but the core does not exist yet."""
        self._clocks = read_clocks()
        """The clocks at the start, from which ``started_at`` is corrected if the time is set."""
        self._monitor: NetworkMonitor | None = None
        self._sync_rate = RateMeter()
        self._audit_rate = RateMeter()
        self._stopped = asyncio.Event()
        self._peers: dict[str, Peer] = {}
        self._private_rows = PrivateRows()
        """Decrypts messages for the views in private.db. ``_open_store`` replaces it."""
        self._store_events = StoreEvents(context, self.groups.memberships, WRITE_RETRY_S)

    @cached_property
    def methods(self) -> MutableMapping[str, Method]:
        """Return the methods of the local API, imported on first use."""
        return self._api.methods(self.apps)

    @property
    def hops_max(self) -> int:
        """Return up to how many follows away feeds are replicated."""
        return self.context.hops_max

    @cached_property
    def sharing_warning(self) -> tuple[str, str] | None:
        """Return a warning and its remedy if other computers may write to the data folder."""
        return sharing_warning(self.home)

    @cached_property
    def key_guard(self) -> KeyGuard:
        """Return the guard against publishing the key of a private file."""
        return KeyGuard(self.store.local)

    @cached_property
    def public_network(self) -> PublicNetwork:
        """Return the setting "Public network", through which every publication passes."""
        peer = self.peer_for("")
        return PublicNetwork(self.context, peer.private.facts, peer.circles, self.groups)

    def peer_for(self, app: str) -> Peer:
        """Return an app's ``Peer``, which is created once. The name "" gives one for no app."""
        if app not in self._peers:
            matching = [candidate for candidate in self.apps if candidate.name == app]
            views = [view.name for match in matching for view in match.views]
            private_views = [view.name for match in matching for view in match.private_views]
            # Only an installed app knows whether its empty objects mean something.
            as_given = not all(map(is_built_in, matching))
            self._peers[app] = Peer(self, app, views, private_views, as_given=as_given)
        return self._peers[app]

    @property
    def blobs(self) -> PeerBlobs:
        """Return the blobs: add, want, read."""
        return self.shell.blobs

    async def open(self, *, is_online: bool = False) -> None:
        """Open the data folder and start the core; ``is_online`` lets it dial.

        Raises ApiError if the directory is locked, unreadable or of a newer version, or for a wrong
        network key or a damaged secret. A retired directory, whose host has moved to another
        computer, opens only offline.
        """
        refuse_opening()
        refuse_room(self.home)
        if is_online:
            refuse_retired(self.context.root_home)
        if self.settings.hosted is None:
            refuse_member(self.home)
        make_private_directory(self.home.directory)
        with self.in_turn(), store_errors():
            await self._open(is_online)

    async def _open(self, is_online: bool) -> None:
        async with AsyncExitStack() as opened:
            self.store = self.context.store = self._open_store()
            opened.callback(self._close_store)
            self.store.hold_folding()  # a backlog would slow the start down
            # An imported folder of ssb-server may get newer own messages, so the gate checks it
            # before signing.
            self.predecessors = Predecessors(self.context)
            self.gate.register(self.predecessors)
            if is_online:
                self.hub.listen(self._on_notice)
            self.groups.memberships.load_keys()
            self._private_rows.open_with(partial(decrypt, self.keyring), self.store.is_receiving)
            opened.push_async_callback(self.groups.memberships.close)
            opened.push_async_callback(self._stop_work)
            # After a change of identity, the new key's first messages are signed before the core
            # starts.
            await finish_move(self.context)
            await self._start_run(is_online)
            await self.check_holds()
            seek_lost_feed(self.context)
            memberships = self.groups.memberships
            memberships.refresh()
            views = views_of(self.apps), private_views_of(self.apps)
            backlog = CircleBacklog(self.context, memberships, self.circle_feeds, *views)
            self.context.catch_up.start(backlog)
            self.store.hold_folding(is_held=False)
            opened.pop_all()  # the callbacks are only for a failure; ``close`` does the same later

    async def listen(self, *, is_brief: bool = False) -> None:
        """Open the network listeners and the local socket. Raises ApiError.

        A peer that runs for one command (``is_brief``) leaves the router and the radio modems
        alone.
        """
        self.listeners = Listeners(self.context, partial(self._api.session, self))
        self.context.is_listening = True
        self.context.is_brief = is_brief
        blob_sharing = BlobSharing(self.context, self.blob_quota)
        self._close_later(blob_sharing.close, self.listeners.close)
        await blob_sharing.start()
        await self.listeners.open()
        self.context.port = self.listeners.port
        self.blob_quota.watch()
        # A member learns of changes of clock and network from the host's monitor.
        if not self.settings.hosted:
            self._monitor = NetworkMonitor(self.on_machine_event, self.shell.remote_hosts)
            self._monitor.start()
        if self.settings.has_lan and not self.settings.hosted:
            self.local_network = Lan(self.context, self.listeners, self._computers_to_beep_for)
            self.local_network.beeps.stewards = self._stewards_to_beep_for
            self.local_network.beeps.newcomers.needs = lambda: self.circle_feeds.needs
        # A copy, since a part may create another on first use.
        for part in list(self.parts.values()):
            await part.start()
        self.candidates.start()
        self._close_later(self.candidates.close)
        if self.local_network is not None:
            self._close_later(self.local_network.close)
            await self.local_network.apply(saved_choice(self.context))

    def _computers_to_beep_for(self) -> list[FeedId]:
        """Return the computers of private circles that may recognise this one nearby.

        A beep is a broadcast on the local network that means nothing to anybody else.
        """
        needs = self.circle_feeds.needs
        # Somebody who moves out is listed at their host until they can publish, and for that they
        # must first meet the circle's computers.
        people = needs.in_chat | needs.hosted_members
        on_this_computer = {self.keyring.id, *self.shell.core.own_feed.same_host}
        return self._unblocked(self.circle_feeds.computers() | (people - on_this_computer))

    def _stewards_to_beep_for(self) -> list[FeedId]:
        """Return the stewards of the open invitations whose answer the owner waits for.

        An open invitation lets the computers on a Wi-Fi ask to join a circle.
        """
        circles = [application.circle for application in applications(self.context)]
        return self._unblocked(
            {circle.inviter for circle in circles if circle.is_nearby and not circle.refusal}
        )

    def _unblocked(self, feeds: set[FeedId]) -> list[FeedId]:
        """Leave out those whom the owner blocks, also in private. Beeps show where one is."""
        graph = self.shell.core.graph
        return [feed for feed in feeds if graph.value(self.keyring.id, feed) != BLOCK]

    async def close(self) -> None:
        """Close listeners and connections, finish pending writes, and record a clean shutdown."""
        try:
            await self._stop_work()
            self.store.local.end_run()
        finally:
            await asyncio.get_running_loop().run_in_executor(None, self._close_store)

    def _close_later(self, *closers: Callable[[], Awaitable[object]]) -> None:
        """Have ``_stop_work`` call these, the last one first."""
        for close in closers:
            self._started.push_async_callback(close)

    async def _stop_work(self) -> None:
        """Close all that has been started, in reverse order, even if some of it fails."""
        self._store_events.close()
        if self._monitor is not None:
            self._monitor.stop()
        await self._started.aclose()

    async def _close_parts(self) -> None:
        async with AsyncExitStack() as started:
            for part in self.parts.values():
                started.push_async_callback(part.close)

    def in_turn(self) -> AbstractContextManager[None]:
        """Mark a block as this peer's work, so that hosted members share the threads fairly."""
        return for_member(self.home.directory if self.settings.hosted else None)

    def _close_store(self) -> None:
        self.store.close()
        self._private_rows.close()

    def stop(self) -> None:
        """Ask ``run_until_stopped`` to return."""
        self._stopped.set()

    def restart(self) -> None:
        """Stop, and ask the daemon to reopen the peer once the data folder is free."""
        self.is_restarting = True
        self.stop()

    def stop_for_repair(self) -> None:
        """Announce a pause, and restart. The data folder is repaired between the two runs."""
        self.hub.notify("aside")
        self.restart()

    async def check_holds(self) -> None:
        """Let the features decide whether to pause signing, as after a host's absence.

        Opening does so before anything can publish.
        """
        for feature in used_features(self):
            if feature.check_hold is not None:
                await feature.check_hold(self)

    async def run_until_stopped(self) -> None:
        """Wait for ``stop``."""
        await self._stopped.wait()

    async def publish(self, contents: Sequence[JsonValue | Sequel[JsonValue]]) -> list[Message]:
        """Sign contents as the next own messages; return once they are durable.

        A ``Sequel`` makes its content from the messages signed before it in the same call. Public
        contents lose their empty objects. Raises ApiError if a content is refused, or if publishing
        is blocked because it could fork the feed.
        """
        return await self.publish_as_given([composed(content) for content in contents])

    async def publish_as_given(
        self, contents: Sequence[JsonValue | Sequel[JsonValue]]
    ) -> list[Message]:
        """Like ``publish``, but changes nothing. It is for programs and installed apps."""
        heed_readers(contents)
        with self.key_guard.publishing(contents) as checked:
            return await self.public_network.publish(checked)

    async def publish_sealed(self, texts: Sequence[OwnContent]) -> list[Message]:
        """Like ``publish``, for JSON texts and for letters: contents with their encryption keys."""
        # A form from a browser's outbox is an item. Its id is stored with the messages, so that a
        # repeat publishes nothing.
        item = pending_item(self.keyring.id)
        with noting_obstacle(item):
            request = await self.gate.prepare(texts)
            if texts:
                heed_signing()  # refuses, for example, a call that has asked for a dry run
                require_warning(self.store)  # before the first message after a restore
            # Even if the caller is cancelled, the core has to learn of what was signed.
            return await finish(self._publish(texts, request, item))

    async def _publish(
        self, texts: Sequence[OwnContent], request: Request, item: Item | None
    ) -> list[Message]:
        try:
            self.quota.admit_messages()
            messages = await self.gate.sign(texts, request, item.label if item else None)
        except StoreError as error:
            converted = from_store_error(error)
            if converted.slug == "limit":
                # Unlike received messages and drafts, this write is not retried.
                converted.hint = self.quota.full_disk_hint()
            raise converted from error
        if messages:
            if item is not None:
                item.is_published = True
            note_published()
            self.quota.charge(messages)
            # After a restore, background work signs nothing until the owner has published. That
            # wait ends here.
            self.shell.automatic.resume()
            # An encrypted content is a string. Only those have to be searched for private follows
            # and blocks.
            is_public = all(message.content.startswith(b"{") for message in messages)
            first = messages[0]
            last = messages[-1]
            grown = Grown(first.author, first.sequence, last.sequence, last.key)
            contacts = self.store.contacts_of(messages)
            result = IngestResult(count=len(messages), progress=(grown,), contacts=contacts)
            self.shell.ingested(result, None, is_public=is_public)
            await self.predecessors.note_published()
        return messages

    def set_hops(self, hops_max: int) -> None:
        """Change how far to replicate, now and in later runs."""
        self.context.hops_max = hops_max
        if not self.settings.hosted:  # the host's limit must not stay in the member's backup
            self.store.local.set_setting(HOPS.name, hops_max)
        if self._has_core:
            self.shell.deliver(events.HopsChanged(hops_max))

    @property
    def lan(self) -> LanStatus:
        """Return the state of discovery on the local network."""
        return status_of(self.context, self.local_network)

    def addresses(self) -> list[str]:
        """Return the addresses at which this peer listens, nearest first."""
        return self.listeners.addresses() if self.listeners else []

    def awaits_first_message(self, store: Store) -> bool:
        """Return whether ``store`` is the own one, and can sign its first message after a return.

        A return is a restore, an import or a copy. ``first_message.py`` then warns the person
        first. It passes the store that is about to sign, because a host has several.
        """
        if store is not self.store or store.pause or self.shell.is_guarded:
            return False
        return self.shell.automatic.awaits_owner

    def catching_up(self) -> Backlog | None:
        """Return how far this peer is behind the connected ones; None if that is negligible.

        It counts all wanted feeds, unlike ``context.catch_up``, which is about circles.
        """
        behind = self.shell.core.snapshot().messages_behind
        return self._sync_rate.measure(self.store.log.last_no, behind)

    def auditing(self) -> Backlog | None:
        """Return the progress of the signature audit, or None if its backlog is negligible."""
        behind = self.store.log.unaudited_count()
        return self._audit_rate.measure(self.store.log.count() - behind, behind)

    def _on_notice(self, notice: Notice) -> None:
        if notice.topic == "messages":  # so that the first question about progress gets a rate
            self._sync_rate.sample(self.store.log.last_no)

    def _on_audit(self, news: AuditNews) -> None:
        if self._has_core:
            self.auditing()  # takes a sample, so that the next question about progress gets a rate
        self._store_events.on_audit(news)

    async def set_lan(self, mode: str | None) -> None:
        """Apply and save one of ``lan.CHOICES`` for the local network; None means the default."""
        self.store.local.set_setting(LAN.name, mode)
        if self.local_network is not None:
            await self.local_network.apply(saved_choice(self.context))

    def private_path(self, opened: Opened) -> str | None:
        """Return the path of the first app's page that shows a private message, or None. Blocks."""
        paths = (
            app.private_path(self.peer_for(app.name), opened)
            for app in self.apps
            if app.private_path
        )
        return next(filter(None, paths), None)

    async def _ties_of(self, feed: FeedId) -> list[Tie]:
        """Return what depends on a feed in any app, which may exempt it from the limit per feed.

        The apps answer from their views as they are. One that fails is skipped, unless the store
        has failed.
        """
        ties: list[Tie] = []
        for app in self.apps:
            if app.ties is None:
                continue
            try:
                ties += await asyncio.to_thread(app.ties, self.peer_for(app.name), feed)
            except StoreError:
                raise
            except Exception:  # an installed app must not disable the limit per feed
                log.exception("app-ties-failed", app=app.name)
        return ties

    async def unsettled(self, group: str) -> list[Phrase]:
        """Return a sentence for each of the owner's open matters in a group, such as a debt."""
        return [
            sentence
            for app in self.apps
            if app.open_in_group is not None
            for sentence in await app.open_in_group(self.peer_for(app.name), group)
        ]

    async def unsettled_of(self, group: str, feed: FeedId) -> list[Phrase]:
        """Return a sentence for each of somebody else's open matters in a group."""
        return [
            sentence
            for app in self.apps
            if app.open_with_member is not None
            for sentence in await app.open_with_member(self.peer_for(app.name), group, feed)
        ]

    def _open_store(self) -> Store:
        """Open or create the store and the identity, and set the format and the keyring."""
        # The binding has the keys of the network to which an existing log belongs.
        try:
            bound = read_binding(self.home.directory)
        except Unreadable:
            bound = None  # opening the store raises the error, or finds another process creating it
        # A folder of ssb-server has no binding yet, but its config names the network.
        if bound is None and has_javascript_log(self.home.directory):
            from lichen.node.migration.config import read_config  # noqa: PLC0415 (rarely needed)

            bound = read_config(self.home.directory).binding
        bound = bound or Binding(network_key_default(), None)
        network_key = self.settings.network_key or bound.network_key
        hmac_key = self.settings.hmac_key or bound.hmac_key
        # A member's store is one of many in the process. It gets small caches and few threads, and
        # shares with the others which signatures were found valid.
        is_small = self.settings.hosted is not None
        format_class: type[ClassicFormat] = ClassicFormat
        if is_small:
            format_class = later("lichen.store.verification.sharing:SharedFormat")
        self.format = self.context.format = format_class(hmac_key)
        rows = self._private_rows = PrivateRows(has_one_thread=is_small)
        with ExitStack() as opened:
            opened.callback(rows.close)
            store = Store.open(
                self.home.directory,
                binding=Binding(network_key, hmac_key),
                formats={"classic": self.format},
                verify=self.settings.verify,
                views=views_of(self.apps),
                extra_files=[
                    ViewsFile(
                        PRIVATE_FILE,
                        private_views_of([*self.features, *self.apps]),
                        rows,
                        partial(self._on_private_rows, asyncio.get_running_loop()),
                    )
                ],
                on_notice=lambda text: log.warning("store", words=text),
                on_audit=self._on_audit,
                on_trouble=self._store_events.on_trouble,
                is_small=is_small,
            )
            opened.callback(store.close)
            store.health.on_damage = self._store_events.on_damage
            identity, self.is_new_identity = open_identity(self.home, store, self.draw_identity)
            # Older and imported identities were promised that their peer is silent on the local
            # network.
            if self.is_new_identity:
                store.local.set_setting(BEEPS_BY_DEFAULT, True)
            opened.pop_all()
        self.keyring = self.context.keyring = Keyring(identity, network_key)
        return store

    def _on_private_rows(self, loop: asyncio.AbstractEventLoop) -> None:
        """Report that private.db was written; called in the writer thread."""
        self._store_events.on_private_rows()
        if self._has_core:
            loop.call_soon_threadsafe(self._check_circles)

    def _check_circles(self) -> None:
        self.context.catch_up.check()
        self.circle_feeds.wake()

    def on_machine_event(self, event: events.Event) -> None:
        """Pass a change of clock or network to the core, and keep ``started_at`` correct."""
        if isinstance(event, events.ClockSet):
            now = read_clocks()
            self.started_at = now.wall - (now.boot - self._clocks.boot)
            self.store.follow_clock()
        else:
            if self.local_network is not None:
                self.local_network.beeps.start_anew()
                self.shell.deliver(events.LocalNetworkLeft())
            for part in self.parts.values():
                part.on_network_change()
        self.shell.deliver(event)
        for listener in self.machine_listeners:
            listener(event)

    async def _start_run(self, is_online: bool) -> None:
        """Apply the settings of this run, start the core, and create the parts that need it."""
        self.is_clean_start = self.store.local.begin_run()
        self.context.hops_max = HOPS.read(self.store.local)
        if self.settings.hops is not None:
            self.set_hops(self.settings.hops)
        if self.settings.lan is not None:
            await self.set_lan(self.settings.lan)
        if not self.settings.hosted:
            await load_proxy(self.context)
        await self._start_core(is_online)
        self.feed_limit = FeedLimit(self.context, self._ties_of)
        self.rooms = Rooms(self.context, self.http_client)
        peer = self.peer_for("")
        self.circle_feeds = CircleFeeds(
            self.context, peer.circles, peer.statements(CIRCLES), self.groups, peer.private
        )
        self._has_core = True
        self._close_later(
            self.feed_limit.close,
            self.circle_feeds.close,
            self.blob_quota.close,
            self.context.catch_up.close,
            self._close_parts,
        )
        if is_online:
            for feature in used_features(self):
                for part in feature.parts:
                    part.of(self)
            await self.feed_limit.start()
        await self.circle_feeds.start(is_online=is_online)

    async def _start_core(self, is_online: bool) -> None:
        """Create the core and the shell, and give the core its saved state."""
        rng = random.Random(os.urandom(16))  # noqa: S311 (for back-off, not for keys)
        private = PrivateContacts(self.keyring, self.store)
        # The core must know whom the owner blocks, also in private, before it connects to anybody.
        with opening(self.home.directory / LOG_FILE):
            contacts = await asyncio.to_thread(lambda: self.store.contacts() + private.load())
        guard = self.store.local.guard()
        saved = self.store.local.addresses() if is_online else []
        core = Node(self.keyring.id, self.store.log, rng, self.format.parse, self.store.blobs)
        blob_limit = self.settings.blob_limit << 20  # from MiB to bytes
        self.shell = self.context.shell = Shell(self.store, self.keyring, core, self.hub)
        close_loops = partial(self.context.loops.close, END_S_MAX)
        self._close_later(self.shell.stop, close_loops, self.groups.memberships.close)
        self.shell.on_own_searched = private.note
        self.shell.blobs.bytes_max = blob_limit - 1  # a blob of exactly the limit is too large
        self.blob_refusals = BlobRefusals(
            self.store.local, is_blocked=lambda feed: self.context.relation(feed) == BLOCK
        )
        self.shell.blobs._is_refused = self.blob_refusals.is_refused
        core.refuse_blobs(self.blob_refusals.is_refused)
        if hosted := self.settings.hosted:
            self.store.blobs.share_disk(hosted.shared_blobs, DISK_RESERVE_BYTES)
            self.shell.blobs._admit = self.quota.admit_upload
        # In place, because the dialer has this list, and the transport for tunnels at its end has
        # to stay.
        self.shell.transports[: len(TRANSPORTS)] = transports_over(self.route)
        self.shell.is_guarded = guard.is_guarded
        self.candidates = Candidates(self.context)
        self.shell.restricted = self.candidates.restricted
        self.shell.site_transports = partial(_site_transports, self.context)
        self.candidates.prepare(is_online)
        self.shell.deliver(
            events.Started(
                contacts=tuple(contacts),
                addresses=msgspec.convert(saved, tuple[events.Address, ...], from_attributes=True),
                hops_max=self.hops_max,
                is_guarded=guard.is_guarded,
                asked_peers=guard.asked_peers,
                own_claims=tuple(self.store.local.own_claims().items()),
                unasked=self.store.local.unasked_claimants(),
                clock_ms=(time.time() - asyncio.get_running_loop().time()) * 1000,
                forked=tuple(sorted(self.store.log.forked())),
                pushes=tuple(self.store.local.pushes().items()),
                distrusted=self.store.local.distrusted(),
                members=self.groups.memberships.fetched,
                blob_limit=blob_limit,
            )
        )
