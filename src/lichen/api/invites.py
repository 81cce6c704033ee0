"""The local methods for invites, friend links and rooms."""

import time
from typing import TYPE_CHECKING

import msgspec

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.rooms import tunnel_address
from lichen.node.app import Method, answer
from lichen.node.errors import ApiError
from lichen.node.invites import join as joining
from lichen.node.invites import rendezvous
from lichen.node.invites.friend_links import IssuedLink
from lichen.node.invites.rooms import JoinedRoom
from lichen.node.values import finish, to_json
from lichen.people.network import BLOCKS, FOLLOWS
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.service import Service

REASONS = {
    "connected": N_("connected"),
    "asked": N_("tried to connect to you"),
    "followed": N_("you follow them; connecting automatically"),
    "known": N_("followed by people you know"),
    "stranger": N_("you do not follow them"),
}
"""Why somebody in a room is connected or not, in the order in which they are listed."""
_RANKS = {reason: rank for rank, reason in enumerate(REASONS)}


class RoomState(JoinedRoom, frozen=True, kw_only=True):
    """A joined room as it is now."""

    presence: str
    is_member: bool
    features: tuple[str, ...]
    attendants: int


class Attendant(msgspec.Struct, frozen=True):
    """Somebody in a room; ``reason`` is one of ``REASONS``."""

    peer: FeedId
    address: str
    reason: str


def room_state(service: "Service", room: JoinedRoom) -> RoomState:
    """Describe a room."""
    status = service.shell.core.room(room.id)
    return RoomState(
        **{**msgspec.structs.asdict(room), "name": room.name or room.host},
        presence=status.presence.value,
        is_member=status.metadata.membership,
        features=status.metadata.features or (),
        attendants=len(status.attendants),
    )


def attendants_of(service: "Service", room: FeedId) -> list[Attendant]:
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
    """Use an invite, a link or an address; return ``{kind, peer, name}``."""
    # An invite works once, so this goes on even if the caller leaves.
    return to_json(await finish(joining.join(call.service, joining.read_invite(_text(call)))))


async def invite_friend(call: OwnCall) -> JsonValue:
    """Make a friend link: ``{name, note, days, room, address, local}``, all optional."""
    try:
        options = msgspec.convert(call.options(), rendezvous.LinkOptions, strict=False)
    except ValueError as error:
        raise ApiError("usage", N_("An option is invalid: {words}.", words=str(error))) from error
    return _describe(await rendezvous.invite_friend(call.service, options))


async def list_links(call: OwnCall) -> JsonValue:
    """Return the friend links that were given out, the newest first."""
    return [_describe(each) for each in reversed(call.service.friend_links.given.values())]


async def revoke_link(call: OwnCall) -> JsonValue:
    """Revoke a friend link by its id."""
    links = call.service.friend_links
    return _describe(await links.revoke(links.find(_text(call))))


async def list_rooms(call: OwnCall) -> JsonValue:
    """Return the joined rooms."""
    return to_json([room_state(call.service, room) for room in call.service.rooms.joined.values()])


async def find_rooms(call: OwnCall) -> JsonValue:
    """Return aliases that followed people have in other rooms."""
    return to_json(await rendezvous.friends_aliases(call.service))


async def attendants(call: OwnCall) -> JsonValue:
    """Return who is in a room."""
    await call.service.rooms.enter(_room(call))
    return to_json(attendants_of(call.service, _room(call).id))


async def leave(call: OwnCall) -> JsonValue:
    """Leave a room."""
    room = _room(call)
    await call.service.rooms.leave(room)
    for alias in room.aliases:
        await _announce_revoked(call, room.id, alias)
    return {"room": room.id}


async def register_alias(call: OwnCall) -> JsonValue:
    """Register an alias: ``(room, alias, publish)``. With ``publish`` followers are told."""
    room, alias = _room(call), _text(call, 1).lower()
    link = await call.service.rooms.register_alias(room, alias)
    if any(call.args[2:3]):
        await call.service.publish([{**_about(room.id, alias, "registered"), "aliasURL": link}])
    return {"room": room.id, "alias": alias, "link": link}


async def revoke_alias(call: OwnCall) -> JsonValue:
    """Give up an alias: ``(room, alias)``."""
    room, alias = _room(call), _text(call, 1).lower()
    await call.service.rooms.revoke_alias(room, alias)
    await _announce_revoked(call, room.id, alias)
    return {"room": room.id, "alias": alias}


async def _announce_revoked(call: OwnCall, room: FeedId, alias: str) -> None:
    """Tell followers, if they were told of the alias: somebody else may get the name."""
    if (call.peer.id, room, alias) in await rendezvous.published_aliases(call.peer):
        await call.service.publish([_about(room, alias, "revoked")])


async def sign_in(call: OwnCall) -> JsonValue:
    """Return a link that signs a browser in to a room's website."""
    return {"link": await call.service.rooms.sign_in_link(_room(call))}


async def sign_out(call: OwnCall) -> JsonValue:
    """Sign all browsers out of a room's website."""
    await call.service.rooms.sign_out(_room(call))
    return {"room": _room(call).id}


def _about(room: FeedId, alias: str, action: str) -> dict[str, JsonValue]:
    return {"type": "room/alias", "action": action, "alias": alias, "room": room}


def _describe(given: IssuedLink) -> JsonValue:
    return {**msgspec.structs.asdict(given), "state": given.state(time.time())}


def _room(call: OwnCall) -> JoinedRoom:
    return call.service.rooms.find(_text(call))


def _text(call: OwnCall, at: int = 0) -> str:
    text = call.args[at] if at < len(call.args) else None
    return text.strip() if isinstance(text, str) else ""


METHODS: dict[str, Method] = {
    "lichen.join": answer(join),
    "invite.friend": answer(invite_friend),
    "invite.list": answer(list_links, reads="always"),
    "invite.revoke": answer(revoke_link),
    "rooms.list": answer(list_rooms, reads="always"),
    "rooms.find": answer(find_rooms, reads="always"),
    "rooms.attendants": answer(attendants),
    "rooms.leave": answer(leave),
    "rooms.registerAlias": answer(register_alias),
    "rooms.revokeAlias": answer(revoke_alias),
    "rooms.signIn": answer(sign_in),
    "rooms.signOut": answer(sign_out),
}
