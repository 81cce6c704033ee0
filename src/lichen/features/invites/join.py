"""Uses somebody else's invite, with one function for each kind in ``feed.invites``.

The API and the pages read a pasted text with ``read_invite``, and pass it to ``join``. The kinds:

    friend link   both people follow each other; a circle link also leads into a circle
    short link    a room stores the friend link; its maker has to confirm the user by six digits
    poster        a short link or site link with which many people ask to join a circle
    site link     the website of a host, who runs the peers of a circle's phone users
    pub invite    a server that stores feeds follows the owner, who follows it back
    room          a server that relays connections; joined by a code, an invite or a web link
    alias         a web address by which a member of a room is reached
    sign-in       a room's website asks this peer to sign a browser in
    address       a plain connection, without a follow

An invite is untrusted text, so its hosts are checked before they are dialled, mostly by
``_check_pasted``. A plain address is dialled as it is.

A follow is public. While the setting "Public network" is off, a web form has to ask its sender
before it publishes: ``require_consent`` raises an error, and the form is sent again after a yes. So
it is called before the invite is used up. ``public_network.joining`` turns that setting off for a
new user whose first step is into a private circle.
"""

import time
from collections.abc import Mapping
from contextlib import suppress

import msgspec

from lichen.features.invites import site_calls
from lichen.features.invites.api import ApplicationRow, Joined
from lichen.features.invites.approvals import Approvals
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.guest_call import follow_back, redeem, redeem_code
from lichen.features.invites.posters.applications import Applications
from lichen.feed import invites
from lichen.feed.addresses import NetAddress, parse_addresses, parse_net_address
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX
from lichen.feed.hosts import local_host
from lichen.feed.invites import Flaw, Invite, PeerAddress
from lichen.feed.member_profiles import PLACE_CHARACTERS_MAX
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.posters import NOTE_CHARACTERS_MAX
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import room_of, tunnel_address
from lichen.feed.short_links import ShortLink, SiteLink, parse_site_name
from lichen.gossip import events
from lichen.gossip.calls.rooms import IS_ROOM, METADATA
from lichen.gossip.connections.staging import local_address
from lichen.node.errors import ApiError
from lichen.node.invites import websites
from lichen.node.invites.errors import FRIEND_OFFLINE, flaw_error, prerequisite_note
from lichen.node.invites.pending_circles import (
    Application,
    PendingCircle,
    note_with_place,
    note_without_place,
)
from lichen.node.invites.rooms import NoRoomError
from lichen.node.net.connect import check_peer, id_is_no_address, reach, require_running
from lichen.node.net.relays import RefusalError
from lichen.node.runtime.context import Context
from lichen.node.runtime.service import Service
from lichen.people.network import FOLLOWS
from lichen.text.lines import clean_line
from lichen.words import N_

KINDS = ("friend", "pub", "followed", "room", "peer", "sign-in", "waiting", "site", "pub-link")
"""The outcomes of using an invite: the values of ``Joined.kind``, and ``pub-link``."""


class JoinNotice(msgspec.Struct, frozen=True):
    """What a page says about the invite that was just used."""

    kind: str
    """One of ``KINDS``."""
    peer: FeedId
    name: str
    """The name of ``peer`` if that is a joined room; otherwise empty."""


def joined_in(query: Mapping[str, str], rooms: Mapping[FeedId, str]) -> JoinNotice | None:
    """Return the outcome that a redirect has put into a page's query; None if there is none.

    ``rooms`` has the name of each joined room.
    """
    kind = query.get("joined", "")
    peer = query.get("peer")
    if kind not in KINDS or not is_feed_id(peer):
        return None
    return JoinNotice(kind, peer, rooms.get(peer, ""))


def notice_kind(invite: object, joined: Joined) -> str:
    """Return which of ``KINDS`` describes the outcome of an invite.

    It is the API's kind, except for the web invite of a pub, which the API reports as a plain
    connection. An alias is a web link and a plain connection too, but its result has a name.
    """
    is_link = isinstance(invite, invites.WebLink | invites.RoomInvite)
    is_alias = bool(joined.name)
    return "pub-link" if is_link and joined.kind == "peer" and not is_alias else joined.kind


