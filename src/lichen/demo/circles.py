"""The neighbours' public circles, and how neighbours act in any circle."""

import asyncio

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.apps.circles.membership.actions import STILL_INDEXING
from lichen.demo import script
from lichen.demo.neighbourhood import Peers, catch_up
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.node.interface.requests import Request, Result


async def act(peers: Peers, name: str, request: Request[Result], *heard: str) -> Result:
    """Make a request as somebody, once they have the messages of ``heard``. Raises ApiError."""
    service = peers[name]
    while True:
        await catch_up(service, [peers[each] for each in heard])
        await asyncio.wrap_future(service.store.wait_folded("circles", "polls"))
        try:
            return await request.call(OfflineClient(service))
        except ApiError as error:
            if error.message != STILL_INDEXING:  # another message can arrive at any moment
                raise


async def form_public_circles(peers: Peers) -> None:
    """Found the public circles, and seat them in a wider one."""
    circles = {steward: await _found(peers, steward) for steward in script.CIRCLES}
    wider = await act(peers, script.HOST, api.Create(script.WIDER_CIRCLE))
    for steward, circle in circles.items():
        await act(peers, steward, api.Join(wider.id, seat=circle), script.HOST)
    await act(peers, script.HOST, api.Admit(wider.id, everybody=True), *circles)


async def _found(peers: Peers, steward: str) -> MsgId:
    name, members = script.CIRCLES[steward]
    circle = await act(peers, steward, api.Create(name))
    for each in members:
        await act(peers, each, api.Join(circle.id), steward)
    await act(peers, steward, api.Admit(circle.id, everybody=True), *members)
    return circle.id
