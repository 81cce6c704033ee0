"""The sections that groups add to the list of circles, and to the page of a private circle.

No app imports another, so the circles app gets them through the hook ``App.circle_part``. A private
circle lives in a group, which holds its chat.
"""

import asyncio

from lichen.appkit.chat import version_of
from lichen.appkit.chat_list import people_in
from lichen.apps.groups import actions, queries
from lichen.apps.groups.pages import chats, invitations
from lichen.apps.groups.view import GroupsView
from lichen.sdk import ApiError, Circle
from lichen.sdk.web import Answer, Shown, Visit, message_at
from lichen.words import N_


async def show_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the row for the chat of a private circle or, for None, the invitations.

    The result is None if there is nothing to show, as for a public circle, which has no chat.
    """
    peer = visit.peer
    if circle is None:
        return await invitations.show_part(visit)
    info = await asyncio.to_thread(peer.groups.get, circle.group) if circle.group else None
    if info is None:
        return None
    await actions.folded(peer)
    version = await version_of(peer, GroupsView.name)
    (row,) = await asyncio.to_thread(lambda: chats.rows_of(visit, queries.summaries(peer, [info])))
    data = {
        "is_talk": True,  # the circle's page puts this section apart from those of other apps
        "version": version,  # an open page fetches the row again when this has changed
        "chat": row,
        "faces": await peer.faces(people_in([row]), circle=circle),
    }
    return Shown("groups/chat_row.html", data)


async def show_row(visit: Visit) -> Answer:
    """Show only the row of a circle's chat, which an open page fetches after each message.

    That spares rendering the whole circle again. The row has no JSON form.
    """
    circle = await visit.peer.circles.find(message_at(visit, "circle"))
    part = None if visit.is_twin else await show_part(visit, circle)
    if part is None:
        raise ApiError("not-found", N_("This page does not exist."))
    data = {"circle": circle, "part": part, "faces": part.data["faces"]}
    return Shown(part.template, data, is_private=True, is_part=True)
