"""The ``circles.*`` methods of the local API. ``api/circles.py`` documents them.

``method_table`` finds each function's method by the type of its request. The functions in this
module only read. ``folded`` waits briefly until the newest messages are indexed.
"""

import asyncio
from collections.abc import AsyncIterator

from msgspec.structs import replace

from lichen.apps.circles import api, minutes
from lichen.apps.circles.membership import (
    actions,
    deputies,
    hiding,
    leaving,
    notices,
    pins,
    profiles,
    removal,
    replacement,
    results,
)
from lichen.apps.circles.polls import actions as poll_actions
from lichen.apps.circles.view import folded
from lichen.sdk import Peer, method_table


async def list_circles(peer: Peer, request: api.ListCircles) -> AsyncIterator[api.CircleSummary]:
    """Yield the owner's circles by name, or with ``request.others`` the other known ones."""
    await peer.circles.folded()
    circles = await asyncio.to_thread(
        peer.circles.others if request.others else peer.circles.joined
    )
    for circle in sorted(circles, key=lambda circle: circle.name.casefold()):
        yield results.circle_summary(peer, circle)


async def _get_circle(peer: Peer, request: api.GetCircle) -> api.CircleDetails:
    circle = await peer.circles.find(request.circle)
    if circle.seats:
        await folded(peer)
    if circle.pin:
        await notices.folded(peer, circle)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    if circle.steward == peer.id:
        # It is not known whom the caller wants to remove for good, so ask about the deputies. Their
        # removal has the fewest obstacles: those whom they admitted may be shut out with them.
        deputies_ever = [*circle.ever_deputies]
        change = await asyncio.to_thread(removal.key_change, peer, circle, deputies_ever)
        details = replace(details, key_change=change)
    return replace(
        details,
        signed_up=await asyncio.to_thread(results.signed_up, peer, circle),
        overdue_voters=await asyncio.to_thread(results.overdue_voters, peer, circle),
    )


async def _preview_leave(peer: Peer, request: api.PreviewLeave) -> api.Leaving:
    circle = await peer.circles.find(request.circle)
    await folded(peer)
    await notices.folded(peer, circle)
    circles_to_leave = await asyncio.to_thread(actions.left_with, peer, circle)
    return await asyncio.to_thread(
        leaving.preview, peer, circle, circles_to_leave, poll_actions.now_ms()
    )


async def _minutes(peer: Peer, request: api.Minutes) -> AsyncIterator[api.MinutesRow]:
    circle = await peer.circles.find(request.circle)
    await folded(peer)
    for row in await asyncio.to_thread(minutes.rows_of, peer, circle, poll_actions.now_ms()):
        yield row


METHODS = method_table(
    list_circles,
    _get_circle,
    _minutes,
    actions.create,
    actions.change,
    actions.join,
    _preview_leave,
    actions.leave,
    actions.admit,
    replacement.preview,
    replacement.replace,
    actions.remove,
    actions.unseat,
    actions.hand_over,
    actions.invite,
    deputies.name_deputy,
    deputies.continue_circle,
    removal.remove_for_good,
    pins.pin,
    pins.unpin,
    hiding.hide,
    profiles.list_people,
    profiles.set_profile,
)
