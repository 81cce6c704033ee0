"""The pages that create friend links, and answer the requests that are made with them.

A friend link works once, and makes its maker and its user follow each other. It can also lead into
a circle. Using its short form, which a room (a relay server) stores, only makes a request. The
maker confirms that by a six-digit ``code`` which their friend tells them.

The ``watch_`` functions are queries that an open page repeats. The page is refreshed when the
``version`` differs from the one that it was drawn with.

``OfflineClient`` calls the peer's API within this process, and ``Moved`` is a redirect. ``faces``
are names and pictures. A circle's steward is the member who admits people. Their link can admit its
user in place of a member who has lost their identity, so that the person counts once.
"""

import asyncio
from contextlib import suppress

from lichen.api.client import OfflineClient
from lichen.appkit.forms import read_form, shown_form
from lichen.features.invites import api, rendezvous
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.friend_links import FriendLinks, IssuedLink, request_notice
from lichen.features.invites.join import own_name
from lichen.features.invites.pages.parameters import feed_named, optional_circle_id
from lichen.features.invites.pages.rooms import meeting_places
from lichen.features.invites.qr import qr_svg
from lichen.features.invites.service import requests_of
from lichen.feed import invites
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Sent, Shown, digest_of
from lichen.node.interface.paths import segment_of
from lichen.node.invites.errors import prerequisite_note
from lichen.words import N_

_NO_STORE = {"cache-control": "no-store"}
"""For responses that contain a link, which is a secret."""


