"""Beginning a group, and answering an invitation to one."""

import asyncio

from lichen.apps.groups import writing
from lichen.apps.groups.pages.shared import message_at, path_of, show_choice, show_inviting
from lichen.node.errors import ApiError
from lichen.node.page import Answer, Moved, Shown, Visit
from lichen.node.private.groups import Invitation
from lichen.sdk.forms import chosen_in


async def begin(visit: Visit) -> Answer:
    """Ask for a name and the first members, and begin the group."""
    name = visit.form.get("name", "")
    if visit.form.get("act") != "begin":
        return await show_choice(visit, "groups/new.html", {"name_typed": name})
    people, text = chosen_in(visit.form), visit.form.get("text", "")
    try:
        group, refusal = await writing.begin(visit.peer, name, people, text)
    except ApiError as fault:
        return await show_choice(visit, "groups/new.html", {"name_typed": name}, fault=fault)
    if refusal is not None:
        # The group is there: only the choice of people is to be mended.
        return await show_inviting(visit, group, refusal)
    return Moved(path_of(group.info.root))


async def show_invitation(visit: Visit) -> Answer:
    """Show who invites the viewer to which group, and what accepting means."""
    invitation = await invitation_at(visit)
    if invitation is None:
        return Moved(path_of(message_at(visit, "group")))
    return Shown(
        "groups/invitation.html",
        {
            "invitation": invitation,
            "path": f"{path_of(invitation.root)}/invitation",
            "faces": await visit.peer.faces([invitation.invited_by, invitation.creator]),
        },
    )


async def answer_invitation(visit: Visit) -> Answer:
    """Accept or decline an invitation."""
    invitation = await invitation_at(visit)
    if invitation is None:
        return Moved(path_of(message_at(visit, "group")))
    if visit.form.get("act") == "accept":
        await visit.peer.groups.accept(invitation.id)
        return Moved(path_of(invitation.root))
    if visit.form.get("act") == "decline":
        await visit.peer.groups.decline(invitation.id)
    return Moved("/groups")


async def invitation_at(visit: Visit) -> Invitation | None:
    """Return the invitation to the group of a path; None if it was accepted, or never came."""
    root = message_at(visit, "group")
    await writing.folded(visit.peer)
    found = await asyncio.to_thread(visit.peer.groups.invitations, with_declined=True)
    return next((each for each in found if each.root == root), None)
