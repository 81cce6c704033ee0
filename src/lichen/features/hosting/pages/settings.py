"""The page Settings, Hosting, on which a host's owner manages members, addresses and limits.

A host runs the peers of members who have only a phone. Each button is one request of
``hosting/api.py``, which ``OfflineClient`` calls within this process. If that raises ApiError,
``form_page`` calls ``show_hosting`` with the error.
"""

import asyncio

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.hosting import api, limits, paths, wording
from lichen.features.hosting.pages.phones import shown_link
from lichen.features.hosting.phone_refusal import refuse_on_phone
from lichen.features.hosting.standby.notices import streets_to_take
from lichen.features.hosting.standby.wording import last_sync
from lichen.features.https.pages import read_site_form
from lichen.features.invites.pages.parameters import optional_circle_id
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.words import N_

QUOTAS_OFFERED = tuple(mb * 10**6 for mb in (50, 100, 200, 500, 1000, 2000, 5000))
"""The choices for the space of each member, in bytes. The page adds the present value."""
DONE = {
    "remove": N_("This computer stops hosting them."),
    "delete": N_("Their key and data are deleted from this computer."),
    "confirm-deleting": N_("Their messages are now being deleted. Then they leave the circle."),
    "decline-deleting": N_("Nothing is deleted, and they stay in the circle."),
}
"""What the page says after a button that concerns one member, by the form's ``act``."""


async def show_hosting(
    visit: OwnVisit, error: ApiError | None, link: api.MemberLink | None = None
) -> Answer:
    """Show the members and the settings, or the ways to turn hosting on.

    ``link`` is a sign-in link or an invitation that was just made. Raises ApiError on a phone,
    which cannot begin to host.
    """
    # A host's backup may have been restored on a phone. Its owner still gets the page.
    if not visit.service.home.is_host:
        refuse_on_phone()
    client = OfflineClient(visit.service)
    status = await api.GetHosting().call(client)
    joined = await asyncio.to_thread(visit.peer.circles.joined)
    circles_to_take = await asyncio.to_thread(streets_to_take, visit)
    data = {
        "status": status,
        # The page that answers a form shows neither the confirmation nor the circle of a query.
        "done": None if visit.form else DONE.get(visit.query.get("done", "")),
        "address": status.address,
        "circle": None if visit.form else optional_circle_id(visit),
        "members": await api.ListMembers().call(client),
        # Only a private circle, which has a group, can have a host.
        "circles": [{"id": circle.id, "name": circle.name} for circle in joined if circle.group],
        # The circles of other hosts that the owner could take over, as their standby.
        "to_take": [{"id": circle.id, "name": circle.name} for circle in circles_to_take],
        "syncs": [
            last_sync(standby, visit.words) for standby in status.standbys if standby.synced_at
        ],
        "quotas": sorted({*QUOTAS_OFFERED, status.quota_bytes}),
        **await shown_link(link),
        "limits": limits,
        "wording": wording,
    }
    return shown_form(visit, "web/hosting/settings.html", data, error)


async def change_hosting(visit: OwnVisit) -> Answer:
    """Handle the button that the form's ``act`` names, on this page or on that of a poster.

    ``agree`` and ``withdraw`` say whether a circle's poster (its link for asking to join) leads to
    this host. ``confirm-deleting`` lets a member who moves away delete their messages. ``go-on``
    cancels the announced end of hosting.
    """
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
        # No redirect follows these two, since only this response has the link.
        case "sign-in":
            link = await api.SignInMember(member).call(client)
            return await show_hosting(visit, error=None, link=link)
        case "invite":
            link = await api.InviteMember(visit.form.get("name", "")).call(client)
            return await show_hosting(visit, error=None, link=link)
        case "remove":
            require_tick(visit)
            await api.RemoveMember(member).call(client)
        case "delete":
            require_tick(visit)
            await api.DeleteMember(member).call(client)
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
