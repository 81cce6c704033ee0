"""Quotas for the extra feeds and blobs that a holder, such as an app, asks for.

Messages are counted before they reach the store. The message that exhausts a quota is still
accepted; otherwise the remainder would be granted again and again, and the same message fetched and
dropped each time.

A blob is fetched only if its announced size fits. The download is cut off at that size, so a peer
gains nothing by understating it.
"""

import msgspec

from lichen.feed.message import FeedId, RawMessage
from lichen.gossip.further.events import FeedsKept


class _Grant(msgspec.Struct):
    rooms: dict[FeedId, float]
    room_bytes: float
    stopped: tuple[FeedId, ...]
    is_private: bool


class Quotas:
    """The remaining feed quotas of each holder."""

    __slots__ = ("_grants",)

    def __init__(self) -> None:
        self._grants: dict[str, _Grant] = {}

    def grant(self, event: FeedsKept, pending_bytes: int) -> None:
        """Replace a holder's quotas, less the pending bytes that it could not count."""
        rooms = {feed: room - pending_bytes for feed, room in event.rooms.items()}
        room_bytes = event.room_bytes - pending_bytes
        self._grants[event.holder] = _Grant(rooms, room_bytes, event.stopped, event.is_private)

    def feeds(self) -> dict[FeedId, bool]:
        """Return the feeds of all holders, and for each whether any holder has it publicly."""
        feeds: dict[FeedId, bool] = {}
        for grant in self._grants.values():
            feeds |= {feed: feeds.get(feed) or not grant.is_private for feed in grant.rooms}
        return feeds

    def stopped(self) -> dict[FeedId, None]:
        """Return the feeds that are not fetched any further."""
        return {feed: None for grant in self._grants.values() for feed in grant.stopped}

    def has_room(self, feed: FeedId) -> bool:
        """Return whether any holder has quota left for a feed."""
        return self._grant_for(feed) is not None

    def take(self, raw: RawMessage) -> bool:
        """Charge a message to a quota; return False if none is left."""
        grant = self._grant_for(raw.author)
        if grant is not None:
            grant.rooms[raw.author] -= len(raw.data)
            grant.room_bytes -= len(raw.data)
        return grant is not None

    def _grant_for(self, feed: FeedId) -> _Grant | None:
        for grant in self._grants.values():
            if grant.room_bytes > 0 and grant.rooms.get(feed, 0) > 0:
                return grant
        return None
