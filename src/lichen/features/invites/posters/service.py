"""The members' methods for a poster: making it, choosing its helpers, and answering requests.

A poster is a reusable link for asking to join a circle. The circle's steward makes it, and admits
people, by adding entries to the minutes, the circle's record. A newcomer's request arrives by one
of two routes, and a poster can have both:

- through a room, a relay server that stores the link, to a helper: the steward, or a member who
  forwards it to the steward. Stored fields call a helper a ``door``.
- at the website of a host, a member who also runs the peers of people with only a phone. Only a
  private circle (one with a ``group``) can have a host.

A decline is not in the minutes. The steward's peer saves it locally, and tells hosts in private.

``invites/service.py`` registers these functions as the ``poster.*`` methods, and ``invites/api.py``
describes their requests and results. ``helper.py`` takes the requests and sends the keys.

``circle.remaining()`` are the members who have neither left nor been removed for good. The
``takers`` of a poster are its hosts, and its helpers if it has a room. Each takes up to 100
requests for one poster. Each entry of the minutes names the one before it, so entries are written
under ``circles.lock``.
"""

import asyncio
import os
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from secrets import token_hex

from msgspec.structs import replace

from lichen.appkit.indexing import has_own_minutes
from lichen.features.invites import api, join, rendezvous
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.posters.helper import Helper
from lichen.features.invites.posters.host_link import link_to_host
from lichen.features.invites.posters.rooms import keep_link, short_link
from lichen.features.invites.posters.wording import NOWHERE
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import HELPERS_MAX, MEMBER, Circle, Poster, encode_entry
from lichen.feed.helper_proofs import tag_of
from lichen.feed.invites import (
    FriendLink,
    LinkedPoster,
    PeerAddress,
    encode_friend_link,
)
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posters import REQUESTS_MAX, count_forwarded, full_helpers, is_full, takers
from lichen.feed.rooms import tunnel_address
from lichen.feed.standby import standby_link
from lichen.feed.statements import Statement
from lichen.gossip.connections.attendance import Presence
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.circles import (
    DECLINED,
    PosterRequest,
    check_room,
    declined_marks,
    request_mark,
)
from lichen.node.invites import websites
from lichen.node.invites.rooms import JoinedRoom
from lichen.node.net.connect import require_running
from lichen.node.runtime.service import Service
from lichen.people.confusables import shapes_of
from lichen.system import features
from lichen.text.lines import clean_line
from lichen.words import N_, moment_at
from lichen.words.words import DAY_S

PEOPLE_PER_ENTRY = 8
"""How many people fit into one entry of private minutes, with permits and the longest names."""
DECLINED_MAX = 5_000
"""How many declined requests are remembered.

Beyond that the oldest are forgotten, and would wait again if they are still open.
"""
HISTORY_WARNING = N_("They can read everything that was ever written in this circle.")
_IN_PLACE_HINT = N_("So that they count once, add --in-place-of WHO. If they are new, add --new.")


