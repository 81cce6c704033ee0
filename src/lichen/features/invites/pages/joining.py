"""The page that uses an invite. Publishing or signing needs confirmation."""

import asyncio
from urllib.parse import urlencode

from lichen.api.client import OfflineClient
from lichen.appkit.forms import shown_form
from lichen.features.invites import api, join, rendezvous
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.device_invites import (
    join_from_device,
    permitted_link,
    refuse_wifi_poster,
)
from lichen.features.invites.pages.network import back_of, circle_named, circle_path, circle_title
from lichen.features.invites.pages.waits import ASK_AGAIN, show_wait, stop_waiting, waiting_path
from lichen.features.invites.posters.applications import Applications
from lichen.features.invites.site_calls import ListedAsHostedError
from lichen.feed import invites
from lichen.feed.addresses import parse_net_address
from lichen.feed.message import FeedId
from lichen.feed.short_links import ShortLink
from lichen.node.consent import NoConsentError
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Shown
from lichen.node.invites.pending_circles import STATES
from lichen.node.values import finish
from lichen.text.lines import clean_line


async def show_join(visit: OwnVisit) -> Answer:
    """Show a link that the browser has passed in, without using it yet, or a pending circle."""
    if circle := circle_named(visit):
        return await show_wait(visit, circle)
    text = visit.query.get("address", "")
    is_link = isinstance(invites.parse_invite(text), invites.FriendLink | ShortLink)
    if is_link and _is_first_start(visit):
        return Moved(f"/welcome?{urlencode({'address': text})}")
    return await _join(visit, text, may_act=False)


def _is_first_start(visit: OwnVisit) -> bool:
    """Return whether the owner has yet to choose a name, or to bring an identity back."""
    peer = visit.peer
    is_welcomed = visit.service.store.local.setting("welcomed")
    if peer.host or visit.service.context.unsigned_name:
        return False
    return not (is_welcomed or peer.log.received(peer.id) or peer.status().is_guarded)


async def add_peer(visit: OwnVisit) -> Answer:
    """Use an invite or an address that was pasted, or chosen as a file; or change a request."""
    if circle := circle_named(visit):
        if visit.form.get("act") != "edit":
            return await stop_waiting(visit, circle)
        asked = Applications.of(visit.service).get(circle)
        if asked and not asked.circle.is_nearby:
            return await _join(visit, asked.link.text, may_act=True)
        return Moved(waiting_path(circle))
    if "moved-out" in visit.form:
        await api.NoteMovedOut().call(OfflineClient(visit.service))
    file = visit.uploads.get("file")
    text = invites.text_of_file(file.data) if file else visit.form.get("address", "")
    return await _join(visit, text, may_act=True)


async def _join(visit: OwnVisit, text: str, *, may_act: bool) -> Answer:
    data: dict[str, object] = {"text": text, "back": back_of(visit), "fault": None, "asks": None}
    if not text and not may_act:
        return Shown("web/invites/join.html", data)
    try:
        invite = join.read_invite(text)
        if visit.device and not visit.peer.host:
            refuse_wifi_poster(invite)
        # Only a form makes this peer ask a room, not an address that the browser was led to.
        opened = await join.open_invite(visit.service, invite) if may_act else invite
        if (
            isinstance(invite, ShortLink)
            and isinstance(opened, invites.FriendLink)
            and opened.poster
        ):
            return await _ask(visit, opened, invite)
        if not (may_act and visit.form.get("confirmed")):
            confirmation = await _confirmation(visit, opened)
            if confirmation or not may_act:
                return Shown("web/invites/join.html", data | confirmation)
        if visit.device:
            joined = await finish(join_from_device(visit.service, invite))
        else:
            joined = await finish(join.join(visit.service, invite, joins_circle=True))
    except ListedAsHostedError as error:
        return Shown("web/invites/still_hosted.html", data | {"fault": error}, 400)
    except ApiError as error:
        for app in visit.service.apps:
            for page in app.pages:
                if page.retry_invite and page.path == back_of(visit):
                    return await page.retry_invite(visit.for_app(app.name), text, error)
        return Shown("web/invites/join.html", data | {"fault": error}, 400)
    return _redirect_after(visit, opened, joined)


