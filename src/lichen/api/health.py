"""The state of a peer in one word, for monitors."""

from typing import Literal

from lichen.store.store import Store

BEHIND_MAX = 200
"""Messages that the views of a ready peer may lack: new ones arrive all the time."""


def health_of(store: Store, *, needs_views: bool) -> Literal["ok", "failing", "paused", "indexing"]:
    """Return whether storing, reading and publishing work, and if asked, if views are complete."""
    if store.trouble is not None or store.faults.damage:
        return "failing"
    if store.pause is not None:
        return "paused"
    behind = store.views.behind() if needs_views else None
    return "ok" if behind is None or behind.messages <= BEHIND_MAX else "indexing"
