"""Takes the owner off the coming gatherings of a circle from which they move away.

This is the hook ``App.on_moving_away``, which runs just before the owner leaves a private circle
that way. Without it, those gatherings would go on counting the owner as going.
"""

import asyncio
import sys
import time

from lichen.appkit.own_posts import require_own_feed_indexed
from lichen.apps.gatherings import actions, queries
from lichen.apps.gatherings.api import Attend
from lichen.apps.gatherings.view import PRIVATE_VIEW
from lichen.sdk import Circle, Peer


async def decline_all(peer: Peer, circle: Circle) -> None:
    """Answer no to each of a circle's coming gatherings at which the owner is expected.

    It is called again after an ApiError or a restart, and then declines only what is left.
    """
    # With an incomplete index, the list would miss some of the owner's answers.
    await require_own_feed_indexed(peer, PRIVATE_VIEW.name)
    page = queries.ListPage("attending", time.time() * 1000, limit=sys.maxsize, circle=circle.id)
    for gathering in await asyncio.to_thread(queries.list_gatherings, peer, page):
        await actions.attend(peer, Attend(gathering.id, attending=False))
