"""What an app brings to a peer: views folded from the log, methods for local programs, pages."""

from collections.abc import (
    AsyncGenerator,
    AsyncIterator,
    Awaitable,
    Callable,
    Mapping,
    Sequence,
)
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Any, Literal, TypeVar

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import store_faults
from lichen.node.page import Page, Shown, Watch
from lichen.node.peer import Peer
from lichen.node.private.messages import Opened
from lichen.node.ties import Tie
from lichen.people.view import NamesView, PrivateNamesView
from lichen.store.log import Stored
from lichen.store.revisions.view import RevisionsView
from lichen.store.saving import saving
from lichen.store.views import View, base_views
from lichen.store.views.private import private_base_views
from lichen.store.views.private_files import PrivateFilesView
from lichen.words import Phrase


class Encoded(bytes):
    """JSON text that is sent as it stands: a stored message keeps its bytes."""

    __slots__ = ()


class Binary(bytes):
    """Bytes that are sent as bytes, never empty: a piece of a blob."""

    __slots__ = ()


Item = JsonValue | Encoded | Binary
"""What a method gives to its caller, or gets from it."""


async def _nothing() -> AsyncIterator[Item]:
    nothing: tuple[Item, ...] = ()
    for item in nothing:
        yield item


class Call:
    """One call of a local program, as an app's method gets it.

    ``items`` is what the program sends on a sink or duplex stream, up to its end. It is read from
    only as fast as the method takes them.
    """

    __slots__ = ("args", "items", "peer")

    def __init__(
        self,
        peer: Peer,
        args: Sequence[JsonValue] = (),
        items: AsyncIterator[Item] | None = None,
    ) -> None:
        self.peer = peer
        self.args = args
        self.items = _nothing() if items is None else items

    def options(self) -> dict[str, JsonValue]:
        """Return the first argument if it is an object, else an empty one."""
        first = self.args[0] if self.args else None
        return first if isinstance(first, dict) else {}


AnyCall = TypeVar("AnyCall", bound=Call)
Reads = Literal["never", "always", "without arguments"]


class Method(msgspec.Struct, frozen=True):
    """A method of the local API, made by ``answer``, ``source``, ``sink`` or ``duplex``.

    ``run`` yields what the caller gets. Back-pressure: it goes on once that was taken. ``reads``:
    when it changes nothing; it then also answers where somebody else holds the data directory.
    """

    kind: str
    run: Callable[[Any], AsyncGenerator[Item, None]]
    reads: Reads = "never"
    request: type | None = None
    """The class of its request, if it is typed."""
    doc: str | None = None
    """The docstring of its handler, which describes an untyped method in the reference."""

    def only_reads(self, args: Sequence[JsonValue]) -> bool:
        """Tell whether a call changes nothing."""
        return self.reads == "always" or (self.reads == "without arguments" and not args)


def answer(
    handler: Callable[[AnyCall], Awaitable[Item]],
    *,
    reads: Reads = "never",
    lock: str = "",
    alone: str = "",
) -> Method:
    """Make a method of a function that returns its answer.

    Methods with the same ``lock`` run one at a time; ``alone`` is its released name. The answer
    waits until changed notes and settings are saved. A read mark that cannot be saved fails only
    a call that has no other answer.
    """
    lock = lock or alone

    async def run(call: AnyCall) -> AsyncGenerator[Item, None]:
        async with call.peer.lock(lock) if lock else nullcontext():
            with saving() as writes:
                answered = await handler(call)
            with store_faults():
                await writes.done(with_desk=answered is None)
        yield answered

    return Method("async", run, reads, doc=handler.__doc__)


def source(
    handler: Callable[[AnyCall], AsyncIterator[Item]],
    *,
    reads: Reads = "never",
    kind: str = "source",
) -> Method:
    """Make a method of a function that yields items."""

    async def run(call: AnyCall) -> AsyncGenerator[Item, None]:
        items = handler(call)
        try:
            async for item in items:
                yield item
        finally:
            if isinstance(items, AsyncGenerator):
                await items.aclose()

    return Method(kind, run, reads, doc=handler.__doc__)


