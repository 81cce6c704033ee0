"""The page ``/network/connect``, which uses any invite, link or address that the owner enters.

A GET only shows the invite, since any website can lead a browser here. A POST acts on it. If that
would publish a follow or sign a browser in, the page asks first, and the form returns with
``confirmed``. With ``circle`` in place of an invite, it is the waiting page of ``waits.py``.

A friend link makes two people follow each other, and may lead into a circle. A short link has to be
opened at a server to get the friend link behind it. A poster is a short link for asking to join a
circle, and has its own form. A room is a relay server, and a pub one that stores feeds.

``visit.device`` means that a paired phone sends the request. It must not make the peer dial a new
private address. ``visit.peer.host`` means that the owner's peer runs on somebody else's computer.

``Shown`` renders a template, and ``Moved`` redirects. In the data of ``join.html``, ``asks`` says
what is to be confirmed, ``fault`` is an error, and ``back`` the page to return to. A circle's
steward is the member who admits people.
"""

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
from lichen.features.invites.pages.parameters import (
    circle_path,
    circle_title,
    optional_circle_id,
    return_path,
)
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
from lichen.node.tasks import finish
from lichen.text.lines import clean_line


async def show_join(visit: OwnVisit) -> Answer:
    """Show a link that the browser has passed in, without using it yet, or a pending circle."""
    if circle_id := optional_circle_id(visit):
        return await show_wait(visit, circle_id)
    text = visit.query.get("address", "")
    is_link = isinstance(invites.parse_invite(text), invites.FriendLink | ShortLink)
    # The welcome page takes the link along, and first asks for a name or an earlier identity.
    if is_link and _is_first_start(visit):
        return Moved(f"/welcome?{urlencode({'address': text})}")
    return await _join(visit, text, may_act=False)


def _is_first_start(visit: OwnVisit) -> bool:
    """Return whether the owner has yet to choose a name, or to bring an identity back."""
    peer = visit.peer
    is_welcomed = visit.service.store.local.setting("welcomed")
    if peer.host or visit.service.context.unsigned_name:  # hosted, or named without publishing
        return False
    # ``is_guarded``: a restored identity is waiting for its messages.
    return not (is_welcomed or peer.log.received(peer.id) or peer.status().is_guarded)


async def add_peer(visit: OwnVisit) -> Answer:
    """Use an invite or an address that was pasted, or chosen as a file.

    With ``circle``, handle the waiting page's buttons instead: edit the request, or stop waiting.
    """
    if circle_id := optional_circle_id(visit):
        if visit.form.get("act") != "edit":
            return await stop_waiting(visit, circle_id)
        application = Applications.of(visit.service).get(circle_id)
        # Editing opens the poster's form again. A request by open invitation has no link.
        if application and not application.circle.is_nearby:
            return await _join(visit, application.link.text, may_act=True)
        return Moved(waiting_path(circle_id))
    if "moved-out" in visit.form:  # the owner confirms, on still_hosted.html, that they left a host
        await api.NoteMovedOut().call(OfflineClient(visit.service))
    file = visit.uploads.get("file")
    text = invites.text_of_file(file.data) if file else visit.form.get("address", "")
    return await _join(visit, text, may_act=True)


async def _join(visit: OwnVisit, text: str, *, may_act: bool) -> Answer:
    """Show an invite, ask for confirmation, or use it. ``may_act`` is true for a sent form."""
    data: dict[str, object] = {
        "text": text,
        "back": return_path(visit),
        "fault": None,
        "asks": None,
    }
    if not text and not may_act:
        return Shown("web/invites/join.html", data)
    try:
        invite = join.read_invite(text)
        # The poster of a host on a Wi-Fi is at a private address, which even opening it would call.
        if visit.device and not visit.peer.host:
            refuse_wifi_poster(invite)
        # Opening contacts the link's server. Only a form may cause that, not a mere visit.
        opened = await join.open_invite(visit.service, invite) if may_act else invite
        # A poster is known only once it is opened, so a GET first shows its link like any other.
        if (
            isinstance(invite, ShortLink)
            and isinstance(opened, invites.FriendLink)
            and opened.poster
        ):
            return await _ask_with_poster(visit, opened, invite)
        # An invite that needs no confirmation, such as a room's, is used by the first POST.
        if not (may_act and visit.form.get("confirmed")):
            confirmation = await _confirmation_data(visit, opened)
            if confirmation or not may_act:
                return Shown("web/invites/join.html", data | confirmation)
        # ``finish`` lets the work go on if the browser leaves. The owner has confirmed any circle.
        if visit.device:
            joined = await finish(join_from_device(visit.service, invite))
        else:
            joined = await finish(join.join(visit.service, invite, joins_circle=True))
    except ListedAsHostedError as error:  # a circle's site believes that a host runs this identity
        return Shown("web/invites/still_hosted.html", data | {"fault": error}, 400)
    except ApiError as error:
        # If the invite was entered on an app's page, that page may show the error itself.
        for app in visit.service.apps:
            for page in app.pages:
                if page.retry_invite and page.path == return_path(visit):
                    return await page.retry_invite(visit.for_app(app.name), text, error)
        return Shown("web/invites/join.html", data | {"fault": error}, 400)
    return _redirect_after(visit, opened, joined)


