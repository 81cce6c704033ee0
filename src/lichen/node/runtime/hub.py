"""Notifications about a running peer, for the terminal, local programs and live streams.

Each peer has one ``Hub``. A *notice* tells of an event, such as a connection or a new message. A
listener is a callback, or reads a queue of its own. A slow reader never slows the peer: its oldest
unread notices are dropped. A small batch of stored (*ingested*) messages gives a notice per
message, a large one only a count. Every rejected message and every fork gives a notice.

Background work that reads the log needs no notices. It waits for ``Hub.growth`` instead.
"""

import asyncio
import time
from collections import deque
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing

import msgspec

from lichen.feed.canonical import JsonError, JsonValue, parse_json
from lichen.feed.message import FeedId, MsgId
from lichen.node.interface.hooks import ActivityItem
from lichen.node.runtime import limits
from lichen.store.errors import OwnFeedForked, StoreError
from lichen.store.ingest import IngestResult
from lichen.store.log import Stored
from lichen.store.store import Store
from lichen.words import Phrase

TEXT_CHARACTERS_MAX = 280
"""How much of a public message's text its notice quotes."""


class Notice(msgspec.Struct, frozen=True):
    """One notification for the user. Which fields are set depends on the topic."""

    at: float
    """A Unix time in seconds."""
    topic: str
    """What has happened, such as ``message``, ``messages`` (a count), ``refused`` or ``fork``."""
    peer: FeedId | None = None
    """The connected peer that it concerns, such as the one that passed a message on."""
    feed: FeedId | None = None
    """The feed that it concerns, such as a message's author."""
    key: MsgId | None = None
    sequence: int = 0
    count: int = 0
    type: str = ""
    """A message's type, or ``private`` if it has no readable one."""
    text: str = ""
    detail: str = ""
    audited: bool = True
    """For a message, whether its signature has been verified."""
    phrase: dict[str, object] | None = None
    """The detail in the form that ``parse_phrase`` reads, if it is translatable."""


class Hub:
    """Delivers each notice to every listener."""

    __slots__ = ("_callbacks", "_grown", "_queues", "alerts")

    def __init__(self) -> None:
        self._callbacks: list[Callable[[Notice], None]] = []
        self._queues: dict[int, tuple[deque[Notice], asyncio.Event]] = {}
        """The unread notices of each reader of ``notices``, and the event that wakes it."""
        self._grown = asyncio.Event()
        self.alerts: dict[str, ActivityItem] = {}
        """The peer's lasting problems that the page Activity lists, by name; see ``set_alert``."""

    def listen(self, callback: Callable[[Notice], None]) -> None:
        """Register a callback that is called synchronously for every later notice."""
        self._callbacks.append(callback)

    @property
    def has_listeners(self) -> bool:
        """Return whether there is any listener."""
        return bool(self._callbacks or self._queues)

    def notify(self, topic: str, **members: object) -> None:
        """Create a notice with these fields, and deliver it."""
        detail = members.get("detail")
        if isinstance(detail, Phrase):
            # Notices are sent to programs as JSON: plain text, plus the phrase for translation.
            members |= {"detail": str(detail), "phrase": detail.to_json()}
        notice = msgspec.convert({"at": time.time(), "topic": topic, **members}, Notice)
        for callback in self._callbacks:
            callback(notice)
        for waiting, event in self._queues.values():
            waiting.append(notice)
            event.set()

    async def until(self, condition: Callable[[], bool]) -> None:
        """Wait until a condition holds, checking it at every notice."""
        async with aclosing(self.notices()) as notices:
            while not condition():
                await anext(notices)

    async def notices(self) -> AsyncGenerator[Notice]:
        """Yield every notice from the first ``anext`` on. Close it to stop listening."""
        waiting: deque[Notice] = deque(maxlen=limits.NOTICES_WAITING_MAX)
        event = asyncio.Event()
        self._queues[id(waiting)] = (waiting, event)
        try:
            while True:
                await event.wait()
                event.clear()
                while waiting:
                    yield waiting.popleft()
        finally:
            del self._queues[id(waiting)]

    def set_alert(self, name: str, alert: ActivityItem | None) -> None:
        """Replace an alert, or end it with None."""
        before = self.alerts.pop(name, None)
        if alert is not None:
            self.alerts[name] = alert
        if alert != before:
            self.log_grew()  # whatever shows or sends Activity waits for messages
            self.notify("alert")  # open pages follow notices

    def log_grew(self) -> None:
        """Wake all tasks that wait for new messages.

        It is also called without new messages, when those tasks have to look again for another
        reason.
        """
        self._grown.set()
        # A new event instead of ``clear``, so that whoever holds the old one and waits later still
        # wakes.
        self._grown = asyncio.Event()

    def growth(self) -> asyncio.Event:
        """Return an event that is set when the log next grows.

        Get it before reading the log, or a message that arrives in between would wake nobody.
        """
        return self._grown


def notify_ingested(hub: Hub, store: Store, result: IngestResult, peer: FeedId | None) -> None:
    """Notify listeners of the new messages, rejections and forks in a stored batch.

    ``peer`` has sent it, and is None if the batch came from no open connection.
    """
    if not hub.has_listeners:
        return
    accepted = sum(grown.last - grown.first + 1 for grown in result.progress)
    if accepted > limits.NOTICES_PER_BATCH_MAX:
        hub.notify("messages", peer=peer, count=accepted)
    else:
        try:
            for grown in result.progress:
                run = store.log.run(grown.feed, grown.first, grown.last, limits.RUN_BYTES_MAX)
                for stored in run:
                    _notify_message(hub, stored, peer, is_checked=store.log.is_checked(stored))
        except StoreError as error:
            hub.notify("store-failed", detail=error.message)
    for rejected in result.rejected:
        hub.notify(
            "refused",
            peer=peer,
            feed=rejected.author,
            sequence=rejected.sequence,
            detail=rejected.reason.value,
        )
    for fork in result.forks:
        hub.notify("fork", peer=peer, feed=fork.first.author, sequence=fork.first.sequence)
        # A fork of the own feed pauses publishing until the owner decides.
        if fork.first.author == store.own():
            hub.notify("paused", detail=OwnFeedForked(store.directory, fork.first.sequence).message)


def _notify_message(hub: Hub, stored: Stored, peer: FeedId | None, *, is_checked: bool) -> None:
    content = content_of(stored)
    type_name = content.get("type") if isinstance(content, dict) else None
    text = content.get("text") if isinstance(content, dict) else None
    hub.notify(
        "message",
        peer=peer,
        feed=stored.author,
        key=stored.key,
        sequence=stored.sequence,
        type=type_name if isinstance(type_name, str) else "private",
        text=text[:TEXT_CHARACTERS_MAX] if isinstance(text, str) else "",
        audited=is_checked,
    )


def content_of(stored: Stored) -> JsonValue:
    """Return the content of a stored message: an object, or the ciphertext of a private one.

    Return None if the message cannot be parsed.
    """
    try:
        value = msgspec.json.decode(stored.data)
    except msgspec.DecodeError:
        # The fast parser refuses some texts that JavaScript accepts, such as half a surrogate pair.
        try:
            value = parse_json(stored.data)
        except JsonError:
            return None
    return value.get("content") if isinstance(value, dict) else None
