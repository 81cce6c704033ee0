"""The pages of circles that a phone keeps for when it cannot reach its peer.

``paths`` is the app's ``kept_pages`` hook. With its user's consent, the phone fetches and stores
these pages in advance.
"""

import asyncio
from itertools import islice

from lichen.apps.circles import lists, queries
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.view import folded
from lichen.sdk import Peer
from lichen.sdk.web import Visit

CIRCLES_MAX = 10
"""How many of the owner's circles are kept; the newest ones."""
POLLS_MAX = 30


async def paths(visit: Visit) -> list[str]:
    """Return the paths of each circle's page and list of people, and of the open polls.

    Those are the polls of the owner's circles, and those outside circles that no stranger has sent.
    """
    await folded(visit.peer)
    return await asyncio.to_thread(_paths, visit.peer, visit.now * 1000)


def _paths(peer: Peer, now_ms: float) -> list[str]:
    # ``joined`` includes circles that were continued as new ones, in which polls can still be open.
    # ``current`` has only the latest of each, the oldest first.
    joined = peer.circles.joined()
    circle_paths = [circle_path(circle.id) for circle in peer.circles.current()[-CIRCLES_MAX:]]
    circle_ids = {None, *(circle.id for circle in joined)}
    polls = queries.filter_out_requests(peer, lists.concerning_owner(peer, "open", now_ms))
    poll_ids = (tally.poll.key for tally in polls if tally.poll.circle in circle_ids)
    return [
        # The tab People, which leads to the people of the circle that was opened last.
        *(["/circles/people"] if circle_paths else []),
        *circle_paths,
        *(f"{path}/people" for path in circle_paths),
        *map(poll_path, islice(poll_ids, POLLS_MAX)),
    ]
