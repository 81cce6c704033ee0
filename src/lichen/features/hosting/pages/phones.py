"""The page for a host's owner after an address is lost: new posters, and sign-in links.

Hosted members use their peers in a browser, whose cookie belongs to one address of the host. If
that address has closed, each of them needs a link that signs them in at the new one. Posters, the
printed links for asking to join a circle, have to be printed again.
"""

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
    """List the members who are not signed in at the main address.

    ``link`` is a sign-in link that was just made. Only that one is shown, so that nobody scans
    another member's QR code. ``error`` is why the page's form was refused.
    """
    client = OfflineClient(visit.service)
    data = {
        "status": await api.GetHosting().call(client),
        "members": [
            member for member in await api.ListMembers().call(client) if member.needs_address
        ],
        "wording": wording,
        **await shown_link(link),
    }
    return shown_form(visit, "web/hosting/phones.html", data, error)


async def help_member(visit: OwnVisit) -> Answer:
    """Make and show the sign-in link of the form's ``member``, or without one end the reminders."""
    if "member" in visit.form:
        link = await api.SignInMember(visit.form["member"]).call(OfflineClient(visit.service))
        return await show_phones(visit, None, link)
    # ``former_host`` is the old address that a member's phones know. While it is set, the member is
    # listed here. So is one without any session.
    for member in Host.of(visit.service).roster.all():
        member.change(former_host="")
    return Moved(paths.HOSTING)


async def shown_link(link: api.MemberLink | None) -> dict[str, object]:
    """Return the data of ``web/hosting/link.html``: a link and its QR code, or None for both."""
    return {"link": link, "code": link and await asyncio.to_thread(qr_outline, link.link)}
