"""Takes the owner off the coming gatherings of a circle from which they move away."""

import asyncio
import sys
import time

from lichen.appkit.own_posts import require_own_feed_indexed
from lichen.apps.gatherings import actions, queries
from lichen.apps.gatherings.api import Attend
from lichen.apps.gatherings.view import PRIVATE_VIEW
from lichen.sdk import Circle, Peer


async def decline_all(peer: Peer, circle: Circle) -> None:
    """Answer no wherever the owner counts as going. Raises ApiError."""
    await require_own_feed_indexed(peer, PRIVATE_VIEW.name)
    page = queries.ListPage("attending", time.time() * 1000, sys.maxsize, circle=circle.id)
    for each in await asyncio.to_thread(queries.list_gatherings, peer, page):
        await actions.attend(peer, Attend(each.id, attending=False))
