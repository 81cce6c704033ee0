"""Acts on an invite, with one function for each kind in ``feed.invites``."""

import asyncio
from collections.abc import Mapping
from contextlib import suppress

import msgspec
import orjson

from lichen.feed import invites
from lichen.feed.addresses import parse_net_address
from lichen.feed.canonical import JsonValue
from lichen.feed.invites import Flaw, Invite, PeerAddress
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import room_of, tunnel_address
from lichen.gossip import events
from lichen.gossip.calls.rooms import IS_ROOM, METADATA
from lichen.gossip.connections.staging import local_address
from lichen.node import limits
from lichen.node.context import Context
from lichen.node.errors import ApiError
from lichen.node.invites import websites
from lichen.node.invites.errors import (
    ASK_FOR_NEW,
    NOT_ACCEPTED,
    TRY_LATER,
    flaw_error,
    quoted,
    unreachable,
)
from lichen.node.invites.friend_links import REFUSALS
from lichen.node.invites.guests import INVITE_USE
from lichen.node.invites.rooms import NoRoomError
from lichen.node.net.connect import check_peer, id_is_no_address, reach, require_running
from lichen.node.net.dialer import Dialer
from lichen.node.net.links import Handshakes, Link, LinkOwner
from lichen.node.net.relays import RefusalError
from lichen.node.service import Service
from lichen.people.network import FOLLOWS
from lichen.wire.events import CallEnded, CallKind, MuxrpcEvent, OpenCall
from lichen.wire.packets import missing_method
from lichen.words import N_

KINDS = ("friend", "pub", "followed", "room", "peer", "sign-in")


_CALL = 1
_UNKNOWN = N_("This invite is used up, or the other side does not know it.")
_REFUSED = {
    REFUSALS["used"]: N_("Somebody has already used this invite."),
    REFUSALS["revoked"]: N_("This invite was revoked."),
    REFUSALS["expired"]: N_("This invite has expired."),
    missing_method(INVITE_USE): _UNKNOWN,
    NOT_ACCEPTED: _UNKNOWN,
}


class Joined(msgspec.Struct, frozen=True):
    """The result of an invite; ``name`` is that of a room, or the one in a friend link."""

    kind: str
    peer: FeedId
    name: str = ""


def joined_in(query: Mapping[str, str], rooms: Mapping[FeedId, str]) -> Joined | None:
    """Return the result of the invite just used, from a page's query and the names of rooms."""
    kind, peer = query.get("joined", ""), query.get("peer")
    if kind not in KINDS or not is_feed_id(peer):
        return None
    return Joined(kind, peer, rooms.get(peer, ""))


def outcome(kind: str, name: str) -> str:
    """Describe the result of an invite; ``kind`` is one of ``KINDS``."""
    return {
        "friend": N_("You and {name} now follow each other.", name=name),
        "pub": N_("You have joined the pub {name}. You follow each other.", name=name),
        "followed": N_(
            "{name} now follows you. Follow back as soon as you can publish.", name=name
        ),
        "room": N_("You have joined the room {name}.", name=name),
        "peer": N_("You are connected to {name}. Follow them to keep their messages.", name=name),
        "sign-in": N_("Your browser is signed in to the website of {name}.", name=name),
    }[kind]


def read_invite(text: str) -> Invite:
    """Return the invite in a text. Raises ApiError."""
    invite = invites.parse_invite(text)
    if invite is Flaw.UNKNOWN and is_feed_id(feed := clean_pasted(text)):
        raise id_is_no_address(feed)
    if isinstance(invite, Flaw):
        raise flaw_error(invite)
    return invite


