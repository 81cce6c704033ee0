"""What questions are asked of: the log, the views, and how far somebody has read."""

from collections.abc import Collection, Mapping
from typing import Protocol

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.store.log import Log
from lichen.store.views.queries import Views


class KnownFacts(Protocol):
    """The facts of the person, to read."""

    def all(self, kind: str) -> Mapping[str, JsonValue]:
        """Return all facts of a kind by name."""
        ...

    def changes(self) -> int | None:
        """Return a number that grows when facts may have changed; None: they cannot be read."""
        ...


class Records(Protocol):
    """A store, or what an app gets of one. Everything may be called from any thread."""

    @property
    def log(self) -> Log:
        """Return the log."""
        ...

    @property
    def views(self) -> Views:
        """Return the views."""
        ...

    def own(self) -> FeedId | None:
        """Return whose data this is."""
        ...

    def relations(self) -> Mapping[FeedId, int] | None:
        """Return what the owner last said of others, also in secret; None: ask the views.

        1: follows, -1: blocks, -2: neither any more.
        """
        ...

    def known_facts(self) -> KnownFacts | None:
        """Return the facts of the owner; None where there is no key to open them."""
        ...

    def home_types(self) -> Collection[str]:
        """Return the types of messages, other than posts, that begin a card in a timeline."""
        ...

    def read_to(self, thread: MsgId) -> int:
        """Return the ``received_no`` up to which a thread was read, 0 if it never was."""
        ...
