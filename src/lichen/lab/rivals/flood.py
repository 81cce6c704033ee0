"""Flooding: every message crosses every link. With unlimited bandwidth nothing is faster.

Unlike ``world.eager``, it drops duplicates before the store and sends a new neighbour all its
messages. It does not dial; the scenario creates its links.
"""

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip import events
from lichen.gossip.effects import Effect, Ingest, Send, SendMessages
from lichen.gossip.events import ConnectionId, Event
from lichen.lab.world.peers import LabPeer
from lichen.wire.events import CallKind, CallReceived, ItemsReceived, OpenCall

_OPEN = OpenCall(1, ("flood",), b"[]", CallKind.DUPLEX)


class Flood:
    """Forwards new messages to every neighbour except their sender."""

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
                    out += self._hear_item(event.connection, item, now)
            case events.Ingested():
                others = [each for each in self._calls if each != event.connection]
                out = [self._offer(each, grown) for grown in event.progress for each in others]
            case events.FromPeer(event=CallReceived(call=call)):
                out = self._greet(event.connection, call)
            case events.Connected(is_client=True):
                out = [Send(event.connection, _OPEN), *self._greet(event.connection, _OPEN.call)]
            case events.Disconnected():
                self._calls.pop(event.connection, None)
            case _:
                pass
        return out

    def _greet(self, connection: ConnectionId, call: int) -> list[Effect]:
        self._calls[connection] = call
        feeds = self._peer.log.feeds.items()
        return [SendMessages(connection, call, feed, 1, len(held)) for feed, held in feeds]

    def _seen(self, feed: FeedId) -> int:
        return max(self._arrived.get(feed, 0), self._peer.log.received(feed))

    def _hear_item(self, connection: ConnectionId, item: bytes, now: float) -> list[Effect]:
        raw = self._peer.world.feed_format.parse(item)
        assert isinstance(raw, RawMessage), "rivals meet honest peers only"
        return self._hear_message(connection, raw)

    def _hear_message(self, connection: ConnectionId, raw: RawMessage) -> list[Effect]:
        if raw.sequence != self._seen(raw.author) + 1:
            return []
        self._arrived[raw.author] = raw.sequence
        sender = self._peer.ends[connection].other.peer
        return [Ingest(connection, (raw,), sender, verifies_all=True)]

    def _offer(self, connection: ConnectionId, grown: events.Progress) -> Effect:
        call = self._calls[connection]
        return SendMessages(connection, call, grown.feed, grown.first, grown.last)