async def join(service: Service, invite: Invite, *, joins_circle: bool = False) -> Joined:
    """Accept an invite of any kind. Raises ApiError.

    A circle link is a plain friend link unless the owner has agreed to it with ``joins_circle``.
    """
    require_running(service.context)
    match invite:
        case invites.FriendLink():
            return await _befriend(service, invite, invite.circle if joins_circle else None)
        case invites.PubInvite():
            return await _join_pub(service, invite)
        case invites.OpenRoom():
            await _check_pasted(service, invite.room)
            return await _join_room(service, invite.room)
        case invites.WebLink():
            return await join(service, await websites.look_up(service.http_client, invite.url))
        case invites.RoomInvite():
            return await _claim(service, invite)
        case invites.Alias():
            return await _visit(service, invite)
        case invites.SignIn():
            await service.rooms.sign_in(invite)
            return Joined("sign-in", invite.room, service.rooms.find(invite.room).name)
        case invites.PeerAddress():
            return await _connect(service, invite)


async def _befriend(
    service: Service, link: invites.FriendLink, circle: invites.LinkedCircle | None
) -> Joined:
    friend = link.friend
    if friend.peer == service.keyring.id:
        raise ApiError("usage", N_("This is your own link."), N_("Send it to your friend."))
    await _check_pasted(service, friend)
    if circle is not None:
        await service.circle_links.check(circle)
    room_error = None
    if link.room is not None:
        try:
            await _join_room_of(service, link.room, link.room_invite)
        except ApiError as error:
            room_error = error  # the friend may be reachable without the room
    hint = N_("Your friend's Lichen must be running. Use the link again when it is.")
    try:
        await redeem(service.context, friend, link.seed, hint)
    except ApiError as error:
        raise (room_error if room_error and error.slug == "unreachable" else error) from None
    follow: JsonValue = {"type": "contact", "contact": friend.peer, "following": True}
    joined = await _follow_back(
        service.context, friend, [follow], Joined("friend", friend.peer, link.name)
    )
    if circle is not None:
        await service.circle_links.accept(circle, friend.peer)
    return joined


async def _join_room_of(service: Service, room: PeerAddress, invite_link: str) -> None:
    """Join a friend's room: as a member if its invite works, otherwise as a guest."""
    await _check_pasted(service, room)
    if invite_link and not service.shell.core.room(room.peer).metadata.membership:
        with suppress(ApiError):
            invite = await websites.look_up(service.http_client, invite_link)
            if isinstance(invite, invites.RoomInvite):
                await _claim(service, invite)
    await service.rooms.join(room)


async def _join_pub(service: Service, invite: invites.PubInvite) -> Joined:
    pub = invite.pub
    await _check_pasted(service, pub)
    hint = N_("The pub may be shut down. Try again later, or ask for an invite to another one.")
    await redeem(service.context, pub, invite.seed, hint)
    place = parse_net_address(pub.address)
    contents: list[JsonValue] = [
        {"type": "contact", "contact": pub.peer, "following": True, "autofollow": True},
        {"type": "pub", "address": {"host": place.host, "port": place.port, "key": pub.peer}},
    ]
    return await _follow_back(service.context, pub, contents, Joined("pub", pub.peer, place.host))


async def _follow_back(
    context: Context, host: PeerAddress, contents: list[JsonValue], joined: Joined
) -> Joined:
    """Follow the peer that has just followed us, and stay connected."""
    try:
        async with context.lock("join"):
            if context.relation(host.peer) != FOLLOWS:
                if context.shell.is_guarded:  # this peer may be the one that restores our feed
                    return msgspec.structs.replace(joined, kind="followed")
                await context.publish(contents)
        return joined
    finally:
        for part in host.address.split(";"):
            address = events.Address(part, host.peer, source=events.FROM_INVITE)
            context.shell.deliver(events.AddressAdded(address))


async def _claim(service: Service, invite: invites.RoomInvite) -> Joined:
    room = await websites.claim(service.http_client, invite, service.keyring.id)
    await service.http_client.require_public(room.address)
    if room.peer in service.rooms.joined:
        # A room decides at the handshake whether a connection is a member's.
        service.shell.deliver(events.PeerDismissed(room.peer))
    try:
        return await _join_room(service, room, websites.origin_of(invite.post_to))
    except NoRoomError:
        # Pubs issue such invites, too. A follow is public, so the user decides on it.
        service.shell.deliver(events.PeerDismissed(room.peer))
        return await _connect(service, room)


