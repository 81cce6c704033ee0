"""Requests and results of the ``activity.`` methods, which ``service`` implements.

Activity lists what concerns the *owner*, the person whose peer this is. An *update* is an item that
another app adds, such as a new question in a circle. What unknown people send unasked is a
*request*; the base class ``Request`` is unrelated, and stands for a call of a method. A
``received_no`` is a message's position in this peer's log.

The docstrings of the classes and fields go into the API reference, where names are in camelCase.
"""

import msgspec

from lichen.appkit.dated_text import with_readable_dates
from lichen.apps.activity.rules import GATHERING
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import CommandToRun, Json, Request
from lichen.sdk.web import segment_of
from lichen.words import Words

LIMIT_MAX = 200
"""The most items in one answer."""
LEVELS = ("all", "mentions", "off")
"""Which messages of a chat notify: all of them, only mentions and replies, or none."""


class Item(Hidden, frozen=True, rename="camel"):
    """A public message that concerns the owner, or an update from an app."""

    kind: str
    """``mention``, ``reply``, ``reaction``, ``follow``, ``name``, ``gathering`` or ``update``."""
    key: MsgId
    """The message that caused the item. For an update, the message that it is about."""
    author: FeedId
    received_no: int
    """The item's position in the log, for ``before``. Updates can share one with other items."""
    shown_ms: float = msgspec.field(name="timestamp")
    """The item's claimed time, but never later than its receipt."""
    subject: MsgId | None
    """The post, the gathering or the message that was reacted to. Null for a follow or a name."""
    thread: MsgId | None
    """The root of the public thread of a mention, reply or reaction; otherwise null."""
    detail: str
    """The given name, or the reaction unless it is a plain like. For a gathering, what changed:
    ``time``, ``place``, ``time and place`` or ``text``. For an update, its sentence in English,
    with ``{name}`` for the author."""
    text: str
    """The first words of ``subject``. For an update, the title of what it is about."""
    is_unread: bool
    is_checked: bool
    """Whether its signature has been verified."""
    link: str = ""
    """For an update, the path of its page."""
    phrase: Json = None
    """For an update, its sentence in the form that a client can translate."""
    is_private: bool = False
    """The item is an update about something private."""
    is_request: bool = False
    """The item comes from somebody unknown, so the pages list it under Requests and not in
    Activity.
    """
    has_dates: bool = False
    """``text`` has dates such as 2031-05-17 10:00-12:00, which a client can translate."""

    @property
    def path(self) -> str:
        """Return the path of an update's page, or else of the subject's, or else the author's."""
        if self.link:
            return self.link
        if self.subject is None:
            return f"/people/{segment_of(self.author)}"
        if self.kind == GATHERING:
            return f"/gatherings/{segment_of(self.subject)}"
        return f"/thread/{segment_of(self.subject)}#m-{segment_of(self.subject)}"

    def shown_text(self, words: Words) -> str:
        """Return ``text`` with its dates in the reader's language."""
        return with_readable_dates(self.text, words) if self.has_dates else self.text


class ActivityPage(msgspec.Struct, frozen=True, rename="camel"):
    """A page of activity."""

    items: list[Item]
    unread: dict[str, int]
    """The number of unread items of each kind."""
    up_to: int
    """The ``upTo`` for ``activity.markRead``, so that what arrives later stays unread."""
    up_to_update: int = 0
    """The ``upToUpdate`` for ``activity.markRead``: updates can appear without a message."""


class ListActivity(Request[ActivityPage]):
    """Return what concerns the owner, newest first, except hidden and private messages.

    Updates from apps are included, also private ones such as mentions in chats. So are requests,
    with ``isRequest``.
    """

    METHOD = "activity.list"
    kind: str | None = None
    """Only items of this kind."""
    unread: bool = False
    limit: int = 30
    """At most 200.

    Further items with the ``receivedNo`` of the last one are added, since the next page would skip
    them.
    """
    before: int | None = None
    """Continue before this ``receivedNo``."""


class MarkRead(Request[None]):
    """Mark activity as read on this machine."""

    METHOD = "activity.markRead"
    kind: str | None = None
    """Only items of this kind."""
    up_to: int | None = None
    """Only items up to this ``receivedNo``."""
    up_to_update: int | None = None
    """Only the updates that existed when ``activity.list`` returned this value."""