def duplex(handler: Callable[[AnyCall], AsyncIterator[Item]]) -> Method:
    """Make a method of a function that takes ``call.items`` and yields items."""
    return source(handler, kind="duplex")


def sink(handler: Callable[[AnyCall], Awaitable[None]]) -> Method:
    """Make a method of a function that takes ``call.items``; its end tells that all was taken."""

    async def run(call: AnyCall) -> AsyncGenerator[Item, None]:
        await handler(call)
        async for item in _nothing():
            yield item

    return Method("sink", run, doc=handler.__doc__)


def views_of(apps: "Sequence[App]") -> list[View]:
    """Return every view of a peer: those that all apps build on, and those of each app."""
    base = [*base_views(), NamesView(), RevisionsView()]
    return [*base, *(view for app in apps for view in app.views)]


def private_views_of(apps: "Sequence[App]") -> list[View]:
    """Return every view of decrypted messages: the one that all apps build on, and each app's."""
    base = [*private_base_views(), PrivateFilesView(), PrivateNamesView()]
    return [*base, *(view for app in apps for view in app.private_views)]


class Place(msgspec.Struct, frozen=True):
    """A place in the navigation. ``icon`` is one of the app's or of the web app's own icons."""

    path: str
    label: Phrase
    icon: str
    rank: int = 50
    """Places stand in this order."""
    watch: str = ""
    """The name of a watch whose answer is the number beside the label; 0 shows none."""


class Kind(msgspec.Struct, frozen=True):
    """How a type of message is shown wherever messages are: in threads, search and on its own.

    A type that no app knows is shown as what was signed.
    """

    type: str
    label: Phrase
    """What such a message is called, for example “Repository”."""
    title: Callable[[Mapping[str, JsonValue]], str]
    """Give the one line that stands for a content; strangers wrote it."""
    template: str = ""
    """``APP/FILE.html``: shows ``entry`` within a thread; empty: the title alone."""
    path: Callable[[MsgId], str] | None = None
    """Give the path of the page about such a message; None: its thread."""
    on_home: bool = False
    """Such a message begins a card on Home and on profiles, unless it names a ``root``."""


Work = Callable[[Peer], AbstractAsyncContextManager[object]]
"""What an app does in the background: entered once the peer serves, left before it closes."""


class App(msgspec.Struct, frozen=True):
    """All that one app brings. ``package`` holds its ``templates``, ``static`` and ``locale``."""

    name: str
    package: str
    views: tuple[View, ...] = ()
    methods: Mapping[str, Method] = {}
    pages: tuple[Page, ...] = ()
    watches: tuple[Watch, ...] = ()
    places: tuple[Place, ...] = ()
    kinds: tuple[Kind, ...] = ()
    work: Work | None = None
    private_views: tuple[View, ...] = ()
    """Views of decrypted messages, in private.db; ``FoldRow.content`` is the opened content.

    Their names and tables are no other view's. ``peer.private`` reads them.
    """
    private_path: Callable[[Peer, Opened], str | None] | None = None
    """Give the path of the app's page that shows a private message; None if it has none."""
    private_pages: tuple[str, ...] | None = None
    """Paths of the pages that may show private text; None: all, if it has private views."""
    message_part: Callable[[Peer, Stored], Shown] | None = None
    """Give a part of the page of a message; its template has ``entry`` and ``part``."""
    newest_posts: Callable[[Peer, str, int], Sequence[Stored]] | None = None
    """Give at most so many public posts of a feed, a thread or a ``#channel``, for Atom."""
    on_sync: Callable[[Peer], Awaitable[object]] | None = None
    """Ask for further data during ``lichen sync``, which goes on until the answer repeats."""
    ties: Callable[[Peer, FeedId], Sequence[Tie]] | None = None
    """Give what the owner shares with somebody, also after a block. It is called in a thread."""
    open_in_group: Callable[[Peer, str], Awaitable[Sequence[Phrase]]] | None = None
    """Give a sentence for each thing that the owner has not settled in a group, before leaving."""

    def is_private(self, page: Page) -> bool:
        """Tell whether a page may show private text, so that no browser may keep it."""
        if self.private_pages is None:
            return bool(self.private_views)
        return page.path in self.private_pages
