"""The forms of open invitations, and the page that lists all that are nearby.

The templates ``own_invitation.html`` and ``nearby_invitations.html`` are parts of other pages.
"""

import asyncio

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.invites import api
from lichen.features.invites.pages.network import circle_at, circle_path
from lichen.features.invites.pages.waits import waiting_path
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.sdk.forms import message_in


async def change_invitation(visit: OwnVisit) -> Answer:
    """Open or end the owner's invitation, and lead to the page where its requests arrive."""
    circle = circle_at(visit)
    request = api.EndInvitation if visit.form.get("act") == "end" else api.OpenInvitation
    await request(circle).call(OfflineClient(visit.service))
    return Moved(f"{circle_path(circle)}/requests")


async def watch_own(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when the owner's invitation ends or becomes full."""
    circle = message_in(visit.query.get("circle", ""))
    invitation = visit.peer.own_invitation(circle) if circle else None
    if invitation is None:
        return {"version": "none"}
    return {"version": "full" if invitation.is_full else "open"}


async def watch_own_line(visit: OwnVisit) -> JsonValue:
    """Return until when the owner's invitation is open, or null once it has ended."""
    circle = message_in(visit.query.get("circle", ""))
    invitation = visit.peer.own_invitation(circle) if circle else None
    if invitation is None:
        return None
    text = visit.words.gettext("Computers on this Wi-Fi can ask until %(time)s.")
    return {"text": text % {"time": visit.words.time_of_day(invitation.until_s)}}


async def show_nearby(visit: OwnVisit, error: ApiError | None) -> Answer:
    """List all invitations nearby, with the reason if asking has failed."""
    data = {"invitations": await visit.peer.nearby_invitations(), "faces": {}}
    return shown_form(visit, "web/invites/nearby.html", data, error)


async def ask_nearby(visit: OwnVisit) -> Answer:
    """Ask to join, and lead to the page with the six digits."""
    request = read_form(visit, api.AskNearby, "invitation", "name")
    asked = await request.call(OfflineClient(visit.service))
    network = visit.peer.public_network
    joined = await asyncio.to_thread(visit.peer.circles.joined)
    if not (network.is_on() or joined):
        await network.keep_name(asked.name)
    return Moved(waiting_path(asked.circle))


async def watch_nearby(visit: OwnVisit) -> JsonValue:
    """Return a version that changes with the invitations nearby."""
    invitations = await visit.peer.nearby_invitations()
    return {"version": ",".join(invitation.id for invitation in invitations)}
