"""The API's methods for invites, friend links and rooms, and those of a newcomer with a poster.

Each handler serves the request class in its signature, which ``api.py`` declares and documents.
``METHODS`` is the table for the whole feature. Pages use the functions at the top directly.

A friend link makes two people follow each other. The user of its short form makes a *request*,
which the link's maker confirms by a code of six digits. An *application* is the owner's request to
join a circle, by poster or open invitation. A room is a server that relays connections between its
*attendants*, and an *alias* is a member's web address there.

``finish`` lets a step run to its end even if the caller disconnects.
"""

import time
from collections.abc import Iterable

from msgspec import UNSET
from msgspec.structs import replace

from lichen.api.call import own_methods
from lichen.features.invites import api, join, rendezvous
from lichen.features.invites.aliases import friends_aliases, published_aliases
from lichen.features.invites.approvals import Approvals
from lichen.features.invites.friend_links import NAME_CHARACTERS_MAX, FriendLinks, IssuedLink
from lichen.features.invites.nearby import service as nearby
from lichen.features.invites.own_requests import own_requests
from lichen.features.invites.posters import service as posters
from lichen.features.invites.posters.applications import Applications
from lichen.features.invites.unreached import why_unreached
from lichen.feed.canonical import JsonValue
from lichen.feed.invites import FriendLink
from lichen.feed.message import FeedId
from lichen.feed.rooms import tunnel_address
from lichen.feed.short_links import SiteLink, parse_code
from lichen.node.errors import ApiError
from lichen.node.interface.app import answer
from lichen.node.invites.pending_circles import STATES, applications
from lichen.node.invites.rooms import JoinedRoom
from lichen.node.later import later
from lichen.node.neighbours import sites
from lichen.node.runtime.service import Service
from lichen.node.tasks import finish
from lichen.people.network import BLOCKS, FOLLOWS
from lichen.text.lines import clean_line
from lichen.words import N_

REASONS = {
    "connected": N_("connected"),
    "asked": N_("tried to connect to you"),
    "followed": N_("you follow them; connecting automatically"),
    "known": N_("followed by people you know"),
    "stranger": N_("you do not follow them"),
}
"""Why an attendant of a room is connected or not, in the order in which they are listed."""
_RANKS = {reason: rank for rank, reason in enumerate(REASONS)}


def requests_of(service: Service) -> list[api.RequestRow]:
    """Return the requests to the owner, then the owner's own, each with the newest first.

    These are the requests made with short friend links. Only one to the owner has a ``link``.
    """
    received = [
        api.RequestRow(
            code=request.code,
            state="asks",
            peer=request.peer,
            name=request.name,
            asked_s=request.asked_s,
            circle=link.circle,
            link=link.id,
        )
        for link, request in FriendLinks.of(service).requests()
    ]
    sent = [
        api.RequestRow(
            code=request.code,
            state=request.state,
            peer=request.link.friend.peer,
            name=clean_line(request.link.name, NAME_CHARACTERS_MAX),
            asked_s=request.asked_s,
            circle=request.link.circle.id if request.link.circle else None,
            link=None,
        )
        for request in own_requests(service.context)
    ]
    return sorted(received + sent, key=lambda row: (row.link is None, -row.asked_s))


def room_state(service: Service, room: JoinedRoom) -> api.RoomState:
    """Return the current state of a joined room."""
    status = service.shell.core.room(room.id)
    return api.RoomState(
        id=room.id,
        address=room.address,
        name=room.name or room.host,
        website=room.website,
        aliases=room.aliases,
        presence=status.presence.value,
        is_member=status.metadata.membership,
        features=status.metadata.features or (),
        attendants=len(status.attendants),
    )


def attendants_of(service: Service, room: FeedId) -> list[api.Attendant]:
    """Return who is in a room or tried to connect through it, except blocked people.

    They are in the order of ``REASONS``.
    """
    core = service.shell.core
    peer = service.peer_for("")
    status = core.room(room)
    hops = core.hops()
    relations = peer.relations()
    connected = set(peer.neighbours())
    refused = set(status.refused)

    def reason(feed: FeedId) -> str:
        if feed in connected:
            return "connected"
        if relations.get(feed) == FOLLOWS:
            return "followed"
        if feed in refused:
            return "asked"
        # Hops are the distance by follows, and are negative for somebody who is unfollowed.
        return "known" if hops.get(feed, -1) > 0 else "stranger"

    attendants = [
        api.Attendant(feed, tunnel_address(room, feed), reason(feed))
        for feed in dict.fromkeys((*status.attendants, *status.refused))
        if relations.get(feed) != BLOCKS
    ]
    return sorted(attendants, key=lambda attendant: _RANKS[attendant.reason])


