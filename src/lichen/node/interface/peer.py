"""An app's interface to its peer: reading, publishing, people, blobs and notes.

``Service``, which has all parts of a running peer, makes one ``Peer`` for each app
(``Service.peer_for``). Code that is in no app uses that of "". A ``Peer`` exposes no key, socket
or database file. It is not a sandbox: an installed app is trusted code. Scripts with a token get a
restricted subclass (``web/data/readonly.py``), which overrides some methods here, private ones too.

- The *owner* is the person whose key the peer holds, and the *own feed* their chain of messages.
- The *log* has all stored messages, and a ``received_no`` is a position in it. *Views* are tables
  built from the log in the background; a view has *folded* a message once it reflects it.
- A *circle* is people who decide together. Its *steward* admits members, and *fellows* are the
  other members of the owner's circles. A private circle lives in a *group*, which has the key.
- A *host* runs the peers of other people, and keeps their keys.
- A *face* is the name and picture that the owner sees for a person. Names from private messages
  must never be published, since that would reveal them.
"""

import asyncio
from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence
from concurrent.futures import Future
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, cast

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.circles import Circle
from lichen.feed.formats.sealing import Sequel
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.gossip.exchange.replication import BLOCK
from lichen.node.interface.circles import CIRCLES, Circles
from lichen.node.interface.delivery import Deliveries
from lichen.node.interface.delivery_state import Delivery, Obstacle
from lichen.node.interface.hooks import ActivityItem, Composer
from lichen.node.interface.member_faces import given_names, with_profiles
from lichen.node.interface.push import Push
from lichen.node.interface.replication import Replication
from lichen.node.interface.statements import StatementIndex, Statements
from lichen.node.interface.storage import Storage
from lichen.node.invites.nearby import NearbyInvitation, OwnInvitation
from lichen.node.net.blobs import PeerBlobs
from lichen.node.old_keys import Purpose
from lichen.node.private.facts import Facts
from lichen.node.private.groups import Groups
from lichen.node.private.messages import PrivateMessages
from lichen.node.recovery.checked_words import is_checked
from lichen.node.runtime import limits
from lichen.node.runtime.autostart import Autostart
from lichen.node.runtime.key_guard import KeyGuard
from lichen.node.runtime.public_network import PublicNetwork
from lichen.node.tasks import wait_at_most
from lichen.people.faces import Face, faces
from lichen.people.known import known_people
from lichen.people.network import network_of
from lichen.people.view import MovesView, NamesView
from lichen.store.current_log import CurrentLog
from lichen.store.drafts import Drafts
from lichen.store.errors import StoreError
from lichen.store.log import Log, Stored
from lichen.store.views import base_views
from lichen.store.views.base import RevisionsView
from lichen.store.views.queries import LimitedViews, Views
from lichen.system.files import make_folder

if TYPE_CHECKING:
    from lichen.node.interface.app import App
    from lichen.node.runtime.service import Service


APPS_FOLDER = "apps"
"""The folder in the data folder that has a folder for each app."""
BASE_VIEWS = frozenset(
    view.name for view in [*base_views(), NamesView(), MovesView(), RevisionsView(), CIRCLES.public]
)
"""The views that every app may read: types and links, contacts, names, moves and circles."""
CANDIDATES_MAX = 20
"""The most ids of one kind that ``ids_with_prefix`` returns."""
_RELEASED_NOTES = {("social", "welcomed"): "welcomed"}
"""Notes that version 0.1 stored under another name."""


class Status(msgspec.Struct, frozen=True):
    """The peer's addresses and neighbours, and whether it may publish."""

    is_guarded: bool
    """Publishing is blocked: the own feed is being fetched from peers, or publishing is paused.

    For an app's ``work`` and ``on_sync`` it stays blocked until the owner publishes or confirms.
    """
    addresses: tuple[str, ...]
    """The addresses at which other peers can reach this one."""
    lan_mode: str
    """Discovery on the local network: ``announce``, ``circles``, ``listen`` or ``off``."""
    nearby: tuple[tuple[FeedId, str], ...]
    """Peers that were seen on the local network and are not connected, with their addresses."""
    has_proxy: bool = False
    has_met: bool = False
    """The peer has compared feeds with some other peer, in this run or an earlier one."""
    is_paused: bool = False
    """Publishing waits for the owner: the data folder is a copy, or the own feed is forked."""
    rooms: tuple[tuple[FeedId, str], ...] = ()
    """The joined rooms, each with its name."""
    device_count: int = 0
    """The number of paired devices."""
    has_checked_words: bool = False
    """The owner has shown that they have the recovery words, which spell the secret key."""
    is_hidden_by_default: bool = False
    """The peer does not beep yet, because its owner has not been asked.

    A beep is a broadcast on the local network that only the computers of the owner's private
    circles recognise.
    """