class RequestRow(msgspec.Struct, frozen=True, rename="camel"):
    """Somebody unknown who has sent something to the owner."""

    author: FeedId
    counts: dict[str, int]
    """How many of each kind: those of ``activity.list``, ``private`` and ``invitation``."""
    followed_by: tuple[FeedId, ...]
    """Up to three of their followers whom the owner follows."""
    received_no: int
    """The position of their newest message, for ``before``."""
    shown_ms: float = msgspec.field(name="timestamp")


class RequestsPage(msgspec.Struct, frozen=True, rename="camel"):
    """A page of requests."""

    rows: list[RequestRow]
    count: int
    """The number of rows on all pages."""
    up_to: int
    """The ``upTo`` for ``activity.dismissRequests``, so that what arrives later is still listed."""


class ListRequests(Request[RequestsPage]):
    """Return one row for each unknown person who has sent something, newest first, without text."""

    METHOD = "activity.requests"
    limit: int = 30
    """At most 200."""
    before: int | None = None
    """Continue before this ``receivedNo``."""
    dismissed: bool = False
    """List the dismissed rows instead of the waiting ones."""


class OpenRequest(Request[list[Item]]):
    """Return the requests of one person, newest first."""

    METHOD = "activity.openRequest"
    id: str
    """The person's id."""
    limit: int = 30
    """At most 200."""
    before: int | None = None
    """Continue before this ``receivedNo``."""


class DismissRequests(Request[None]):
    """Dismiss requests on this machine. A row returns with that person's next message."""

    METHOD = "activity.dismissRequests"
    id: str | None = None
    """Only the row of this person."""
    up_to: int | None = None
    """Only rows up to this ``receivedNo``."""


class ChosenThread(msgspec.Struct, frozen=True):
    """A followed or muted thread. ``text`` holds its first words."""

    thread: MsgId
    state: str
    """``followed`` or ``muted``."""
    text: str


class ListThreads(Request[list[ChosenThread]]):
    """Return the followed and muted threads, the latest choice first."""

    METHOD = "activity.threads"


class ThreadState(msgspec.Struct, frozen=True):
    """The state of a thread, and whether the call changed it."""

    thread: MsgId
    state: str
    changed: bool


class SetThread(Request[ThreadState]):
    """Follow or mute a public thread, or reset it. The choice is private."""

    METHOD = "activity.setThread"
    IS_PRIVATE = True
    id: str
    """A reply means its thread, unless it is the root of a followed or muted side thread."""
    state: str
    """``followed``, ``muted`` or ``default``."""
    reason: str = ""
    """The reason for a mute."""
    until: str | int = ""
    """The last day of a mute, or a span such as ``7d``."""


class ChatLevel(msgspec.Struct, frozen=True):
    """Which messages of a chat notify, and whether the call changed that."""

    level: str
    changed: bool


class NotifyChat(Request[ChatLevel]):
    """Return or set which messages of a chat notify. The choice is private."""

    METHOD = "activity.notifyChat"
    IS_PRIVATE = True
    group: str | None = None
    """The id of a group, or of its first message."""
    people: list[str] = []
    """Instead of a group: the ids of the others in a conversation."""
    level: str | None = None
    """``all``, ``mentions`` (and replies) or ``off``. Without it, nothing is changed."""


class HookFailure(msgspec.Struct, frozen=True):
    """How the last run of the notification command failed."""

    code: int | None
    """The command's exit code; null if a limit stopped the command."""
    errors: str
    """The beginning of its error output."""


class HookStatus(msgspec.Struct, frozen=True):
    """The notification command, and the failure of its last run."""

    command: list[str]
    """The program and its arguments; empty if none is set."""
    failure: HookFailure | None


class Hook(Request[HookStatus]):
    """Return, set or test the program that the peer runs when there is new activity."""

    METHOD = "activity.hook"
    command: CommandToRun | None = None
    """The program and its arguments; an empty list removes it."""
    test: bool = False
    """Run the program once, with a test notification."""
