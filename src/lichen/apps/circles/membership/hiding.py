"""Hiding a message of a private circle and showing it again, as the steward.

Hiding is an entry of the minutes, the steward's record that all members read. So members see who
hid a message, and it stays hidden under the next steward. Only chat posts and market offers can be
hidden, and no question or vote.

A private group has one chat, but any member can found a circle in it and be its steward. So only
one of its circles may hide: the ``moderating_circle``.
"""

import asyncio
from collections.abc import Sequence

from lichen.appkit.chat_hiding import HIDEABLE, moderating_circle
from lichen.apps.circles import api
from lichen.apps.circles.content import Content
from lichen.apps.circles.membership.actions import record, stewarded
from lichen.apps.circles.membership.finality import CONTINUED
from lichen.apps.circles.membership.stewardship import present_members
from lichen.sdk import ApiError, Circle, MsgId, Peer, check_message_id, is_msg_id
from lichen.words import N_

OFFER = "market/offer"


async def hide(peer: Peer, request: api.Hide) -> api.Done:
    """Hide a post or an offer, or show it again."""
    message_id = check_message_id(request.message)
    async with peer.circles.lock:
        circle = await stewarded(peer, request.circle)
        await peer.private.folded()
        message_ids = await asyncio.to_thread(hidden_with, peer, circle, message_id)
        changes: Content = {
            affected_id: request.hidden
            for affected_id in message_ids
            if (affected_id in circle.hidden) != request.hidden
        }
        return await record(peer, circle, [{"hide": changes}] if changes else [])


def hidden_with(peer: Peer, circle: Circle, message_id: MsgId) -> Sequence[MsgId]:
    """Return the ids that are hidden together: a message, and the offer that it announces.

    Raises ApiError if the steward of this circle cannot hide the message. After a deputy has
    continued the circle, only the steward of the new one can.
    """
    if peer.circles.is_continued(circle):
        raise ApiError("refused", CONTINUED)
    moderating = moderating_circle(peer, circle.group) if circle.group else None
    if circle.group and (moderating is None or moderating.id != circle.id):
        raise ApiError("refused", N_("This chat belongs to another circle."))
    opened = peer.private.get(message_id) if circle.group else None
    if opened and opened.group == circle.group and opened.content.get("type") in HIDEABLE:
        # A post that announces an offer names it in ``card``. It could name anybody's, so the
        # offer is hidden along only if it has the same author and group.
        card_id = opened.content.get("card")
        offer = peer.private.get(card_id) if is_msg_id(card_id) else None
        is_same_author = offer and offer.stored.author == opened.stored.author
        is_same_group = offer and offer.group == opened.group
        if offer and is_same_author and is_same_group and offer.content.get("type") == OFFER:
            return [message_id, offer.stored.key]
    # Whatever the minutes hide can be shown again, even if it cannot be read here.
    elif message_id not in circle.hidden:
        raise ApiError(
            "refused", N_("Only chat messages and offers of a private circle can be hidden.")
        )
    return [message_id]


def hiding_circle(peer: Peer, group: str) -> Circle | None:
    """Return the circle whose steward can hide a group's messages.

    None if the group has no such circle, a deputy has continued it, or its steward has left.
    """
    circle = moderating_circle(peer, group)
    if circle is None or peer.circles.is_continued(circle):
        return None
    return circle if circle.steward in present_members(peer, circle) else None
