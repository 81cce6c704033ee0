"""The host's page in Settings."""

import asyncio

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.hosting import api, limits, paths, wording
from lichen.features.hosting.pages.phones import shown_link
from lichen.features.hosting.phone_refusal import refuse_on_phone
from lichen.features.hosting.standby.notices import streets_to_take
from lichen.features.hosting.standby.wording import last_sync
from lichen.features.https.pages import read_site_form
from lichen.features.invites.pages.network import circle_named
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.words import N_

QUOTAS_OFFERED = tuple(mb * 10**6 for mb in (50, 100, 200, 500, 1000, 2000, 5000))
DONE = {
    "remove": N_("This computer stops hosting them."),
    "delete": N_("Their key and data are deleted from this computer."),
    "confirm-deleting": N_("Their messages are now being deleted. Then they leave the circle."),
    "decline-deleting": N_("Nothing is deleted, and they stay in the circle."),
}
"""What the page says after a button that concerns one member."""


async def show_hosting(
    visit: OwnVisit, error: ApiError | None, link: api.MemberLink | None = None
) -> Answer:
    """Show the members and the settings, or the ways to turn hosting on."""
    if not visit.service.home.is_host:  # a host's backup may have been restored on a phone
        refuse_on_phone()
    client = OfflineClient(visit.service)
    status = await api.GetHosting().call(client)
    joined = await asyncio.to_thread(visit.peer.circles.joined)
    to_take = await asyncio.to_thread(streets_to_take, visit)
    data = {
        "status": status,
        "done": None if visit.form else DONE.get(visit.query.get("done", "")),
        "address": status.address,
        "circle": None if visit.form else circle_named(visit),
        "members": await api.ListMembers().call(client),
        "circles": [{"id": each.id, "name": each.name} for each in joined if each.group],
        "to_take": [{"id": each.id, "name": each.name} for each in to_take],
        "syncs": [last_sync(each, visit.words) for each in status.standbys if each.synced_at],
        "quotas": sorted({*QUOTAS_OFFERED, status.quota_bytes}),
        **await shown_link(link),
        "limits": limits,
        "wording": wording,
    }
    return shown_form(visit, "web/hosting/settings.html", data, error)


async def change_hosting(visit: OwnVisit) -> Answer:
    """Handle the buttons of the page, and those on the page of a poster."""
    client = OfflineClient(visit.service)
    act = visit.form.get("act")
    member = visit.form.get("member", "")
    match act:
        case "address":
            saved = (await api.GetHosting().call(client)).address
            await api.StartHosting(read_site_form(visit, saved)).call(client)
        case "close":
            require_tick(visit)
            await api.CloseAddress(visit.form.get("address", "")).call(client)
        case "limits":
            await read_form(visit, api.StartHosting, "members_max", "quota_bytes").call(client)
        case "agree" | "withdraw":
            poster = await api.HostPoster(visit.form.get("circle", ""), act == "agree").call(client)
            return Moved(f"/circles/{segment_of(poster.circle)}/poster")
        case "sign-in" | "invite":
            name = visit.form.get("name", "")
            request = api.InviteMember(name) if act == "invite" else api.SignInMember(member)
            return await show_hosting(visit, None, await request.call(client))
        case "remove" | "delete":
            require_tick(visit)
            await (api.RemoveMember if act == "remove" else api.DeleteMember)(member).call(client)
        case "confirm-deleting":
            require_tick(visit)
            await api.ConfirmDeleting(member).call(client)
        case "decline-deleting":
            await api.ConfirmDeleting(member, agrees=False).call(client)
        case "end":
            await read_form(visit, api.EndHosting, "days").call(client)
        case "go-on":
            await api.EndHosting(None).call(client)
    return Moved(f"{paths.HOSTING}?done={act}" if act in DONE else paths.HOSTING)


def require_tick(visit: OwnVisit) -> None:
    """Raise ApiError unless the box that confirms a form is ticked."""
    if "sure" not in visit.form:
        raise ApiError("usage", N_("Tick the box to confirm."))
