"""The pages of circles that a phone keeps for when it cannot reach its peer."""

import asyncio
from itertools import islice

from lichen.apps.circles import lists, queries
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.view import folded
from lichen.sdk import Peer
from lichen.sdk.web import Visit

CIRCLES_MAX = 10
POLLS_MAX = 30


async def paths(visit: Visit) -> list[str]:
    """Return the page and the people of each circle, and the open polls."""
    await folded(visit.peer)
    return await asyncio.to_thread(_paths, visit.peer, visit.now * 1000)


def _paths(peer: Peer, now_ms: float) -> list[str]:
    joined = peer.circles.joined()
    circles = [circle_path(each.id) for each in peer.circles.current()[-CIRCLES_MAX:]]
    places = {None, *(each.id for each in joined)}
    polls = queries.wanted(peer, lists.concerning_owner(peer, "open", now_ms))
    keys = (each.poll.key for each in polls if each.poll.circle in places)
    return [
        *(["/circles/people"] if circles else []),
        *circles,
        *(f"{each}/people" for each in circles),
        *map(poll_path, islice(keys, POLLS_MAX)),
    ]
