"""What the parts of a running peer share: its folder, store, keys, core and locks.

``Service`` creates one ``Context``, and is its ``Publisher``. A part of the peer takes the
``Context``, and anything else that it needs as an argument. So only ``Service`` knows all parts,
and they need not import it.

The *core* decides what to send to whom, and the *shell* performs that on sockets and the store. The
*gate* decides whether the own key may sign. A *view* is a set of tables into which stored messages
are *folded* in the background. A *hosted member* is somebody whose peer runs in the process of
another person, the host, with a ``Context`` of its own.
"""

import asyncio
from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, Protocol

from lichen.feed.canonical import JsonValue
from lichen.feed.formats import FeedFormat
from lichen.feed.formats.sealing import OwnContent, Sequel
from lichen.feed.message import Candidate, FeedId, Message
from lichen.node.errors import store_errors
from lichen.node.net.transports.route import Route
from lichen.node.runtime import limits
from lichen.node.runtime.catch_up import CatchUp
from lichen.node.runtime.composed import warn_of_empty_objects
from lichen.node.runtime.home import HOPS_DEFAULT, Home, Settings
from lichen.node.runtime.hub import Hub
from lichen.node.runtime.keyring import Keyring
from lichen.node.runtime.loops import Loops
from lichen.node.runtime.postponed import Postponed
from lichen.node.runtime.push_state import PushState
from lichen.node.runtime.shell import Shell
from lichen.node.signing.gate import Gate
from lichen.node.tasks import wait_at_most
from lichen.store.errors import StoreError
from lichen.store.ingest import IngestResult
from lichen.store.log import Stored
from lichen.store.store import Store
from lichen.store.views.base import RevisionsView

if TYPE_CHECKING:
    from lichen.node.runtime.zone import PeerZone

UNSIGNED_NAME = "unsigned-name"
"""The setting with the owner's unpublished name, by feed: a folder can get another key."""


class Publisher(Protocol):
    """Signs and stores own messages.

    A ``Sequel`` makes a content from the messages signed before it in the same transaction.
    """

    async def publish(self, contents: Sequence[JsonValue | Sequel[JsonValue]]) -> list[Message]:
        """Publish contents, encrypted if they have ``recps``. Public ones lose empty objects."""

    async def publish_as_given(
        self, contents: Sequence[JsonValue | Sequel[JsonValue]]
    ) -> list[Message]:
        """Publish contents, and keep their empty objects."""

    async def publish_sealed(self, texts: Sequence[OwnContent]) -> list[Message]:
        """Publish finished JSON texts, and letters: contents with the keys to encrypt them for."""


def _route_for(settings: Settings) -> Route:
    """Return the route for outgoing connections. A member's reaches only public addresses."""
    if settings.hosted is None:
        return Route()
    from lichen.node.net.transports.hosted import HostedRoute  # noqa: PLC0415 (only hosts)

    return HostedRoute(allows_loopback=settings.allows_loopback)


class Context:
    """The shared state of one peer. ``Service`` sets the annotated members when it opens."""

    store: Store
    keyring: Keyring
    format: FeedFormat
    shell: Shell

    def __init__(self, home: Home, settings: Settings, publisher: Publisher) -> None:
        self.home = home
        self.root_home = home
        """The data folder whose retirement ends this peer. For a member, it is the host's.

        A folder is retired when its host moves to another computer, and then never signs again.
        """
        self.settings = settings
        self.publisher = publisher
        self.gate = Gate(self)
        self.hub = Hub()
        self.loops = Loops()
        """All background loops. Each part starts its own in a group: ``Loops(context.loops)``."""
        self.postponed = Postponed()
        # Work that a catch-up has held back waits for new messages, so its end is reported as such.
        self.catch_up = CatchUp(self.hub.log_grew)
        self.push_state = PushState()
        self.route = _route_for(settings)
        self.hops_max = HOPS_DEFAULT
        """Up to how many follows away feeds are replicated."""
        self.is_listening = False
        self.is_brief = False
        """The peer listens for one command only."""
        self.port = 0
        """The port on which it listens for peers, or 0."""
        self.removed_from: set[str] = set()
        """The circles that have declined a request to join, because the owner was removed.

        It is not saved: a declined request is repeated after a restart.
        """
        self._locks: dict[str, asyncio.Lock] = defaultdict(asyncio.Lock)

    @cached_property
    def zone(self) -> "PeerZone":
        """The owner's time zone."""
        from lichen.node.runtime.zone import PeerZone  # noqa: PLC0415 (only members need it)

        return PeerZone(lambda: self.store.local if hasattr(self, "store") else None)

    @property
    def unsigned_name(self) -> str:
        """The name that the owner has given without publishing it, or an empty text."""
        saved = self.store.local.setting(UNSIGNED_NAME)
        return str(saved.get(self.keyring.id, "")) if isinstance(saved, dict) else ""

    def lock(self, name: str) -> asyncio.Lock:
        """Return the named lock, for steps that check a state and then publish.

        The same name gives the same lock within one peer, so two such steps cannot both pass the
        check.
        """
        return self._locks[name]

    async def publish(
        self, contents: Sequence[JsonValue | Sequel[JsonValue]], *, as_given: bool = False
    ) -> list[Stored]:
        """Publish all contents or none, and return them once they are durable. Raises ApiError.

        ``as_given`` keeps empty objects, for contents that Lichen has not composed; see
        ``composed.py``.
        """
        publish = self.publisher.publish_as_given if as_given else self.publisher.publish
        with store_errors():
            messages = await publish(contents)
        warn_of_empty_objects(messages)
        # Read from the log, not from a view, whose damage would look like a failed publication.
        log = self.store.log
        return [stored for message in messages if (stored := log.get(message.key)) is not None]

    async def folded(self, *views: str) -> None:
        """Wait briefly until these views, or all public ones, have the newest messages.

        After ``FOLD_S_MAX`` it returns anyway, and the caller reads what the views have.
        """
        views = (*views, RevisionsView.name) if views else ()
        newest = self.store.wait_newest(*views)
        if newest.done():  # the usual case, and a page asks dozens of times
            newest.result()  # raises the store's error, if there is one
            await asyncio.sleep(0)
        else:
            await wait_at_most(limits.FOLD_S_MAX, asyncio.wrap_future(newest))

    async def follow_clock(self) -> None:
        """Wait briefly for the correction of receive times, if the clock went back."""
        if correcting := self.store.follow_clock():
            with suppress(StoreError):  # a full disk must not prevent reading
                await wait_at_most(limits.FOLD_S_MAX, asyncio.wrap_future(correcting))

    async def ingest(
        self, batch: Sequence[Candidate], *, verifies_all: bool = False
    ) -> IngestResult:
        """Store messages that came from no connection, and report them to the core.

        ``verifies_all`` verifies every signature now, instead of leaving some to the background
        audit.
        """
        result = await asyncio.wrap_future(self.store.ingest(batch, verifies_all=verifies_all))
        self.shell.ingested(result, None)
        return result

    def relation(self, feed: FeedId) -> int | None:
        """Return the owner's edge to a feed, such as ``FOLLOW`` or ``BLOCK``; None if it has none.

        Private follows and blocks count too.
        """
        return self.shell.core.graph.edges(self.keyring.id).get(feed)
