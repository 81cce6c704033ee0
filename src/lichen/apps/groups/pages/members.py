"""The pages that create a group and change its membership: invitations, members and leaving."""

import asyncio
from collections.abc import Iterable, Mapping

from lichen.apps.groups import actions, queries
from lichen.apps.groups.circles import circles_in
from lichen.apps.groups.pages.paths import group_at, invitation_at, path_of
from lichen.apps.groups.queries import Group
from lichen.feed.boxes.groups import INVITED_MAX
from lichen.feed.message import FeedId
from lichen.people.rules import NAME_TYPED_MAX
from lichen.people.suggestions import people_called
from lichen.sdk import ApiError, Peer
from lichen.sdk.web import (
    CHOSEN_PREFIX,
    Answer,
    Moved,
    Shown,
    Visit,
    chosen_in,
    message_at,
    segment_of,
)
from lichen.words import Phrase


async def show(visit: Visit) -> Answer:
    """Show the members of a group, and who invited whom."""
    return await _show(visit, await group_at(visit))


async def _show(visit: Visit, group: Group, error: ApiError | None = None) -> Answer:
    invited_by = await asyncio.to_thread(queries.inviters, visit.peer, group)
    people = {*group.info.members, *group.info.former, *invited_by.values()}
    data = {
        "group": group,
        "group_path": path_of(group.info.root),
        "invited_by": invited_by,
        "fault": error,
        "faces": await visit.peer.faces(people),
    }
    return Shown("groups/people.html", data, 400 if error else 200)


async def rename(visit: Visit) -> Answer:
    """Rename a group."""
    group = await group_at(visit)
    try:
        await actions.rename(visit.peer, group, visit.form.get("name", ""))
    except ApiError as error:
        return await _show(visit, group, error)
    return Moved(f"{path_of(group.info.root)}/people")


async def invite(visit: Visit) -> Answer:
    """Show the form for inviting people, or invite those who are selected."""
    group = await group_at(visit)
    if visit.form.get("act") == "invite":
        people, text = chosen_in(visit.form), visit.form.get("text", "")
        try:
            await actions.invite(visit.peer, group, people, text)
            return Moved(f"{path_of(group.info.root)}/people")
        except ApiError as error:
            return await _show_invite(visit, group, error)
    return await _show_invite(visit, group)


async def show_leave(visit: Visit, status: int = 200) -> Answer:
    """Ask for confirmation before leaving a group, and list what is unsettled in it."""
    group = await group_at(visit)
    data = {
        "group": group,
        "group_path": path_of(group.info.root),
        "unsettled": await visit.peer.groups.unsettled(group.info.id),
        "faces": await visit.peer.faces(group.first_members),
    }
    return Shown("groups/leave.html", data, status)


async def leave(visit: Visit) -> Answer:
    """Leave a group permanently."""
    group = await group_at(visit)
    if not visit.form.get("anyway") and await visit.peer.groups.unsettled(group.info.id):
        return await show_leave(visit, 400)
    await actions.leave(visit.peer, group, is_forced=True)
    return Moved("/groups")


async def create(visit: Visit) -> Answer:
    """Show the form for a new group, or create the group."""
    name = visit.form.get("name", "")
    if visit.form.get("act") != "begin":
        return await _show_picker(visit, "groups/new.html", {"name_typed": name})
    people, text = chosen_in(visit.form), visit.form.get("text", "")
    try:
        group, refusal = await actions.create(visit.peer, name, people, text)
    except ApiError as error:
        return await _show_picker(visit, "groups/new.html", {"name_typed": name}, error=error)
    if refusal is not None:
        # The group exists, so only the choice of people needs fixing.
        return await _show_invite(visit, group, refusal)
    return Moved(path_of(group.info.root))


async def show_invitation(visit: Visit) -> Answer:
    """Show an invitation, and what accepting it means."""
    invitation = await invitation_at(visit)
    if invitation is None:
        return Moved(path_of(message_at(visit, "group")))
    people = {invitation.invited_by, invitation.creator}
    unknown = people - visit.peer.known() if invitation.is_request else ()
    return Shown(
        "groups/invitation.html",
        {
            "invitation": invitation,
            "path": f"{path_of(invitation.root)}/invitation",
            "faces": await visit.peer.faces(people, unpictured=unknown),
        },
    )


async def answer_invitation(visit: Visit) -> Answer:
    """Decline an invitation, or accept it and lead to the group's only circle or to the group."""
    invitation = await invitation_at(visit)
    if invitation is None:
        return Moved(path_of(message_at(visit, "group")))
    if visit.form.get("act") == "accept":
        await visit.peer.groups.accept(invitation.id)
        await visit.peer.circles.folded()
        circles = await asyncio.to_thread(circles_in, visit.peer, invitation.id)
        is_one = len(circles) == 1
        return Moved(
            f"/circles/{segment_of(circles[0].id)}" if is_one else path_of(invitation.root)
        )
    if visit.form.get("act") == "decline":
        await visit.peer.groups.decline(invitation.id)
    return Moved("/groups")


async def _show_picker(
    visit: Visit,
    template: str,
    data: Mapping[str, object],
    group: Group | None = None,
    *,
    error: ApiError | None = None,
) -> Answer:
    """Show a form for selecting people to invite to an existing or new group.

    The template variable ``refused`` has the reason for each person who cannot be invited.
    """
    peer = visit.peer
    await actions.folded(peer)
    wanted = visit.form.get("find", "").strip()[:NAME_TYPED_MAX]
    chosen = chosen_in(visit.form)
    active = await asyncio.to_thread(queries.active_members, peer, group) if group else ()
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
        "field": CHOSEN_PREFIX,
        "invited_max": INVITED_MAX,
        "note": visit.form.get("text", ""),
        "fault": error,
        "faces": await peer.faces(people),
    }
    return Shown(template, {**shown, **data}, 400 if error else 200)


async def _show_invite(visit: Visit, group: Group, error: ApiError | None = None) -> Answer:
    data = {"group": group, "group_path": path_of(group.info.root)}
    return await _show_picker(visit, "groups/invite.html", data, group, error=error)


def _reasons(peer: Peer, group: Group, people: Iterable[FeedId]) -> dict[FeedId, Phrase]:
    reasons = {feed: peer.groups.why_not_invite(group.info.id, feed) for feed in people}
    return {feed: reason for feed, reason in reasons.items() if reason is not None}
