"""When the owner's identity came to this computer. Older messages count as read."""

from lichen.people.records import Records
from lichen.store.views.rows import decode_row

MOVED_MS_MIN = 3_600_000
"""The identity has migrated if its first message arrived this long after it was written."""


def arrived_ms(store: Records) -> float:
    """Return when the identity was imported or came back from peers; 0 if it was created here."""
    # Only a peer knows of an import.
    imported_ms: float = store.imported_ms() if hasattr(store, "imported_ms") else 0
    own = store.own()
    stored = store.log.at(own, 1) if own else None
    first = decode_row(stored) if stored else None
    if first and first.received_ms - first.timestamp > MOVED_MS_MIN:
        return max(imported_ms, first.received_ms)
    return imported_ms