async def show_inviting(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the form for a friend link, or explain that there is no place to meet yet."""
    circle_id = optional_circle_id(visit)
    circle = await visit.peer.circles.find(circle_id) if circle_id else None
    is_steward = circle is not None and circle.steward == visit.peer.id
    replaced = _replaced_member(visit)
    linked = await CircleLinks.of(visit.service).describe(circle_id) if circle_id else None
    places = await meeting_places(visit)
    data = {
        **places,
        # Whether this peer has a public address, or a public site that serves this circle link.
        "is_public": places["is_public"] or bool(rendezvous.site_addresses(visit.service, linked)),
        # A steward can make a link for a member's new identity, if there are or were others.
        "can_replace": circle and is_steward and (len(circle.ever_members) > 1 or circle.continues),
        "replaced": replaced,
        "faces": await visit.peer.faces([replaced] if replaced else [], is_private=True),
        "circle": linked,
        # Unless the link leads into a private circle (one with a ``group``), ``is_public`` avoids a
        # name that only private circles know.
        "own_name": await own_name(visit.service, is_public=not (linked and linked.group)),
    }
    return shown_form(visit, "web/invites/inviting.html", data, error)


def _replaced_member(visit: OwnVisit) -> FeedId | None:
    """Return the member whose place the link's user takes, from the query; None for no one."""
    return feed_named(visit, "in-place-of") if "in-place-of" in visit.query else None


async def invite_friend(visit: OwnVisit) -> Answer:
    """Make a friend link."""
    # The id of a room, "local" for the local network, or "public" for this peer's own address.
    meeting_place = visit.form.get("place", "")
    request = read_form(
        visit,
        api.InviteFriend,
        "name",
        "note",
        "days",
        room=meeting_place if meeting_place.startswith("@") else "",
        local=meeting_place == "local",
        direct=meeting_place == "public",
        circle=optional_circle_id(visit) or "",
        # The consent that the friend can read a private circle's earlier messages.
        share_history=bool(visit.form.get("share-history")),
        in_place_of=_replaced_member(visit) or "",
    )
    created = await request.call(OfflineClient(visit.service))
    return Moved(f"/network/invite/{segment_of(created.id)}")


async def show_link(visit: OwnVisit) -> Answer:
    """Show a friend link, or what became of it."""
    version = await _link_version(visit)  # first, or a change in between would never be shown
    issued = _issued_link(visit)
    circle = (
        await asyncio.to_thread(visit.peer.circles.get, issued.circle) if issued.circle else None
    )
    rows = [request for request in requests_of(visit.service) if request.link == issued.id]
    link = invites.parse_invite(issued.link)
    data = {
        # A note if the link works only through Tor or a common friend.
        "needs": prerequisite_note(link) if isinstance(link, invites.FriendLink) else "",
        "requests": rows,
        "given": issued,
        "circle": circle,
        # Why bringing the link's user into the circle has failed. ``awaits`` is what must still
        # arrive from them, and None before the use and when all is done.
        "fault": CircleLinks.of(visit.service).faults.get(issued.id) if issued.awaits else None,
        "rooms": rendezvous.best_rooms(visit.service),
        "faces": await visit.peer.faces(filter(None, (issued.used_by, issued.in_place_of))),
    }
    return Shown("web/invites/invite.html", data | {"version": version})


async def watch_link(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when a link is used, or its user's name arrives."""
    with suppress(ApiError):  # the link has been deleted; the empty version refreshes the page
        return {"version": await _link_version(visit)}
    return {"version": ""}


async def _link_version(visit: OwnVisit) -> str:
    issued = _issued_link(visit)
    faces = await visit.peer.faces([issued.used_by] if issued.used_by else [])
    names = sorted(face.name or "" for face in faces.values())
    has_fault = issued.id in CircleLinks.of(visit.service).faults
    state = issued.state(visit.now), issued.awaits, has_fault
    return digest_of((state, names, _requests_version(visit)))


async def send_code(visit: OwnVisit) -> Answer:
    """Send the QR code of a link."""
    code = await asyncio.to_thread(qr_svg, _link_text(visit))
    return Sent(code.encode(), "image/svg+xml", _NO_STORE)


async def send_file(visit: OwnVisit) -> Answer:
    """Send a link as a text file."""
    heading = visit.words.gettext("An invite for Lichen. Choose this file on its Network page.")
    return Sent(f"{heading}\n\n{_link_text(visit)}\n".encode(), "text/plain", _NO_STORE)


async def revoke_link(visit: OwnVisit) -> Answer:
    """Revoke a link."""
    await FriendLinks.of(visit.service).revoke(_issued_link(visit))
    return Moved("/network#invites")


def _issued_link(visit: OwnVisit) -> IssuedLink:
    return FriendLinks.of(visit.service).find(feed_named(visit, "link"))


def _link_text(visit: OwnVisit) -> str:
    """Return the short form of the page's link, else the long one, which needs no confirmation.

    Raises ApiError once it is used or revoked.
    """
    issued = _issued_link(visit)
    link = issued.short_link or issued.link
    if not link:
        raise ApiError("not-found", N_("This link does not work any more."))
    return link


async def show_requests(visit: OwnVisit, error: ApiError | None) -> Answer:
    """Show the requests that were made with short links, to the owner and by the owner."""
    rows = requests_of(visit.service)
    issued_links = FriendLinks.of(visit.service).issued
    data = {
        "requests": rows,
        # The note of the owner's link tells for whom it was meant. Own requests have no link.
        "notes": {row.code: issued_links[row.link].note for row in rows if row.link},
        "version": _requests_version(visit),
        "fault": error,
        "faces": await visit.peer.faces(row.peer for row in rows),
    }
    return Shown("web/invites/requests.html", data, 400 if error else 200)


async def answer_request(visit: OwnVisit) -> Answer:
    """Confirm or refuse a request, or drop one of the owner's.

    Then lead to the requests that still wait, or else to the page of the link that was used.
    """
    code = visit.form.get("code", "")
    # Look it up first, since answering removes the request. The owner's own requests have no link.
    link_id = next((row.link for row in requests_of(visit.service) if row.code == code), None)
    request = api.Confirm(code) if visit.form.get("act") == "confirm" else api.Refuse(code)
    await request.call(OfflineClient(visit.service))
    if FriendLinks.of(visit.service).requests():  # only those made to the owner
        return Moved("/network/requests")
    return Moved(f"/network/invite/{segment_of(link_id)}" if link_id else "/network")


async def watch_requests(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when a request is made or answered."""
    return {"version": _requests_version(visit)}


def _requests_version(visit: OwnVisit) -> str:
    return digest_of(requests_of(visit.service))


async def watch_asking(visit: OwnVisit) -> JsonValue:
    """Return the notice on requests that nearly every page shows, or null."""
    text = request_notice(visit.service.context, FriendLinks.of(visit.service), visit.words)
    return {"text": text} if text else None