async def make_poster(service: Service, request: api.MakePoster) -> api.PosterRow:
    """Name a new poster in the minutes, in place of any earlier one. Raises ApiError.

    If the circle can have a host and the request names no room, a link in a room is optional.
    """
    rendezvous.check_days(request.days)
    circle = await stewarded_circle(service, request.circle)
    # Refuse a circle whose newcomers would not get the newest key of its group.
    await asyncio.to_thread(service.peer_for("").circles.check_poster_keys, circle)
    # With the token, later helpers prove their role to newcomers. Public minutes keep no secret.
    token = token_hex(16) if circle.group else ""
    last_day = moment_at(time.time() + request.days * DAY_S)
    # A poster lasts until the end of its last day.
    until_ms = int(last_day.replace(hour=23, minute=59, second=59).timestamp()) * 1000
    poster: dict[str, JsonValue] = {"until": until_ms, "token": token}
    needs_room = bool(request.room) or not can_have_host(service, circle)
    if needs_room or service.rooms.joined:
        terms = LinkedPoster(until_ms, tuple(circle.helpers()), tag_of(token))
        try:
            poster |= await _store_link(service, circle, request, terms)
        except ApiError:
            if needs_room:  # otherwise the room may have been lost together with the old host
                raise
    if "room" not in poster:
        if needs_room:
            hint = N_("It takes a Lichen room in which you may invite people. Ask its operator.")
            raise ApiError("refused", N_("This room does not keep your poster."), hint)
        # Without a room nobody dials with the poster's key, so any random id will do.
        poster["id"] = service.keyring.for_invite(os.urandom(32)).id
    row = await _add_entry(service, circle.id, {"poster": poster})
    if circle.group is None:
        return row
    # If the owner is a host, this is where they agree to their own poster.
    for feature in service.features:
        if feature.on_poster is not None:
            await feature.on_poster(service, circle.id)
    return await _after_change(service, circle.id)  # again, as ``row`` lacks that agreement


def is_hosting(service: Service) -> bool:
    """Return whether the owner has turned hosting on."""
    return service.home.is_host


def can_have_host(service: Service, circle: Circle) -> bool:
    """Return whether somebody is known who could host the people who use a circle's poster.

    That is the owner if hosting is on, the owner's own host, or whoever offers the circle a site.
    """
    is_known = is_hosting(service) or service.settings.hosted or circle.host_origins()
    return circle.group is not None and bool(is_known)


async def _store_link(
    service: Service, circle: Circle, request: api.MakePoster, terms: LinkedPoster
) -> dict[str, JsonValue]:
    """Store a poster's link in a room, and return the fields for the minutes.

    The result is empty if the room does not keep the link. Raises ApiError.
    """
    require_running(service.context)
    room = await _room_for(service, circle, request.room)
    link = await _full_link(service, circle, room, terms)
    short = await service.rooms.store_link(room.id, encode_friend_link(link), request.days)
    if not short:
        return {}
    poster_id = service.keyring.for_invite(link.seed).id
    fields: dict[str, JsonValue] = {"id": poster_id, "room": room.id, "doors": [*terms.doors]}
    if circle.group is None:  # everybody could read the link in public minutes
        await keep_link(service, poster_id, short)
    else:
        fields["link"] = short
    return fields


async def _room_for(service: Service, circle: Circle, name: str) -> JoinedRoom:
    """Enter the named room, or else the best joined one, preferably one that stores links.

    Raises ApiError if there is none, or if newcomers could not reach the owner there.
    """
    if not service.rooms.joined:
        hint = N_("Join the room first, with an invite.")
        # A host is no alternative for a public circle, if a room was named, or on Android, which
        # does not keep programs running.
        if circle.group is None or name or not features.KEEPS_RUNNING:
            raise ApiError("unreachable", N_("A poster needs a room."), hint)
        hint = N_(
            "For phones on this Wi-Fi, add --wifi. For more ways: lichen host setup. "
            "Computers on this Wi-Fi need no poster: lichen invitation create CIRCLE"
        )
        raise ApiError("unreachable", NOWHERE, hint)
    rooms = [service.rooms.find(name)] if name else rendezvous.best_rooms(service)
    room = next((joined for joined in rooms if service.rooms.stores_links(joined.id)), rooms[0])
    await rendezvous.enter_as_attendant(service, room)
    return room


async def _full_link(
    service: Service, circle: Circle, room: JoinedRoom, terms: LinkedPoster
) -> FriendLink:
    """Return the link that a room stores. The key of its new seed is the poster's id.

    Newcomers dial helpers with that key, by which a helper recognises the poster.
    """
    own_id = service.keyring.id
    linked = await CircleLinks.of(service).describe(circle.id)
    return FriendLink(
        friend=PeerAddress(tunnel_address(room.id, own_id), own_id),
        seed=os.urandom(32),
        room=PeerAddress(room.address, room.id),
        name=await join.own_name(service, is_public=circle.group is None),
        circle=replace(linked, name=clean_line(linked.name, rendezvous.NAME_CHARACTERS_MAX)),
        poster=terms,
    )


