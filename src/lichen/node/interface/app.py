"""The declaration of an app: its views, API methods, pages and hooks.

An *app* is a Python package that extends Lichen, and its module ``app`` has one ``App``. The peer
opens the app's *views* (database tables built from the log of messages), serves its methods on the
local API and its pages in the web app, and gives them a ``Peer``. A *built-in* app comes with
Lichen, and any other is *installed*. The *owner* is the person whose key the peer holds.

Apps do not import each other. Most fields of ``App`` are *hooks*: optional functions that the peer
and other apps call on every app that has them, for example to put a section on Home.

A method is *typed* if a request class declares its arguments and result; ``methods.py`` makes
those. ``answer``, ``source``, ``duplex`` and ``sink`` make untyped ones, whose handlers get the raw
``Call``. ``answer`` and ``source`` run the handler within a ``ReaderCheck``, which keeps a built-in
app from encrypting for the old key of somebody who has moved to a new identity; see ``readers.py``.

A ``received_no`` is a message's position in this peer's log. A ``Watch`` is a query that an open
page runs again to learn of changes, and a *twin* is the JSON form of a page.
"""

from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Any, Literal

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import store_errors
from lichen.node.interface.circles import CIRCLES
from lichen.node.interface.date_polls import DatePoll
from lichen.node.interface.hooks import ActivityItem, AgendaItem, ChatItem, Composer, Duty
from lichen.node.interface.notices import Notice
from lichen.node.interface.page import Page, Shown, Visit, Watch
from lichen.node.interface.peer import Peer
from lichen.node.interface.readers import ReaderCheck
from lichen.node.old_keys import Purpose, checking
from lichen.node.private.messages import Opened
from lichen.node.runtime.feature import Feature
from lichen.node.runtime.feed_limit import Tie
from lichen.node.runtime.references import ReferencesView
from lichen.people.view import NamesView, PrivateNamesView
from lichen.store.log import Stored
from lichen.store.pending_writes import track_writes
from lichen.store.views import View, base_views
from lichen.store.views.base import RevisionsView
from lichen.store.views.private import PrivateFilesView, private_base_views
from lichen.words import Phrase


class Encoded(bytes):
    """JSON text that is sent unchanged, so that a stored message keeps its bytes."""

    __slots__ = ()


class Binary(bytes):
    """A non-empty chunk that is sent as binary data, such as a piece of a blob."""

    __slots__ = ()


Item = JsonValue | Encoded | Binary
"""A value that a method sends or receives."""


async def _no_items() -> AsyncIterator[Item]:
    nothing: tuple[Item, ...] = ()
    for item in nothing:
        yield item


class Call:
    """One call of an untyped method: ``peer``, the JSON ``args``, and ``items``.

    ``items`` yields what the caller sends on a sink or duplex stream. The caller is read from only
    as fast as the method takes them.
    """

    __slots__ = ("args", "items", "peer")

    def __init__(
        self, peer: Peer, args: Sequence[JsonValue] = (), items: AsyncIterator[Item] | None = None
    ) -> None:
        self.peer = peer
        self.args = args
        self.items = _no_items() if items is None else items

    def options(self) -> dict[str, JsonValue]:
        """Return the first argument if it is an object, else an empty one."""
        first = self.args[0] if self.args else None
        return first if isinstance(first, dict) else {}


Reads = Literal["never", "always", "without arguments"]
"""When a method only reads, that is, changes nothing. With ``never``, any call may write."""


class Method(msgspec.Struct, frozen=True):
    """A method of the local API; see ``method_table``, ``answer`` and ``source``.

    ``run`` yields the items for the caller, and resumes when each was taken. ``reads`` says when
    the method changes nothing; it then also answers while another process holds the data folder.
    """

    kind: str
    """The kind of muxrpc call: ``async`` for one answer, ``source``, ``sink`` or ``duplex``."""
    run: Callable[[Any], AsyncGenerator[Item]]
    reads: Reads = "never"
    request: type | None = None
    """The class of its request, if it is typed."""
    doc: str | None = None
    """The docstring of its handler, which describes an untyped method in the reference."""

    def only_reads(self, args: Sequence[JsonValue]) -> bool:
        """Return whether a call with these arguments changes nothing."""
        return self.reads == "always" or (self.reads == "without arguments" and not args)


