"""Hiding a message of a private circle and showing it again, as the steward.

It is an entry of the minutes, so it is visible, and outlasts its steward. No vote can be hidden.
"""

import asyncio
from collections.abc import Sequence

from lichen.appkit.chat_hiding import HIDEABLE, moderating_circle
from lichen.apps.circles import api
from lichen.apps.circles.content import Content
from lichen.apps.circles.membership.actions import record, stewarded
from lichen.apps.circles.membership.finality import CONTINUED
from lichen.apps.circles.membership.stewardship import present
from lichen.sdk import ApiError, Circle, MsgId, Peer, check_message_id, is_msg_id
from lichen.words import N_

OFFER = "market/offer"


async def hide(peer: Peer, request: api.Hide) -> api.Done:
    """Hide a post or an offer, or show it again."""
    key = check_message_id(request.message)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        await peer.private.folded()
        keys = await asyncio.to_thread(hidden_with, peer, circle, key)
        changes: Content = {
            e: request.hidden for e in keys if (e in circle.hidden) != request.hidden
        }
        return await record(peer, circle, [{"hide": changes}] if changes else [])


def hidden_with(peer: Peer, circle: Circle, key: MsgId) -> Sequence[MsgId]:
    """Return a message, and the offer that it announces. Raises ApiError if it cannot be hidden."""
    if peer.circles.is_continued(circle):
        raise ApiError("refused", CONTINUED)
    leading = moderating_circle(peer, circle.group) if circle.group else None
    if circle.group and (leading is None or leading.id != circle.id):
        raise ApiError("refused", N_("This chat belongs to another circle."))
    opened = peer.private.get(key) if circle.group else None
    if opened and opened.group == circle.group and opened.content.get("type") in HIDEABLE:
        card = opened.content.get("card")
        offer = peer.private.get(card) if is_msg_id(card) else None
        is_own = offer and (offer.stored.author, offer.group) == (
            opened.stored.author,
            opened.group,
        )
        if offer and is_own and offer.content.get("type") == OFFER:
            return [key, offer.stored.key]
    elif key not in circle.hidden:
        raise ApiError(
            "refused", N_("Only chat messages and offers of a private circle can be hidden.")
        )
    return [key]


def hiding_circle(peer: Peer, group: str) -> Circle | None:
    """Return the circle whose steward can hide a group's messages; None if nobody here can."""
    circle = moderating_circle(peer, group)
    if circle is None or peer.circles.is_continued(circle):
        return None
    return circle if circle.steward in present(peer, circle) else None