async def show_poster(service: Service, request: api.ShowPoster) -> api.PosterRow:
    """Return the poster of a circle. Raises ApiError unless the owner is a member."""
    circles = service.peer_for("").circles
    circle = await circles.find(request.circle)
    # A steward who has left keeps the role until they hand it over.
    if service.keyring.id not in (circle.steward, *circle.remaining()):
        raise ApiError("refused", N_("Only a member of a circle can invite to it."))
    poster = circle.poster
    used_count = 0
    forwarded = await asyncio.to_thread(circles.forwarded, circle)
    if poster is not None:
        counts = count_forwarded(circle, forwarded, poster.id)
        used_count = max((counts[helper] for helper in takers(circle)), default=0)
    state = _state(circle, forwarded)
    full_helper_ids = full_helpers(circle, forwarded)
    # The deputy, the steward's stand-in, has started a new circle in place of this one, whose
    # poster then takes no requests.
    if poster is not None and await asyncio.to_thread(Helper.of(service).has_moved, circle):
        state = "revoked"
    short = short_link(service, poster) if poster and state in ("open", "full") else None
    hosts = circle.poster_hosts() if state in ("open", "full") else []
    # After a restore from recovery words, the own feed still has the owner's agreement to host,
    # but their site is gone. The poster must not lead there.
    is_site_lost = hosts[:1] == [service.keyring.id] and not is_hosting(service)
    hosts = hosts[1:] if is_site_lost else hosts
    host = hosts[0] if hosts else None  # the steward's computer if it has agreed, else the earliest
    leads_nowhere = is_site_lost and not (host or short)
    awaited = [service.keyring.id] if is_site_lost and not host else _awaited_hosts(service, circle)
    return api.PosterRow(
        circle=circle.id,
        name=clean_line(circle.name, len(circle.name)),
        state=state,
        link=short.text if short else "",
        host=host,
        host_link=link_to_host(service, circle, host) if host else "",
        needs_host=state == "open" and (not takers(circle) or leads_nowhere),
        expires_s=poster.until_ms / 1000 if poster else None,
        doors=circle.helpers(),
        volunteers=circle.volunteers(),
        used=min(used_count, REQUESTS_MAX),
        obstacle=_obstacle(service, circle, full_helper_ids),
        warning=_warning(service, circle, full_helper_ids) if state == "open" else None,
        is_private=circle.group is not None,
        awaited_hosts=awaited if state == "open" else [],
        standby_link=standby_link(circle, host) if host else "",
    )


def _awaited_hosts(service: Service, circle: Circle) -> list[FeedId]:
    """Return the hosts of whom one has to agree to the poster before phones can use it.

    If a hosted steward's poster leads to nobody, that is their own host, who may have to join the
    circle first. A host who has left the circle is not waited for.
    """
    hosted_terms = service.settings.hosted
    if hosted_terms is None or circle.steward != service.keyring.id or takers(circle):
        return circle.awaited_hosts()
    has_left = (
        hosted_terms.host in circle.host_offers and hosted_terms.host not in circle.remaining()
    )
    return circle.awaited_hosts() or ([] if has_left else [hosted_terms.host])


def _state(circle: Circle, forwarded: Sequence[Statement]) -> str:
    """Return the ``state`` of a ``PosterRow``. ``circle.posters`` includes earlier posters."""
    if circle.poster is None:
        return "revoked" if circle.posters else "none"
    if circle.poster.until_ms <= time.time() * 1000:
        return "expired"
    return "full" if is_full(circle, forwarded) else "open"


