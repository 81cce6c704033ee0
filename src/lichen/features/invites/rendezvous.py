"""Makes friend links, choosing where the friend will reach this peer.

A friend link makes its user and the owner follow each other. It must name a way to this peer, which
usually has no public address. The ways are:

- a tunnel through a *room*, a server that relays connections to the peers in it;
- the *offered* addresses, which the owner has turned on with ``lichen reach``;
- an address on which this peer listens, or one that the owner gives;
- for a link into a private circle, the owner's *site*, if they host members' phones.

A joined room is preferred unless the request asks for a direct way. ``FriendLinks`` saves the link,
and answers its user. Posters use the same ranking of rooms, and the same limit on days.
"""

import asyncio
import os
from functools import partial
from ipaddress import IPv6Address, ip_address

import msgspec

from lichen.features.invites import friend_links
from lichen.features.invites.api import InviteFriend
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.friend_links import FriendLinks, IssuedLink
from lichen.features.reach.reach import Reach
from lichen.feed.addresses import parse_net_address
from lichen.feed.hosts import local_host
from lichen.feed.invites import FriendLink, LinkedCircle, PeerAddress, parse_direct_address
from lichen.feed.message import FeedId
from lichen.feed.rooms import tunnel_address
from lichen.feed.sites import site_address
from lichen.gossip.connections.attendance import Presence
from lichen.node.errors import ApiError
from lichen.node.invites.rooms import JoinedRoom
from lichen.node.net.connect import require_running
from lichen.node.net.transports.transport import EVERY_IPV6
from lichen.node.runtime.context import Context
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.service import Service
from lichen.node.signing.rules import CERTAIN
from lichen.text.lines import clean_line
from lichen.words import N_

DAYS_MAX = 365
NAME_CHARACTERS_MAX = friend_links.NAME_CHARACTERS_MAX
TEXT_BYTES_MAX = 600
"""The limit for a link's name and note together, in UTF-8.

Escaped, that many bytes fill most of the largest QR code.
"""
HISTORY_WARNING = N_(
    "Whoever uses this link gets the key of the circle's group. They can read everything that was "
    "ever written there, and nobody can take that back."
)
_ADMITTING_FEATURES = frozenset({"room1", "alias", "createInvite"})
"""The features by which a room shows that a newcomer can get in.

A room with ``room1`` is open to all, one with ``alias`` admits guests, and one with
``createInvite`` gives us invites.
"""


async def invite_friend(service: Service, request: InviteFriend) -> IssuedLink:
    """Create a friend link. Raises ApiError."""
    require_running(service.context)
    own_id = service.keyring.id
    name = request.name
    if name is None:
        name = (await service.peer_for("").faces(()))[own_id].public_name or ""
    name = clean_line(name, NAME_CHARACTERS_MAX)
    note = clean_line(request.note, TEXT_BYTES_MAX)
    check_link(service.context, request.days, name + note)
    circle = await _linked_circle(service, request) if request.circle else None
    replaced_id = await _replaced_member(service, request) if request.in_place_of else None
    room, room_invite = await _room_for(service, request)
    if room is None:
        address = _direct_address(service, request, circle)
    else:
        # If the owner has named a room, the link leads only through that room.
        offered = () if request.room else Reach.of(service).addresses.offered
        address = ";".join((*offered, tunnel_address(room.peer, own_id)))
    link = FriendLink(
        friend=PeerAddress(address, own_id),
        seed=os.urandom(32),
        room=room,
        room_invite=room_invite,
        name=name,
        note=note,
        circle=circle,
    )
    shorten = partial(service.rooms.store_link, room.peer, days=request.days) if room else None
    return await FriendLinks.of(service).make(link, request.days, shorten, replaced_id)


async def _replaced_member(service: Service, request: InviteFriend) -> FeedId:
    """Return the member whose place the user of a link takes. Raises ApiError."""
    circles = service.peer_for("").circles
    if not request.circle:
        raise ApiError("usage", N_("To invite somebody in a member's place, name the circle."))
    feed = FeedId(request.in_place_of)
    await asyncio.to_thread(circles.check_replaceable, await circles.find(request.circle), feed)
    return feed


async def _room_for(service: Service, request: InviteFriend) -> tuple[PeerAddress | None, str]:
    """Return the room of a new link and an invite to that room. Raises ApiError.

    The room is None for a direct link. The invite is empty then, or if the room gives us none.
    """
    is_direct = request.local or request.direct or request.address
    if not request.room and (is_direct or not service.rooms.joined):
        return None, ""
    room = service.rooms.find(request.room) if request.room else best_rooms(service)[0]
    try:
        await enter_as_attendant(service, room)
        return PeerAddress(room.address, room.id), await service.rooms.new_invite(room)
    except ApiError:
        # A room that the owner has not named can be left out, if there are offered addresses.
        if request.room or not Reach.of(service).addresses.offered:
            raise
        return None, ""


async def _linked_circle(service: Service, request: InviteFriend) -> LinkedCircle:
    """Return what a new link says of its circle. Raises ApiError.

    For a private circle, the owner must have agreed that the link's user can read its history.
    """
    circle = await CircleLinks.of(service).describe(request.circle)
    if circle.group is not None and not request.share_history:
        raise ApiError("refused", HISTORY_WARNING, N_("If you want that, add --share-history."))
    return msgspec.structs.replace(circle, name=clean_line(circle.name, NAME_CHARACTERS_MAX))