def answer[AnyCall: Call](
    handler: Callable[[AnyCall], Awaitable[Item]],
    *,
    reads: Reads = "never",
    lock: str = "",
) -> Method:
    """Return an untyped method that answers with the handler's result.

    Methods with the same ``lock`` run one at a time. The answer waits until changed notes and
    settings are saved. A draft or read mark that cannot be saved fails the call only if the handler
    returns None.
    """

    async def run(call: AnyCall) -> AsyncGenerator[Item]:
        check = ReaderCheck.for_call(call.peer, call.args)
        async with call.peer.lock(lock) if lock else nullcontext():
            with track_writes() as writes, checking(check):
                result = await handler(call)
            with store_errors():
                await writes.done(with_drafts=result is None)
        # ``Encoded`` and ``Binary`` are sent unchanged, so they cannot get a warning.
        yield result if isinstance(result, bytes) else check.with_warning(result)

    return Method("async", run, reads, doc=handler.__doc__)


def source[AnyCall: Call](
    handler: Callable[[AnyCall], AsyncIterator[Item]],
    *,
    reads: Reads = "never",
    kind: str = "source",
) -> Method:
    """Return an untyped method that streams the items that the handler yields."""

    async def run(call: AnyCall) -> AsyncGenerator[Item]:
        items = handler(call)
        check = ReaderCheck.for_call(call.peer, call.args)
        try:
            async for item in _items_within_check(items, check) if check.is_needed else items:
                yield item
        finally:
            if isinstance(items, AsyncGenerator):
                await items.aclose()

    return Method(kind, run, reads, doc=handler.__doc__)


async def _items_within_check(
    items: AsyncIterator[Item], check: ReaderCheck
) -> AsyncIterator[Item]:
    """Yield the items of a handler, which runs within a check, and add the check's warning."""
    while True:
        with checking(check):  # for each step, since the caller runs in between
            try:
                item = await anext(items)
            except StopAsyncIteration:
                return
        yield item if isinstance(item, bytes) else check.with_warning(item)


def duplex[AnyCall: Call](handler: Callable[[AnyCall], AsyncIterator[Item]]) -> Method:
    """Return a method whose handler reads ``call.items`` and yields items."""
    return source(handler, kind="duplex")


def sink[AnyCall: Call](handler: Callable[[AnyCall], Awaitable[None]]) -> Method:
    """Return a method whose handler reads ``call.items``. The call ends when it returns."""

    async def run(call: AnyCall) -> AsyncGenerator[Item]:
        await handler(call)
        # It yields nothing, but ``Method.run`` has to be an asynchronous generator.
        async for item in _no_items():
            yield item

    return Method("sink", run, doc=handler.__doc__)


def views_of(apps: Sequence[App]) -> list[View]:
    """Return all public views of a peer: the base views, then those of each app."""
    base = [*base_views(), NamesView(), RevisionsView(), CIRCLES.public]
    return [*base, *(view for app in apps for view in app.views)]


def private_views_of(declarers: Sequence[App | Feature]) -> list[View]:
    """Return all views of decrypted messages: the base views, then those of features and apps."""
    base = [*private_base_views(), PrivateFilesView(), PrivateNamesView(), ReferencesView()]
    return [
        *base,
        CIRCLES.private,
        *(view for declarer in declarers for view in declarer.private_views),
    ]


class NavItem(msgspec.Struct, frozen=True):
    """An entry of the navigation. ``icon`` is ``APP:NAME``, or the name of a built-in icon."""

    path: str
    label: Phrase
    icon: str
    rank: int = 50
    """Entries are sorted by this, the lowest first."""
    watch: str = ""
    """The name of a ``Watch`` whose answer is shown as a count beside the label, unless it is 0."""
    within: str = ""
    """The path of a parent entry that stands for this one in the menu, if an app declares it.

    The parent is marked as current on this entry's pages, and shows the sum of both counts. Within
    ``/`` and ``/network`` this entry is a tab, which its own page shows with ``web/places.html``.
    """
    used: str = ""
    """The name of a ``Watch`` that answers 1 once the owner uses the entry's pages, else 0.

    With a name here the entry is optional: hidden until then, unless it is switched on in Settings.
    Every page asks the watch, so it must be cheap.
    """


