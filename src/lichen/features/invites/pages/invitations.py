"""The forms of open invitations, and the page that lists all that are nearby.

An open invitation is a steward's ten-minute broadcast that lets the computers on a Wi-Fi ask to
join a private circle. The ``watch_`` functions are queries that an open page repeats. It reloads an
element when a ``version`` changes, shows a ``text``, and hides the element for null.

The templates ``own_invitation.html`` and ``nearby_invitations.html`` are parts of other pages.
``OfflineClient`` calls the peer's API within this process, and ``Moved`` is a redirect.
"""

import asyncio

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.invites import api
from lichen.features.invites.pages.parameters import circle_path, required_circle_id
from lichen.features.invites.pages.waits import waiting_path
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit
from lichen.sdk.forms import message_in


async def change_invitation(visit: OwnVisit) -> Answer:
    """Open or end the owner's invitation, and lead to the page where its requests arrive."""
    circle_id = required_circle_id(visit)
    request_type = api.EndInvitation if visit.form.get("act") == "end" else api.OpenInvitation
    await request_type(circle_id).call(OfflineClient(visit.service))
    return Moved(f"{circle_path(circle_id)}/requests")


async def watch_own(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when the owner's invitation ends, or takes no more requests."""
    circle_id = message_in(visit.query.get("circle", ""))
    invitation = visit.peer.own_invitation(circle_id) if circle_id else None
    if invitation is None:
        return {"version": "none"}
    return {"version": "full" if invitation.is_full else "open"}


async def watch_own_line(visit: OwnVisit) -> JsonValue:
    """Return until when the owner's invitation is open, or null once it has ended.

    This is for the one-line reminder on other pages, while ``watch_own`` is for the form.
    """
    circle_id = message_in(visit.query.get("circle", ""))
    invitation = visit.peer.own_invitation(circle_id) if circle_id else None
    if invitation is None:
        return None
    text = visit.words.gettext("Computers on this Wi-Fi can ask until %(time)s.")
    return {"text": text % {"time": visit.words.time_of_day(invitation.until_s)}}


async def show_nearby(visit: OwnVisit, error: ApiError | None) -> Answer:
    """List all invitations nearby, with the reason if asking has failed."""
    data = {"invitations": await visit.peer.nearby_invitations(), "faces": {}}
    return shown_form(visit, "web/invites/nearby.html", data, error)


async def ask_nearby(visit: OwnVisit) -> Answer:
    """Ask to join, and lead to the waiting page, with the six digits to tell the steward."""
    request = read_form(visit, api.AskNearby, "invitation", "name")
    application = await request.call(OfflineClient(visit.service))
    network = visit.peer.public_network
    joined_circles = await asyncio.to_thread(visit.peer.circles.joined)
    # Somebody without any circle, for whom the public network is off, keeps the typed name as their
    # own. It is for this computer and their private circles, and is not published in public.
    if not (network.is_on() or joined_circles):
        await network.keep_name(application.name)
    return Moved(waiting_path(application.circle))


async def watch_nearby(visit: OwnVisit) -> JsonValue:
    """Return a version that changes with the invitations nearby."""
    invitations = await visit.peer.nearby_invitations()
    return {"version": ",".join(invitation.id for invitation in invitations)}
