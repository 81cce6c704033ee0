"""When each peer stored a message or a blob, and who sent it. The peers' shells report this."""

import time
from collections.abc import Mapping

import msgspec

from lichen.feed.message import BlobId


class Item(msgspec.Struct, frozen=True):
    """A message by its sequence, or a blob. ``author`` is a name of the script."""

    author: str
    id: int | BlobId


class Arrival(msgspec.Struct, frozen=True):
    """An item was stored. ``sender`` is None for its author, and if it is not known."""

    sender: str | None
    at_s: float


class Arrivals:
    """The first arrival of every item at every peer."""

    def __init__(self) -> None:
        self._arrivals: dict[Item | BlobId, dict[str, Arrival]] = {}
        self._sequences: dict[str, int] = {}

    def add_messages(self, reader: str, sender: str | None, author: str, sequences: range) -> None:
        """Record that a peer has stored a run of messages."""
        for sequence in sequences:
            self._add(reader, sender, Item(author, sequence))
        self._sequences[author] = max(sequences[-1], self._sequences.get(author, 0))

    def add_blob(self, reader: str, sender: str | None, blob: BlobId) -> None:
        """Record that a peer has stored a blob."""
        self._add(reader, sender, blob)

    def _add(self, reader: str, sender: str | None, key: Item | BlobId) -> None:
        self._arrivals.setdefault(key, {}).setdefault(reader, Arrival(sender, time.monotonic()))

    def newest(self, author: str) -> Item:
        """Return somebody's last message."""
        return Item(author, self._sequences[author])

    def of(self, item: Item) -> Mapping[str, Arrival]:
        """Return the arrivals of an item, by the name of the peer."""
        return self._arrivals.get(item if isinstance(item.id, int) else item.id, {})

    def route(self, item: Item, reader: str) -> list[str]:
        """Return the peers through which an item has reached a reader, who is the last of them."""
        arrivals = self.of(item)
        route: list[str] = []
        name: str | None = reader
        while name and name in arrivals and name not in route:
            route.insert(0, name)
            name = arrivals[name].sender
        return route
