"""The mirror app. Its other modules are not loaded until something is mirrored."""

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
"""The note that stores the owner's choices."""
LEDGER = "ledger"
"""The note that stores which feeds are mirrored, and which were."""


def first_choice(_peer: Peer) -> asyncio.Event:
    """Create the shared event that starts the background task when the owner first chooses."""
    return asyncio.Event()


def _replicator(peer: Peer) -> "Replicator":
    from lichen.apps.mirror.replicator import Replicator  # noqa: PLC0415 (see above)

    return peer.shared(Replicator)


async def _on_sync(peer: Peer) -> object:
    return None if peer.note(CHOICES) is None else await _replicator(peer).on_sync()


async def _duties(peer: Peer) -> list[Duty]:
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
    """Return a tie to the mirror if it replicates a feed, or for the owner if it is in use."""
    ledger = peer.note(LEDGER)
    kept = ledger.get("kept") if isinstance(ledger, dict) else None
    if not isinstance(kept, dict) or not (kept if feed == peer.id else feed in kept):
        return []
    return [Tie("mirror", N_("Copies for others"), "", "/mirror", (feed,), is_exempt=True)]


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