def outcome(kind: str, name: str) -> str:
    """Describe the result of an invite; ``kind`` is one of ``KINDS``."""
    return {
        "friend": N_("You and {name} now follow each other.", name=name),
        "pub": N_("You have joined the pub {name}. You follow each other.", name=name),
        "pub-link": N_("You have joined the pub. Follow it to get the messages of its members."),
        "followed": N_(
            "{name} now follows you. Follow back as soon as you can publish.", name=name
        ),
        "room": N_("You have joined the room {name}.", name=name),
        "peer": N_("You are connected to {name}. Follow them to keep their messages.", name=name),
        "site": N_("You are connected to your circle through {name}.", name=name),
        "sign-in": N_("Your browser is signed in to the website of {name}.", name=name),
        "waiting": N_("Waiting for {name} to confirm that it is you.", name=name),
    }[kind]


def read_invite(text: str) -> Invite:
    """Return the invite in a text. A bare host name is taken for a site. Raises ApiError."""
    invite = invites.parse_invite(text)
    if invite is Flaw.UNKNOWN and is_feed_id(feed := clean_pasted(text)):
        raise id_is_no_address(feed)
    if invite is Flaw.UNKNOWN and (site := parse_site_name(text)):
        return site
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
            return await befriend(service, invite, None, joins_circle=joins_circle)
        case SiteLink():
            return await _join_at_site(service, invite, joins_circle=joins_circle)
        case ShortLink():
            link = await websites.open_link(service.http_client, invite)
            return await befriend(service, link, invite, joins_circle=joins_circle)
        case invites.PubInvite():
            return await _join_pub(service, invite)
        case invites.OpenRoom():
            await _check_pasted(service, invite.room)
            return await _join_room(service, invite.room)
        case invites.WebLink():
            return await join(service, await _look_up(service, invite.url))
        case invites.RoomInvite():
            return await _claim(service, invite)
        case invites.Alias():
            return await _connect_to_alias(service, invite)
        case invites.SignIn():
            await service.rooms.sign_in(invite)
            return Joined("sign-in", invite.room, service.rooms.find(invite.room).name)
        case invites.PeerAddress():
            return await _connect(service, invite)


async def open_invite(service: Service, invite: Invite) -> Invite:
    """Return the friend link or poster behind a short link or a site link. Raises ApiError.

    This asks the room or the site, but does not use the invite. Any other invite is returned as it
    is. So is a site link that has no secret, or whose site gives no poster but accepts the owner's
    connection, as it does for a member.
    """
    if isinstance(invite, SiteLink):  # first, since it is a subclass of ``ShortLink``
        opened = await site_calls.open_site(service, invite) if invite.secret else invite
        return opened if isinstance(opened, invites.FriendLink) else invite
    if isinstance(invite, ShortLink):
        return await websites.open_link(service.http_client, invite)
    return invite


async def _look_up(service: Service, url: str) -> Invite:
    """Return what a web link leads to: something in a room, or a host's site."""
    origin = websites.origin_of(url)
    try:
        return await websites.look_up(service.http_client, url)
    except ApiError as error:
        if error.slug == "not-found" and await site_calls.is_site(service.http_client, origin):
            return SiteLink(origin, "")
        raise


async def _join_at_site(service: Service, link: SiteLink, *, joins_circle: bool) -> Joined:
    """Ask to join with a site's poster; or connect to the site, if the owner is a member."""
    opened = await site_calls.open_site(service, link)
    if isinstance(opened, invites.FriendLink):
        return await befriend(service, opened, link, joins_circle=joins_circle)
    await reach(service.context, site_calls.address_entry(service, opened))
    return Joined("site", opened.peer, link.website.removeprefix("https://"))


async def befriend(
    service: Service, link: invites.FriendLink, short: ShortLink | None, *, joins_circle: bool
) -> Joined:
    """Accept a friend link, or ask to join with a poster. Raises ApiError.

    ``short`` is the short link or site link from which ``link`` was fetched; None for a long link.
    """
    if link.poster is None:
        is_private = bool(joins_circle and link.circle and link.circle.group)
        with service.public_network.joining(is_private=is_private):
            return await _use_friend_link(service, link, short, joins_circle=joins_circle)
    if not joins_circle:
        raise ApiError("usage", N_("A poster is only for asking to join its circle."))
    row = await ask(service, link, short, name="", note="")
    return Joined("waiting", link.friend.peer, link.name, row.code)


