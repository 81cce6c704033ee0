"""Methods for invites, friend links and rooms."""

import time

import msgspec

from lichen.api.call import OwnCall
from lichen.features.invites import join as joining
from lichen.features.invites import rendezvous
from lichen.features.invites.approvals import Approvals
from lichen.features.invites.friend_links import NAME_CHARACTERS_MAX, FriendLinks, IssuedLink
from lichen.features.invites.own_requests import own_requests
from lichen.feed.canonical import JsonValue
from lichen.feed.invites import FriendLink
from lichen.feed.message import FeedId, MsgId
from lichen.feed.rooms import tunnel_address
from lichen.feed.short_links import parse_code
from lichen.node.interface.app import Method, answer
from lichen.node.invites.rooms import JoinedRoom
from lichen.node.runtime.service import Service
from lichen.node.values import finish, to_json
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


class RoomState(JoinedRoom, frozen=True, kw_only=True):
    """A joined room with its current state."""

    presence: str
    is_member: bool
    features: tuple[str, ...]
    attendants: int


class Attendant(msgspec.Struct, frozen=True):
    """A peer in a room; ``reason`` is a key of ``REASONS``."""

    peer: FeedId
    address: str
    reason: str


class RequestRow(msgspec.Struct, frozen=True):
    """A request made with a short link, to the owner (``asks``) or by the owner."""

    code: str
    state: str
    """``asks``; or ``waiting``, ``confirmed`` or ``refused``."""
    peer: FeedId
    name: str
    """What the other side calls itself."""
    asked_s: float
    circle: MsgId | None
    link: FeedId | None = None
    """The id of the owner's link."""


def requests_of(service: Service) -> list[RequestRow]:
    """Return the requests to the owner, then the owner's own, each with the newest first."""
    rows = [
        RequestRow(each.code, "asks", each.peer, each.name, each.asked_s, link.circle, link.id)
        for link, each in FriendLinks.of(service).requests()
    ]
    for own in own_requests(service.context):
        name = clean_line(own.link.name, NAME_CHARACTERS_MAX)
        circle = own.link.circle.id if own.link.circle else None
        rows.append(
            RequestRow(own.code, own.state, own.link.friend.peer, name, own.asked_s, circle)
        )
    return sorted(rows, key=lambda row: (row.link is None, -row.asked_s))


def room_state(service: Service, room: JoinedRoom) -> RoomState:
    """Return the current state of a joined room."""
    status = service.shell.core.room(room.id)
    return RoomState(
        **{**msgspec.structs.asdict(room), "name": room.name or room.host},
        presence=status.presence.value,
        is_member=status.metadata.membership,
        features=status.metadata.features or (),
        attendants=len(status.attendants),
    )


def attendants_of(service: Service, room: FeedId) -> list[Attendant]:
    """Return who is in a room or tried to connect through it, except blocked people."""
    core, peer = service.shell.core, service.peer_for("")
    status, hops, relations = core.room(room), core.hops(), peer.relations()
    connected, refused = set(peer.neighbours()), set(status.refused)

    def reason(feed: FeedId) -> str:
        if feed in connected:
            return "connected"
        if relations.get(feed) == FOLLOWS:
            return "followed"
        if feed in refused:
            return "asked"
        return "known" if hops.get(feed, -1) > 0 else "stranger"

    found = [
        Attendant(feed, tunnel_address(room, feed), reason(feed))
        for feed in dict.fromkeys((*status.attendants, *status.refused))
        if relations.get(feed) != BLOCKS
    ]
    return sorted(found, key=lambda each: _RANKS[each.reason])


async def join(call: OwnCall) -> JsonValue:
    """Use an invite, a link or an address, given as a text. Returns ``{kind, peer, name}``.

    A circle link is a plain friend link, unless the second argument is true: then the peer also
    follows the creator that the link names, and asks to join the circle as soon as it can.

    A short link returns the kind ``waiting`` and a ``code``. The rest happens when its maker has
    confirmed that code; see ``invite.requests``.
    """
    invite, joins_circle = joining.read_invite(_text(call)), call.arg(1) is True
    # An invite works once, so this goes on even if the caller leaves.
    return to_json(await finish(joining.join(call.service, invite, joins_circle=joins_circle)))


async def preview(call: OwnCall) -> JsonValue:
    """Return ``{peer, name, note, circle}`` of a friend link without using it, or null.

    A short link is fetched from its room. ``circle`` is ``{id, creator, group, name}`` or null.
    """
    link = await joining.open_invite(call.service, joining.read_invite(_text(call)))
    if not isinstance(link, FriendLink):
        return None
    return to_json(
        {"peer": link.friend.peer, "name": link.name, "note": link.note, "circle": link.circle}
    )


async def list_requests(call: OwnCall) -> JsonValue:
    """Return the requests that were made with short friend links, to this peer and by it.

    Each is ``{code, state, peer, name, asked_s, circle, link}``. ``state`` is ``asks`` for a
    request to this peer, where ``link`` is the id of the link. For its own requests it is
    ``waiting``, ``confirmed`` or ``refused``. Only ``code`` tells who asks.
    """
    return to_json(requests_of(call.service))


async def confirm(call: OwnCall) -> JsonValue:
    """Confirm the request with a code, and follow its peer. Returns ``{code, peer, name}``."""
    request = await finish(FriendLinks.of(call.service).answer(_text(call), confirms=True))
    return {"code": request.code, "peer": request.peer, "name": request.name}


async def refuse(call: OwnCall) -> JsonValue:
    """Refuse the request with a code, or drop this peer's own. Returns ``{code, peer}``."""
    if own := await Approvals.of(call.service).forget(parse_code(_text(call))):
        return {"code": own.code, "peer": own.link.friend.peer}
    request = await FriendLinks.of(call.service).answer(_text(call), confirms=False)
    return {"code": request.code, "peer": request.peer}


