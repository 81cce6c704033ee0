"""After an address is lost: the new posters, and a sign-in link for each member who needs one."""

import asyncio
from typing import TYPE_CHECKING

from lichen.api.client import OfflineClient
from lichen.appkit.forms import shown_form
from lichen.features.hosting import api, paths, wording
from lichen.features.invites.qr import qr_outline
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.node.later import later

if TYPE_CHECKING:
    from lichen.features.hosting.host import Host
else:  # most peers host nobody
    Host = later("lichen.features.hosting.host:Host")


async def show_phones(
    visit: OwnVisit, error: ApiError | None, link: api.MemberLink | None = None
) -> Answer:
    """List those members. One code is shown at a time, so that nobody scans another's."""
    client = OfflineClient(visit.service)
    data = {
        "status": await api.GetHosting().call(client),
        "members": [each for each in await api.ListMembers().call(client) if each.needs_address],
        "wording": wording,
        **await shown_link(link),
    }
    return shown_form(visit, "web/hosting/phones.html", data, error)


async def help_member(visit: OwnVisit) -> Answer:
    """Show a member's code, or stop reminding of those who are left."""
    if "member" in visit.form:
        link = await api.SignInMember(visit.form["member"]).call(OfflineClient(visit.service))
        return await show_phones(visit, None, link)
    for each in Host.of(visit.service).roster.all():
        each.change(former_host="")
    return Moved(paths.HOSTING)


async def shown_link(link: api.MemberLink | None) -> dict[str, object]:
    """Return the data of ``web/hosting/link.html``."""
    return {"link": link, "code": link and await asyncio.to_thread(qr_outline, link.link)}
