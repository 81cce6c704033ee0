"""The members present in a room, for ``room.attendants`` and ``tunnel.endpoints``.

Changes are batched and encoded once for all subscribers. A peer that comes and goes within one
batch is never reported. A non-member gets an empty list, and the real one on becoming a member.
"""

import asyncio
from collections.abc import Callable, Sequence

import orjson

from lichen.feed.message import FeedId
from lichen.rooms import limits
from lichen.rooms.relay.visitor import Visitor
from lichen.wire.events import CallReceived, EndCall


class Subscribers:
    """The subscribers to one kind of stream. A peer has at most one stream of each kind."""

    def __init__(self, state_for: Callable[[Visitor], object]) -> None:
        self._state_for = state_for
        self.calls: dict[Visitor, int] = {}
        self.has_news = asyncio.Event()

    def add(self, visitor: Visitor, call: int) -> None:
        """Add a stream in place of the peer's earlier one."""
        if visitor in self.calls:
            visitor.perform(EndCall(self.calls[visitor]))
        self.calls[visitor] = call

    def send_state(self, visitor: Visitor) -> None:
        """Send the full state to a peer, if it has a stream."""
        if call := self.calls.get(visitor):
            visitor.send_json(call, [orjson.dumps(self._state_for(visitor))])

    async def send(self, items: Sequence[bytes]) -> None:
        """Send items to all subscribers that are members."""
        listeners = [subscriber for subscriber in self.calls.items() if subscriber[0].is_member]
        for number, (visitor, call) in enumerate(listeners, 1):
            visitor.send_json(call, items)
            if number % limits.LISTENERS_AT_ONCE == 0:
                await asyncio.sleep(0)


class Attendants:
    """The members who are listed as present, and the subscribers to that list."""

    def __init__(self) -> None:
        self.present: set[FeedId] = set()
        self._reported: set[FeedId] = set()
        self._notices = Subscribers(self._state_for)
        self._lists = Subscribers(lambda visitor: [*self.present] if visitor.is_member else [])

    def update(self, visitor: Visitor) -> None:
        """Add a peer to the list or remove it, according to its state."""
        is_present = visitor.is_member and visitor.is_announced
        if is_present != (visitor.id in self.present):
            self.present ^= {visitor.id}
            self._notices.has_news.set()
            self._lists.has_news.set()

    def announce(self, visitor: Visitor, *, is_here: bool = True) -> None:
        """Record whether a peer wants to be reachable."""
        visitor.is_announced = is_here
        visitor.has_left = not is_here
        self.update(visitor)

    def subscribe(self, visitor: Visitor, event: CallReceived) -> None:
        """Serve ``room.attendants`` or ``tunnel.endpoints``."""
        subscribers = self._notices if event.name[-1] == "attendants" else self._lists
        subscribers.add(visitor, event.call)
        self.announce(visitor)
        subscribers.send_state(visitor)

    def membership_changed(self, visitor: Visitor) -> None:
        """Send a peer the full state again on its streams."""
        self.update(visitor)
        self._notices.send_state(visitor)
        self._lists.send_state(visitor)

    def _state_for(self, visitor: Visitor) -> object:
        # The state as of the last batch, so that the next batch applies to every subscriber.
        return {"type": "state", "ids": [*self._reported] if visitor.is_member else []}

    def stream_ended(self, visitor: Visitor, call: int) -> None:
        """Unsubscribe a call."""
        for subscribers in (self._notices, self._lists):
            if subscribers.calls.get(visitor) == call:
                del subscribers.calls[visitor]

    def forget(self, visitor: Visitor) -> None:
        """Drop a peer that is gone."""
        self._notices.calls.pop(visitor, None)
        self._lists.calls.pop(visitor, None)
        self.announce(visitor, is_here=False)

    async def send_changes_forever(self) -> None:
        """Send arrivals and departures until cancelled."""
        while await self._notices.has_news.wait():
            self._notices.has_news.clear()
            changes = {
                "left": self._reported - self.present,
                "joined": self.present - self._reported,
            }
            self._reported = set(self.present)
            items = ({"type": kind, "id": feed} for kind in changes for feed in changes[kind])
            await self._notices.send([orjson.dumps(item) for item in items])
            await asyncio.sleep(limits.NOTICES_S)

    async def send_lists_forever(self) -> None:
        """Send the full list when it has changed, until cancelled."""
        while await self._lists.has_news.wait():
            self._lists.has_news.clear()
            await self._lists.send([orjson.dumps([*self.present])])
            await asyncio.sleep(limits.LISTS_S)
