"""The definition of the mirror app, which stores and serves feeds without following them.

Most peers mirror nothing. So the background work waits until the owner has made a first choice, and
only then imports ``replicator``, which does the mirroring. A *note* is a small value that is stored
on this machine.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from lichen.appkit.loops import app_loop
from lichen.apps.mirror.view import TYPE, ListsView
from lichen.feed.message import FeedId
from lichen.sdk import App, Duty, Kind, Peer, Tie, later
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.apps.mirror.replicator import Replicator

LOOK_S = 1.0
"""The shortest pause between two checks of lists, sizes and missing blobs."""
CHOICES = "choices"
"""The note with the owner's feeds, followed lists and quota. None if the mirror was never used."""
LEDGER = "ledger"
"""The note in which ``replicator`` stores which feeds are mirrored (``kept``), and which were."""


def first_choice(_peer: Peer) -> asyncio.Event:
    """Create the event that starts the background work when the owner first chooses.

    Get it with ``peer.shared``, which calls this once for each peer.
    """
    return asyncio.Event()


def _replicator(peer: Peer) -> "Replicator":
    from lichen.apps.mirror.replicator import Replicator  # noqa: PLC0415 (loaded on first use)

    return peer.shared(Replicator)


async def _on_sync(peer: Peer) -> object:
    """Mirror during ``lichen sync``, which starts no background work."""
    return None if peer.note(CHOICES) is None else await _replicator(peer).on_sync()


async def _duties(peer: Peer) -> list[Duty]:
    """Return the daily list if it is due, for Home to show while automatic publishing waits.

    It waits for the owner after a restore, since signing on an incomplete own feed would fork it.
    """
    is_due = peer.note(CHOICES) is not None and _replicator(peer).is_list_due()
    return [Duty(N_("Update your list of copies for others"), "/mirror")] if is_due else []


@asynccontextmanager
async def mirroring(peer: Peer) -> AsyncIterator[None]:
    """Replicate the listed feeds and their blobs while the peer runs."""

    async def work() -> None:
        if peer.note(CHOICES) is None:
            await peer.shared(first_choice).wait()
        await _replicator(peer).run(LOOK_S)

    async with app_loop("mirror-updates", work):
        yield


def ties_with(peer: Peer, feed: FeedId) -> list[Tie]:
    """Return the mirror as a *tie* of a mirrored feed: something that depends on its messages.

    For the owner's own feed, ties are what is still in use, which is listed before a move to a new
    identity. The mirror is among them if any feed is mirrored.
    """
    ledger = peer.note(LEDGER)
    kept = ledger.get("kept") if isinstance(ledger, dict) else None
    if not isinstance(kept, dict):
        return []
    is_tied = bool(kept) if feed == peer.id else feed in kept
    if not is_tied:
        return []
    # The peer's general size limit for a feed does not apply: the mirror has its own quota.
    return [
        Tie(
            kind="mirror",
            label=N_("Copies for others"),
            name="",
            path="/mirror",
            people=(feed,),
            is_exempt=True,
        )
    ]


APP = App(
    name="mirror",
    package="lichen.apps.mirror",
    views=(ListsView(),),
    methods=later("lichen.apps.mirror.service:METHODS"),
    pages=later("lichen.apps.mirror.pages:PAGES"),
    private_pages=("/mirror", "/mirror/{feed}"),
    kinds=(Kind(TYPE, N_("Copies for others"), lambda _content: "", "mirror/kind.html"),),
    work=mirroring,
    on_sync=_on_sync,
    duties=_duties,
    ties=ties_with,
)