async def _ask_with_poster(visit: OwnVisit, link: invites.FriendLink, short: ShortLink) -> Answer:
    """Show the form that asks to join the circle of a poster, or send it."""
    assert link.circle, "a poster has a circle"
    # This refuses a circle whose creator the owner blocks, or that the owner has left or was
    # removed from for good.
    await CircleLinks.of(visit.service).check(link.circle)
    form = visit.form
    own_id = visit.peer.id
    error_to_show = None
    circle = await asyncio.to_thread(visit.peer.circles.get, link.circle.id)
    # A member needs no form, unless they are outside the poster's room: asking gets them an invite.
    has_room = link.room and link.room.peer in visit.service.rooms.joined
    if has_room and circle and own_id in circle.members and circle.has_joined(own_id):
        return Moved(circle_path(circle.id))
    if form.get("confirmed"):
        # A paired phone must not make the peer dial a private address that it does not know.
        usable = await permitted_link(visit.service, link) if visit.device else link
        name = form.get("name", "")
        note = form.get("note", "")
        place = form.get("place", "")  # the house number
        was_here = bool(form.get("was_here"))  # a member before, with another identity
        network = visit.peer.public_network
        try:
            asking = join.ask(
                visit.service, usable, short, name=name, note=note, place=place, was_here=was_here
            )
            application = await finish(asking)
            joined_circles = await asyncio.to_thread(visit.peer.circles.joined)
            # Somebody without any circle, who has the public network off, keeps the typed name as
            # their own. It is not published in public.
            if not (network.is_on() or joined_circles):
                await network.keep_name(application.name)
        except ApiError as error:
            # Sending the form again would not help against a refusal, so ``_join`` shows that
            # without the form. ``NoConsentError`` only asks whether to publish in public.
            if error.slug in {"refused", "limit"} and not isinstance(error, NoConsentError):
                raise
            error_to_show = error
        else:
            return Moved(waiting_path(link.circle.id))
    elif link.poster and link.poster.until_ms <= visit.now * 1000:
        # The form stays, since this clock may be wrong. The member who takes the request decides.
        error_to_show = ApiError("refused", STATES["expired"], ASK_AGAIN)
    earlier = Applications.of(visit.service).get(link.circle.id)  # it fills the form for editing
    data = {
        "text": short.text,
        "website": short.website.removeprefix("https://"),
        "earlier": join.application_row(earlier) if earlier else None,
        "was_here": bool(earlier and earlier.request.was_here),
        "back": return_path(visit),
        "faces": await visit.peer.faces([]),
        "circle": link.circle,
        "title": await circle_title(visit, link.circle),
    }
    return shown_form(visit, "web/invites/ask.html", data, error_to_show)


def _redirect_after(visit: OwnVisit, invite: invites.Invite, joined: api.Joined) -> Moved:
    """Redirect to the page that shows the result of an invite."""
    if isinstance(invite, invites.FriendLink) and invite.circle:
        return Moved(waiting_path(invite.circle.id))
    if joined.kind == "waiting":  # for the maker of a short link to confirm
        return Moved("/network/requests")
    # ``back-circle``: the owner joined a room in order to invite somebody to that circle.
    query = {"circle": circle} if (circle := visit.form.get("back-circle")) else {}
    # ``joined`` and ``peer`` make the next page say what has happened.
    if not isinstance(invite, invites.PeerAddress) or joined.kind == "room":
        query |= {"joined": join.notice_kind(invite, joined), "peer": joined.peer}
    back = return_path(visit)
    # "site": a member has reconnected through their circle's website, so Home has the circle.
    if joined.kind == "site" and back in ("/circles", "/welcome"):
        return Moved("/")
    if back == "/circles":  # the invite had no circle, so that page would show nothing of it
        back = "/people" if visit.peer.host else "/network"  # a hosted peer has no Network page
    return Moved(f"{back}?{urlencode(query)}" if query else back)


async def _confirmation_data(visit: OwnVisit, invite: invites.Invite) -> dict[str, object]:
    """Return the data for the confirmation page, or nothing if none is needed."""
    match invite:
        case invites.FriendLink():
            if invite.circle:
                await CircleLinks.of(visit.service).check(invite.circle)
            return await _follow_confirmation_data(
                visit,
                kind="friend",
                peer=invite.friend.peer,
                server=invite.room,
                name=invite.name,
                note=invite.note,
                circle=invite.circle,
            )
        case invites.PubInvite():
            return await _follow_confirmation_data(visit, "pub", invite.pub.peer, invite.pub)
        case invites.SignIn():
            return {"asks": "sign-in", "host": visit.service.rooms.find(invite.room).host}
        case _:
            return {}


async def _follow_confirmation_data(
    visit: OwnVisit,
    kind: str,
    peer: FeedId,
    server: invites.PeerAddress | None,
    *,
    name: str = "",
    note: str = "",
    circle: invites.LinkedCircle | None = None,
) -> dict[str, object]:
    """Return the data that asks whether to follow ``peer``. The link only claims ``name``."""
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
