"""Leaving a private circle together with its chat, which is for good."""

import asyncio

from lichen.appkit.chat_list import chat_items
from lichen.appkit.hosts import is_host_in, leaving_warnings
from lichen.apps.circles import api
from lichen.apps.circles.membership import actions, finality, moving_away, results
from lichen.apps.circles.membership.stewardship import is_undone
from lichen.sdk import Circle, Peer
from lichen.sdk.web import Visit
from lichen.words import N_, Phrase


async def has_own_chat(visit: Visit, circle: Circle) -> bool:
    """Return whether the owner is in a group that Chats shows as this circle."""
    if circle.group is None or not await asyncio.to_thread(visit.peer.circles.is_open, circle):
        return False
    community = await asyncio.to_thread(visit.peer.circles.community, circle)
    street = {each.id for each in community.line}
    if circle.id not in street:
        return False  # the chat belongs to the circle that holds again
    return any(each.circle in street for each in await chat_items(visit))


def must_hand_over(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner is the steward of other members."""
    return finality.needs_heir(peer, circle)


def host_warnings(peer: Peer, circle: Circle, *, has_chat: bool) -> list[str]:
    """Return what each way of leaving means for the owner's members and poster, if any."""
    if not is_host_in(circle, peer.id):
        return []
    poster, members = leaving_warnings(is_final=False)
    return [poster, *leaving_warnings(is_final=True)] if has_chat else [poster, members]


async def unsettled(peer: Peer, circle: Circle) -> list[Phrase]:
    """Return a sentence for each open matter in a circle's chat, such as a debt."""
    staying_in = await asyncio.to_thread(moving_away.other_circles, peer, circle)
    others = (
        N_("You are also in {name}, which needs this chat.", name=results.name_of(each))
        for each in staying_in
        if each.group == circle.group and not is_undone(peer, each)
    )
    return [*await peer.groups.unsettled(circle.readers), *others]


async def leave_for_good(visit: Visit, circle: Circle) -> bool:
    """Leave a circle and its chat. Return False, with nothing signed, if something prevents it."""
    peer = visit.peer
    if must_hand_over(peer, circle) or not await has_own_chat(visit, circle):
        return False
    if not visit.form.get("anyway") and await unsettled(peer, circle):
        return False
    await actions.leave(peer, api.Leave(circle.id))
    await peer.groups.leave(circle.readers)
    return True
