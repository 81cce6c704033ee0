"""The page of a circle's poster, and the sheet to print.

A poster is a reusable link for asking to join a circle, made by its steward. It has up to two
forms. ``link`` leads through a room (a relay server) to the helpers, called ``doors`` in data:
members whose computers take requests. ``host_link`` leads to the website of a host, who runs the
peers of people with only a phone. If there is a ``host_link``, the QR code has that.

The rules and permissions are in ``posters/service.py``, which these pages call through the API.
``OfflineClient`` calls it within this process. If a form's function raises ApiError,
``show_poster`` gets it as ``error``. ``Moved`` is a redirect, and ``faces`` are names and pictures.
"""

import asyncio
from textwrap import wrap

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.invites import api
from lichen.features.invites.join import own_name
from lichen.features.invites.pages.parameters import circle_path, required_circle_id, ticked
from lichen.features.invites.posters import wording
from lichen.features.invites.posters.service import can_have_host, is_hosting
from lichen.features.invites.qr import qr_svg
from lichen.feed.hosts import local_host
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Sent, Shown
from lichen.system.features import HOSTS_MEMBERS
from lichen.words import N_

GROUP_CHARACTERS = 4
"""The secret of a link is printed in groups of this many characters, for typing it."""


async def show_poster(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the poster with what the owner can do about it, or the way to one."""
    poster = await _poster(visit)
    circle = await visit.peer.circles.find(poster.circle)
    data = {
        "poster": poster,
        "path": circle_path(circle.id),
        "status": wording.poster_status(poster, visit.words),
        "obstacle": wording.OBSTACLES.get(poster.obstacle or ""),
        "warning": wording.WARNINGS.get(poster.warning or ""),
        "steward": circle.steward,
        "is_continuation": circle.continues is not None,  # it carries on an earlier circle
        "has_room": bool(visit.service.rooms.joined),  # the owner is in any room
        "has_doors": bool(circle.poster and circle.poster.room),  # helpers need a room
        "is_private": circle.group is not None,
        "can_have_host": can_have_host(visit.service, circle),  # somebody is known who could host
        "is_hosting": is_hosting(visit.service),
        "has_offered": visit.peer.id in circle.hosts,  # to host this circle's newcomers
        "has_sites": len(circle.sites()) > 1,  # a list of hosts' sites is linked only for several
        "hosts": circle.poster_hosts(),  # who has agreed to this poster
        "needs_host": wording.NEEDS_HOST if poster.needs_host else None,
        "request_count": len(await asyncio.to_thread(visit.peer.circles.poster_requests, circle)),
        "is_local": bool(local_host(poster.host_link)),  # it works only on the host's Wi-Fi
        # The owner could be a host: the system supports it, the circle is private, and they are
        # not hosted themselves.
        "can_host": HOSTS_MEMBERS and circle.group is not None and not visit.peer.host,
        "wording": wording,
        "faces": await visit.peer.faces(
            [
                circle.steward,
                *poster.doors,
                *poster.volunteers,
                *poster.awaited_hosts,
                *circle.hosts,
            ],
            circle=circle,
        ),
    }
    return shown_form(visit, "web/invites/poster.html", data, error)


async def change_poster(visit: OwnVisit) -> Answer:
    """Handle the page's buttons: make or revoke the poster, offer to help, or choose helpers."""
    circle_id = required_circle_id(visit)
    client = OfflineClient(visit.service)
    match visit.form.get("act"):
        case "make":
            await read_form(visit, api.MakePoster, "days", circle=circle_id).call(client)
        case "revoke":
            await api.RevokePoster(circle_id).call(client)
        case "offer":
            await read_form(visit, api.OfferHelp, "agrees", circle=circle_id).call(client)
        case "choose":
            await api.ChooseHelpers(circle_id, ticked(visit)).call(client)
    return Moved(f"{circle_path(circle_id)}/poster")


async def show_sheet(visit: OwnVisit) -> Answer:
    """Show the poster as it is printed. One that takes no requests leads to its page."""
    poster = await _poster(visit)
    link = poster.host_link or poster.link
    path = circle_path(poster.circle)
    # The sheet has no JSON form (twin), which would give the link's secret to scripts.
    if not link or poster.state != "open" or visit.is_twin:
        return Moved(f"{path}/poster")
    address, _, secret = poster.link.removeprefix("https://").partition("#")
    circle = await asyncio.to_thread(visit.peer.circles.get, poster.circle)
    data = {
        "title": poster.name,
        # A circle without a ``group`` is public. For its sheet, ``is_public`` avoids a name that
        # only private circles know.
        "own_name": await own_name(visit.service, is_public=not (circle and circle.group)),
        "path": path,
        "host": poster.host,
        "host_link": poster.host_link,  # with its scheme, since nothing answers on port 80
        "faces": await visit.peer.faces(filter(None, [poster.host]), circle=circle),
        "standby_link": poster.standby_link,  # a second site, for when the host is gone
        "address": address,
        # A host at a Wi-Fi address has a self-signed certificate.
        "warning": wording.BROWSER_WARNING if local_host(poster.host_link) else None,
        "groups": wrap(secret, GROUP_CHARACTERS),
        "status": wording.poster_status(poster, visit.words),
    }
    return Shown("web/invites/sheet.html", data)


async def send_code(visit: OwnVisit) -> Answer:
    """Send the QR code of the poster."""
    poster = await _poster(visit)
    link = poster.host_link or poster.link
    if not link:
        raise ApiError("not-found", N_("This link does not work any more."))
    code = await asyncio.to_thread(qr_svg, link)
    # The code holds the link's secret, so browsers must not keep it.
    return Sent(code.encode(), "image/svg+xml", {"cache-control": "no-store"})


async def _poster(visit: OwnVisit) -> api.PosterRow:
    return await api.ShowPoster(required_circle_id(visit)).call(OfflineClient(visit.service))