def check_days(days: int) -> None:
    """Raise ApiError if a link cannot last this long."""
    if not 1 <= days <= DAYS_MAX:
        raise ApiError("usage", N_("A link lasts from 1 to {most} days.", most=DAYS_MAX))


def check_link(context: Context, days: int, text: str) -> None:
    """Raise ApiError if the lifetime or text is invalid, or the owner cannot publish.

    ``text`` is what the owner has written for the link, such as a name and a note.
    """
    check_days(days)
    if len(text.encode()) > TEXT_BYTES_MAX:
        raise ApiError("limit", N_("The note is too long for a QR code."), N_("Shorten it."))
    # ``CERTAIN`` has the reasons that hold for any message, such as a restore that is not finished.
    if context.gate.reason() in CERTAIN:
        raise ApiError(
            "refused",
            N_("You cannot publish yet, so you could not follow your friend."),
            N_("Ask your friend for a link instead."),
        )


async def enter_as_attendant(service: Service, room: JoinedRoom) -> None:
    """Enter a room. Raises ApiError unless others can reach this peer there."""
    await service.rooms.enter(room)
    if not _can_be_reached(service.context, room):
        raise ApiError(
            "refused",
            N_("You are a guest in this room, so nobody can reach you through it."),
            N_("Ask a member for an invite."),
        )


def _can_be_reached(context: Context, room: JoinedRoom) -> bool:
    """Return whether this peer is in a room now, and is a member or the room is open."""
    status = context.shell.core.room(room.id)
    is_open = "room1" in (status.metadata.features or ())
    return status.presence is Presence.PRESENT and (status.metadata.membership or is_open)


def best_rooms(service: Service) -> list[JoinedRoom]:
    """Return the joined rooms, the best for a link first.

    Rooms in which this peer can be reached now come first. Then it counts whether a newcomer can
    get in.
    """

    def rank(room: JoinedRoom) -> tuple[bool, bool]:
        features = service.shell.core.room(room.id).metadata.features or ()
        return not _can_be_reached(service.context, room), _ADMITTING_FEATURES.isdisjoint(features)

    return sorted(service.rooms.joined.values(), key=rank)


def own_addresses(service: Service, *, is_local: bool) -> list[str]:
    """Return the public addresses of this peer, or with ``is_local`` the private ones.

    Behind a proxy, only an offered onion address is returned: the others would reveal what the
    proxy hides.
    """
    addresses = [] if is_local else list(Reach.of(service).addresses.offered)
    listening = service.addresses() if service.route.proxy is None else ()
    for address in listening:
        try:
            host = ip_address(parse_net_address(address).host)
        except ValueError:
            continue
        # Most homes have an IPv6 address, behind a firewall. So one is used only by choice, not
        # because the peer listens on all interfaces.
        if isinstance(host, IPv6Address) and service.settings.host in ("", EVERY_IPV6):
            continue
        is_in_scope = host.is_global != is_local
        if is_in_scope and (service.settings.allows_loopback or not host.is_loopback):
            addresses.append(address)
    return list(dict.fromkeys(addresses))


def site_addresses(service: Service, circle: LinkedCircle | None) -> list[str]:
    """Return the address of the owner's public site, for a link into a private circle.

    The list is empty for any other link, since a site accepts only the people of its circles.
    """
    if circle is None or circle.group is None:
        return []
    sites = (
        feature.hosted_site(service) for feature in used_features(service) if feature.hosted_site
    )
    origins = (site.origin for site in sites if site.origin and not local_host(site.origin))
    return [site_address(origin, service.keyring.id) for origin in origins]


def _direct_address(service: Service, request: InviteFriend, circle: LinkedCircle | None) -> str:
    """Return the address for a link without a room; alternatives are separated by ``;``.

    Raises ApiError if there is none, with the advice that fits.
    """
    if request.address:
        # An IPv6 host may be typed in brackets, which a peer's address does not have.
        host_and_port = request.address.strip().replace("[", "").replace("]", "")
        parsed = parse_direct_address(f"{host_and_port}:{service.keyring.id}")
        if parsed is None:
            raise ApiError("usage", N_("The address must have the form HOST:PORT."))
        return parsed.address
    sites = [] if request.local else site_addresses(service, circle)
    if addresses := sites + own_addresses(service, is_local=request.local):
        return ";".join(addresses)
    if request.local:
        hint = N_("Connect to a Wi-Fi, without a proxy, or join a room.")
        raise ApiError("unreachable", N_("Your Lichen cannot be reached on a local network."), hint)
    if service.home.server_kind == "pub":
        message = N_("This is the folder of a pub, which does not have this command.")
        raise ApiError("refused", message, N_("Next: {command}", command="lichen pub invite"))
    # ``streets`` describes those of the owner's circles that have a host. If this one has a site,
    # the host's web address, the friend can join there.
    streets = service.circle_feeds.needs.streets
    if circle and any(street.circle == circle.id and street.sites for street in streets):
        hint = N_("Send the link of the circle's poster instead, or ask its host for a link.")
        raise ApiError("unreachable", N_("Friends cannot reach your computer directly."), hint)
    raise ApiError(
        "unreachable",
        N_("Friends cannot reach your computer directly.")
        if service.rooms.joined
        else N_("There is no place to meet: you are in no room and have no public address."),
        N_(
            "Let friends reach you: lichen reach. Or find a room: lichen rooms find. "
            "For a friend on the same Wi-Fi, add --local."
        ),
    )
