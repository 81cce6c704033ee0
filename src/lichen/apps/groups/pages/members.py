"""The members of a group: who they are, who invited them, inviting more, and leaving."""

import asyncio

from lichen.apps.groups import reading, writing
from lichen.apps.groups.pages.shared import group_at, path_of, show_inviting
from lichen.apps.groups.reading import Group
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Shown, Visit
from lichen.sdk.forms import chosen_in


async def show(visit: Visit) -> Answer:
    """Show who is in a group, and who invited whom."""
    return await _show(visit, await group_at(visit))


async def _show(visit: Visit, group: Group, fault: ApiError | None = None) -> Answer:
    invited_by = await asyncio.to_thread(reading.inviters, visit.peer, group)
    people = {*group.info.members, *invited_by.values()}
    data = {
        "group": group,
        "group_path": path_of(group.info.root),
        "invited_by": invited_by,
        "fault": fault,
        "faces": await visit.peer.faces(people),
    }
    return Shown("groups/people.html", data, 400 if fault else 200)


async def rename(visit: Visit) -> Answer:
    """Give a group another name."""
    group = await group_at(visit)
    try:
        await writing.rename(visit.peer, group, visit.form.get("name", ""))
    except ApiError as fault:
        return await _show(visit, group, fault)
    return Moved(f"{path_of(group.info.root)}/people")


async def invite(visit: Visit) -> Answer:
    """Offer people by name, keep who is chosen, and invite them."""
    group, fault = await group_at(visit), None
    if visit.form.get("act") == "invite":
        people, text = chosen_in(visit.form), visit.form.get("text", "")
        try:
            await writing.invite(visit.peer, group, people, text)
            return Moved(f"{path_of(group.info.root)}/people")
        except ApiError as error:
            fault = error
    return await show_inviting(visit, group, fault)


async def show_leaving(visit: Visit, status: int = 200) -> Answer:
    """Say what leaving a group means and what is not settled in it, and ask whether to do so."""
    group = await group_at(visit)
    data = {
        "group": group,
        "group_path": path_of(group.info.root),
        "unsettled": await visit.peer.groups.unsettled(group.info.id),
        "faces": await visit.peer.faces(group.first_members),
    }
    return Shown("groups/leave.html", data, status)


async def leave(visit: Visit) -> Answer:
    """Leave a group for good."""
    group = await group_at(visit)
    if not visit.form.get("anyway") and await visit.peer.groups.unsettled(group.info.id):
        return await show_leaving(visit, 400)
    await writing.leave(visit.peer, group, is_forced=True)
    return Moved("/groups")
