"""The sections that groups add to the list of circles, and to the page of a private circle.

No app imports another, so the circles app gets them through the hook ``App.circle_part``. A private
circle lives in a group, which holds its chat.

A page's *twin* is its JSON form, for scripts. Its keys are released, so twins still get messages
and lists of groups that the pages do not show.
"""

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
"""How many of the chat's newest messages the twin of a circle's page has."""


async def show_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the row for the chat of a private circle or, for None, the invitations.

    The result is None if there is nothing to show, as for a public circle, which has no chat.
    """
    peer = visit.peer
    if circle is None:
        return await (_listed_for_twin(peer) if visit.is_twin else invitations.show_part(visit))
    info = await asyncio.to_thread(peer.groups.get, circle.group) if circle.group else None
    if info is None:
        return None
    await actions.folded(peer)
    version = await version_of(peer, GroupsView.name)
    (row,) = await asyncio.to_thread(lambda: chats.rows_of(visit, queries.summaries(peer, [info])))
    talk = queries.Talk(messages=(), hidden_count=0, earlier_before=None)
    if visit.is_twin:
        group = queries.Group(info, name="")  # reading needs no name
        talk = await asyncio.to_thread(queries.read_talk, peer, group, TWIN_MESSAGES)
    data = {
        "is_talk": True,  # the circle's page puts this section apart from those of other apps
        "version": version,  # an open page fetches the row again when this has changed
        "chat": row,
        "messages": talk.messages,
        "unread": row.unread,
        "path": row.path,
        "faces": await peer.faces(
            people_in([row]) | {post.feed for post in talk.messages}, circle=circle
        ),
    }
    return Shown("groups/chat_row.html", data)


async def show_row(visit: Visit) -> Answer:
    """Show only the row of a circle's chat, which an open page fetches after each message.

    That spares rendering the whole circle again. The row has no twin.
    """
    circle = await visit.peer.circles.find(message_at(visit, "circle"))
    part = None if visit.is_twin else await show_part(visit, circle)
    if part is None:
        raise ApiError("not-found", N_("This page does not exist."))
    data = {"circle": circle, "part": part, "faces": part.data["faces"]}
    return Shown(part.template, data, is_private=True, is_part=True)


async def _listed_for_twin(peer: Peer) -> Shown:
    """Return the section for the twin of the list of circles.

    ``groups`` are those in which the owner has joined no circle, and ``circles`` has the circles of
    each. ``unread`` are the other groups, if they have unread messages.
    """
    await actions.folded(peer)
    joined_group_ids = {circle.group for circle in await asyncio.to_thread(peer.circles.joined)}
    summaries = await asyncio.to_thread(queries.summaries, peer)
    # A group of an identity from which the owner has moved counts as left, but is listed.
    listed = [
        summary
        for summary in summaries
        if summary.group.info.is_earlier or not summary.group.info.is_left
    ]
    groups = {
        summary.group.info.id: summary
        for summary in listed
        if summary.group.info.id not in joined_group_ids
    }
    invitations = await asyncio.to_thread(peer.groups.invitations, with_requests=False)
    people = {feed for summary in listed for feed in summary.group.first_members}
    people |= {summary.last.feed for summary in listed if summary.last is not None}
    data = {
        "invitations": invitations,
        "groups": [*groups.values()],
        "unread": [
            summary
            for summary in summaries
            if summary.group.info.id in joined_group_ids and summary.unread
        ],
        "circles": await asyncio.to_thread(
            lambda: {group_id: circles_in(peer, group_id) for group_id in groups}
        ),
        "faces": await peer.faces(people | {invitation.invited_by for invitation in invitations}),
    }
    return Shown("groups/invitations.html", data)
