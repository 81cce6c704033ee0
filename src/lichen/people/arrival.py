"""When the owner's identity came to this computer. Older messages count as read.

Read marks stay on one computer. Without this, Home and Activity would show everything as new after
the identity was imported from another program, or its feed was fetched back from peers.
"""

from weakref import WeakKeyDictionary

from lichen.feed.message import FeedId
from lichen.people.records import Records
from lichen.store.views.rows import decode_row

MOVED_MS_MIN = 3_600_000
"""The feed came from elsewhere if its first message arrived this long after it was written."""

_returned_cache: WeakKeyDictionary[Records, tuple[FeedId, float]] = WeakKeyDictionary()
"""For each store, the owner's id and its ``_returned_ms``.

Each card of a page asks, and the answer cannot change once the first message is stored.
"""


def arrived_ms(store: Records) -> float:
    """Return when the identity was imported or came back from peers; 0 if it was created here."""
    # Only a peer knows of an import. It keeps the old times of receipt, so the log cannot tell.
    imported_ms: float = store.imported_ms() if hasattr(store, "imported_ms") else 0
    return max(imported_ms, _returned_ms(store))


def _returned_ms(store: Records) -> float:
    """Return when the own feed's first message came back from elsewhere; 0 if it did not."""
    own = store.own()
    if (cached := _returned_cache.get(store)) and cached[0] == own:
        return cached[1]
    stored = store.log.at(own, 1) if own else None
    if own is None or stored is None:
        return 0
    first = decode_row(stored)
    returned_ms = first.received_ms if first.received_ms - first.timestamp > MOVED_MS_MIN else 0
    _returned_cache[store] = (own, returned_ms)
    return returned_ms