def _obstacle(service: Service, circle: Circle, full_helper_ids: set[FeedId]) -> str | None:
    """Return why the owner, as a helper, gets no requests through the room; else None.

    "unlisted": newcomers cannot find them. "full": they have forwarded their limit. "away": they
    are not in the room now. "guest": they are no member of it, and so cannot be reached there.
    """
    poster = circle.poster
    own_id = service.keyring.id
    if poster is None or poster.room is None or own_id not in circle.helpers():
        return None
    if not _can_be_found(service, poster, own_id):
        return "unlisted"
    if own_id in full_helper_ids:
        return "full"
    room = service.shell.core.room(poster.room)
    if room.presence is not Presence.PRESENT:
        return "away"
    return None if room.metadata.membership else "guest"


def _warning(service: Service, circle: Circle, full_helper_ids: set[FeedId]) -> str | None:
    """Return why the steward should replace an open poster; None if there is no reason.

    "exposed": a removed member can pose as a helper. "new-doors": newcomers cannot find one of the
    helpers after the steward. "crowded": a helper is full. Other members get only "old-steward":
    the steward's peer has not shown that it knows posters.
    """
    poster = circle.poster
    if circle.steward != service.keyring.id:
        return None if circle.knows_posters(circle.steward) else "old-steward"
    if circle.is_poster_exposed():
        return "exposed"
    if poster and not all(
        _can_be_found(service, poster, helper) for helper in circle.helpers()[1:]
    ):
        return "new-doors"
    return "crowded" if full_helper_ids else None


def _can_be_found(service: Service, poster: Poster, helper: FeedId) -> bool:
    """Return whether the link names a helper, or the room can list it.

    A link names the helpers at the time of its making. A room lists later ones only if the poster
    has a token, as that of a private circle does, and the room is not too old for such lists.
    """
    is_listed = bool(poster.token) and poster.room not in Helper.of(service).rooms.outdated
    return is_listed or helper in poster.doors


async def revoke_poster(service: Service, request: api.RevokePoster) -> api.PosterRow:
    """Revoke the poster of a circle, if it has one."""
    circle = await stewarded_circle(service, request.circle)
    return await _add_entry(service, circle.id, {"poster": None} if circle.poster else {})


async def offer_help(service: Service, request: api.OfferHelp) -> api.PosterRow:
    """Agree to be a helper and join the poster's room, or stop being one."""
    circles = service.peer_for("").circles
    own_id = service.keyring.id
    async with circles.lock:
        circle = await circles.find(request.circle)
        if own_id not in circle.remaining() or not circle.has_joined(own_id):
            raise ApiError("refused", N_("Only a member of a circle can invite to it."))
        if circle.door_offers.get(own_id) != request.agrees:
            await circles.publish({"type": MEMBER, "door": request.agrees}, circle)
    if request.agrees and circle.poster is not None:
        with suppress(ApiError):  # the result names the obstacle
            await _join_room(service, circle, circle.poster)
    return await _after_change(service, circle.id)


async def _join_room(service: Service, circle: Circle, poster: Poster) -> None:
    """Use the poster, so that another helper gives this member an invite to its room."""
    short = short_link(service, poster)
    if not (short and poster.room) or service.shell.core.room(poster.room).metadata.membership:
        return
    link = await websites.open_link(service.http_client, short)
    # The steward chose the link, so it must not lead this peer to another circle, another room or a
    # private address.
    if link.room and link.room.peer == poster.room and link.circle and link.circle.id == circle.id:
        await service.http_client.require_public(link.room.address)
        name = await join.own_name(service, is_public=circle.group is None)
        await join.ask(service, link, short, name=name or "?", note="")  # a request needs a name


async def choose_helpers(service: Service, request: api.ChooseHelpers) -> api.PosterRow:
    """Choose the helpers among the volunteers. With None, the first to agree are helpers."""
    circle = await stewarded_circle(service, request.circle)
    people = [feed for feed in dict.fromkeys(request.people or ()) if feed != circle.steward]
    # The steward is always a helper, and counts towards ``HELPERS_MAX``.
    if len(people) >= HELPERS_MAX or not set(people).issubset(circle.volunteers()):
        raise ApiError("usage", N_("Choose at most two of the members who have agreed."))
    helpers: JsonValue = None if request.people is None else [*people]
    return await _add_entry(service, circle.id, {"doors": helpers})


