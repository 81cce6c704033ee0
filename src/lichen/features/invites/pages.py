"""Pages for invites, friend links and joined rooms. Publishing or signing needs confirmation."""

import asyncio
from contextlib import suppress
from urllib.parse import urlencode

from lichen.api.client import OfflineClient
from lichen.features.devices.listener.invites import join_from_device
from lichen.features.invites import join, rendezvous
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.friend_links import FriendLinks, IssuedLink, request_notice
from lichen.features.invites.qr import qr_svg
from lichen.features.invites.service import REASONS, attendants_of, requests_of, room_state
from lichen.feed import invites
from lichen.feed.addresses import parse_net_address
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import RefError
from lichen.node.errors import ApiError
from lichen.node.interface.page import (
    Answer,
    Moved,
    OwnVisit,
    Page,
    Sent,
    Shown,
    Watch,
    digest_of,
    everyday,
)
from lichen.node.interface.paths import message_of, segment_of
from lichen.node.invites.errors import needs_of
from lichen.node.invites.pending_circles import PendingCircle
from lichen.node.invites.rooms import JoinedRoom
from lichen.node.values import finish
from lichen.text.lines import clean_line
from lichen.web.pages.network import back_of, feed_named, rows_of
from lichen.words import N_

_SECRET = {"cache-control": "no-store"}


async def show_join(visit: OwnVisit) -> Answer:
    """Show a link that the browser has passed in, without using it yet, or a pending circle."""
    if circle := _circle_named(visit):
        return await _show_pending(visit, circle)
    return await _join(visit, visit.query.get("address", ""), may_act=False)


async def add_peer(visit: OwnVisit) -> Answer:
    """Use an invite or an address that was pasted, or chosen as a file; or give up a circle."""
    if circle := _circle_named(visit):
        await CircleLinks.of(visit.service).forget(circle)
        return Moved("/network")
    file = visit.uploads.get("file")
    text = invites.text_of_file(file.data) if file else visit.form.get("address", "")
    return await _join(visit, text, may_act=True)


async def _join(visit: OwnVisit, text: str, *, may_act: bool) -> Answer:
    data: dict[str, object] = {"text": text, "back": back_of(visit), "fault": None, "asks": None}
    if not text and not may_act:
        return Shown("web/invites/join.html", data)
    try:
        invite = join.read_invite(text)
        if not (may_act and visit.form.get("confirmed")):
            # Only a form makes this peer ask a room, not an address that the browser was led to.
            opened = await join.open_invite(visit.service, invite) if may_act else invite
            question = await _question(visit, opened)
            if question or not may_act:
                return Shown(
                    "web/invites/join.html", data | question | {"is_short": opened is not invite}
                )
        if visit.device:
            joined = await finish(join_from_device(visit.service, invite))
        else:
            joined = await finish(join.join(visit.service, invite, joins_circle=True))
    except ApiError as error:
        for app in visit.service.apps:
            for page in app.pages:
                if page.retry_invite and page.path == back_of(visit):
                    return await page.retry_invite(visit.for_app(app.name), text, error)
        return Shown("web/invites/join.html", data | {"fault": error}, 400)
    if joined.kind == "waiting":
        return Moved("/network/requests")
    if isinstance(invite, invites.FriendLink) and invite.circle:
        return Moved(f"/network/connect?circle={segment_of(invite.circle.id)}")
    query = {"circle": circle} if (circle := visit.form.get("back-circle")) else {}
    if not isinstance(invite, invites.PeerAddress) or joined.kind == "room":
        query |= {"joined": joined.kind, "peer": joined.peer}
    return Moved(f"{back_of(visit)}?{urlencode(query)}" if query else back_of(visit))


async def _question(visit: OwnVisit, invite: invites.Invite) -> dict[str, object]:
    """Return the data for the confirmation page, or nothing if none is needed."""
    circle = None
    match invite:
        case invites.FriendLink():
            asks, peer, claimed = "friend", invite.friend.peer, invite.name
            note, place = invite.note, invite.room
            if circle := invite.circle:
                await CircleLinks.of(visit.service).check(circle)
        case invites.PubInvite():
            asks, peer, claimed, note, place = "pub", invite.pub.peer, "", "", invite.pub
        case invites.SignIn():
            room = visit.service.rooms.find(invite.room)
            return {"asks": "sign-in", "host": room.host}
        case _:
            return {}
    return {
        "asks": asks,
        "peer": peer,
        "claimed": clean_line(claimed, rendezvous.NAME_CHARACTERS_MAX),
        "note": clean_line(note, rendezvous.TEXT_BYTES_MAX),
        "host": parse_net_address(place.address).host if place else "",
        "circle": circle,
        "title": await _title(visit, circle) if circle else "",
        "faces": await visit.peer.faces([peer, circle.creator] if circle else [peer]),
    }


