"""The neighbours' public circles, and the wider circle in which both have a seat.

The wider circle asks everybody for a pledge. Each steward passes it down, and the members answer
that copy. When a copy has ended, its totals go up, and the wider circle's result comes back.
"""

import asyncio
import math
import time

from msgspec import Struct
from msgspec.structs import replace

from lichen.apps.circles import api
from lichen.apps.circles.content import encode_poll
from lichen.apps.circles.input import parse_new_poll
from lichen.apps.circles.queries import HEAD_START_MS
from lichen.demo import script
from lichen.demo.neighbourhood import Neighbourhood
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError

ANSWER_S = 8.0
"""How long the copies stay open. People would get at least a day, which no visitor waits for."""
CLOSE_AFTER_S = 0.1
"""How long after their end the copies are closed, since a timer may fire a little early."""


class AnsweredPledge(Struct, frozen=True):
    """The wider circle's pledge, whose copies everybody has answered."""

    circle_id: MsgId
    id: MsgId
    copy_ids: dict[str, MsgId]
    """The id of each copy, by the name of the steward who has passed the pledge down."""
    copies_end_s: int


async def form_public_circles(peers: Neighbourhood) -> MsgId:
    """Found the public circles, and seat them in a wider one, whose id is returned."""
    circles = {steward: await _found(peers, steward) for steward in script.CIRCLES}
    wider = await peers.act(script.HOST, api.Create(script.WIDER_CIRCLE))
    for steward, circle in circles.items():
        await peers.act(steward, api.Join(wider.id, seat=circle), script.HOST)
    await peers.act(script.HOST, api.Admit(wider.id, everybody=True), *circles)
    return wider.id


async def _found(peers: Neighbourhood, steward: str) -> MsgId:
    name, members = script.CIRCLES[steward]
    circle = await peers.act(steward, api.Create(name))
    for member in members:
        await peers.act(member, api.Join(circle.id), steward)
    await peers.act(steward, api.Admit(circle.id, everybody=True), *members)
    return circle.id


async def ask_everybody(peers: Neighbourhood, wider_id: MsgId) -> AnsweredPledge:
    """Ask the wider circle for a pledge, and let its circles answer in time. Raises ApiError."""
    answer_s = ANSWER_S
    while True:
        copies_end_s = math.ceil(time.time() + answer_s)  # a signed deadline has whole seconds
        pledge_id = await _publish_pledge(peers, wider_id, copies_end_s)
        try:
            copy_ids = {
                steward: await _answer_in_circle(peers, steward, pledge_id)
                for steward in script.CIRCLES
            }
        except ApiError:
            if time.time() < copies_end_s:
                raise
        else:
            # A late answer to a pledge is signed, but is not in the totals.
            if time.time() < copies_end_s:
                return AnsweredPledge(wider_id, pledge_id, copy_ids, copies_end_s)
        # Somebody was too late, as happens if the visitor switches them off. So it is asked anew.
        await peers.act(script.HOST, api.WithdrawPoll(pledge_id))
        answer_s *= 2


async def send_totals_up(peers: Neighbourhood, pledge: AnsweredPledge) -> None:
    """Close the copies once they have ended, and pin the wider circle's result. Raises ApiError.

    In between, the peers report the totals and close the pledge by themselves.
    """
    await asyncio.sleep(pledge.copies_end_s - time.time() + CLOSE_AFTER_S)
    for steward, (_name, members) in script.CIRCLES.items():
        await peers.act(steward, api.ClosePoll(pledge.copy_ids[steward], anyway=True), *members)
    get_pledge = api.GetPoll(pledge.id)
    await peers.ask_until(script.HOST, get_pledge, lambda poll: poll.verdict)
    closed = await peers.act(script.HOST, get_pledge)
    total = closed.options[0].total
    notice = script.WIDER_NOTICE.format(title=closed.title, id=pledge.id, count=total)
    await peers.act(script.HOST, api.Pin(pledge.circle_id, text=notice))


async def _publish_pledge(peers: Neighbourhood, wider_id: MsgId, copies_end_s: int) -> MsgId:
    """Sign the pledge directly, because ``Ask`` refuses a deadline that leaves so little time."""
    pledge = replace(
        parse_new_poll(script.WIDER_PLEDGE, 1000 * time.time()),
        circle=wider_id,
        deadline_ms=1000 * copies_end_s + HEAD_START_MS,
    )
    async with peers.use(script.HOST) as service:
        circles = service.peer_for("circles").circles
        stored = await circles.publish(encode_poll(pledge), await circles.find(wider_id))
    return stored.key


async def _answer_in_circle(peers: Neighbourhood, steward: str, pledge_id: MsgId) -> MsgId:
    """Pass the pledge down, let the steward's whole circle promise, and return the copy."""
    _name, members = script.CIRCLES[steward]
    copy = await peers.act(steward, api.PassDown(pledge_id), script.HOST)
    for member in (steward, *members):
        await peers.act(member, api.AnswerPoll(copy.id, [0]), steward, script.HOST)
    return copy.id
