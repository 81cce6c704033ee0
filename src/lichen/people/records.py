"""The read interface of a store: log, views, relations and read marks.

Queries about people take ``Records``, so that they work on a bare ``Store`` as well as on the
``Peer`` that an app gets. The *log* has all stored messages, and *views* are tables built from it.
The *owner* is the person whose key the peer holds.
"""

from collections.abc import Collection, Mapping
from typing import Protocol

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.store.log import Log
from lichen.store.views.queries import Views


class KnownFacts(Protocol):
    """Read access to the owner's private facts, such as mutes: values with a kind and a name."""

    def all(self, kind: str) -> Mapping[str, JsonValue]:
        """Return all facts of a kind by name."""

    def changes(self) -> int | None:
        """Return a counter that grows when facts may have changed; None if unreadable."""


class Records(Protocol):
    """A store, or an app's restricted view of one. Thread-safe."""

    @property
    def log(self) -> Log:
        """Return the log."""

    @property
    def views(self) -> Views:
        """Return the views."""

    def own(self) -> FeedId | None:
        """Return the owner's feed; None if the store has no owner."""

    def relations(self) -> Mapping[FeedId, int] | None:
        """Return the owner's relations, including secret ones; None to use the views.

        1 is a follow, -1 a block, -2 neither.
        """

    def known_facts(self) -> KnownFacts | None:
        """Return the owner's private facts; None without the key to decrypt them."""

    def home_types(self) -> Collection[str]:
        """Return the types of messages, other than posts, that begin a card in a timeline."""

    def read_to(self, thread: MsgId) -> int:
        """Return the ``received_no`` (position in the log) to which a thread was read, or 0."""