async def _title(visit: OwnVisit, linked: invites.LinkedCircle) -> str:
    """Return the name of a circle: the one in a link only if its minutes are not here."""
    known = await asyncio.to_thread(visit.peer.circles.get, linked.id)
    return clean_line((known or linked).name, rendezvous.NAME_CHARACTERS_MAX)


def _circle_named(visit: OwnVisit) -> MsgId | None:
    """Return the circle in the query or the form, if there is one."""
    segment = visit.query.get("circle") or visit.form.get("circle")
    try:
        return message_of(segment) if segment else None
    except RefError as error:
        raise ApiError("not-found", N_("This page does not exist.")) from error


async def _show_pending(visit: OwnVisit, circle: MsgId) -> Answer:
    pending = CircleLinks.of(visit.service).pending(circle)
    if pending is None:
        return Moved(f"/circles/{segment_of(circle)}")
    data = {
        "pending": pending,
        "title": await _title(visit, pending),
        "state": await _pending_words(visit, pending),
    }
    return Shown("web/invites/pending_circle.html", data)


async def _pending_words(visit: OwnVisit, pending: PendingCircle) -> str:
    """Return what a pending circle waits for, in the reader's language."""
    if fault := CircleLinks.of(visit.service).faults.get(pending.id):
        return " ".join(map(visit.words.translate, (fault.message, fault.hint)))
    feed = pending.creator if pending.awaits == "circle" else pending.inviter
    name = (await visit.peer.faces([feed]))[feed].name or feed[:9]
    return visit.words.translate(
        N_("Waiting for the key of the circle from {name}.", name=name)
        if pending.awaits == "key"
        else N_("Waiting for the messages of {name}.", name=name)
    )


async def show_requests(visit: OwnVisit, error: ApiError | None = None) -> Answer:
    """Show who waits for the owner's confirmation, and whose the owner waits for."""
    rows, given = requests_of(visit.service), FriendLinks.of(visit.service).given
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
    code, confirms = visit.form.get("code", ""), visit.form.get("act") == "confirm"
    link = next((each.link for each in requests_of(visit.service) if each.code == code), None)
    try:
        await OfflineClient(visit.service).call(
            "invite.confirm" if confirms else "invite.refuse", code
        )
    except ApiError as error:
        return await show_requests(visit, error)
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


async def show_rooms(visit: OwnVisit) -> Answer:
    """Explain rooms, how to find or run one, and what works without."""
    return Shown("web/invites/rooms.html", await _places(visit))


async def _places(visit: OwnVisit) -> dict[str, object]:
    """Return where this peer can meet others, and the rooms that followed people have named."""
    service = visit.service
    suggested = await rendezvous.friends_aliases(service)
    joined = join.joined_in(visit.query, dict(visit.peer.status().rooms))
    return {
        "joined": joined,
        "outcome": join.outcome,
        "rooms": rendezvous.best_rooms(service),
        "is_public": bool(rendezvous.own_addresses(service, is_local=False)),
        "is_local": bool(rendezvous.own_addresses(service, is_local=True)),
        "suggested": suggested,
        "faces": await visit.peer.faces(each.peer for each in (*suggested, joined) if each),
    }


async def show_inviting(visit: OwnVisit, error: ApiError | None = None) -> Answer:
    """Show the form for a friend link, or explain that there is no place to meet yet."""
    circle = _circle_named(visit)
    data = {
        **await _places(visit),
        "circle": await CircleLinks.of(visit.service).describe(circle) if circle else None,
        "warning": rendezvous.HISTORY_WARNING,
        "typed": dict(visit.form),
        "fault": error,
    }
    return Shown("web/invites/inviting.html", data, 400 if error else 200)


async def invite_friend(visit: OwnVisit) -> Answer:
    """Make a friend link."""
    place = visit.form.get("place", "")
    options: dict[str, JsonValue] = {
        **{name: visit.form[name] for name in ("name", "note", "days") if name in visit.form},
        "room": place if place.startswith("@") else "",
        "local": place == "local",
        "direct": place == "public",
        "circle": _circle_named(visit) or "",
        "shareHistory": bool(visit.form.get("share-history")),
    }
    try:
        made = await OfflineClient(visit.service).call("invite.friend", options)
    except ApiError as error:
        return await show_inviting(visit, error)
    assert isinstance(made, dict), "it answers with the link"
    return Moved(f"/network/invite/{segment_of(str(made['id']))}")


async def show_link(visit: OwnVisit) -> Answer:
    """Show a friend link, or what became of it."""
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
        "faces": await visit.peer.faces([given.used_by] if given.used_by else []),
    }
    return Shown("web/invites/invite.html", data | {"version": await _link_version(visit)})


