"""The sections that groups add to the list of circles, and to the page of a private circle."""

import asyncio

from lichen.appkit.chat import version_of
from lichen.appkit.chat_list import people_in
from lichen.apps.groups import actions, queries
from lichen.apps.groups.circles import circles_in
from lichen.apps.groups.pages import chats, invitations
from lichen.apps.groups.view import GroupsView
from lichen.sdk import ApiError, Circle, Peer
from lichen.sdk.web import Answer, Shown, Visit, message_at
from lichen.words import N_

TWIN_MESSAGES = 4


async def show_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the row for the chat of a private circle or, for None, the invitations."""
    peer = visit.peer
    if circle is None:
        return await (_listed_for_twin(peer) if visit.is_twin else invitations.show_part(visit))
    info = await asyncio.to_thread(peer.groups.get, circle.group) if circle.group else None
    if info is None:
        return None
    await actions.folded(peer)
    version = await version_of(peer, GroupsView.name)
    (row,) = await asyncio.to_thread(lambda: chats.rows_of(visit, queries.summaries(peer, [info])))
    talk = queries.Talk((), 0, None)
    if visit.is_twin:
        group = queries.Group(info, "")
        talk = await asyncio.to_thread(queries.read_talk, peer, group, TWIN_MESSAGES)
    data = {
        "is_talk": True,
        "version": version,
        "chat": row,
        "messages": talk.messages,
        "unread": row.unread,
        "path": row.path,
        "faces": await peer.faces(
            people_in([row]) | {each.feed for each in talk.messages}, circle=circle
        ),
    }
    return Shown("groups/chat_row.html", data)


async def show_row(visit: Visit) -> Answer:
    """Show only the row of a circle's chat, which an open page fetches after each message."""
    circle = await visit.peer.circles.find(message_at(visit, "circle"))
    part = None if visit.is_twin else await show_part(visit, circle)
    if part is None:
        raise ApiError("not-found", N_("This page does not exist."))
    data = {"circle": circle, "part": part, "faces": part.data["faces"]}
    return Shown(part.template, data, is_private=True, is_part=True)


async def _listed_for_twin(peer: Peer) -> Shown:
    """List invitations, groups without a joined circle, and other groups with unread messages."""
    await actions.folded(peer)
    joined = {each.group for each in await asyncio.to_thread(peer.circles.joined)}
    found = await asyncio.to_thread(queries.summaries, peer)
    listed = [each for each in found if each.group.info.is_earlier or not each.group.info.is_left]
    groups = {each.group.info.id: each for each in listed if each.group.info.id not in joined}
    received = await asyncio.to_thread(peer.groups.invitations, with_requests=False)
    people = {feed for each in listed for feed in each.group.first_members}
    people |= {each.last.feed for each in listed if each.last is not None}
    data = {
        "invitations": received,
        "groups": [*groups.values()],
        "unread": [each for each in found if each.group.info.id in joined and each.unread],
        "circles": await asyncio.to_thread(lambda: {key: circles_in(peer, key) for key in groups}),
        "faces": await peer.faces(people | {each.invited_by for each in received}),
    }
    return Shown("groups/invitations.html", data)
