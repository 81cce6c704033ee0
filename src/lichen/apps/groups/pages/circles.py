"""The sections that groups add to the list of circles, and to the page of a private circle."""

import asyncio

from lichen.appkit.chat import version_of
from lichen.apps.groups import actions, queries
from lichen.apps.groups.circles import circles_in
from lichen.apps.groups.pages.paths import path_of
from lichen.apps.groups.view import GroupsView
from lichen.sdk import Circle, Peer
from lichen.sdk.web import Shown, Visit
from lichen.text.chat import chat_words

LINES_SHOWN = 4
"""The messages on the page of a circle."""


async def show_part(visit: Visit, circle: Circle | None) -> Shown | None:
    """Return the chat of a private circle or, for None, invitations and groups."""
    if circle is not None and circle.group is None:
        return None
    await actions.folded(visit.peer)
    if circle is None:
        return await _groups(visit.peer)
    return await _posts(visit.peer, circle.readers)


async def _groups(peer: Peer) -> Shown:
    """List invitations, groups without a joined circle, and other groups with unread messages."""
    await peer.circles.folded()
    joined = {each.group for each in await asyncio.to_thread(peer.circles.joined)}
    found = await asyncio.to_thread(queries.summaries, peer)
    listed = [each for each in found if each.group.info.is_earlier or not each.group.info.is_left]
    groups = [each for each in listed if each.group.info.id not in joined]
    unread = [each for each in found if each.group.info.id in joined and each.unread]
    invitations = await asyncio.to_thread(peer.groups.invitations, with_requests=False)
    ids = [each.group.info.id for each in groups]
    people = {feed for each in (*groups, *unread) for feed in each.group.first_members}
    people |= {each.last.feed for each in (*groups, *unread) if each.last is not None}
    data = {
        "invitations": invitations,
        "groups": groups,
        "unread": unread,
        "circles": await asyncio.to_thread(lambda: {i: circles_in(peer, i) for i in ids}),
        "path_of": path_of,
        "first_words": chat_words,
        "faces": await peer.faces(people | {each.invited_by for each in invitations}),
    }
    return Shown("groups/among_circles.html", data)


async def _posts(peer: Peer, group_id: str) -> Shown | None:
    info = await asyncio.to_thread(peer.groups.get, group_id)
    if info is None:
        return None
    group = queries.Group(info, "")
    version = await version_of(peer, GroupsView.name)
    found = await asyncio.to_thread(queries.read_talk, peer, group, LINES_SHOWN)
    unread = await asyncio.to_thread(queries.count_unread, peer, [group])
    data = {
        "is_talk": True,
        "version": version,
        "messages": found.messages,
        "unread": unread[group.mark],
        "path": path_of(info.root),
        "faces": await peer.faces(each.feed for each in found.messages),
    }
    return Shown("groups/posts.html", data)
