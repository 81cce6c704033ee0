"""Uses an invite or an address that a paired device has sent.

A device must not reach other programs on this computer or its network through the peer. So only
public hosts are dialled, and addresses that the peer knows already. Web links and aliases need no
check here: they lead only to public hosts, whoever uses them.
"""

from msgspec.structs import replace

from lichen.features.invites import join
from lichen.features.invites.api import Joined
from lichen.feed.addresses import parse_net_address
from lichen.feed.hosts import local_host
from lichen.feed.invites import FriendLink, Invite, OpenRoom, PeerAddress, PubInvite, parse_invite
from lichen.feed.rooms import room_of
from lichen.feed.short_links import ShortLink, SiteLink
from lichen.node.errors import ApiError
from lichen.node.net.http import HttpClient, interface_addresses
from lichen.node.runtime.service import Service
from lichen.words import N_


def refuse_wifi_poster(invite: Invite) -> None:
    """Raise ApiError for a poster on a Wi-Fi, since even opening it calls a private address."""
    if isinstance(invite, SiteLink) and local_host(invite.website):
        raise _only_on_computer()


async def join_from_device(service: Service, invite: Invite) -> Joined:
    """Accept an invite without the addresses that a device may not choose. Raises ApiError."""
    http, opened = service.http_client, await join.open_invite(service, invite)
    match opened:
        case FriendLink():
            opened = await permitted_link(service, opened)
            if isinstance(invite, ShortLink):
                # Asked a second time, the room could answer with another link.
                return await join.befriend(service, opened, invite, joins_circle=True)
        case PubInvite():
            opened = replace(opened, pub=await _permitted(service, http, opened.pub))
        case OpenRoom():
            opened = OpenRoom(await _permitted(service, http, opened.room))
        case PeerAddress():
            # Loopback that is allowed for trying a room is allowed only for invites.
            opened = await _permitted(service, HttpClient(service.route), opened)
    return await join.join(service, opened, joins_circle=True)


async def permitted_link(service: Service, link: FriendLink) -> FriendLink:
    """Return a link without the addresses that a device may not choose. Raises ApiError."""
    friend = await _permitted(service, service.http_client, link.friend)
    room = link.room and await _permitted(service, service.http_client, link.room)
    return replace(link, friend=friend, room=room)


async def _permitted(service: Service, http: HttpClient, target: PeerAddress) -> PeerAddress:
    """Return the known, tunnelled and public parts of an address. Raises ApiError if none is."""
    known = _known_addresses(service)
    parts = []
    for part in target.address.split(";"):
        try:
            if part not in known and room_of(part) is None:
                await http.require_public(part)
        except ApiError as error:
            if error.slug != "refused":
                raise
        else:
            parts.append(part)
    if not parts:
        raise _only_on_computer()
    return PeerAddress(";".join(parts), target.peer)


def _only_on_computer() -> ApiError:
    return ApiError(
        "refused",
        N_("This leads to your own computer or to a private network."),
        N_("Use it on the computer that runs your Lichen."),
    )


def _known_addresses(service: Service) -> set[str]:
    """Return the saved addresses, and those that are announced for other computers nearby."""
    own = interface_addresses()
    nearby = service.shell.core.snapshot().staged
    addresses = [
        *(each.address for each in service.store.local.addresses()),
        *(each.address for each in service.rooms.joined.values()),
        # A device can announce an address itself.
        *(each.address for each in nearby if parse_net_address(each.address).host not in own),
    ]
    # A saved address can be in another notation than the one that reading an invite gives.
    parsed = [each for each in map(parse_invite, addresses) if isinstance(each, PeerAddress)]
    return {part for each in parsed for part in each.address.split(";")}