async def _ask(visit: OwnVisit, link: invites.FriendLink, short: ShortLink) -> Answer:
    """Show the form that asks to join the circle of a poster, or send it."""
    assert link.circle, "a poster has a circle"
    await CircleLinks.of(visit.service).check(link.circle)
    form = visit.form
    own = visit.peer.id
    fault = None
    known = await asyncio.to_thread(visit.peer.circles.get, link.circle.id)
    # A member outside the room asks too, and so gets an invite to it.
    has_room = link.room and link.room.peer in visit.service.rooms.joined
    if has_room and known and own in known.members and known.has_joined(own):
        return Moved(circle_path(known.id))
    if form.get("confirmed"):
        usable = await permitted_link(visit.service, link) if visit.device else link
        name = form.get("name", "")
        note = form.get("note", "")
        place = form.get("place", "")
        was_here = bool(form.get("was_here"))
        network = visit.peer.public_network
        try:
            asked = await finish(
                join.ask(visit.service, usable, short, name, note, place, was_here=was_here)
            )
            joined = await asyncio.to_thread(visit.peer.circles.joined)
            if not (network.is_on() or joined):
                await network.keep_name(asked.name)
        except ApiError as error:
            if error.slug in {"refused", "limit"} and not isinstance(error, NoConsentError):
                raise  # sending the form again would not help
            fault = error
        else:
            return Moved(waiting_path(link.circle.id))
    elif link.poster and link.poster.until_ms <= visit.now * 1000:
        # The form stays, since this clock may be wrong. A helper decides.
        fault = ApiError("refused", STATES["expired"], ASK_AGAIN)
    earlier = Applications.of(visit.service).get(link.circle.id)
    data = {
        "text": short.text,
        "website": short.website.removeprefix("https://"),
        "earlier": join.application_row(earlier) if earlier else None,
        "was_here": bool(earlier and earlier.request.was_here),
        "back": back_of(visit),
        "faces": await visit.peer.faces([]),
        "circle": link.circle,
        "title": await circle_title(visit, link.circle),
    }
    return shown_form(visit, "web/invites/ask.html", data, fault)


def _redirect_after(visit: OwnVisit, invite: invites.Invite, joined: api.Joined) -> Moved:
    """Redirect to the page that shows the result of an invite."""
    if isinstance(invite, invites.FriendLink) and invite.circle:
        return Moved(waiting_path(invite.circle.id))
    if joined.kind == "waiting":
        return Moved("/network/requests")
    query = {"circle": circle} if (circle := visit.form.get("back-circle")) else {}
    if not isinstance(invite, invites.PeerAddress) or joined.kind == "room":
        query |= {"joined": join.notice_kind(invite, joined), "peer": joined.peer}
    back = back_of(visit)
    if joined.kind == "site" and back in ("/circles", "/welcome"):
        return Moved("/")
    if back == "/circles":  # the invite had no circle, so that page would show nothing of it
        back = "/people" if visit.peer.host else "/network"
    return Moved(f"{back}?{urlencode(query)}" if query else back)


async def _confirmation(visit: OwnVisit, invite: invites.Invite) -> dict[str, object]:
    """Return the data for the confirmation page, or nothing if none is needed."""
    match invite:
        case invites.FriendLink():
            if invite.circle:
                await CircleLinks.of(visit.service).check(invite.circle)
            return await _follow_confirmation(
                visit,
                "friend",
                invite.friend.peer,
                invite.room,
                name=invite.name,
                note=invite.note,
                circle=invite.circle,
            )
        case invites.PubInvite():
            return await _follow_confirmation(visit, "pub", invite.pub.peer, invite.pub)
        case invites.SignIn():
            return {"asks": "sign-in", "host": visit.service.rooms.find(invite.room).host}
        case _:
            return {}


async def _follow_confirmation(
    visit: OwnVisit,
    kind: str,
    peer: FeedId,
    server: invites.PeerAddress | None,
    *,
    name: str = "",
    note: str = "",
    circle: invites.LinkedCircle | None = None,
) -> dict[str, object]:
    return {
        "asks": kind,
        "peer": peer,
        "claimed": clean_line(name, rendezvous.NAME_CHARACTERS_MAX),
        "note": clean_line(note, rendezvous.TEXT_BYTES_MAX),
        "host": parse_net_address(server.address).host if server else "",
        "circle": circle,
        "title": await circle_title(visit, circle) if circle else "",
        "faces": await visit.peer.faces([peer, circle.creator] if circle else [peer]),
    }