async def ask(
    service: Service,
    link: Invite,
    short: Invite | None,
    name: str,
    note: str,
    place: str = "",
    *,
    was_here: bool = False,
) -> ApplicationRow:
    """Ask to join the circle of a poster, and return the request's state. Raises ApiError.

    ``short`` is the link as it was entered, and ``link`` what ``open_invite`` has made of it. An
    empty ``name`` stands for the owner's own, and ``place`` is a house number. ``was_here`` says
    that the owner was in the circle with another identity. ``Applications`` saves the request, and
    repeats it until the circle's steward has decided.
    """
    require_running(service.context)
    if not (isinstance(short, ShortLink) and isinstance(link, invites.FriendLink) and link.poster):
        raise ApiError("usage", N_("This is not the link of a poster."))
    assert link.circle, "a poster has a circle"
    # A site's poster has no room. Its host is asked directly.
    room = link.room or link.friend
    is_public = link.circle.group is None
    # The owner's message that joins a public circle will be public.
    if is_public:
        service.public_network.require_consent()
    name = await asking_name(service, name, is_public=is_public)
    await CircleLinks.of(service).check(link.circle)
    if isinstance(short, SiteLink) and local_host(short.website):
        check_peer(service.context, room.peer)  # opening the link has checked its address
    else:
        await _check_pasted(service, room)
    # A site names the id of its poster. In a room, the id is the key of the link's seed.
    poster_id = link.poster.id or service.keyring.for_invite(link.seed).id
    place = clean_line(place, PLACE_CHARACTERS_MAX)
    note = note_with_place(place, note)
    request = service.keyring.sign_request(poster_id, name, clean_line(note, NOTE_CHARACTERS_MAX))
    circle = PendingCircle(
        id=link.circle.id,
        creator=link.circle.creator,
        group=link.circle.group,
        name=clean_line(link.circle.name, ASKED_NAME_CHARACTERS_MAX),
        inviter=link.friend.peer,
        accepted_s=time.time(),
        awaits="door",  # a helper, that is a member who takes requests, has yet to get this one
        code=request.code,
        place=place,
    )
    application = Application(
        circle=circle,
        request=msgspec.structs.replace(request, was_here=was_here),
        short=short,
        seed=link.seed,
        room=room,
        tag=link.poster.tag,
        until_ms=link.poster.until_ms,
        doors=link.poster.doors,
        had_room=room.peer in service.rooms.joined,  # if not, cancelling may leave the room again
        is_at_site=isinstance(short, SiteLink),
    )
    with service.public_network.joining(is_private=not is_public):
        return application_row(await Applications.of(service).begin(application))


async def asking_name(service: Service, typed: str, *, is_public: bool) -> str:
    """Return the name for a request to join: the typed one, or the owner's. Raises ApiError."""
    name = clean_line(typed, ASKED_NAME_CHARACTERS_MAX)
    name = name or await own_name(service, is_public=is_public)
    if not name:
        message = N_("Give your name, so that the circle knows who asks.")
        raise ApiError("usage", message, N_("On the command line, add: --name NAME"))
    return name


def application_row(application: Application) -> ApplicationRow:
    """Return a saved request to join as the API shows it, without its secrets."""
    circle = application.circle
    return ApplicationRow(
        circle=circle.id,
        title=circle.name,
        name=application.request.name,
        note=note_without_place(circle.place, application.request.note),
        place=circle.place,
        code=circle.code,
        asked_s=circle.accepted_s,
        state="joined" if application.has_joined else circle.refusal or circle.awaits,
        is_nearby=circle.is_nearby,
    )


async def own_name(service: Service, *, is_public: bool = False) -> str:
    """Return the owner's name as one short line; empty if there is none.

    It may be one that only private circles know. But only a public name is returned if the owner
    is hosted, or if ``is_public`` says that people outside a private circle will read it. A new
    user who has not decided about the public network is exempt from ``is_public``.
    """
    peer = service.peer_for("")
    await peer.folded()
    face = (await peer.faces((), is_private=False))[peer.id]
    needs_public_name = peer.host or (is_public and not service.public_network.is_newcomer())
    name = face.public_name if needs_public_name else face.name
    return clean_line(name or "", ASKED_NAME_CHARACTERS_MAX)


