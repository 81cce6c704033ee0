"""The mirror as the peer takes it. Nothing more is loaded until something is mirrored."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import TYPE_CHECKING

from lichen.apps.mirror.view import TYPE, ListsView
from lichen.node.app import App, Kind
from lichen.node.later import later
from lichen.node.peer import Peer
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.apps.mirror.keeper import Keeper

LOOK_S = 1.0
"""The shortest pause between two checks of lists, sizes and missing blobs."""
CHOICES = "choices"
"""The note that holds what the owner has chosen."""
LEDGER = "ledger"
"""The note that holds which feeds are mirrored, and which were."""


def first_choice(_peer: Peer) -> asyncio.Event:
    """Make the shared event that wakes the work of a peer that had no mirror."""
    return asyncio.Event()


def _keeper(peer: Peer) -> "Keeper":
    from lichen.apps.mirror.keeper import Keeper  # noqa: PLC0415 (see above)

    return peer.shared(Keeper)


async def _on_sync(peer: Peer) -> object:
    return None if peer.note(CHOICES) is None else await _keeper(peer).on_sync()


@asynccontextmanager
async def mirroring(peer: Peer) -> AsyncIterator[None]:
    """Keep the listed feeds and their blobs while the peer serves."""

    async def work() -> None:
        if peer.note(CHOICES) is None:
            await peer.shared(first_choice).wait()
        await _keeper(peer).run(LOOK_S)

    task = asyncio.create_task(work())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


APP = App(
    name="mirror",
    package="lichen.apps.mirror",
    views=(ListsView(),),
    methods=later("lichen.apps.mirror.service:METHODS"),
    pages=later("lichen.apps.mirror.pages:PAGES"),
    private_pages=("/mirror", "/mirror/{feed}"),
    kinds=(Kind(TYPE, N_("Mirror"), lambda _content: "", "mirror/kind.html"),),
    work=mirroring,
    on_sync=_on_sync,
    ties=later("lichen.apps.mirror.ties:ties_with"),
)