async def _join_room(service: Service, room: PeerAddress, website: str = "") -> Joined:
    joined = await service.rooms.join(room, website)
    return Joined("room", joined.id, joined.name or joined.host)


async def _visit(service: Service, alias: invites.Alias) -> Joined:
    check_peer(service.context, alias.member)
    await service.http_client.require_public(alias.room.address)
    await service.rooms.join(alias.room)
    await _connect(
        service, PeerAddress(tunnel_address(alias.room.peer, alias.member), alias.member)
    )
    return Joined("peer", alias.member, alias.name)


async def _connect(service: Service, target: PeerAddress) -> Joined:
    room = room_of(target.address)
    if room is not None:
        await service.rooms.enter(service.rooms.find(room))
    source = events.FROM_ROOM if room else events.FROM_ADDRESS
    await reach(service.context, events.Address(target.address, target.peer, source=source))
    if "tunnel:" not in target.address and await _is_room(service.context, target.peer):
        return await _join_room(service, target)
    return Joined("peer", target.peer)


async def _is_room(context: Context, peer: FeedId) -> bool:
    with suppress(OSError):
        for name in (METADATA, IS_ROOM):
            with suppress(RefusalError):
                return bool(await context.shell.relays.ask(peer, name))
    return False


async def _check_pasted(service: Service, target: PeerAddress) -> None:
    """Refuse a host name that resolves to a private address. A literal local IP is allowed."""
    check_peer(service.context, target.peer)
    for part in target.address.split(";"):
        if room_of(part) is None and local_address(part, target.peer) is None:
            await service.http_client.require_public(part)


class _Guest(LinkOwner):
    """The owner of the guest's link. ``results`` receives the answer, or the failure reason."""

    def __init__(self, own: FeedId) -> None:
        self._args = orjson.dumps([{"feed": own}])
        self.link: Link | None = None
        self.results: asyncio.Queue[MuxrpcEvent | str] = asyncio.Queue()

    def identified(self, link: Link, peer: FeedId) -> bool:
        return True

    def ready(self, link: Link) -> None:
        self.link = link
        link.perform(OpenCall(_CALL, INVITE_USE, self._args, CallKind.ASYNC))

    def received(self, link: Link, event: MuxrpcEvent) -> None:
        if event.call == _CALL:
            self.results.put_nowait(event)

    def lost(self, link: Link, reason: str) -> None:
        self.results.put_nowait(reason)

    def failed(self, _address: str, _peer: FeedId, reason: str) -> None:
        self.results.put_nowait(reason)


async def redeem(context: Context, host: PeerAddress, seed: bytes, offline_hint: str) -> None:
    """Dial with the key of an invite, call ``invite.use`` once, and hang up. Raises ApiError."""
    guest, keyring = _Guest(context.keyring.id), context.keyring.for_invite(seed)
    dialer = Dialer(keyring, guest, Handshakes(), guest.failed, context.shell.transports)
    dialer.begin(host.address, host.peer)
    try:
        async with asyncio.timeout(limits.DIAL_S_MAX + limits.ANSWER_S_MAX):
            result = await guest.results.get()
    except TimeoutError as error:
        raise unreachable(error, offline_hint) from error
    finally:
        dialer.stop()
        if guest.link is not None:
            guest.link.close("stopping")
    if isinstance(result, str) and result != NOT_ACCEPTED:
        raise unreachable(ConnectionError(result), offline_hint)
    refusal = result.error if isinstance(result, CallEnded) else result
    if refusal == REFUSALS["failed"]:
        raise ApiError("unreachable", N_("The other side cannot publish right now."), TRY_LATER)
    if isinstance(refusal, str) and refusal != "already following":
        other = N_("The invite was refused: “{words}”.", words=quoted(refusal))
        raise ApiError("refused", _REFUSED.get(refusal, other), ASK_FOR_NEW)
