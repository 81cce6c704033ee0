"""Baselines for broadcast: two kinds of flooding, and Plumtree."""

import orjson

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip import events
from lichen.gossip.effects import Dial, Effect, Ingest, Send, SendMessages, WakeAt
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.timers import Timers
from lichen.lab.world.peers import LabPeer
from lichen.wire.events import BodyType, CallKind, CallReceived, ItemsReceived, OpenCall, SendItems

_OPEN = OpenCall(1, ("flood",), b"[]", CallKind.DUPLEX)
GRAFT_S = 0.5
"""The wait for an announced message: about the time in which a flood reaches everybody."""


class Flood:
    """Forwards new messages to every neighbour except their sender.

    With unlimited bandwidth nothing is faster. Unlike ``EagerCore``, it drops duplicates before the
    store and sends a new neighbour all its messages. It does not dial.
    """

    __slots__ = ("_arrived", "_calls", "_peer")

    def __init__(self, peer: LabPeer) -> None:
        self._peer = peer
        self._calls: dict[ConnectionId, int] = {}
        self._arrived: dict[FeedId, int] = {}

    def may_connect(self, peer: FeedId) -> bool:
        """Accept every other peer."""
        return peer != self._peer.id

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Store received messages, and forward the new ones."""
        out: list[Effect] = []
        match event:
            case events.FromPeer(event=ItemsReceived(items=items)):
                for item in items:
                    out += self._receive_item(event.connection, item, now)
            case events.Ingested():
                others = [
                    connection for connection in self._calls if connection != event.connection
                ]
                out = [
                    self._offer(connection, grown)
                    for grown in event.progress
                    for connection in others
                ]
            case events.FromPeer(event=CallReceived(call=call)):
                out = self._greet(event.connection, call)
            case events.Connected(is_client=True):
                out = [Send(event.connection, _OPEN), *self._greet(event.connection, _OPEN.call)]
            case events.Disconnected():
                self._calls.pop(event.connection, None)
        return out

    def _greet(self, connection: ConnectionId, call: int) -> list[Effect]:
        self._calls[connection] = call
        feeds = self._peer.log.feeds.items()
        return [SendMessages(connection, call, feed, 1, len(held)) for feed, held in feeds]

    def _seen(self, feed: FeedId) -> int:
        return max(self._arrived.get(feed, 0), self._peer.log.received(feed))

    def _receive_item(self, connection: ConnectionId, item: bytes, now: float) -> list[Effect]:
        raw = self._peer.world.feed_format.parse(item)
        assert isinstance(raw, RawMessage), "baselines meet honest peers only"
        return self._receive_message(connection, raw)

    def _receive_message(self, connection: ConnectionId, raw: RawMessage) -> list[Effect]:
        if raw.sequence != self._seen(raw.author) + 1:
            return []
        self._arrived[raw.author] = raw.sequence
        sender = self._peer.ends[connection].other.peer
        return [Ingest(connection, (raw,), sender, verifies_all=True)]

    def _offer(self, connection: ConnectionId, grown: events.Progress) -> Effect:
        call = self._calls[connection]
        return SendMessages(connection, call, grown.feed, grown.first, grown.last)


class Plumtree(Flood):
    """Plumtree (Leitão, Pereira and Rodrigues, 2007): one tree for all feeds, repaired on demand.

    A link carries messages until it delivers a duplicate (prune), and only announcements after
    that. An announced message that does not arrive is requested, and that link carries messages
    again (graft). The optional optimisation of the tree by hop counts is omitted.
    """

    __slots__ = ("_announced", "_lazy", "_timers")

    def __init__(self, peer: LabPeer) -> None:
        super().__init__(peer)
        self._lazy: set[ConnectionId] = set()
        self._announced: dict[FeedId, dict[ConnectionId, int]] = {}
        self._timers = Timers()

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Flood, and request overdue messages."""
        out = super().handle(event, now)
        for feed, _ in self._timers.take_due(now):
            out += self._graft(FeedId(feed), now)
        if self._timers.is_changed or isinstance(event, events.Woke):
            at = self._timers.next_at()
            if at is not None:
                out.append(WakeAt(at))
        return out

    def _graft(self, feed: FeedId, now: float) -> list[Effect]:
        announcers = self._announced[feed]
        seen = self._seen(feed)
        for connection in list(announcers):
            if announcers.pop(connection) > seen and connection in self._calls:
                self._lazy.discard(connection)
                self._timers.set(feed, now + GRAFT_S)
                return [self._send_control(connection, "graft", feed, seen)]
        return []

    def _send_control(
        self, connection: ConnectionId, verb: str, feed: FeedId, sequence: int
    ) -> Effect:
        item = orjson.dumps([verb, feed, sequence])
        return Send(connection, SendItems(self._calls[connection], BodyType.JSON, (item,)))

    def _receive_item(self, connection: ConnectionId, item: bytes, now: float) -> list[Effect]:
        if not item.startswith(b"["):
            return super()._receive_item(connection, item, now)
        verb, feed, sequence = orjson.loads(item)
        if verb == "prune":
            self._lazy.add(connection)
        elif verb == "graft":
            self._lazy.discard(connection)
            last = self._peer.log.received(feed)
            return [SendMessages(connection, self._calls[connection], feed, sequence + 1, last)]
        elif sequence > self._seen(feed):
            self._announced.setdefault(feed, {})[connection] = sequence
            self._timers.set_if_unset(feed, now + GRAFT_S)
        return []

    def _receive_message(self, connection: ConnectionId, raw: RawMessage) -> list[Effect]:
        if raw.sequence <= self._seen(raw.author):
            self._lazy.add(connection)
            return [self._send_control(connection, "prune", raw.author, raw.sequence)]
        self._lazy.discard(connection)
        return super()._receive_message(connection, raw)

    def _offer(self, connection: ConnectionId, grown: events.Progress) -> Effect:
        if connection in self._lazy:
            return self._send_control(connection, "have", grown.feed, grown.last)
        return super()._offer(connection, grown)


class EagerCore(Flood):
    """A minimal flood, to check simulations against the array model of flooding.

    It dials every known address, sends no requests or notes, and never drops a link.
    """

    __slots__ = ()

    def handle(self, event: Event, now: float) -> list[Effect]:
        """Dial all known addresses, store received messages, and forward the new ones."""
        match event:
            case events.Started():
                return [Dial(address.address, address.peer) for address in event.addresses]
            case events.FromPeer(connection, ItemsReceived(items=items)):
                parsed = map(self._peer.world.feed_format.parse, items)
                batch = tuple(raw for raw in parsed if isinstance(raw, RawMessage))
                return [Ingest(connection, batch, self._peer.ends[connection].other.peer)]
            case _:
                return super().handle(event, now)

    def _greet(self, connection: ConnectionId, call: int) -> list[Effect]:
        self._calls[connection] = call
        return []
