"""The neighbours' public circles."""

from lichen.apps.circles import api
from lichen.demo import script
from lichen.demo.neighbourhood import Neighbourhood
from lichen.feed.message import MsgId


async def form_public_circles(peers: Neighbourhood) -> None:
    """Found the public circles, and seat them in a wider one."""
    circles = {steward: await _found(peers, steward) for steward in script.CIRCLES}
    wider = await peers.act(script.HOST, api.Create(script.WIDER_CIRCLE))
    for steward, circle in circles.items():
        await peers.act(steward, api.Join(wider.id, seat=circle), script.HOST)
    await peers.act(script.HOST, api.Admit(wider.id, everybody=True), *circles)


async def _found(peers: Neighbourhood, steward: str) -> MsgId:
    name, members = script.CIRCLES[steward]
    circle = await peers.act(steward, api.Create(name))
    for each in members:
        await peers.act(each, api.Join(circle.id), steward)
    await peers.act(steward, api.Admit(circle.id, everybody=True), *members)
    return circle.id
