"""The pages that create a private group and change its membership: members, inviting and leaving.

Each function reads the form, and leaves the work to ``actions.py``. The field ``act`` names the
button that was pressed. A form that fails is shown again with the error as ``fault``, and status
400.

A group that was made for a private *circle* is shown as that circle's chat. Its members manage it
on the circle's pages, to which ``_redirect_to_circle`` leads them.
"""

import asyncio
from collections.abc import Iterable, Mapping
from http import HTTPStatus

from lichen.appkit.chat_list import within_reach
from lichen.appkit.successors import old_identities
from lichen.apps.groups import actions, queries
from lichen.apps.groups.circles import circle_of, circle_path
from lichen.apps.groups.pages.paths import group_at, path_of
from lichen.apps.groups.queries import Group
from lichen.feed.boxes.groups import INVITED_MAX
from lichen.feed.message import FeedId
from lichen.people.rules import NAME_TYPED_MAX
from lichen.people.suggestions import people_called
from lichen.sdk import ApiError, Peer
from lichen.sdk.web import CHOSEN_PREFIX, Answer, Moved, Shown, Visit, chosen_in
from lichen.words import Phrase


async def show(visit: Visit) -> Answer:
    """Show the members of a group, and who invited whom."""
    group = await group_at(visit)
    return await _redirect_to_circle(visit, group, "minutes") or await _show_members(visit, group)


async def _show_members(visit: Visit, group: Group, error: ApiError | None = None) -> Answer:
    invited_by = await asyncio.to_thread(queries.inviters, visit.peer, group)
    people = {*group.info.members, *group.info.former, *invited_by.values()}
    data = {
        "group": group,
        "group_path": path_of(group.info.root),
        "invited_by": invited_by,
        "fault": error,
        "faces": await visit.peer.faces(people, is_private=True),
    }
    return Shown("groups/people.html", data, 400 if error else 200)


async def rename(visit: Visit) -> Answer:
    """Rename a group."""
    group = await group_at(visit)
    try:
        await actions.rename(visit.peer, group, visit.form.get("name", ""))
    except ApiError as error:
        return await _show_members(visit, group, error)
    return Moved(f"{path_of(group.info.root)}/people")


async def invite(visit: Visit) -> Answer:
    """Show the form for inviting people, or invite those who are selected.

    A form with another ``act``, such as a search for a name, is shown again with its selection.
    """
    group = await group_at(visit)
    if visit.form.get("act") == "invite":
        people = chosen_in(visit.form)
        text = visit.form.get("text", "")
        try:
            await actions.invite(visit.peer, group, people, text)
            return Moved(f"{path_of(group.info.root)}/people")
        except ApiError as error:
            return await _show_invite(visit, group, error)
    return await _redirect_to_circle(visit, group, "invite") or await _show_invite(visit, group)


async def show_leave(visit: Visit, status: int = 200) -> Answer:
    """Ask for confirmation before leaving a group, and list what is unsettled in it.

    Apps report what is unsettled, such as a debt. ``leave`` passes an error ``status`` to show the
    page again.
    """
    group = await group_at(visit)
    if status == HTTPStatus.OK and (
        moved := await _redirect_to_circle(visit, group, "settings?leave")
    ):
        return moved
    data = {
        "why_closed": visit.words.translate(actions.why_closed(group.info, None)),
        "group": group,
        "group_path": path_of(group.info.root),
        "unsettled": await visit.peer.groups.unsettled(group.info.id),
        "faces": await visit.peer.faces(group.first_members, is_private=True),
    }
    return Shown("groups/leave.html", data, status)


async def leave(visit: Visit) -> Answer:
    """Leave a group permanently. If something is unsettled, the form has to send ``anyway``."""
    group = await group_at(visit)
    if not visit.form.get("anyway") and await visit.peer.groups.unsettled(group.info.id):
        return await show_leave(visit, 400)
    # Forced, because the check has been made above.
    await actions.leave(visit.peer, group, is_forced=True)
    return Moved("/private")


async def create(visit: Visit) -> Answer:
    """Show the form for a new group, or create the group."""
    name = visit.form.get("name", "")
    if visit.form.get("act") != "begin":
        return await _show_picker(visit, "groups/new.html", {"name_typed": name})
    people = chosen_in(visit.form)
    text = visit.form.get("text", "")
    try:
        group, refusal = await actions.create(visit.peer, name, people, text)
    except ApiError as error:
        return await _show_picker(visit, "groups/new.html", {"name_typed": name}, error=error)
    if refusal is not None:
        # The group exists, so only the choice of people needs fixing.
        return await _show_invite(visit, group, refusal)
    return Moved(path_of(group.info.root))


async def _redirect_to_circle(visit: Visit, group: Group, page: str) -> Moved | None:
    """Return a redirect to a page of the group's circle, or None to stay on the group's page.

    Only somebody who founded the circle or has ever asked to join it is led there. Submitted forms,
    requests for the page's JSON form (its twin), and groups that were left stay here.
    """
    if visit.form or visit.is_twin or group.info.is_left:
        return None
    circle = await asyncio.to_thread(circle_of, visit.peer, group.info)
    if circle is None or visit.peer.id not in (circle.founder, *circle.requests):
        return None
    return Moved(f"{circle_path(circle.id)}/{page}")


async def _show_picker(
    visit: Visit,
    template: str,
    data: Mapping[str, object],
    group: Group | None = None,
    *,
    error: ApiError | None = None,
) -> Answer:
    """Show a form for selecting people to invite to a group, or to a new one for None.

    The template gets these variables besides ``data``:

        wanted          the name that was searched for
        chosen          who is selected already
        offered         who matches the search, without members who are known to have joined
        old_identities  the keys among them that were replaced, by a move or by a circle
        refused         the reason for each person who cannot be invited
        invited         the members; one who is offered may have declined, and can be invited again
        field           the prefix of the checkboxes' names
    """
    peer = visit.peer
    await actions.folded(peer)
    search_text = visit.form.get("find", "").strip()[:NAME_TYPED_MAX]
    chosen = chosen_in(visit.form)
    known_to_have_joined = (
        await asyncio.to_thread(queries.active_members, peer, group) if group else ()
    )
    left_out = {*chosen, *known_to_have_joined}
    offered = await asyncio.to_thread(people_called, peer, peer.id, search_text, besides=left_out)
    # While the public network is switched off, strangers are offered only by their id.
    offered = await asyncio.to_thread(within_reach, visit, offered, search_text)
    people = [*chosen, *offered]
    reasons = await asyncio.to_thread(_refusals, peer, group, people) if group else {}
    picker_data = {
        "wanted": search_text,
        "chosen": chosen,
        "offered": offered,
        "old_identities": sorted(await asyncio.to_thread(old_identities, peer, people)),
        "refused": reasons,
        "invited": group.info.members if group else (),
        "field": CHOSEN_PREFIX,
        "invited_max": INVITED_MAX,
        "note": visit.form.get("text", ""),
        "fault": error,
        "faces": await peer.faces(people, is_private=True),
    }
    return Shown(template, {**picker_data, **data}, 400 if error else 200)


async def _show_invite(visit: Visit, group: Group, error: ApiError | None = None) -> Answer:
    data = {"group": group, "group_path": path_of(group.info.root)}
    return await _show_picker(visit, "groups/invite.html", data, group, error=error)


def _refusals(peer: Peer, group: Group, people: Iterable[FeedId]) -> dict[FeedId, Phrase]:
    reasons = {feed: peer.groups.why_not_invite(group.info.id, feed) for feed in people}
    return {feed: reason for feed, reason in reasons.items() if reason is not None}