class Peer:
    """The running peer, as one app sees it. Reading is allowed from any thread."""

    __slots__ = (
        "__weakref__",
        "_app",
        "_as_given",
        "_deliveries",
        "_last_faces",
        "_last_known",
        "_log",
        "_private",
        "_service",
        "_shared",
        "_views",
    )

    def __init__(
        self,
        service: "Service",
        app: str,
        views: Collection[str] = (),
        private_views: Collection[str] = (),
        *,
        as_given: bool = False,
    ) -> None:
        """Take the app's name, and the names of the views that it may read beside the base views.

        ``as_given`` is set for an installed app. Its contents are signed unchanged, and not checked
        for old keys among their readers.
        """
        self._service = service
        self._app = app
        self._as_given = as_given
        self._last_faces: tuple[object, Mapping[FeedId, Face]] = None, {}
        """The cache of ``_faces``: what the last result depends on, and that result."""
        self._last_known: tuple[object, frozenset[FeedId]] = None, frozenset()
        """The cache of ``known``, in the same form."""
        self._shared: dict[object, object] = {}
        """The objects that are made once for this ``Peer``, by their class, index or function."""
        self._log = CurrentLog(service.store.log, service.store.views)
        self._views = LimitedViews(service.store.views, {*BASE_VIEWS, *views}, self._log)
        self._deliveries = Deliveries(service.context)
        of_features = [view.name for feature in service.features for view in feature.private_views]
        self._private = self._open_private([*private_views, *of_features, CIRCLES.private.name])

    def _open_private(self, views: Collection[str]) -> PrivateMessages:
        return PrivateMessages(self._service.context, views, self._service.private_path)

    @property
    def id(self) -> FeedId:
        """The id of the owner's feed."""
        return self._service.keyring.id

    @property
    def host(self) -> FeedId | None:
        """The person whose computer runs this peer, unless that is the owner."""
        hosted = self._service.settings.hosted
        return hosted.host if hosted else None

    # Reading

    @property
    def log(self) -> Log:
        """All messages, with their authors' edits and deletions applied."""
        return self._log

    @property
    def views(self) -> Views:
        """The app's own tables and the base views."""
        return self._views

    def own(self) -> FeedId:
        """Return ``id``. The package ``people`` reads a peer through its protocol ``Records``."""
        return self.id

    def relations(self) -> Mapping[FeedId, int]:
        """Return the owner's ``relation`` to every feed that has one, private blocks included."""
        return self._service.shell.core.graph.edges(self.id)

    def known_facts(self) -> Facts:
        """Return ``private.facts``; for the protocol ``Records``."""
        return self.private.facts

    def home_types(self) -> list[str]:
        """Return the message types of all apps that start a card on Home and on profiles."""
        kinds = {kind.type: kind for app in self._service.apps for kind in app.kinds}
        return [name for name, kind in kinds.items() if kind.on_home]

    def imported_ms(self) -> float:
        """Return when the owner's folder of another SSB app was imported, 0 if none was."""
        return self._service.predecessors.imported_ms

    def read_to(self, thread: MsgId) -> int:
        """Return the ``received_no`` up to which a thread was read, 0 if it never was."""
        return self._service.store.local.read_marks.read_to(thread)

    def mark_read(self, thread: MsgId, received_no: int) -> Future[None]:
        """Record that a thread was read up to a message. A mark only moves forward."""
        return self._service.store.local.read_marks.mark_read(thread, received_no)

    async def folded(self, *views: str) -> None:
        """Wait briefly until these views, or all public ones, have the newest messages.

        ``views.behind`` says what is still missing.
        """
        await self._service.context.folded(*views)

    async def folded_all(self, timeout_s: float = limits.FOLD_S_MAX) -> None:
        """Wait until all public views have the whole log, for at most ``timeout_s``."""
        everything = asyncio.wrap_future(self._service.store.wait_folded())
        await wait_at_most(timeout_s, everything)

    def growth(self) -> asyncio.Event:
        """Return an event that is set when the log next grows.

        Get it before reading, or a message that arrives in between goes unnoticed.
        """
        return self._service.hub.growth()

    # Publishing

    async def publish(self, contents: Sequence[JsonValue | Sequel[JsonValue]]) -> list[Stored]:
        """Sign contents as the next own messages, and return them once they are durable.

        All of them are published, or none. A public content that needs the id of an earlier one is
        given as a function of the messages before it. Raises ApiError.

        Avoid ``{}`` in a public content: go-ssb stops reading the feed there. The peer logs a
        warning if an installed app publishes one.
        """
        return await self._service.context.publish(contents, as_given=self._as_given)

    def _purpose_of(self, content: Mapping[str, JsonValue]) -> Purpose | None:
        """Return what this app's ``App.purpose_of`` says of a content; None without that hook.

        ``readers.py`` decides by it whether the content may go to somebody's old key.
        """
        for app in self._service.apps:
            if app.name == self._app and app.purpose_of:
                return app.purpose_of(content)
        return None

    def has_public_network(self) -> bool:
        """Return whether the owner uses the public network. If not, forms ask before publishing."""
        return self.public_network.is_on()

    @property
    def public_network(self) -> PublicNetwork:
        """The setting "Public network".

        A form whose work is saved, and published only later, must call its ``require_consent``.
        """
        return self._service.public_network

    def copies(self, sequence: int) -> int:
        """Return how many peers have confirmed that they have an own message."""
        return self._service.shell.copies.count(sequence)

    def delivery(self, key: MsgId) -> Delivery | None:
        """Return how far one of the owner's private messages has come, and who has it.

        Returns None for any other message, and for a note to oneself. It asks nobody.
        """
        opened = self.private.get(key)
        return None if opened is None else self._deliveries.of(opened, self.groups)

    def unreachable(self, feeds: Iterable[FeedId]) -> dict[FeedId, Obstacle]:
        """Return those people whom the owner's messages are not known to reach. It asks nobody.

        The reason for each is ``no-route``, ``blocks-you`` or ``you-block``.
        """
        return self._deliveries.obstacles(feeds, self.groups)

    async def has_copy(self, feed: FeedId, blobs: Sequence[str], sequence: int) -> bool:
        """Ask a connected peer whether it has these blobs, and the own feed up to a message."""
        shell = self._service.shell
        return await shell.copies.confirm(shell.relays, feed, blobs, sequence)

    async def serves_message(self, neighbour: FeedId, author: FeedId, sequence: int) -> bool:
        """Ask a connected peer whether it passes on a message, and so the feed up to there."""
        shell = self._service.shell
        return await shell.copies.confirm_message(shell.relays, neighbour, author, sequence)

    def lock(self, name: str) -> asyncio.Lock:
        """Return the named lock, for steps that check a state and then publish."""
        return self._service.lock(name)

    @property
    def private(self) -> PrivateMessages:
        """The private messages that the owner can read, and a way to write them."""
        return self._private

    @property
    def groups(self) -> Groups:
        """The private groups that the owner is in."""
        return self._service.groups

    @property
    def circles(self) -> Circles:
        """Circles and their members."""
        if Circles not in self._shared:
            context = self._service.context
            groups = self._service.groups
            self._shared[Circles] = Circles(
                context, groups, self.statements(CIRCLES), as_given=self._as_given
            )
        return cast("Circles", self._shared[Circles])

    def statements(self, index: StatementIndex) -> Statements:
        """Return the reader for one of the app's indexes."""
        # All apps share the parsed messages of circles. The peer of a script keeps its own, since
        # it may not be allowed to read the private ones.
        if index is CIRCLES and self._app and self is self._service.peer_for(self._app):
            return self._service.peer_for("").statements(index)
        if index not in self._shared:
            self._shared[index] = Statements(self, index)
        return cast("Statements", self._shared[index])

    # Other apps

    def composers(self, *places: str) -> list[Composer]:
        """Return the forms that apps offer in any of these kinds of places."""
        offered = (composer for app in self._service.apps for composer in app.composers)
        return [composer for composer in offered if not set(places).isdisjoint(composer.places)]

    def apps(self) -> "list[tuple[App, Peer]]":
        """Return each app with the peer that its hooks get; for the functions of the SDK."""
        return [(app, self._service.peer_for(app.name)) for app in self._service.apps]

    # People

    def relation(self, feed: FeedId) -> int | None:
        """Return the owner's current relation to a feed.

        1: follows. -1: blocks. -2: no longer either. None: there never was one.
        """
        return self._service.context.relation(feed)

    def real_relation(self, feed: FeedId) -> int | None:
        """Return ``relation``, with private blocks even for a public token; never show it.

        Use it for decisions that must not depend on who asks, such as whose changes to accept.
        """
        return Peer.relation(self, feed)  # not ``self.relation``, which a subclass restricts

    def known(self) -> frozenset[FeedId]:
        """Return the owner, the followed people, and the members of joined circles and groups.

        What anybody else sends unasked belongs under Requests. Being invited or added to a circle
        or group makes nobody known. The same object is returned until the people change.
        """
        network = network_of(self, self.id)
        fellows = self._fellows()
        basis, known = self._last_known
        if basis != (network, fellows):
            known = known_people(network, (feed for people in fellows for feed in people))
            self._last_known = (network, fellows), known
        return known

    def _fellows(self) -> tuple[Collection[FeedId], ...]:
        """Return the members of the owner's circles, and those of the owner's groups."""
        return self._service.circle_feeds.needs.fellows, self._service.groups.memberships.fetched

    def replicates(self, feed: FeedId) -> bool:
        """Return whether this peer replicates a feed.

        It replicates its own, those within the set number of hops, members of the owner's groups,
        and the feeds of the owner's circles. A blocked one never counts, even if a circle has it
        fetched, so that its files are not requested.
        """
        core = self._service.shell.core
        # The distance of a blocked or unfollowed feed is negative.
        is_near = 0 <= core.hops().get(feed, -1) <= self._service.hops_max
        in_circle = feed in self._service.circle_feeds.needs.feeds
        is_needed = in_circle and core.graph.value(self.id, feed) != BLOCK
        return feed == self.id or is_near or is_needed or core.is_member(feed)

    def neighbours(self) -> list[FeedId]:
        """Return the connected peers in the order in which they connected, without mere rooms."""
        peers = self._service.shell.core.snapshot().peers
        return [peer.peer for peer in peers if not self._service.rooms.is_only_room(peer)]

    def private_names(self) -> Mapping[str, str]:
        """Return the names that the owner gave in private, by subject. Never publish one."""
        return self.private.names()

    def asked_names(self) -> Mapping[str, str]:
        """Return the names that people have in the owner's circles. Never publish one.

        They gave them when they asked to join, or later. The result has one name for each person.
        """
        names: dict[str, str] = {}
        if self._may_have_fellows():
            with suppress(StoreError):  # public pages must work while private.db is rebuilt
                names.update(self.circles.names().items())
        return names

    def given_names(self, among: Collection[FeedId] = ()) -> Mapping[FeedId, Sequence[str]]:
        """Return each person's names in the owner's private circles. Never publish one.

        Only those circles count that all of ``among`` can read.
        """
        with suppress(StoreError):
            return given_names(self, among) if self._may_have_fellows() else {}
        return {}

    def hosts(self) -> Mapping[FeedId, FeedId]:
        """Return the host of each hosted person in the owner's circles. Never publish one."""
        with suppress(StoreError):
            return self.circles.hosts() if self._may_have_fellows() else {}
        return {}

    def _may_have_fellows(self) -> bool:
        """Return whether circles may know any names or hosts, and so are worth reading."""
        needs = self._service.circle_feeds.needs
        if needs.has_posters or needs.feeds or self.host or self._service.context.unsigned_name:
            return True
        # A founder who is still alone needs no feeds. That case is covered only for an owner who
        # has published nothing unencrypted.
        return not self._service.public_network.has_readable()

    def introductions(self) -> Mapping[FeedId, Mapping[str, str]]:
        """Return the ``name`` and ``image`` of strangers to whom the owner has connected."""
        return self._service.shell.core.introductions()

    def introductions_version(self) -> list[tuple[str, bool]]:
        """Return a value that changes when the name or picture of such a stranger arrives."""
        return [
            (about.get("name", ""), self.blobs.size(BlobId(about.get("image", ""))) is None)
            for about in self.introductions().values()
        ]

    def replacements(self, circle: Circle | None) -> dict[FeedId, FeedId]:
        """Return the newest key for each key that a circle's stewards have replaced.

        This is ``Community.replaced``. Use it only to show people within the circle: it is no more
        than a steward's word.
        """
        return {**self.circles.community(circle).replaced} if circle else {}

    async def faces(
        self,
        feeds: Iterable[FeedId],
        *,
        unpictured: Container[FeedId] = (),
        circle: Circle | None = None,
        is_private: bool | None = None,
    ) -> dict[FeedId, Face]:
        """Return the name and picture of these feeds and of the owner.

        A picture that is not stored here is left out. It is requested if its feed is replicated, so
        a stranger or a blocked person cannot make this peer fetch anything. The pictures of
        ``unpictured``, such as the senders of requests, are neither shown nor requested.

        Within a ``circle``, a key that was replaced has the face of the person's newest key.
        Members have the name, photo and house number that they gave there. On any other page that
        ``is_private``, what they gave in the owner's circles wins over their public profile. By
        default, a page is private while the public network is off.
        """
        feeds = {self.id, *feeds}
        by_feed = dict(await asyncio.to_thread(self._faces, feeds, circle, is_private=is_private))
        for feed, face in by_feed.items():
            if face.image and (feed in unpictured or self.blobs.size(face.image) is None):
                if feed not in unpictured and self.replicates(feed):
                    self.blobs.want(face.image)
                by_feed[feed] = msgspec.structs.replace(face, image=None)
        return by_feed

    def _faces(
        self, feeds: set[FeedId], circle: Circle | None, *, is_private: bool | None
    ) -> Mapping[FeedId, Face]:
        """Return faces, before their pictures are checked. Thread-safe.

        The last result is reused while its basis holds, since a live page asks for the same faces
        again.
        """
        changes = self.views.changes(NamesView.name), self.views.changes("contacts")
        network = network_of(self, self.id)
        names = self.private_names(), self.introductions(), self.asked_names()
        replaced = self.replacements(circle)
        basis = feeds, changes, network, names, self.hosts(), replaced
        last_basis, by_feed = self._last_faces
        if last_basis != basis:
            by_feed = faces(self, self.id, feeds, network=network, replaced=replaced)
            self._last_faces = basis, by_feed
        if circle or self._may_have_fellows():
            return with_profiles(self, by_feed, circle, is_private=is_private)
        return by_feed

    # Files, notes, programs

    @property
    def blobs(self) -> PeerBlobs:
        """The peer's blobs: add, request and read them."""
        return self._service.blobs

    @property
    def replication(self) -> Replication:
        """The app's requests for feeds and blobs beyond the follow graph."""
        return Replication(self._service.context, self._app)

    @property
    def key_guard(self) -> KeyGuard:
        """The check that refuses to publish the key of a private file; ``publish`` uses it."""
        return self._service.key_guard

    @property
    def storage(self) -> Storage:
        """The sizes of feeds, the limit per feed, and the removal of a feed."""
        service = self._service
        memberships = service.groups.memberships
        return Storage(service.context, service.feed_limit, memberships, service.blob_quota)

    def shared[Made](self, make: Callable[[Peer], Made]) -> Made:
        """Return ``make(peer)``, called once in a run, for the app's work, methods and pages.

        ``make`` gets the app's unrestricted peer, even if a script's request asks first.
        """
        peer = self._service.peer_for(self._app)
        if peer is not self:
            return peer.shared(make)
        if make not in self._shared:
            self._shared[make] = make(self)
        return cast("Made", self._shared[make])

    @property
    def drafts(self) -> Drafts:
        """The owner's public drafts on this machine."""
        return self._service.store.local.drafts

    def note(self, name: str) -> JsonValue:
        """Return a small value that the app has stored on this machine, or None."""
        return self._service.store.local.setting(self._note_name(name))

    def set_note(self, name: str, value: JsonValue) -> None:
        """Store a small value on this machine, where no peer gets it. None deletes it."""
        self._service.store.local.set_setting(self._note_name(name), value)

    def _note_name(self, name: str) -> str:
        return _RELEASED_NOTES.get((self._app, name), f"{self._app}.{name}")

    def folder(self) -> Path:
        """Return the app's own folder in the data folder, and create it if needed."""
        path = self._service.home.directory / APPS_FOLDER / self._app
        make_folder(path)
        return path

    # The peer itself

    @property
    def autostart(self) -> Autostart | None:
        """The service that starts the peer at login; None unless ``lichen start`` runs it."""
        return self._service.autostart

    @property
    def push(self) -> Push:
        """Notifications for the owner's phones."""
        return Push(self._service.context, self._service.devices, self._service.http_client)

    def alerts(self) -> list[ActivityItem]:
        """Return the faults of the peer itself that Activity lists.

        A change of them sets the event of ``growth``.
        """
        return [*self._service.hub.alerts.values()]

    async def nearby_invitations(self) -> list[NearbyInvitation]:
        """Return the open invitations on the local network, to circles that the owner can join."""
        board = self._service.invitation_board
        if not board.heard():
            return []
        joined = await asyncio.to_thread(self.circles.joined)
        ever_joined = await asyncio.to_thread(self.circles.of, self.id)
        barred = [circle for circle in ever_joined if self.id in circle.removals.excluded]
        # Not offered are the circles that the owner is in, was removed from for good, or has
        # asked to join. They are recognised by steward and name.
        excluded = [(circle.steward, circle.name) for circle in (*joined, *barred)]
        excluded += [
            (pending.inviter, pending.name)
            for pending in self.circles.pending()
            if not pending.refusal
        ]
        return board.offered(excluded)

    def own_invitation(self, circle_id: MsgId) -> OwnInvitation | None:
        """Return the owner's open invitation to a circle; None if there is none."""
        return self._service.invitation_board.own.get(circle_id)

    def status(self) -> Status:
        """Return the peer's addresses and whether publishing is allowed."""
        service = self._service
        core = service.shell.core.snapshot()
        lan = service.lan
        can_beep = service.local_network is not None and service.route.proxy is None
        return Status(
            is_guarded=service.gate.stops_caller(),
            is_paused=service.store.pause is not None,
            addresses=tuple(service.addresses()),
            lan_mode=lan.mode,
            is_hidden_by_default=can_beep and not (lan.is_chosen or lan.allows_beeps),
            nearby=tuple((staged.peer, staged.address) for staged in core.staged),
            has_proxy=service.route.proxy is not None,
            has_met=service.store.local.has_clocks(),
            rooms=tuple(
                (room_id, room.name or room.host) for room_id, room in service.rooms.joined.items()
            ),
            device_count=len(service.devices.all()),
            has_checked_words=is_checked(service.store.local, self.id),
        )

    async def ids_with_prefix(self, prefix: str, kind: str = "any") -> list[str]:
        """Return up to 20 feed ids and 20 message ids with a prefix.

        ``kind`` is ``feed``, ``msg`` or ``any``. A whole id is returned even if it is unknown here.
        """
        if is_feed_id(prefix) or is_msg_id(prefix):
            return [prefix]
        ids: list[str] = []
        if kind in {"feed", "any"} and not prefix.startswith("%"):
            ids += await self._feeds_with_prefix(f"@{prefix.removeprefix('@')}")
        if kind in {"msg", "any"} and not prefix.startswith("@"):
            ids += self.log.ids_with_prefix(prefix, CANDIDATES_MAX)
        return ids

    async def _feeds_with_prefix(self, prefix: str) -> list[FeedId]:
        """Return the feeds with a prefix that are in the log, in the follow graph or connected."""
        await asyncio.wrap_future(self._service.store.wait_folded("contacts"))
        feeds = set(self.log.feeds_with_prefix(prefix, CANDIDATES_MAX))
        feeds |= set(
            await asyncio.to_thread(self.views.contacts_with_prefix, prefix, CANDIDATES_MAX)
        )
        feeds |= {
            peer
            for peer in (*self.neighbours(), *self._service.rooms.joined)
            if peer.startswith(prefix)
        }
        return sorted(feeds)[:CANDIDATES_MAX]
