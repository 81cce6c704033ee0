"""Uses an invite or an address that a paired device has sent.

A paired device, such as the owner's phone, uses the web app from afar, and is lost more easily than
the computer. It must not reach other programs on this computer or its network through the peer. So
only public hosts are dialled, and addresses that the peer knows already. Web links and aliases need
no check here: they lead only to public hosts, whoever uses them.

``pages/joining.py`` calls this module instead of ``join.py`` when a form comes from a device. An
address may have several alternative parts, separated by ``;``. Forbidden parts are dropped, and the
invite is refused only if an address has none left.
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
    """Raise ApiError for the poster of a host whose site is at a private IP address.

    Call it before ``join.open_invite``, since even opening such a link calls that address.
    """
    if isinstance(invite, SiteLink) and local_host(invite.website):
        raise _only_on_computer()


async def join_from_device(service: Service, invite: Invite) -> Joined:
    """Accept an invite without the addresses that a device may not choose. Raises ApiError.

    The page has asked for consent already, so a link's circle is joined too.
    """
    http = service.http_client
    opened = await join.open_invite(service, invite)
    match opened:
        case FriendLink():
            opened = await permitted_link(service, opened)
            if isinstance(invite, ShortLink):
                # Go on with the link that was checked. Given ``invite``, ``join.join`` would fetch
                # it again, unchecked. Given ``opened``, it would take it for a long link.
                return await join.befriend(service, opened, invite, joins_circle=True)
        case PubInvite():
            opened = replace(opened, pub=await _permitted_address(service, http, opened.pub))
        case OpenRoom():
            opened = OpenRoom(await _permitted_address(service, http, opened.room))
        case PeerAddress():
            # ``service.http_client`` may allow loopback, for trying a room on this computer. That
            # is meant only for invites, so a plain address is checked with a client that does not.
            opened = await _permitted_address(service, HttpClient(service.route), opened)
    return await join.join(service, opened, joins_circle=True)


async def permitted_link(service: Service, link: FriendLink) -> FriendLink:
    """Return a link without the addresses that a device may not choose. Raises ApiError."""
    friend = await _permitted_address(service, service.http_client, link.friend)
    room = link.room and await _permitted_address(service, service.http_client, link.room)
    return replace(link, friend=friend, room=room)


async def _permitted_address(
    service: Service, http: HttpClient, target: PeerAddress
) -> PeerAddress:
    """Return the known, tunnelled and public parts of an address. Raises ApiError if none is.

    A tunnelled part names a room or an introducer by its id, and no host.
    """
    known = _known_addresses(service)
    parts = []
    for part in target.address.split(";"):
        try:
            if part not in known and room_of(part) is None:
                await http.require_public(part)
        except ApiError as error:
            # "refused" means a private host, whose part is dropped. Other errors, such as a name
            # that cannot be looked up, are the caller's to report.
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
    """Return the parts of saved addresses, of rooms, and of those announced by peers nearby."""
    own_hosts = interface_addresses()
    nearby = service.shell.core.snapshot().staged
    addresses = [
        *(saved.address for saved in service.store.local.addresses()),
        *(room.address for room in service.rooms.joined.values()),
        # A device can announce an address itself, so one on this computer does not count.
        *(peer.address for peer in nearby if parse_net_address(peer.address).host not in own_hosts),
    ]
    # A saved address can be in another notation than the one that reading an invite gives.
    targets = [parsed for parsed in map(parse_invite, addresses) if isinstance(parsed, PeerAddress)]
    return {part for target in targets for part in target.address.split(";")}