async def use_invite(service: Service, request: api.Join) -> api.Joined:
    """Use an invite. It works once, so this goes on even if the caller leaves."""
    invite = join.read_invite(request.invite)
    return await finish(join.join(service, invite, joins_circle=request.joins_circle))


async def preview_link(service: Service, request: api.PreviewLink) -> api.LinkPreview | None:
    """Return what a friend link or a poster says; None for any other invite."""
    link = await join.open_invite(service, join.read_invite(request.invite))
    if not isinstance(link, FriendLink):
        return None
    expires_s = link.poster.until_ms / 1000 if link.poster else UNSET
    return api.LinkPreview(link.friend.peer, link.name, link.note, link.circle, expires_s)


async def invite_friend(service: Service, request: api.InviteFriend) -> api.FriendLinkRow:
    """Create a friend link."""
    return _link_row(await rendezvous.invite_friend(service, request))


async def list_links(service: Service, _request: api.ListLinks) -> list[api.FriendLinkRow]:
    """Return the friend links, newest first."""
    return [_link_row(issued) for issued in reversed(FriendLinks.of(service).issued.values())]


async def revoke_link(service: Service, request: api.RevokeLink) -> api.FriendLinkRow:
    """Revoke a friend link."""
    links = FriendLinks.of(service)
    return _link_row(await links.revoke(links.find(request.id)))


def _link_row(issued: IssuedLink) -> api.FriendLinkRow:
    return api.FriendLinkRow(
        id=issued.id,
        link=issued.link,
        note=issued.note,
        created_s=issued.created_s,
        expires_s=issued.expires_s,
        used_by=issued.used_by,
        uses_left=issued.uses_left,
        circle=issued.circle,
        awaits=issued.awaits,
        short_link=issued.short_link,
        state=issued.state(time.time()),
    )


async def list_requests(service: Service, _request: api.ListRequests) -> list[api.RequestRow]:
    """Return the requests that were made with short links."""
    return requests_of(service)


async def confirm(service: Service, request: api.Confirm) -> api.ConfirmedRequest:
    """Confirm a newcomer's request."""
    received = await finish(FriendLinks.of(service).answer(request.code, confirms=True))
    return api.ConfirmedRequest(received.code, received.peer, received.name)


async def refuse(service: Service, request: api.Refuse) -> api.RefusedRequest:
    """Drop the owner's own request with a code; or else refuse a newcomer's."""
    if sent := await Approvals.of(service).forget(parse_code(request.code)):
        return api.RefusedRequest(sent.code, sent.link.friend.peer)
    received = await FriendLinks.of(service).answer(request.code, confirms=False)
    return api.RefusedRequest(received.code, received.peer)


async def ask_to_join(service: Service, request: api.AskToJoin) -> api.ApplicationRow:
    """Ask to join the circle of a poster."""
    short = join.read_invite(request.link)
    link = await join.open_invite(service, short)
    # A site link with a secret stays unopened if the site already accepts the owner, as a member.
    if isinstance(link, SiteLink) and link.secret:
        raise ApiError("refused", STATES["joined"], N_("Use it with: lichen join"))
    asking = join.ask(
        service,
        link,
        short,
        name=request.name,
        note=request.note,
        place=request.place,
        was_here=request.was_here,
    )
    return await finish(asking)


async def note_moved_out(service: Service, _request: api.NoteMovedOut) -> bool:
    """Record the owner's word that their former host has stopped running their peer."""
    sites.note_moved_out(service.context)
    return True


async def list_applications(
    service: Service, _request: api.ListApplications
) -> list[api.ApplicationRow]:
    """Return the owner's requests to join circles, except for circles that are joined."""
    waiting = (
        application for application in applications(service.context) if not application.has_joined
    )
    is_removed = Applications.of(service).is_removed
    return [
        replace(
            join.application_row(application),
            is_removed=is_removed(application.circle),
            unreached=why_unreached(service, application.circle),
        )
        for application in waiting
    ]


async def cancel_application(
    service: Service, request: api.CancelApplication
) -> api.ApplicationRow:
    """Stop waiting for a circle, and return the request as it was.

    The circle is found by its whole name, or else by the start of its name, or else of its id.
    """
    text = request.circle.removesuffix("…")  # as a shortened id ends
    waiting = [saved for saved in applications(service.context) if not saved.has_joined]
    named = [saved for saved in waiting if saved.circle.name.casefold().startswith(text.casefold())]
    exact = [saved for saved in named if len(saved.circle.name) == len(text)]
    matches = exact or named or [saved for saved in waiting if saved.circle.id.startswith(text)]
    if not matches:
        raise ApiError("not-found", N_("There is no such circle here."))
    if len(matches) > 1:
        raise ApiError("usage", N_("Several circles have this name."))
    await finish(Applications.of(service).cancel(matches[0]))
    return join.application_row(matches[0])


