"""Leaving a private circle together with its chat, which is for good.

A private circle lives in a *group*, which has the key and the chat. Somebody who leaves only the
circle stays in the chat, and can ask to join again. Somebody who leaves the group too can never
return. The settings page in ``members`` offers both, with the warnings from here.

A circle and the new circles with which deputies have continued it share one group, and members see
them as one *street*. A continuation is *undone* if its deputy is removed for good.
"""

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
    """Return whether the owner is in a group that the list of chats shows as this circle.

    A group can hold several circles. Leaving one of the others does not leave the group.
    """
    if circle.group is None or not await asyncio.to_thread(visit.peer.circles.is_open, circle):
        return False
    community = await asyncio.to_thread(visit.peer.circles.community, circle)
    street_ids = {street_circle.id for street_circle in community.line}
    if circle.id not in street_ids:
        return False  # an undone continuation: the chat belongs to the old circle again
    return any(chat.circle in street_ids for chat in await chat_items(visit))


def must_hand_over(peer: Peer, circle: Circle) -> bool:
    """Return whether the owner is the steward of other members, and so cannot leave yet."""
    return finality.needs_heir(peer, circle)


def host_warnings(peer: Peer, circle: Circle, *, has_chat: bool) -> list[str]:
    """Return what leaving means for the people whom the owner hosts; empty if not a host.

    The poster, the circle's link for joining, waits for a host who leaves only the circle. With
    ``has_chat``, the sentences for leaving the chat too follow, since the page offers both.
    """
    if not is_host_in(circle, peer.id):
        return []
    poster_warning, members_warning = leaving_warnings(is_final=False)
    return (
        [poster_warning, *leaving_warnings(is_final=True)]
        if has_chat
        else [poster_warning, members_warning]
    )


async def unsettled(peer: Peer, circle: Circle) -> list[Phrase]:
    """Return a sentence for each open matter in a circle's chat, such as a debt.

    Another circle of the owner in the same group counts as one, since it needs the chat's key.
    """
    staying_in = await asyncio.to_thread(moving_away.other_circles, peer, circle)
    other_circle_warnings = (
        N_("You are also in {name}, which needs this chat.", name=results.name_of(other))
        for other in staying_in
        if other.group == circle.group and not is_undone(peer, other)
    )
    return [*await peer.groups.unsettled(circle.readers), *other_circle_warnings]


async def leave_for_good(visit: Visit, circle: Circle) -> bool:
    """Leave a circle and its chat. Return False, with nothing signed, if something prevents it.

    The form's field ``anyway`` overrides open matters, but nothing else.
    """
    peer = visit.peer
    if must_hand_over(peer, circle) or not await has_own_chat(visit, circle):
        return False
    if not visit.form.get("anyway") and await unsettled(peer, circle):
        return False
    # The circle comes first, since nothing can be signed for a group that was left.
    await actions.leave(peer, api.Leave(circle.id))
    await peer.groups.leave(circle.readers)
    return True
