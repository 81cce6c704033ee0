"""The state of a peer in one word, for monitors."""

from typing import Literal

from lichen.store.store import Store

BEHIND_MAX = 200
"""Messages that the views of a ready peer may lack: new ones arrive all the time."""


def health_of(store: Store, *, needs_views: bool) -> Literal["ok", "failing", "indexing"]:
    """Return whether messages can be stored and read, and if asked, whether views are complete."""
    if store.trouble is not None or store.faults.damage:
        return "failing"
    behind = store.views.behind() if needs_views else None
    return "ok" if behind is None or behind.messages <= BEHIND_MAX else "indexing"
