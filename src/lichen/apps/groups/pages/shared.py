"""What the pages of groups have in common: their paths, and the choice of people.

A group's part of a path is that of the message which began it. Everything that tells something of a
group is sent by forms, so that no address holds it.
"""

import asyncio
from collections.abc import Iterable, Mapping

from lichen.apps.groups.reading import Group, active_members, find_group, read_thread
from lichen.apps.groups.writing import folded
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posts import parse_post_content
from lichen.node.errors import ApiError
from lichen.node.groups import INVITED_MAX
from lichen.node.page import Answer, Shown, Visit
from lichen.node.paths import message_of, segment_of
from lichen.node.peer import Peer
from lichen.node.private import Opened
from lichen.node.typed import CHOSEN, NAME_TYPED_MAX, chosen_in
from lichen.people.suggestions import people_called
from lichen.words import Phrase


def path_of(root: MsgId, thread: MsgId | None = None) -> str:
    """Return the path of a group, or of a thread in it."""
    path = f"/groups/{segment_of(root)}"
    return path if thread is None else f"{path}/thread/{segment_of(thread)}"


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the path of a message on its page of its thread; None if it is in no group."""
    info = None if opened.group is None else peer.groups.get(opened.group)
    if info is None:
        return None
    key, said = opened.stored.key, parse_post_content(opened.content)
    if said is None:
        return path_of(info.root)
    thread = read_thread(peer, Group(info, ""), said.root or key)
    is_recent = any(each.key == key for each in thread.messages)
    page = "" if is_recent else f"?before={opened.stored.received_no + 1}"
    return f"{path_of(info.root, thread.key)}{page}#m-{segment_of(key)}"


def message_at(visit: Visit, name: str) -> MsgId:
    """Return the message that a part of the path stands for. Raises ApiError."""
    try:
        return message_of(visit.path[name])
    except ValueError as error:
        raise ApiError(
            "not-found", visit.words.gettext("This address is incomplete or mistyped.")
        ) from error


async def group_at(visit: Visit) -> Group:
    """Return the group that the path names. Raises ApiError: the viewer is not in it."""
    root = message_at(visit, "group")
    await folded(visit.peer)
    group = await asyncio.to_thread(find_group, visit.peer, root)
    if group is None:
        raise ApiError(
            "not-found",
            visit.words.gettext("You are not a member of this group."),
            visit.words.gettext("A member can invite you; the invitation appears under Groups."),
        )
    return group


async def show_choice(
    visit: Visit,
    template: str,
    data: Mapping[str, object],
    group: Group | None = None,
    *,
    fault: ApiError | None = None,
) -> Answer:
    """Show a page on which people are chosen by name, for a group or for a new one.

    ``refused`` says why somebody who is offered cannot be invited.
    """
    peer = visit.peer
    await folded(peer)
    wanted = visit.form.get("find", "").strip()[:NAME_TYPED_MAX]
    chosen = chosen_in(visit.form)
    active = await asyncio.to_thread(active_members, peer, group) if group else ()
    left_out = {*chosen, *active}
    offered = await asyncio.to_thread(people_called, peer, peer.id, wanted, besides=left_out)
    people = [*chosen, *offered]
    reasons = await asyncio.to_thread(_reasons, peer, group, people) if group else {}
    shown = {
        "wanted": wanted,
        "chosen": chosen,
        "offered": offered,
        "refused": reasons,
        "invited": group.info.members if group else (),
        "field": CHOSEN,
        "invited_max": INVITED_MAX,
        "note": visit.form.get("text", ""),
        "fault": fault,
        "faces": await peer.faces(people),
    }
    return Shown(template, {**shown, **data}, 400 if fault else 200)


async def show_inviting(visit: Visit, group: Group, fault: ApiError | None = None) -> Answer:
    """Show the page on which people are chosen for a group."""
    data = {"group": group, "group_path": path_of(group.info.root)}
    return await show_choice(visit, "groups/invite.html", data, group, fault=fault)


def _reasons(peer: Peer, group: Group, people: Iterable[FeedId]) -> dict[FeedId, Phrase]:
    """Return why people cannot be invited to a group; nothing of those who can be."""
    reasons = {feed: peer.groups.why_not_invite(group.info.id, feed) for feed in people}
    return {feed: reason for feed, reason in reasons.items() if reason is not None}