async def _use_friend_link(
    service: Service, link: invites.FriendLink, short: ShortLink | None, *, joins_circle: bool
) -> Joined:
    """Use a friend link that is no poster: join its room, call its maker, and follow back.

    With a ``short`` link this only makes a request. ``Approvals`` does the rest once it is
    confirmed.
    """
    friend = link.friend
    circle = link.circle if joins_circle else None
    if friend.peer == service.keyring.id:
        raise ApiError("usage", N_("This is your own link."), N_("Send it to your friend."))
    hosted = service.settings.hosted
    feeds_to_follow = circle.feeds_to_follow(friend.peer) if circle else [friend.peer]
    # A public follow would hint at who runs the owner's peer.
    if hosted and hosted.host in feeds_to_follow:
        message = N_("With this link you would follow your host, which everybody can see.")
        raise ApiError("refused", message, N_("Ask a member for an invitation."))
    # The long link of somebody who is followed already publishes nothing, unless it has a circle.
    if circle or short or service.context.relation(friend.peer) != FOLLOWS:
        service.public_network.require_consent("follow")
    await _check_pasted(service, friend)
    if circle is not None:
        await CircleLinks.of(service).check(circle)
    room_error = None
    if link.room is not None:
        try:
            await _check_pasted(service, link.room)
            # A restricted room lets a guest in only after seeing the short link.
            if short is not None:
                await websites.enter_with_link(service.http_client, short, service.keyring.id)
            await service.rooms.join_invited(link.room, link.room_invite)
        except ApiError as error:
            room_error = error  # the friend may be reachable without the room
    try:
        if short is not None:
            # The link's maker reads this name, and may be in none of the owner's private circles.
            leads_into_group = bool(circle and circle.group)
            name = await own_name(service, is_public=not leads_into_group)
            agreed_link = msgspec.structs.replace(link, circle=circle)
            code = await Approvals.of(service).ask(agreed_link, name)
            return Joined("waiting", friend.peer, link.name, code)
        hint = _offline_hint(service, link)
        await redeem(service.context, _worth_dialling(service, link), link.seed, hint)
    except ApiError as error:
        # If the room has failed, that is the likely reason why the friend cannot be reached.
        raise (room_error if room_error and error.slug == "unreachable" else error) from None
    is_followed = await follow_back(service.context, friend)
    if circle is not None:
        await CircleLinks.of(service).accept(circle, friend.peer)
    return Joined("friend" if is_followed else "followed", friend.peer, link.name)


def _worth_dialling(service: Service, link: invites.FriendLink) -> PeerAddress:
    """Return the friend's address without tunnels through introducers that are not connected.

    An introducer is a common friend who relays a connection, as a room does. The errors of such
    tunnels would hide why the other addresses failed. If nothing would be left, all are tried.
    """
    # ``room_of`` returns None for a part that is no tunnel.
    usable_relays = {None, link.room.peer if link.room else None, *service.shell.core.introducers()}
    parts = [part for part in link.friend.address.split(";") if room_of(part) in usable_relays]
    return PeerAddress(";".join(parts), link.friend.peer) if parts else link.friend


def _offline_hint(service: Service, link: invites.FriendLink) -> str:
    """Return what the user can do if no address of a link answers.

    The advice depends on what the link needs: Tor, a common friend, a room, or a direct address.
    """
    if needs := prerequisite_note(link):
        return needs
    hosts = [part for part in parse_addresses(link.friend.address) if isinstance(part, NetAddress)]
    if not all(map(service.route.reaches, hosts)):
        return N_("The link may work through Tor. Start Tor and run: lichen reach onion")
    if link.room:
        return FRIEND_OFFLINE
    return N_(
        "Your friend's Lichen must be running. If it is, its address may have changed or be "
        "blocked by a router: ask for a new link, or send one of your own."
    )


