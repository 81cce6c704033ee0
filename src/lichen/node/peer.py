"""What an app gets of the peer that it runs in: reading, publishing, people, blobs, notes.

No key, no socket, no file of the store. Whoever installs an app trusts its code all the same: what
is here is an interface, not a prison.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, TypeVar, cast

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.formats.sealing import Sequel
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.key_guard import KeyGuard
from lichen.node.private.facts import Facts
from lichen.node.private.groups import Groups
from lichen.node.private.messages import PrivateMessages
from lichen.node.replication import Further
from lichen.node.storage import Storage
from lichen.people.faces import Face, faces
from lichen.people.view import NamesView
from lichen.store.current_log import CurrentLog
from lichen.store.desk import Desk
from lichen.store.disk import make_folder
from lichen.store.log import Log, Stored
from lichen.store.views import base_views
from lichen.store.views.queries import LimitedViews, Views
from lichen.store.views.revisions import RevisionsView

if TYPE_CHECKING:
    from lichen.node.net.blobs import PeerBlobs
    from lichen.node.service import Service

Made = TypeVar("Made")

APPS_FOLDER = "apps"
BASE_VIEWS = frozenset(view.name for view in [*base_views(), NamesView(), RevisionsView()])
"""What all apps build on: kinds and links of messages, who follows whom, names."""
CANDIDATES_MAX = 20
"""Ids that are given for one beginning."""
_RELEASED_NOTES = {("social", "welcomed"): "welcomed"}
"""Notes that version 0.1 kept under another name."""


class Standing(msgspec.Struct, frozen=True):
    """How the peer is placed: what it can do just now, and who can reach it."""

    is_guarded: bool
    """Nothing can be published: the own feed is being looked for, or publishing is paused."""
    addresses: tuple[str, ...]
    lan_mode: str
    nearby: tuple[tuple[FeedId, str], ...]
    """Who was seen on the local network and is not connected, with the address."""
    has_proxy: bool = False
    has_met: bool = False
    """Clocks were exchanged with some peer, in this run or an earlier one."""
    is_paused: bool = False
    """Publishing waits for the owner: the data folder is a copy, or the own feed is forked."""
    rooms: tuple[tuple[FeedId, str], ...] = ()
    """The joined rooms, each with its name."""


class Peer:
    """One running peer, for one app. Reading may be done from any thread."""

    __slots__ = ("__weakref__", "_app", "_log", "_private", "_service", "_shared", "_views")

    def __init__(
        self,
        service: "Service",
        app: str,
        views: Collection[str] = (),
        private_views: Collection[str] = (),
    ) -> None:
        """Make the peer of an app; the views are the names of its own."""
        self._service = service
        self._app = app
        self._shared: dict[object, object] = {}
        self._log = CurrentLog(service.store.log, service.store.views)
        self._views = LimitedViews(service.store.views, {*BASE_VIEWS, *views}, self._log)
        self._private = PrivateMessages(service.context, private_views, service.private_path)

    @property
    def id(self) -> FeedId:
        """Return whose peer this is."""
        return self._service.keyring.id

    # Reading

    @property
    def log(self) -> Log:
        """Return the log: every message, with its author's edits and deletions applied."""
        return self._log

    @property
    def views(self) -> Views:
        """Return the views: the app's own tables, and those that all apps build on."""
        return self._views

    def own(self) -> FeedId:
        """Return whose peer this is, as ``Records`` asks it."""
        return self.id

    def relations(self) -> Mapping[FeedId, int]:
        """Return what the owner last said of others, also in secret; see ``relation``."""
        relations: Mapping[FeedId, int] = self._service.shell.core.graph.edges(self.id)
        return relations

    def known_facts(self) -> Facts:
        """Return the facts of the person, as ``Records`` asks for them."""
        return self.private.facts

    def home_types(self) -> list[str]:
        """Return the types of all apps that begin a card on Home and on profiles."""
        return [kind.type for app in self._service.apps for kind in app.kinds if kind.on_home]

    def read_to(self, thread: MsgId) -> int:
        """Return the ``received_no`` up to which a thread was read, 0 if it never was."""
        return self.desk.read_to(thread)

    async def folded(self, *views: str) -> None:
        """Wait until these views, or all public ones, hold what the log got last, but not for long.

        ``views.behind`` tells what is not in yet.
        """
        await self._service.context.folded(*views)

    async def folded_all(self, patience_s: float) -> None:
        """Wait until all public views hold the whole log, at most so long."""
        everything = asyncio.wrap_future(self._service.store.wait_folded())
        with suppress(TimeoutError):
            async with asyncio.timeout(patience_s):
                await everything

    # Publishing

    async def publish(self, contents: Sequence[JsonValue | Sequel[JsonValue]]) -> list[Stored]:
        """Sign contents as the next own messages; return them once they are durable.

        All of them are published, or none. A public content that needs the id of an earlier one is
        given as a function of the messages before it. Raises ApiError.
        """
        return await self._service.context.publish(contents)

    def copies(self, sequence: int) -> int:
        """Return how many peers have confirmed that they have an own message."""
        return self._service.shell.copies.count(sequence)

    async def has_copy(self, feed: FeedId, blobs: Sequence[str], sequence: int) -> bool:
        """Ask a connected peer whether it has these blobs, and the own feed up to a message."""
        from lichen.node.receipts import has_copy  # noqa: PLC0415 (rarely needed)

        return await has_copy(self._service.shell, feed, blobs, sequence)

    def lock(self, kind: str) -> asyncio.Lock:
        """Return the lock of a kind of step: what looks first and then publishes holds it."""
        return self._service.lock(kind)

    @property
    def private(self) -> PrivateMessages:
        """Return the private messages that the owner can read, and the way to write some."""
        return self._private

    @property
    def groups(self) -> Groups:
        """Return the private groups that the owner is in, and what can be done with them."""
        return self._service.groups

    # People

    def relation(self, feed: FeedId) -> int | None:
        """Return what the owner last said of a feed, also if that was just now.

        1: follows, -1: blocks, -2: neither any more, None: nothing was ever said.
        """
        return self._service.context.relation(feed)

    def real_relation(self, feed: FeedId) -> int | None:
        """Return the same with private blocks, also for a public token: to obey, not to show."""
        return Peer.relation(self, feed)

    def is_kept(self, feed: FeedId) -> bool:
        """Tell whether this peer keeps a feed.

        It keeps its own, those within the steps that are set, and members of the owner's groups.
        """
        core = self._service.shell.core
        is_near = 0 <= core.hops().get(feed, -1) <= self._service.hops_max
        return feed == self.id or is_near or core.is_member(feed)

    def neighbours(self) -> list[FeedId]:
        """Return who is connected now, in the order in which they came; rooms are left out."""
        peers = self._service.shell.core.snapshot().peers
        return [peer.peer for peer in peers if peer.peer not in self._service.rooms.joined]

    def private_names(self) -> Mapping[str, str]:
        """Return the names that the owner gave in private, by subject. Never publish one."""
        return self.private.names()

    def introductions(self) -> Mapping[FeedId, Mapping[str, str]]:
        """Return the ``name`` and ``image`` of strangers to whom the owner has connected."""
        return self._service.shell.core.introductions()

    def introductions_version(self) -> list[tuple[str, bool]]:
        """Return what changes when the name or picture of such a stranger arrives."""
        return [
            (said.get("name", ""), self.blobs.size(BlobId(said.get("image", ""))) is None)
            for said in self.introductions().values()
        ]

    async def faces(self, feeds: Iterable[FeedId]) -> dict[FeedId, Face]:
        """Return names and pictures, the owner's too; a picture that is not here is left out.

        It is asked for if its feed is kept: whoever is only named here, or blocked, makes this peer
        ask nobody for anything.
        """
        found = await asyncio.to_thread(faces, self, self.id, {self.id, *feeds})
        for feed, face in found.items():
            if face.image is not None and self.blobs.size(face.image) is None:
                if self.is_kept(feed):
                    self.blobs.want(face.image)
                found[feed] = msgspec.structs.replace(face, image=None)
        return found

    # Files, notes, programs

    @property
    def blobs(self) -> "PeerBlobs":
        """Return the blobs: add, want, read."""
        return self._service.blobs

    @property
    def further(self) -> Further:
        """Return the app's way to keep feeds and blobs beyond the follow graph."""
        return Further(self._service.context, self._app)

    @property
    def key_guard(self) -> KeyGuard:
        """Return what refuses to publish the key of a private file; ``publish`` uses it."""
        return self._service.key_guard

    @property
    def storage(self) -> Storage:
        """Return what feeds take on disk, their limit, and the way to remove one."""
        return Storage(self._service.context, self._service.feed_limit)

    def shared(self, make: "Callable[[Peer], Made]") -> Made:
        """Return an object that the app's work, methods and pages share; made once in a run.

        It gets the owner's peer, also if a JSON twin asks first.
        """
        peer = self._service.peer_for(self._app)
        if peer is not self:
            return peer.shared(make)
        if make not in self._shared:
            self._shared[make] = make(self)
        return cast("Made", self._shared[make])

    @property
    def desk(self) -> Desk:
        """Return drafts, and how far threads were read."""
        return self._service.store.local.desk

    def note(self, name: str) -> JsonValue:
        """Return a small fact that the app keeps on this machine; None for nothing."""
        return self._service.store.local.setting(self._note_name(name))

    def set_note(self, name: str, value: JsonValue) -> None:
        """Keep a small fact on this machine; None forgets it. It is in no backup of others."""
        self._service.store.local.set_setting(self._note_name(name), value)

    def _note_name(self, name: str) -> str:
        return _RELEASED_NOTES.get((self._app, name), f"{self._app}.{name}")

    def folder(self) -> Path:
        """Return a folder of the app's own in the data directory; made if it is not there."""
        path = self._service.home.directory / APPS_FOLDER / self._app
        make_folder(path)
        return path

    # The peer itself

    def standing(self) -> Standing:
        """Return how the peer is placed."""
        service = self._service
        core, is_paused = service.shell.core.snapshot(), service.store.pause is not None
        return Standing(
            is_guarded=service.shell.is_guarded or is_paused,
            is_paused=is_paused,
            addresses=tuple(service.listeners.addresses()) if service.listeners else (),
            lan_mode=service.lan.mode,
            nearby=tuple((each.peer, each.address) for each in core.staged),
            has_proxy=service.route.proxy is not None,
            has_met=service.store.local.has_clocks(),
            rooms=tuple((id_, one.name or one.host) for id_, one in service.rooms.joined.items()),
        )

    async def ids_beginning(self, beginning: str, kind: str = "any") -> list[str]:
        """Return ids that begin so, at most some: ``feed``, ``msg`` or ``any``."""
        if is_feed_id(beginning) or is_msg_id(beginning):
            return [beginning]
        found: list[str] = []
        if kind in {"feed", "any"} and not beginning.startswith("%"):
            found += await self._feeds_beginning(f"@{beginning.removeprefix('@')}")
        if kind in {"msg", "any"} and not beginning.startswith("@"):
            found += self.log.ids_with_prefix(beginning, CANDIDATES_MAX)
        return found

    async def _feeds_beginning(self, beginning: str) -> list[FeedId]:
        """Return whose ids begin so, of those in the log, in the follow graph, and connected."""
        await asyncio.wrap_future(self._service.store.wait_folded("contacts"))
        found = set(self.log.feeds_with_prefix(beginning, CANDIDATES_MAX))
        ask = self.views.contacts_with_prefix
        found |= set(await asyncio.to_thread(ask, beginning, CANDIDATES_MAX))
        found |= {
            peer
            for peer in (*self.neighbours(), *self._service.rooms.joined)
            if peer.startswith(beginning)
        }
        return sorted(found)[:CANDIDATES_MAX]