class Kind(msgspec.Struct, frozen=True):
    """How messages of one type are shown in threads, on cards and in search results.

    Messages of a type that no app declares are shown as raw JSON. Only one app can declare a type,
    but yours replaces Lichen's for ``bookclub``, ``feed``, ``post-edit`` and ``tombstone``.
    """

    type: str
    label: Phrase
    """What such a message is called, for example “Repository”."""
    title: Callable[[Mapping[str, JsonValue]], str]
    """Returns a one-line title for a content, which a stranger may have written."""
    template: str = ""
    """``APP/FILE.html``, which renders ``entry`` in a thread. Empty: only the title is shown."""
    path: Callable[[MsgId], str] | None = None
    """Returns the path of the page for such a message. None: its thread is the page."""
    on_home: bool = False
    """Such a message starts a card on Home and on profiles, unless it has a ``root``."""
    in_groups: bool = False
    """A private message of this type starts a thread in its group or conversation.

    That is unless it has a ``root``. In a group it is unread until its own page marks
    ``peer.private.mark_of(key.encode())`` as read.
    """
    read: Callable[[Peer, MsgId], object] | None = None
    """Returns a message's current state, which ``template`` gets as ``state``. Runs in a thread."""
    withheld: Callable[[Peer], Sequence[int]] | None = None
    """Returns the ``received_no`` of the private messages that search leaves out.

    Runs in a thread.
    """
    caption: Callable[[Mapping[str, JsonValue], Mapping[str, JsonValue]], str] | None = None
    """Returns a phrase to show as the text of a post that has such a message as its ``card``.

    It gets the contents of the message and of the post. If the phrase is empty, the post keeps its
    text.
    """
    label_of: Callable[[Mapping[str, JsonValue]], str] | None = None
    """Returns a phrase that names one content better than ``label`` does, or an empty text."""
    current_title: Callable[[Peer, MsgId], str] | None = None
    """Returns a message's title after later changes, or an empty text. Runs in a thread."""


class ChatSource(msgspec.Struct, frozen=True):
    """What an app adds to the list under Chats."""

    items: Callable[[Visit], Awaitable[Sequence[ChatItem]]]
    """Returns all the app's chats, in any order."""
    mark_read: Callable[[Visit, int], Awaitable[None]]
    """Marks all the app's chats as read up to a ``received_no``."""
    part: Callable[[Visit], Awaitable[Shown | None]] | None = None
    """Returns a section above the list. An open page renews it when ``data["version"]`` changes."""
    menu: tuple[NavItem, ...] = ()
    """What the + menu of Chats can create. Their paths, labels and icons are used."""
    links: tuple[NavItem, ...] = ()
    """Other pages, which are linked below the list."""


Work = Callable[[Peer], AbstractAsyncContextManager[object]]
"""An app's background work: entered once the peer is serving, and left before it closes."""


