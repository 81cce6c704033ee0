"""The pages that create friend links, and answer the requests that are made with them."""

import asyncio
from contextlib import suppress

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.invites import api, rendezvous
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.friend_links import FriendLinks, IssuedLink, request_notice
from lichen.features.invites.join import own_name
from lichen.features.invites.pages.network import circle_named, feed_named
from lichen.features.invites.pages.rooms import meeting_places
from lichen.features.invites.qr import qr_svg
from lichen.features.invites.service import requests_of
from lichen.feed import invites
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Sent, Shown, digest_of
from lichen.node.interface.paths import segment_of
from lichen.node.invites.errors import needs_of
from lichen.words import N_

_NO_STORE = {"cache-control": "no-store"}


async def show_inviting(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the form for a friend link, or explain that there is no place to meet yet."""
    circle = circle_named(visit)
    found = await visit.peer.circles.find(circle) if circle else None
    is_steward = found is not None and found.steward == visit.peer.id
    replaced = _replaced(visit)
    linked = await CircleLinks.of(visit.service).describe(circle) if circle else None
    places = await meeting_places(visit)
    data = {
        **places,
        "is_public": places["is_public"] or bool(rendezvous.site_addresses(visit.service, linked)),
        "can_replace": found and is_steward and (len(found.ever_members) > 1 or found.continues),
        "replaced": replaced,
        "faces": await visit.peer.faces([replaced] if replaced else [], is_private=True),
        "circle": linked,
        "own_name": await own_name(visit.service, is_public=not (linked and linked.group)),
    }
    return shown_form(visit, "web/invites/inviting.html", data, error)


def _replaced(visit: OwnVisit) -> FeedId | None:
    """Return the member in whose place a link is made, which the form's path names too."""
    return feed_named(visit, "in-place-of") if "in-place-of" in visit.query else None


async def invite_friend(visit: OwnVisit) -> Answer:
    """Make a friend link."""
    place = visit.form.get("place", "")
    request = read_form(
        visit,
        api.InviteFriend,
        "name",
        "note",
        "days",
        room=place if place.startswith("@") else "",
        local=place == "local",
        direct=place == "public",
        circle=circle_named(visit) or "",
        share_history=bool(visit.form.get("share-history")),
        in_place_of=_replaced(visit) or "",
    )
    made = await request.call(OfflineClient(visit.service))
    return Moved(f"/network/invite/{segment_of(made.id)}")


async def show_link(visit: OwnVisit) -> Answer:
    """Show a friend link, or what became of it."""
    version = await _link_version(visit)  # first, or a change in between would never be shown
    given = _given(visit)
    circle = await asyncio.to_thread(visit.peer.circles.get, given.circle) if given.circle else None
    rows = [each for each in requests_of(visit.service) if each.link == given.id]
    link = invites.parse_invite(given.link)
    data = {
        "needs": needs_of(link) if isinstance(link, invites.FriendLink) else "",
        "requests": rows,
        "given": given,
        "circle": circle,
        "fault": CircleLinks.of(visit.service).faults.get(given.id) if given.awaits else None,
        "rooms": rendezvous.best_rooms(visit.service),
        "faces": await visit.peer.faces(filter(None, (given.used_by, given.in_place_of))),
    }
    return Shown("web/invites/invite.html", data | {"version": version})


async def watch_link(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when a link is used, or its user's name arrives."""
    with suppress(ApiError):  # it has been deleted
        return {"version": await _link_version(visit)}
    return {"version": ""}


async def _link_version(visit: OwnVisit) -> str:
    given = _given(visit)
    faces = await visit.peer.faces([given.used_by] if given.used_by else [])
    names = sorted(face.name or "" for face in faces.values())
    has_fault = given.id in CircleLinks.of(visit.service).faults
    state = given.state(visit.now), given.awaits, has_fault
    return digest_of((state, names, _requests_version(visit)))


async def send_code(visit: OwnVisit) -> Answer:
    """Send the QR code of a link."""
    code = await asyncio.to_thread(qr_svg, _link_text(visit))
    return Sent(code.encode(), "image/svg+xml", _NO_STORE)


async def send_file(visit: OwnVisit) -> Answer:
    """Send a link as a text file."""
    words = visit.words.gettext("An invite for Lichen. Choose this file on its Network page.")
    return Sent(f"{words}\n\n{_link_text(visit)}\n".encode(), "text/plain", _NO_STORE)


async def revoke_link(visit: OwnVisit) -> Answer:
    """Revoke a link."""
    await FriendLinks.of(visit.service).revoke(_given(visit))
    return Moved("/network#invites")


def _given(visit: OwnVisit) -> IssuedLink:
    return FriendLinks.of(visit.service).find(feed_named(visit, "link"))


def _link_text(visit: OwnVisit) -> str:
    given = _given(visit)
    link = given.short_link or given.link
    if not link:
        raise ApiError("not-found", N_("This link does not work any more."))
    return link


async def show_requests(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the requests that were made with short links, to the owner and by the owner."""
    rows = requests_of(visit.service)
    given = FriendLinks.of(visit.service).given
    data = {
        "requests": rows,
        "notes": {row.code: given[row.link].note for row in rows if row.link},
        "version": _requests_version(visit),
        "fault": error,
        "faces": await visit.peer.faces(row.peer for row in rows),
    }
    return Shown("web/invites/requests.html", data, 400 if error else 200)


async def answer_request(visit: OwnVisit) -> Answer:
    """Confirm or refuse a request, or drop one of the owner's."""
    code = visit.form.get("code", "")
    link = next((each.link for each in requests_of(visit.service) if each.code == code), None)
    request = api.Confirm(code) if visit.form.get("act") == "confirm" else api.Refuse(code)
    await request.call(OfflineClient(visit.service))
    if FriendLinks.of(visit.service).requests():
        return Moved("/network/requests")
    return Moved(f"/network/invite/{segment_of(link)}" if link else "/network")


async def watch_requests(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when a request is made or answered."""
    return {"version": _requests_version(visit)}


def _requests_version(visit: OwnVisit) -> str:
    return digest_of(requests_of(visit.service))


async def watch_asking(visit: OwnVisit) -> JsonValue:
    """Return the notice on requests that every page shows, or null."""
    text = request_notice(visit.service.context, FriendLinks.of(visit.service), visit.words)
    return {"text": text} if text else None
