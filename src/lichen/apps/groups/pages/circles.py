"""The sections that groups add to the list of circles, and to the page of a private circle."""

import asyncio

from lichen.appkit.chat import version_of
from lichen.appkit.chat_list import people_in
from lichen.apps.groups import actions, queries
from lichen.apps.groups.pages import chats, invitations
from lichen.apps.groups.view import GroupsView
from lichen.sdk import Circle
from lichen.sdk.web import Shown, Visit


async def show_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the row for the chat of a private circle or, for None, the invitations."""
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
        "is_talk": True,
        "version": version,
        "chat": row,
        "unread": row.unread,
        "path": row.path,
        "faces": await peer.faces(people_in([row])),
    }
    return Shown("groups/chat_row.html", data)