class App(msgspec.Struct, frozen=True):
    """The declaration of an app: the value ``APP`` in its module ``app``."""

    name: str
    """The prefix of the app's templates, static files, icons and notes."""
    package: str
    """The Python package with the folders ``templates``, ``static`` and ``locale``."""
    views: tuple[View, ...] = ()
    """Tables that are built from the log."""
    methods: Mapping[str, Method] = {}
    """The methods of the local API by name, usually from ``method_table``."""
    pages: tuple[Page, ...] = ()
    watches: tuple[Watch, ...] = ()
    places: tuple[NavItem, ...] = ()
    """Entries of the navigation."""
    kinds: tuple[Kind, ...] = ()
    """How the app's types of messages are shown."""
    work: Work | None = None
    """Returns an async context manager that is active while the peer is serving."""
    private_views: tuple[View, ...] = ()
    """Views of decrypted messages, stored in ``private.db`` and read with ``peer.private.views``.

    Their folds get the decrypted content. Their names must differ from those of all other
    views, but a table may have the name of one in a public view.
    """
    private_path: Callable[[Peer, Opened], str | None] | None = None
    """Returns the path of the app's page for a private message, or None. Links lead there."""
    private_pages: tuple[str, ...] | None = None
    """Paths of the pages that browsers must not cache. None: all, if the app has private views."""
    message_part: Callable[[Peer, Stored], Shown] | None = None
    """Returns a template for the page of every message, which gets ``entry`` and ``part.data``."""
    newest_posts: Callable[[Peer, str, int], Sequence[Stored]] | None = None
    """Returns up to a number of public posts of a feed, thread or ``#channel``, for Atom."""
    on_sync: Callable[[Peer], Awaitable[object]] | None = None
    """Requests data or publishes what is due during ``lichen sync``, which starts no ``work``.

    It is called at the start, and again once the feeds are caught up, until it returns the same
    result as before. What it publishes is delivered. An ``ApiError`` fails the sync.
    """
    ties: Callable[[Peer, FeedId], Sequence[Tie]] | None = None
    """Returns what would lack messages without a feed, even a blocked one. Called in a thread.

    An example is an account or a repository. For the owner's own feed it returns what is still in
    use. That is listed before a move to a new identity, since the new one does not take these
    things over.
    """
    open_in_group: Callable[[Peer, str], Awaitable[Sequence[Phrase]]] | None = None
    """Returns a sentence for each thing that the owner has not settled in a group, such as a debt.

    They are shown before the owner leaves the group, which then needs a confirmation.
    """

    circle_part: Callable[[Visit, Circle | None], Awaitable[Shown | None]] | None = None
    """Returns a section for the page of a circle or, for None, for the list of circles.

    Its template gets ``circle`` and ``part.data``. People in ``data["faces"]`` can be named.
    ``data["top"]`` may name a second template, for what waits for the owner at the top of the page.
    An open page renews both when ``data["version"]`` changes.
    """
    composers: tuple[Composer, ...] = ()
    """Forms that circles, groups and conversations offer."""
    activity: Callable[[Peer, float], Awaitable[Sequence[ActivityItem]]] | None = None
    """Returns the app's items for Activity at a time in milliseconds. It is called often."""
    duties: Callable[[Peer], Awaitable[Sequence[Duty]]] | None = None
    """Returns what ``work`` would publish now.

    Home lists that while background work waits for the owner, as it does after a restore.
    """
    date_poll: Callable[[Peer, MsgId], DatePoll | None] | None = None
    """Returns the app's date poll with an id, or None. Called in a thread."""
    open_with_member: Callable[[Peer, str, FeedId], Awaitable[Sequence[Phrase]]] | None = None
    """Like ``open_in_group``, for somebody who is about to be removed from the group for good."""
    agenda: Callable[[Visit, Circle], Awaitable[Sequence[AgendaItem]]] | None = None
    """Returns what is next for the owner in a circle. Home and the circle's page start with it."""
    home_part: Callable[[Visit], Awaitable[Shown | None]] | None = None
    """Returns a section for the top of Home, like ``circle_part``. Twins and feeds omit it.

    An open Home offers to reload once ``data["version"]`` has changed.
    """
    chats: ChatSource | None = None
    """The app's rows in the list under Chats."""
    move_event: Callable[[Peer, MsgId, DatePoll], Awaitable[None]] | None = None
    """Moves an event that was made of a date poll, whose asker chooses another of its dates."""
    home_page: Callable[[Visit], Awaitable[Shown | None]] | None = None
    """Returns the page that is Home while the public network is off.

    The first app's page counts.
    """
    is_event_cancelled: Callable[[Peer, MsgId], bool] | None = None
    """Returns whether an event that was made of a date poll is cancelled. Runs in a thread."""
    purpose_of: Callable[[Mapping[str, JsonValue]], Purpose] | None = None
    """Says which contents of a built-in app may go to the old key of somebody who has moved.

    Only a content for which it returns ``continuation`` may: one that carries on something that
    exists already. The contents of an installed app are encrypted for their readers unchecked.
    """
    kept_pages: Callable[[Visit], Awaitable[Sequence[str]]] | None = None
    """Returns the paths of pages that a phone may keep for when it cannot reach its peer.

    They are fetched with a ``Peer`` that changes no read marks or notes, and has no drafts.
    """
    organised: Callable[[Visit, Circle], Awaitable[Sequence[AgendaItem]]] | None = None
    """Returns the events that the owner has yet to hold in a circle.

    The owner is reminded of them before they move away from the circle.
    """
    on_moving_away: Callable[[Peer, Circle], Awaitable[None]] | None = None
    """Withdraws what the owner has in a private circle, just before they move away from it.

    It is called again after an ``ApiError`` or a restart, so it must sign only what is left.
    """
    notices: Callable[[Visit], Awaitable[Sequence[Notice]]] | None = None
    """Returns what the owner should attend to. Home shows the gravest, and a checklist the rest."""

    def is_private(self, page: Page) -> bool:
        """Return whether a page may show private text, so that browsers must not cache it."""
        if self.private_pages is None:
            return bool(self.private_views)
        return page.path in self.private_pages


def is_built_in(app: App) -> bool:
    """Return whether an app comes with Lichen."""
    return app.package.startswith("lichen.apps.")
