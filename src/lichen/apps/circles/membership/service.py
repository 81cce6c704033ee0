"""The ``circles.*`` methods of the local API. ``api/circles.py`` documents them."""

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
    """Yield circles by name."""
    await peer.circles.folded()
    found = await asyncio.to_thread(peer.circles.others if request.others else peer.circles.joined)
    for each in sorted(found, key=lambda each: each.name.casefold()):
        yield results.circle_summary(peer, each)


async def _get_circle(peer: Peer, request: api.GetCircle) -> api.CircleDetails:
    circle = await peer.circles.find(request.circle)
    if circle.seats:
        await folded(peer)
    if circle.pin:
        await notices.folded(peer, circle)
    details = await asyncio.to_thread(results.circle_details, peer, circle)
    if circle.steward == peer.id:
        # The caller may remove a deputy, which fewer obstacles prevent than any other removal.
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
    left = await asyncio.to_thread(actions.left_with, peer, circle)
    return await asyncio.to_thread(leaving.preview, peer, circle, left, poll_actions.now_ms())


async def _minutes(peer: Peer, request: api.Minutes) -> AsyncIterator[api.MinutesRow]:
    circle = await peer.circles.find(request.circle)
    await folded(peer)
    for each in await asyncio.to_thread(minutes.rows_of, peer, circle, poll_actions.now_ms()):
        yield each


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