async def list_requests(
    service: Service, request: api.ListPosterRequests
) -> list[api.PosterRequestRow]:
    """Return the requests that wait for the owner as steward, with hints on who may be asking.

    Anybody can claim a name, so each is compared with those of present and former members.
    """
    peer = service.peer_for("")
    circle = await peer.circles.find(request.circle)
    requests = await asyncio.to_thread(
        peer.circles.poster_requests, circle, with_declined=request.with_declined
    )
    # The present and former members in whose place a new identity could be admitted.
    replaceable = await asyncio.to_thread(peer.circles.replaceable, circle) if requests else []
    faces = await peer.faces([*circle.members, *replaceable], is_private=True) if requests else {}
    # Names that look alike have a shape in common.
    shapes = {
        feed: {*shapes_of(face.name), *shapes_of(face.own_name)} for feed, face in faces.items()
    }
    member_shapes = set[str]().union(*(shapes.get(feed, ()) for feed in (peer.id, *circle.members)))
    # "Nearby" requests were made with an open invitation on the Wi-Fi, and not with the poster.
    has_nearby = any(received.is_nearby and not received.is_declined for received in requests)
    expects_nearby = has_nearby or peer.own_invitation(circle.id) is not None
    return [
        api.PosterRequestRow(
            feed=received.feed,
            name=received.name,
            note=received.note,
            code=received.code,
            asked_s=received.asked_s,
            door=received.helper,
            host=received.host,
            has_namesake=(
                received.has_namesake or not member_shapes.isdisjoint(shapes_of(received.name))
            ),
            was_removed=received.was_removed,
            is_declined=received.is_declined,
            was_here=received.was_here,
            is_nearby=received.is_nearby,
            is_among_nearby=expects_nearby and not received.is_nearby,
            resembles=[
                feed
                for feed in replaceable
                if feed != received.feed and not shapes[feed].isdisjoint(shapes_of(received.name))
            ],
        )
        for received in requests
    ]


async def admit(service: Service, request: api.AdmitRequests) -> api.AnsweredRequests:
    """Add people to the minutes, and send them the keys. Raises ApiError.

    Declined requests can be admitted too. The keys of a private circle also open its earlier
    messages, so the steward has to agree to that with ``share_history``.
    """
    circles = service.peer_for("").circles
    async with circles.lock:
        circle = await stewarded_circle(service, request.circle)
        chosen = await asyncio.to_thread(circles.choose_requests, circle, request.people)
        if circle.group is not None and not request.share_history:
            raise ApiError("refused", HISTORY_WARNING, N_("If you want that, add --share-history."))
        # Somebody who returns with a new identity would count twice beside their old one.
        returning = next((received for received in chosen if received.was_here), None)
        if returning and not request.as_new:
            message = N_("{name} says that they were here before.", name=returning.name)
            raise ApiError("refused", message, _IN_PLACE_HINT)
        await asyncio.to_thread(circles.check_poster_keys, circle)
        check_room(circle, len(chosen))  # the limit of members
        last_entry_id = circle.last
        for changes in _additions(chosen):
            entry = await circles.publish(encode_entry(circle.id, last_entry_id, changes), circle)
            last_entry_id = entry.key
        # Otherwise the same request would count as declined if its sender leaves and asks again.
        await _set_declined(
            service, [received for received in chosen if received.is_declined], is_declined=False
        )
    with suppress(ApiError):  # they are admitted anyway, and ``Helper`` sends the keys later
        await Helper.of(service).take_steps()
    if any(received.host == service.keyring.id for received in chosen):
        # A phone's page at this host waits for the admission. The periodic check of the circles
        # may be seconds away.
        await service.circle_feeds.settle()
    return api.AnsweredRequests(circle.id, [received.feed for received in chosen])