async def list_rooms(service: Service, _request: api.ListRooms) -> list[api.RoomState]:
    """Return the joined rooms."""
    return [room_state(service, room) for room in service.rooms.joined.values()]


async def find_rooms(service: Service, _request: api.FindRooms) -> list[api.FriendsAlias]:
    """Return the aliases of followed people in other rooms."""
    return await friends_aliases(service)


async def list_attendants(service: Service, request: api.ListAttendants) -> list[api.Attendant]:
    """Enter a room, and return who is there."""
    room = service.rooms.find(request.room)
    await service.rooms.enter(room)
    return attendants_of(service, room.id)


async def leave_room(service: Service, request: api.LeaveRoom) -> api.AffectedRoom:
    """Leave a room, and publish the revocation of the aliases that were published for it."""
    room = service.rooms.find(request.room)
    await _require_consent_to_revoke(service, room.id, room.aliases)
    await service.rooms.leave(room)
    for alias in room.aliases:
        await _announce_revoked(service, room.id, alias)
    return api.AffectedRoom(room.id)


async def register_alias(service: Service, request: api.RegisterAlias) -> api.RegisteredAlias:
    """Register an alias."""
    room = service.rooms.find(request.room)
    alias = request.alias.lower()
    # A web form may have to ask before it publishes. It should do so before the room is changed.
    if request.publish:
        service.public_network.require_consent()
    link = await service.rooms.register_alias(room, alias)
    if request.publish:
        await service.publish([{**_alias_content(room.id, alias, "registered"), "aliasURL": link}])
    return api.RegisteredAlias(room.id, alias, link)


async def revoke_alias(service: Service, request: api.RevokeAlias) -> api.RevokedAlias:
    """Revoke an alias."""
    room = service.rooms.find(request.room)
    alias = request.alias.lower()
    await _require_consent_to_revoke(service, room.id, [alias])
    await service.rooms.revoke_alias(room, alias)
    await _announce_revoked(service, room.id, alias)
    return api.RevokedAlias(room.id, alias)


async def _require_consent_to_revoke(service: Service, room: FeedId, names: Iterable[str]) -> None:
    """Raise ApiError if a web form has to ask before a revocation is published.

    Call it before the room forgets the aliases, so that nothing has changed if the answer is no.
    Only an alias that was published gets a public revocation.
    """
    peer = service.peer_for("")
    for alias in names:
        if (peer.id, room, alias) in await published_aliases(peer):
            service.public_network.require_consent()


async def _announce_revoked(service: Service, room: FeedId, alias: str) -> None:
    """Publish the revocation of a published alias, since somebody else may get the name."""
    peer = service.peer_for("")
    if (peer.id, room, alias) in await published_aliases(peer):
        await service.publish([_alias_content(room, alias, "revoked")])


def _alias_content(room: FeedId, alias: str, action: str) -> dict[str, JsonValue]:
    return {"type": "room/alias", "action": action, "alias": alias, "room": room}


async def sign_in(service: Service, request: api.SignInToRoom) -> api.SignInLink:
    """Return a sign-in link for the website of a room."""
    return api.SignInLink(await service.rooms.sign_in_link(service.rooms.find(request.room)))


async def sign_out(service: Service, request: api.SignOutOfRoom) -> api.AffectedRoom:
    """Sign out of the website of a room."""
    room = service.rooms.find(request.room)
    await service.rooms.sign_out(room)
    return api.AffectedRoom(room.id)


SSB_INVITE = {
    "invite.accept": answer(later("lichen.features.invites.ssb_invite:accept")),
    "invite.create": answer(later("lichen.features.invites.ssb_invite:create")),
}
"""The methods that imitate a plug-in of ssb-server. They have no request classes."""
METHODS = SSB_INVITE | own_methods(
    use_invite,
    invite_friend,
    list_links,
    revoke_link,
    preview_link,
    list_requests,
    confirm,
    refuse,
    posters.make_poster,
    posters.show_poster,
    posters.revoke_poster,
    posters.offer_help,
    posters.choose_helpers,
    posters.list_requests,
    posters.admit,
    posters.decline,
    nearby.open_invitation,
    nearby.show_invitation,
    nearby.end_invitation,
    nearby.list_nearby,
    nearby.ask_nearby,
    ask_to_join,
    note_moved_out,
    list_applications,
    cancel_application,
    list_rooms,
    find_rooms,
    list_attendants,
    leave_room,
    register_alias,
    revoke_alias,
    sign_in,
    sign_out,
)
