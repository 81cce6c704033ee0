"""Takes back lost messages from callers whom a restored host does not know.

A host's site accepts connections only from the computers of its circles. But a backup can be older
than a member's admission. That member's computer may then be the only one with the host's newest
messages, and the host would fork its feed if it turned the caller away. So while the publishing
*guard* is up, which stops a restored peer from signing, an unknown caller may give, and gets
nothing:

1. The caller is asked for the host's own feed.
2. If that feed has forwarded the caller's request to join, the caller is also asked for the feed of
   the steward, whose *minutes* (the record of a circle's members) make them a member.

``peers.py`` drives this, and admits the caller once the minutes name them. Until then the *core*,
which runs replication, does not know of the connection, so only signed messages can have an effect.
The caller can neither keep the guard up nor confirm the host's feed, and takes none of the core's
connection slots. Their calls are kept unanswered, so that replication can begin on the same
connection if they turn out to be a member.
"""

import asyncio
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import msgspec

from lichen.features.hosting import limits
from lichen.feed.message import FeedId, RawMessage
from lichen.gossip.calls.history import HISTORY
from lichen.node.net.links import Link
from lichen.node.runtime.service import Service
from lichen.node.runtime.shell import ELSEWHERE
from lichen.store.errors import StoreError
from lichen.wire.events import (
    CallEnded,
    CallKind,
    CallReceived,
    ItemsReceived,
    MuxrpcEvent,
    OpenCall,
)

INVALID = "invalid-messages"
"""The reason for closing the connection of a caller who sends invalid or unrequested messages."""


class UnknownCallerSlots:
    """The slots for the unknown callers of one host.

    Each network (an IPv4 address or an IPv6 /64) gets only a few, so that one stranger cannot keep
    a member out.
    """

    def __init__(self) -> None:
        self._taken: Counter[str] = Counter()

    def is_free(self, network: str) -> bool:
        """Return whether one more caller from a network may stay."""
        is_within_share = self._taken[network] < limits.UNKNOWN_CALLERS_PER_ADDRESS_MAX
        return is_within_share and self._taken.total() < limits.UNKNOWN_CALLERS_MAX

    @contextmanager
    def taken(self, network: str) -> Iterator[None]:
        """Count a caller during a block."""
        self._taken[network] += 1
        try:
            yield
        finally:
            self._taken -= Counter([network])  # this also drops a network whose count is 0


class UnknownCaller:
    """The host's side of one such connection. It asks for one batch of messages at a time."""

    def __init__(self, service: Service, link: Link, on_batch: Callable[[], None]) -> None:
        """Take ``on_batch``, which is called when an answer is complete and ``advance`` is due."""
        self.calls_made = 0
        """The number of the host's last call.

        If the caller is admitted, the core numbers on from it.
        """
        self._service = service
        self._link = link
        self._on_batch = on_batch
        self._asked_feed: FeedId | None = None
        """The feed of the last call, until its answer is stored; None while no call is open."""
        self._batch: list[RawMessage] = []
        self._is_answered = False
        self._exhausted: set[FeedId] = set()
        """The feeds that the caller is not asked for again, since an answer brought nothing new."""
        self._held: dict[int, list[CallReceived | ItemsReceived]] = {}
        """The caller's own open calls by number, each followed by the items that they sent on it.
        """
        self._held_bytes = 0
        """The size of all events that were offered for ``_held``. It never goes down."""

    def held_events(self) -> list[MuxrpcEvent]:
        """Return the caller's open calls, each followed by its items."""
        return [event for events in self._held.values() for event in events]

    def receive(self, event: MuxrpcEvent) -> None:
        """Collect an answer to the host's call, or keep a call of the caller for later."""
        is_answer = self._asked_feed is not None and event.call == self.calls_made
        match event:
            case ItemsReceived() if is_answer:
                self._collect(event.items)
            case CallEnded() if is_answer:
                self._is_answered = True
                self._on_batch()
            case CallEnded():
                self._held.pop(event.call, None)
            case CallReceived():
                self._hold(event, len(event.args) + sum(map(len, event.name)))
            case ItemsReceived() if event.call in self._held:
                self._hold(event, sum(map(len, event.items)) + len(event.items))

    def _hold(self, event: CallReceived | ItemsReceived, size: int) -> None:
        """Keep an event for the core, or drop it once the caller has sent ``HELD_BYTES_MAX``."""
        # Dropping is safe, since the calls that matter come first. For lack of an answer, a caller
        # that runs Lichen later asks feed by feed, and ends those calls when replication begins.
        self._held_bytes += size + limits.HELD_EVENT_BYTES
        if self._held_bytes <= limits.HELD_BYTES_MAX:
            self._held.setdefault(event.call, []).append(event)

    def _collect(self, items: list[bytes]) -> None:
        """Add messages to the batch, or close the connection if they are not what was asked for."""
        for item in items:
            message = self._service.format.parse(item)
            is_full = len(self._batch) >= limits.GIVEN_MESSAGES_MAX
            if is_full or not isinstance(message, RawMessage) or message.author != self._asked_feed:
                self._link.close(INVALID)
                return
            self._batch.append(message)

    async def advance(self) -> None:
        """Store a batch that has arrived, and ask for the next one if any is due."""
        if self._asked_feed is not None:
            if not self._is_answered:
                return
            feed = self._asked_feed
            batch = self._batch
            # Cleared before storing, so that nothing the caller sends meanwhile joins this answer.
            self._asked_feed = None
            self._batch = []
            if not (batch and await self._store(batch)):
                self._exhausted.add(feed)
        with suppress(StoreError):  # the views may be rebuilt just now; the next step tries again
            if (feed_to_ask := await asyncio.to_thread(self._next_feed)) is not None:
                self._ask(feed_to_ask)

    async def _store(self, batch: list[RawMessage]) -> bool:
        """Verify and store messages; return whether any was new."""
        try:
            result = await asyncio.wrap_future(self._service.store.ingest(batch))
        except StoreError:  # the store reports its trouble itself, and the caller dials again
            return False
        # The core learns of the messages as of those that come from no connection, like a bundle's.
        self._service.shell.ingested(result, ELSEWHERE)
        if result.rejected:
            self._link.close(INVALID)
        return bool(result.progress)

    def _next_feed(self) -> FeedId | None:
        """Return the feed to ask for next, by the two steps above; None if there is none. Blocks.

        Asking reveals a feed's id, so a steward's is named only to somebody who has asked to join
        that circle, and has not been removed for good.
        """
        own_id = self._service.keyring.id
        if own_id not in self._exhausted:
            return own_id
        circles = self._service.peer_for("").circles
        caller = self._link.peer
        for circle in circles.joined():
            if circle.steward in self._exhausted or caller in circle.removals.excluded:
                continue
            # Not ``open_requests``: the poster itself may be in the minutes that are missing.
            own_messages = (sent for sent in circles.forwarded(circle) if sent.author == own_id)
            if any(sent.content.get("feed") == caller for sent in own_messages):
                return circle.steward
        return None

    def _ask(self, feed: FeedId) -> None:
        """Call ``createHistoryStream`` for the next messages of a feed that the host lacks."""
        first = self._service.store.log.received(feed) + 1
        options = {"id": feed, "seq": first, "limit": limits.GIVEN_MESSAGES_MAX, "keys": False}
        self.calls_made += 1
        self._asked_feed = feed
        self._is_answered = False
        args = msgspec.json.encode([options])
        self._link.perform(OpenCall(self.calls_made, HISTORY, args, CallKind.SOURCE))
        self._link.flush()
