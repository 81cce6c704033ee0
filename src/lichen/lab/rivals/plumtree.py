"""Plumtree (Leitão, Pereira and Rodrigues, 2007): one tree for all feeds, repaired on demand.

A link carries messages until it delivers a duplicate (prune), and only announcements after that. An
announced message that does not arrive is requested, and that link carries messages again (graft).
The optional optimisation of the tree by hop counts is omitted.
"""

import orjson

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip import events
from lichen.gossip.effects import Effect, Send, SendMessages, WakeAt
from lichen.gossip.events import ConnectionId, Event
from lichen.gossip.timers import Timers
from lichen.lab.rivals.flood import Flood
from lichen.lab.world.peers import LabPeer
from lichen.wire.events import BodyType, SendItems

GRAFT_S = 0.5
"""The wait for an announced message: about the time in which a flood reaches everybody."""


class Plumtree(Flood):
    """A flood that prunes and grafts its links."""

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
        tellers, seen = self._announced[feed], self._seen(feed)
        for connection in list(tellers):
            if tellers.pop(connection) > seen and connection in self._calls:
                self._lazy.discard(connection)
                self._timers.set(feed, now + GRAFT_S)
                return [self._say(connection, "graft", feed, seen)]
        return []

    def _say(self, connection: ConnectionId, word: str, feed: FeedId, sequence: int) -> Effect:
        item = orjson.dumps([word, feed, sequence])
        return Send(connection, SendItems(self._calls[connection], BodyType.JSON, (item,)))

    def _hear_item(self, connection: ConnectionId, item: bytes, now: float) -> list[Effect]:
        if not item.startswith(b"["):
            return super()._hear_item(connection, item, now)
        word, feed, sequence = orjson.loads(item)
        if word == "prune":
            self._lazy.add(connection)
        elif word == "graft":
            self._lazy.discard(connection)
            last = self._peer.log.received(feed)
            return [SendMessages(connection, self._calls[connection], feed, sequence + 1, last)]
        elif sequence > self._seen(feed):
            self._announced.setdefault(feed, {})[connection] = sequence
            self._timers.set_if_unset(feed, now + GRAFT_S)
        return []

    def _hear_message(self, connection: ConnectionId, raw: RawMessage) -> list[Effect]:
        if raw.sequence <= self._seen(raw.author):
            self._lazy.add(connection)
            return [self._say(connection, "prune", raw.author, raw.sequence)]
        self._lazy.discard(connection)
        return super()._hear_message(connection, raw)

    def _offer(self, connection: ConnectionId, grown: events.Progress) -> Effect:
        if connection in self._lazy:
            return self._say(connection, "have", grown.feed, grown.last)
        return super()._offer(connection, grown)
