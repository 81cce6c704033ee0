"""The host's page in Settings."""

import asyncio

from lichen.api.client import OfflineClient
from lichen.appkit.forms import form_page, read_form, shown_form
from lichen.features.hosting import api, limits, wording
from lichen.features.hosting.relocation import pages as relocation
from lichen.features.https.pages import read_site_form
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.words import N_

PATH = "/settings/hosting"
QUOTAS_OFFERED = tuple(mb * 10**6 for mb in (50, 100, 200, 500, 1000, 2000, 5000))


async def show_hosting(
    visit: OwnVisit, error: ApiError | None, link: api.MemberLink | None = None
) -> Answer:
    """Show the members and the settings, or the form that turns hosting on."""
    client = OfflineClient(visit.service)
    status = await api.GetHosting().call(client)
    joined = await asyncio.to_thread(visit.peer.circles.joined)
    is_typed = visit.form.get("act") == "address"
    data = {
        "status": status,
        "address": read_site_form(visit, status.address) if is_typed else status.address,
        "members": await api.ListMembers().call(client),
        "circles": [{"id": each.id, "name": each.name} for each in joined if each.group],
        "quotas": sorted({*QUOTAS_OFFERED, status.quota_bytes}),
        "link": link,
        "limits": limits,
        "wording": wording,
    }
    return shown_form(visit, "web/hosting/settings.html", data, error)


async def change_hosting(visit: OwnVisit) -> Answer:
    """Handle the buttons of the page, and those on the page of a poster."""
    client, act = OfflineClient(visit.service), visit.form.get("act")
    member = visit.form.get("member", "")
    match act:
        case "address":
            saved = (await api.GetHosting().call(client)).address
            await api.StartHosting(read_site_form(visit, saved)).call(client)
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
            if "sure" not in visit.form:
                raise ApiError("usage", N_("Tick the box to confirm."))
            await (api.RemoveMember if act == "remove" else api.DeleteMember)(member).call(client)
        case "end":
            await read_form(visit, api.EndHosting, "days").call(client)
        case "go-on":
            await api.EndHosting(None).call(client)
    return Moved(PATH)


PAGES = (*form_page(PATH, show_hosting, change_hosting), *relocation.PAGES)
PRIVATE_PAGES = (PATH,)