async def _join_pub(service: Service, invite: invites.PubInvite) -> Joined:
    """Use the code of a pub, then follow the pub and publish its address.

    Some rooms issue codes of the same form. Such a room is joined, and nothing is published.
    """
    pub = invite.pub
    service.public_network.require_consent("follow")
    await _check_pasted(service, pub)
    hint = N_("The pub may be shut down. Try again later, or ask for an invite to another one.")
    if await redeem_code(service.context, invite, hint):
        return await _join_as_member(service, pub)
    net_address = parse_net_address(pub.address)
    # The same two messages that ssb-invite publishes, including its ``autofollow``.
    contents: list[JsonValue] = [
        {"type": "contact", "contact": pub.peer, "following": True, "autofollow": True},
        {
            "type": "pub",
            "address": {"host": net_address.host, "port": net_address.port, "key": pub.peer},
        },
    ]
    is_followed = await follow_back(service.context, pub, *contents)
    return Joined("pub" if is_followed else "followed", pub.peer, net_address.host)


async def _join_as_member(service: Service, room: PeerAddress) -> Joined:
    """Join the room whose code was just used. A follow is public, so the user decides on it."""
    # A room is asked about membership only once on a connection, so an open one is dropped.
    if room.peer in service.rooms.joined:
        service.shell.deliver(events.PeerDismissed(room.peer))
    elif service.shell.is_guarded:
        # The own feed is being restored. The room may store it, but is asked for feeds only if we
        # connect before joining.
        address = events.Address(room.address, room.peer, source=events.FROM_INVITE)
        with suppress(ApiError):
            await reach(service.context, address)
    return await _join_room(service, room)


async def _claim(service: Service, invite: invites.RoomInvite) -> Joined:
    """Claim a web invite, and join the room. If the server is a pub, only connect to it."""
    room = await service.rooms.claim(invite)
    try:
        return await _join_room(service, room, websites.origin_of(invite.post_to))
    except NoRoomError:
        # Pubs issue such invites, too. A follow is public, so the user decides on it.
        service.shell.deliver(events.PeerDismissed(room.peer))
        return await _connect(service, room)


async def _join_room(service: Service, room: PeerAddress, website: str = "") -> Joined:
    joined = await service.rooms.join(room, website)
    return Joined("room", joined.id, joined.name or joined.host)


async def _connect_to_alias(service: Service, alias: invites.Alias) -> Joined:
    """Join the room of an alias, and connect through it to the alias's owner."""
    check_peer(service.context, alias.member)
    await service.http_client.require_public(alias.room.address)
    await service.rooms.join(alias.room)
    await _connect(
        service, PeerAddress(tunnel_address(alias.room.peer, alias.member), alias.member)
    )
    return Joined("peer", alias.member, alias.name)


async def _connect(service: Service, target: PeerAddress) -> Joined:
    """Connect to an address. If the peer there turns out to be a room, join it.

    A tunnel must lead through a connected introducer, or through a room that is joined already.
    """
    room_id = room_of(target.address)
    if room_id in service.shell.core.introducers():
        room_id = None  # an introducer is a connected friend, so there is no room to enter
    elif room_id is not None:
        await service.rooms.enter(service.rooms.find(room_id))
    source = events.FROM_ROOM if room_id else events.FROM_ADDRESS
    await reach(service.context, events.Address(target.address, target.peer, source=source))
    if "tunnel:" not in target.address and await _is_room(service.context, target.peer):
        return await _join_room(service, target)
    return Joined("peer", target.peer)


async def _is_room(context: Context, peer: FeedId) -> bool:
    """Return whether a connected peer is a room, by the call of Rooms 2 or else of Rooms 1."""
    with suppress(OSError):
        for method in (METADATA, IS_ROOM):
            with suppress(RefusalError):
                return bool(await context.shell.relays.ask(peer, method))
    return False


async def _check_pasted(service: Service, target: PeerAddress) -> None:
    """Raise ApiError unless the address in an invite may be dialled.

    The peer must be neither the owner nor blocked. A host name must resolve to public addresses, so
    that it cannot lead this peer to other programs on this computer or its network. A literal IP
    address may also be one on a local network, for links between people on one Wi-Fi. A tunnel
    names no host.
    """
    check_peer(service.context, target.peer)
    for part in target.address.split(";"):
        if room_of(part) is None and local_address(part, target.peer) is None:
            await service.http_client.require_public(part)
