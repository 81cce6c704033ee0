"""The page that uses an invite. Publishing or signing needs confirmation."""

import asyncio
from urllib.parse import urlencode

from lichen.features.devices.listener.invites import join_from_device
from lichen.features.invites import api, join, rendezvous
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.pages.network import back_of
from lichen.feed import invites
from lichen.feed.addresses import parse_net_address
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import RefError
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, OwnVisit, Shown
from lichen.node.interface.paths import message_of, segment_of
from lichen.node.invites.pending_circles import PendingCircle
from lichen.node.values import finish
from lichen.text.lines import clean_line
from lichen.words import N_


async def show_join(visit: OwnVisit) -> Answer:
    """Show a link that the browser has passed in, without using it yet, or a pending circle."""
    if circle := circle_named(visit):
        return await _show_pending(visit, circle)
    return await _join(visit, visit.query.get("address", ""), may_act=False)


async def add_peer(visit: OwnVisit) -> Answer:
    """Use an invite or an address that was pasted, or chosen as a file; or give up a circle."""
    if circle := circle_named(visit):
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
            confirmation = await _confirmation(visit, opened)
            if confirmation or not may_act:
                data |= confirmation | {"is_short": opened is not invite}
                return Shown("web/invites/join.html", data)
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
    return _redirect_after(visit, invite, joined)


def _redirect_after(visit: OwnVisit, invite: invites.Invite, joined: api.Joined) -> Moved:
    """Redirect to the page that shows the result of an invite."""
    if joined.kind == "waiting":
        return Moved("/network/requests")
    if isinstance(invite, invites.FriendLink) and invite.circle:
        return Moved(f"/network/connect?circle={segment_of(invite.circle.id)}")
    query = {"circle": circle} if (circle := visit.form.get("back-circle")) else {}
    if not isinstance(invite, invites.PeerAddress) or joined.kind == "room":
        query |= {"joined": joined.kind, "peer": joined.peer}
    return Moved(f"{back_of(visit)}?{urlencode(query)}" if query else back_of(visit))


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
        "title": await _circle_title(visit, circle) if circle else "",
        "faces": await visit.peer.faces([peer, circle.creator] if circle else [peer]),
    }


async def _circle_title(visit: OwnVisit, linked: invites.LinkedCircle) -> str:
    """Return the name of a circle if it is known here, else the name that the link claims."""
    known = await asyncio.to_thread(visit.peer.circles.get, linked.id)
    return clean_line((known or linked).name, rendezvous.NAME_CHARACTERS_MAX)


def circle_named(visit: OwnVisit) -> MsgId | None:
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
        "title": await _circle_title(visit, pending),
        "state": await pending_words(visit, pending),
    }
    return Shown("web/invites/pending_circle.html", data)


async def pending_words(visit: OwnVisit, pending: PendingCircle) -> str:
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