async def watch_link(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when a link is used, or its user's name arrives.

    For a pending circle, return what it waits for, or null once it no longer waits.
    """
    if circle := _circle_named(visit):
        pending = CircleLinks.of(visit.service).pending(circle)
        return {"text": await _pending_words(visit, pending)} if pending else None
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
    code = await asyncio.to_thread(qr_svg, _open_link(visit))
    return Sent(code.encode(), "image/svg+xml", _SECRET)


async def send_file(visit: OwnVisit) -> Answer:
    """Send a link as a text file."""
    words = visit.words.gettext("An invite for Lichen. Choose this file on its Network page.")
    return Sent(f"{words}\n\n{_open_link(visit)}\n".encode(), "text/plain", _SECRET)


async def revoke_link(visit: OwnVisit) -> Answer:
    """Revoke a link."""
    await FriendLinks.of(visit.service).revoke(_given(visit))
    return Moved("/network#invites")


def _given(visit: OwnVisit) -> IssuedLink:
    return FriendLinks.of(visit.service).find(feed_named(visit, "link"))


def _open_link(visit: OwnVisit) -> str:
    given = _given(visit)
    link = given.short_link or given.link
    if not link:
        raise ApiError("not-found", N_("This link does not work any more."))
    return link


ATTENDANTS_PER_PAGE = 50
_ROOM_ACTS = {
    "alias": "rooms.registerAlias",
    "revoke": "rooms.revokeAlias",
    "sign-in": "rooms.signIn",
    "sign-out": "rooms.signOut",
    "leave": "rooms.leave",
}


async def show_room(
    visit: OwnVisit, error: ApiError | None = None, done: JsonValue = None
) -> Answer:
    """Show a room; ``done`` is the answer to a sign-in or sign-out."""
    room, asked = _room(visit), visit.query.get("from", "")
    first = int(asked[:9]) if asked.isdecimal() else 0
    everybody, end = attendants_of(visit.service, room.id), first + ATTENDANTS_PER_PAGE
    data = {
        "room": room_state(visit.service, room),
        "attempts": [row for row in rows_of(visit)[1] if row.peer == room.id],
        "attendants": everybody[first:end],
        "more_from": end if end < len(everybody) else None,
        "reasons": REASONS,
        "version": _room_version(visit),
        "faces": await visit.peer.faces(each.peer for each in everybody[first:end]),
        "typed": dict(visit.form),
        "fault": error,
        "done": done,
    }
    return Shown("web/invites/room.html", data, 400 if error else 200)


async def watch_room(visit: OwnVisit) -> JsonValue:
    """Return a version that changes when somebody arrives, leaves or connects."""
    with suppress(ApiError):  # the room has been left
        return {"version": _room_version(visit)}
    return {"version": ""}


async def act_in_room(visit: OwnVisit) -> Answer:
    """Handle the page's buttons."""
    room, act = _room(visit), visit.form.get("act", "")
    if visit.device and act not in {"sign-in", "sign-out"}:
        return Shown("web/devices/closed.html", status=403)
    args = room.id, visit.form.get("alias", ""), bool(visit.form.get("publish"))
    try:
        done = (
            await OfflineClient(visit.service).call(_ROOM_ACTS[act], *args)
            if act in _ROOM_ACTS
            else None
        )
    except ApiError as error:
        return await show_room(visit, error)
    if act.startswith("sign-"):
        return await show_room(visit, done=done)  # a form may not redirect to another site
    return Moved("/network" if act == "leave" else f"/network/room/{segment_of(room.id)}")


def _room_version(visit: OwnVisit) -> str:
    return digest_of((visit.service.shell.core.room(_room(visit).id), visit.peer.neighbours()))


def _room(visit: OwnVisit) -> JoinedRoom:
    return visit.service.rooms.find(feed_named(visit, "room"))


PAGES = everyday(
    Page("/network/connect", show_join),
    Page("/network/connect", add_peer, "POST"),
    Page("/network/invite", show_inviting),
    Page("/network/invite", invite_friend, "POST"),
    Page("/network/invite/{link}", show_link),
    Page("/network/invite/{link}/code.svg", send_code),
    Page("/network/invite/{link}/invite.txt", send_file),
    Page("/network/invite/{link}/revoke", revoke_link, "POST"),
    Page("/network/requests", show_requests),
    Page("/network/requests", answer_request, "POST"),
    Page("/network/rooms", show_rooms),
    Page("/network/room/{room}", show_room),
    Page("/network/room/{room}", act_in_room, "POST"),
)
WATCHES = everyday(
    Watch("web.invite", watch_link),
    Watch("web.requests", watch_requests),
    Watch("web.asking", watch_asking),
    Watch("web.room", watch_room),
)