def _additions(requests: Sequence[PosterRequest]) -> Iterator[dict[str, JsonValue]]:
    """Yield the entries that admit people. An entry names one host, so they are grouped by it.

    ``request.host`` keeps the newcomer's key, and is None for somebody with their own computer.
    """
    for host in dict.fromkeys(request.host for request in requests):
        people = [request for request in requests if request.host == host]
        for start in range(0, len(people), PEOPLE_PER_ENTRY):
            batch = people[start : start + PEOPLE_PER_ENTRY]
            names: dict[str, JsonValue] = {request.feed: request.name for request in batch}
            yield {"add": [*names], "names": names, **({"host": host} if host else {})}


async def decline(service: Service, request: api.DeclineRequests) -> api.AnsweredRequests:
    """Hide requests. Their senders learn it when they next reach this peer, or from their host."""
    circles = service.peer_for("").circles
    async with circles.lock:
        circle = await stewarded_circle(service, request.circle)
        chosen = await asyncio.to_thread(circles.choose_requests, circle, request.people)
        await _set_declined(service, chosen, is_declined=True)
    Helper.of(service).release()  # answer the newcomers whose calls are being held
    service.circle_feeds.wake()
    if any(received.host for received in chosen):
        with suppress(ApiError):  # they are declined anyway, and ``Helper`` tells the host later
            await Helper.of(service).take_steps()
    return api.AnsweredRequests(circle.id, [received.feed for received in chosen])


async def _set_declined(
    service: Service, requests: Sequence[PosterRequest], *, is_declined: bool
) -> None:
    """Add requests to the saved list of declined ones, or take them off.

    A request's *mark* is a hash of its poster, sender and six digits. A corrected request has other
    digits, and so waits again.
    """
    if marks := {request_mark(service.context, request) for request in requests}:
        declined = [mark for mark in declined_marks(service.context) if mark not in marks]
        if is_declined:
            declined += marks
        await _save_declined(service, declined[-DECLINED_MAX:])


async def _save_declined(service: Service, marks: Sequence[str]) -> None:
    with store_errors():
        saved = service.store.local.set_setting(DECLINED, [*marks], is_durable=True)
        await asyncio.wrap_future(saved)
    service.hub.notify("invite")


async def stewarded_circle(service: Service, text: str) -> Circle:
    """Return a circle, given by id or name, with its newest minutes.

    Raises ApiError unless the owner is its steward.
    """
    circles = service.peer_for("").circles
    own_id = service.keyring.id
    circle_id = (await circles.find(text)).id
    # An entry names the one before it, so none may be written while own entries are not indexed.
    # The circle is read again after this check, since indexing may have just ended.
    if not await has_own_minutes(service.peer_for("")):
        message = N_("Some messages of this circle are not indexed yet.")
        raise ApiError("refused", message, N_("Try again in a moment."))
    circle = await circles.find(circle_id)
    if circle.steward != own_id:
        raise ApiError("refused", N_("Only the steward of the circle can do this."))
    return circle


async def _add_entry(
    service: Service, circle_id: MsgId, changes: Mapping[str, JsonValue]
) -> api.PosterRow:
    """Add an entry with ``changes`` to the minutes, unless they are empty; return the poster."""
    circles = service.peer_for("").circles
    async with circles.lock:
        circle = await stewarded_circle(service, circle_id)
        if changes:
            await circles.publish(encode_entry(circle_id, circle.last, changes), circle)
    return await _after_change(service, circle_id)


async def _after_change(service: Service, circle_id: MsgId) -> api.PosterRow:
    """Have ``Helper`` answer by the new minutes at once, and return the poster."""
    await service.peer_for("").circles.folded()
    await Helper.of(service).refresh()
    return await show_poster(service, api.ShowPoster(circle_id))