async def invite_friend(call: OwnCall) -> JsonValue:
    """Create a friend link, and return it as ``invite.list`` does.

    Takes the optional ``{name, note, days, room, address, local, direct, circle, shareHistory}``
    of ``lichen invite friend``. ``circle`` is an id or a name; a private one needs
    ``shareHistory``.
    """
    options = call.options_as(rendezvous.LinkOptions)
    return _describe(await rendezvous.invite_friend(call.service, options))


async def list_links(call: OwnCall) -> JsonValue:
    """Return the friend links and invite codes of this peer, newest first.

    Each is ``{id, link, short_link, note, created_s, expires_s, used_by, uses_left, circle,
    awaits, state}``. The user of ``link`` is followed at once. ``short_link`` is the ``https``
    form, whose user must be confirmed, or empty. ``awaits`` is what must still arrive from the user
    of a circle link: ``follows``, ``request`` or null.
    """
    return [_describe(each) for each in reversed(FriendLinks.of(call.service).given.values())]


async def revoke_link(call: OwnCall) -> JsonValue:
    """Revoke the friend link whose id starts with a text, and return it as ``invite.list`` does."""
    links = FriendLinks.of(call.service)
    return _describe(await links.revoke(links.find(_text(call))))


async def list_rooms(call: OwnCall) -> JsonValue:
    """Return the joined rooms. The other ``rooms`` methods take one by name, host or id.

    Each is ``{id, address, name, website, aliases, presence, is_member, features, attendants}``.
    """
    return to_json([room_state(call.service, room) for room in call.service.rooms.joined.values()])


async def find_rooms(call: OwnCall) -> JsonValue:
    """Return ``{peer, link}`` for each alias of a followed person in a room that is not joined."""
    return to_json(await rendezvous.friends_aliases(call.service))


async def attendants(call: OwnCall) -> JsonValue:
    """Return ``{peer, address, reason}`` for each peer in a room, except blocked ones.

    ``reason`` is ``connected``, ``asked``, ``followed``, ``known`` or ``stranger``.
    """
    await call.service.rooms.enter(_room(call))
    return to_json(attendants_of(call.service, _room(call).id))


async def leave(call: OwnCall) -> JsonValue:
    """Leave a room, and revoke the aliases that were published for it. Returns ``{room}``."""
    room = _room(call)
    await call.service.rooms.leave(room)
    for alias in room.aliases:
        await _announce_revoked(call, room.id, alias)
    return {"room": room.id}


async def register_alias(call: OwnCall) -> JsonValue:
    """Register an alias in a room. Takes ``(room, alias, publish)``.

    With ``publish`` it also publishes the alias for followers. Returns ``{room, alias, link}``.
    """
    room, alias = _room(call), _text(call, 1).lower()
    link = await call.service.rooms.register_alias(room, alias)
    if call.arg(2):
        await call.service.publish([{**_about(room.id, alias, "registered"), "aliasURL": link}])
    return {"room": room.id, "alias": alias, "link": link}


async def revoke_alias(call: OwnCall) -> JsonValue:
    """Revoke an alias in a room. Takes ``(room, alias)``, and returns ``{room, alias}``."""
    room, alias = _room(call), _text(call, 1).lower()
    await call.service.rooms.revoke_alias(room, alias)
    await _announce_revoked(call, room.id, alias)
    return {"room": room.id, "alias": alias}


async def _announce_revoked(call: OwnCall, room: FeedId, alias: str) -> None:
    """Publish the revocation of a published alias, since somebody else may get the name."""
    if (call.peer.id, room, alias) in await rendezvous.published_aliases(call.peer):
        await call.service.publish([_about(room, alias, "revoked")])


async def sign_in(call: OwnCall) -> JsonValue:
    """Return ``{link}``, which signs a browser in to the website of a room."""
    return {"link": await call.service.rooms.sign_in_link(_room(call))}


async def sign_out(call: OwnCall) -> JsonValue:
    """Sign all browsers out of the website of a room. Returns ``{room}``."""
    await call.service.rooms.sign_out(_room(call))
    return {"room": _room(call).id}


def _about(room: FeedId, alias: str, action: str) -> dict[str, JsonValue]:
    return {"type": "room/alias", "action": action, "alias": alias, "room": room}


def _describe(given: IssuedLink) -> JsonValue:
    members = msgspec.structs.asdict(given)
    del members["short"]
    return {**members, "short_link": given.short_link, "state": given.state(time.time())}


def _room(call: OwnCall) -> JoinedRoom:
    return call.service.rooms.find(_text(call))


def _text(call: OwnCall, at: int = 0) -> str:
    text = call.arg(at)
    return text.strip() if isinstance(text, str) else ""


METHODS: dict[str, Method] = {
    "lichen.join": answer(join),
    "invite.friend": answer(invite_friend),
    "invite.list": answer(list_links, reads="always"),
    "invite.revoke": answer(revoke_link),
    "invite.preview": answer(preview),
    "invite.requests": answer(list_requests, reads="always"),
    "invite.confirm": answer(confirm),
    "invite.refuse": answer(refuse),
    "rooms.list": answer(list_rooms, reads="always"),
    "rooms.find": answer(find_rooms, reads="always"),
    "rooms.attendants": answer(attendants),
    "rooms.leave": answer(leave),
    "rooms.registerAlias": answer(register_alias),
    "rooms.revokeAlias": answer(revoke_alias),
    "rooms.signIn": answer(sign_in),
    "rooms.signOut": answer(sign_out),
}
