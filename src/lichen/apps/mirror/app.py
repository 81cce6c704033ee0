"""The mirror as the peer takes it. Nothing more is loaded until something is mirrored."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from lichen.apps.mirror.view import TYPE, ListsView
from lichen.node.app import App, Kind
from lichen.node.later import later
from lichen.node.peer import Peer
from lichen.words import N_

LOOK_S = 1.0
"""The shortest pause between two checks of lists, sizes and missing blobs."""
CHOICES = "choices"
"""The note that holds what the owner has chosen."""


@asynccontextmanager
async def mirroring(peer: Peer) -> AsyncIterator[None]:
    """Keep the listed feeds and their blobs while the peer serves."""

    async def work() -> None:
        while peer.note(CHOICES) is None:  # noqa: ASYNC110 (notes have no event)
            await asyncio.sleep(LOOK_S)
        from lichen.apps.mirror.keeper import Keeper  # noqa: PLC0415 (see above)

        await peer.shared(Keeper).run(LOOK_S)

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
)
