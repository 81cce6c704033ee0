"""The members' methods for a poster: making it, choosing its helpers, and answering requests."""

import asyncio
import os
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from secrets import token_hex

from msgspec.structs import replace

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

PEOPLE_PER_ENTRY = 10
"""The people who fit into a group message, with the longest names."""
DECLINED_MAX = 5_000
"""Declined requests that are remembered: more than ten full posters have."""
HISTORY_WARNING = N_("They can read everything that was ever written in this circle.")
_IN_PLACE_HINT = N_("So that they count once, add --in-place-of WHO. If they are new, add --new.")


async def make_poster(service: Service, request: api.MakePoster) -> api.PosterRow:
    """Name a new poster in the minutes. With a host, it needs no link in a room."""
    rendezvous.check_days(request.days)
    circle = await stewarded_circle(service, request.circle)
    await asyncio.to_thread(service.peer_for("").circles.check_poster_keys, circle)
    token = token_hex(16) if circle.group else ""  # public minutes keep no secret
    last_day = moment_at(time.time() + request.days * DAY_S)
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
        poster["id"] = service.keyring.for_invite(os.urandom(32)).id
    made = await _record(service, circle.id, {"poster": poster})
    if circle.group is None:
        return made
    for feature in service.features:
        if feature.on_poster is not None:
            await feature.on_poster(service, circle.id)
    return await _after_change(service, circle.id)


def is_hosting(service: Service) -> bool:
    """Return whether the owner has turned hosting on."""
    return service.home.is_host


def can_have_host(service: Service, circle: Circle) -> bool:
    """Return whether somebody is known who could host the people who use a circle's poster."""
    is_known = is_hosting(service) or service.settings.hosted or circle.host_origins()
    return circle.group is not None and bool(is_known)


async def _store_link(
    service: Service, circle: Circle, request: api.MakePoster, terms: LinkedPoster
) -> dict[str, JsonValue]:
    """Return the fields of a poster that lead to a room; none if the room keeps no link."""
    require_running(service.context)
    room = await _room_for(service, circle, request.room)
    link = await _full_link(service, circle, room, terms)
    short = await service.rooms.store_link(room.id, encode_friend_link(link), request.days)
    if not short:
        return {}
    key = service.keyring.for_invite(link.seed).id
    fields: dict[str, JsonValue] = {"id": key, "room": room.id, "doors": [*terms.doors]}
    if circle.group is None:
        await keep_link(service, key, short)
    else:
        fields["link"] = short
    return fields


async def _room_for(service: Service, circle: Circle, name: str) -> JoinedRoom:
    if not service.rooms.joined:
        hint = N_("Join the room first, with an invite.")
        if circle.group is None or name or not features.KEEPS_RUNNING:  # a host is no alternative
            raise ApiError("unreachable", N_("A poster needs a room."), hint)
        hint = N_(
            "For phones on this Wi-Fi, add --wifi. For more ways: lichen host setup. "
            "Computers on this Wi-Fi need no poster: lichen invitation create CIRCLE"
        )
        raise ApiError("unreachable", NOWHERE, hint)
    rooms = [service.rooms.find(name)] if name else rendezvous.best_rooms(service)
    room = next((each for each in rooms if service.rooms.stores_links(each.id)), rooms[0])
    await rendezvous.enter_as_attendant(service, room)
    return room


async def _full_link(
    service: Service, circle: Circle, room: JoinedRoom, terms: LinkedPoster
) -> FriendLink:
    own, linked = service.keyring.id, await CircleLinks.of(service).describe(circle.id)
    return FriendLink(
        friend=PeerAddress(tunnel_address(room.id, own), own),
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
    if service.keyring.id not in (circle.steward, *circle.remaining()):
        raise ApiError("refused", N_("Only a member of a circle can invite to it."))
    poster = circle.poster
    used = 0
    forwarded = await asyncio.to_thread(circles.forwarded, circle)
    if poster is not None:
        counts = count_forwarded(circle, forwarded, poster.id)
        used = max((counts[helper] for helper in takers(circle)), default=0)
    state = _state(circle, forwarded)
    full = full_helpers(circle, forwarded)
    if poster is not None and await asyncio.to_thread(Helper.of(service).has_moved, circle):
        state = "revoked"
    short = short_link(service, poster) if poster and state in ("open", "full") else None
    hosts = circle.poster_hosts() if state in ("open", "full") else []
    # Words bring back the agreement to a poster, but not the site.
    is_site_lost = hosts[:1] == [service.keyring.id] and not is_hosting(service)
    hosts = hosts[1:] if is_site_lost else hosts
    host = hosts[0] if hosts else None
    is_dead = is_site_lost and not (host or short)
    awaited = [service.keyring.id] if is_site_lost and not host else _awaited_hosts(service, circle)
    return api.PosterRow(
        circle=circle.id,
        name=clean_line(circle.name, len(circle.name)),
        state=state,
        link=short.text if short else "",
        host=host,
        host_link=link_to_host(service, circle, host) if host else "",
        needs_host=state == "open" and (not takers(circle) or is_dead),
        expires_s=poster.until_ms / 1000 if poster else None,
        doors=circle.helpers(),
        volunteers=circle.volunteers(),
        used=min(used, REQUESTS_MAX),
        obstacle=_obstacle(service, circle, full),
        warning=_warning(service, circle, full) if state == "open" else None,
        is_private=circle.group is not None,
        awaited_hosts=awaited if state == "open" else [],
        standby_link=standby_link(circle, host) if host else "",
    )


def _awaited_hosts(service: Service, circle: Circle) -> list[FeedId]:
    """Return who has to agree. The host of a hosted steward may have to join the circle first."""
    terms = service.settings.hosted
    if terms is None or circle.steward != service.keyring.id or takers(circle):
        return circle.awaited_hosts()
    has_left = terms.host in circle.host_offers and terms.host not in circle.remaining()
    return circle.awaited_hosts() or ([] if has_left else [terms.host])


def _state(circle: Circle, forwarded: Sequence[Statement]) -> str:
    if circle.poster is None:
        return "revoked" if circle.posters else "none"
    if circle.poster.until_ms <= time.time() * 1000:
        return "expired"
    return "full" if is_full(circle, forwarded) else "open"


def _obstacle(service: Service, circle: Circle, full: set[FeedId]) -> str | None:
    poster = circle.poster
    own = service.keyring.id
    if poster is None or poster.room is None or own not in circle.helpers():
        return None
    if not _can_be_found(service, poster, own):
        return "unlisted"
    if own in full:
        return "full"
    room = service.shell.core.room(poster.room)
    if room.presence is not Presence.PRESENT:
        return "away"
    return None if room.metadata.membership else "guest"


def _warning(service: Service, circle: Circle, full: set[FeedId]) -> str | None:
    poster = circle.poster
    if circle.steward != service.keyring.id:
        return None if circle.knows_posters(circle.steward) else "old-steward"
    if circle.is_poster_exposed():
        return "exposed"
    if poster and not all(_can_be_found(service, poster, each) for each in circle.helpers()[1:]):
        return "new-doors"
    return "crowded" if full else None


def _can_be_found(service: Service, poster: Poster, helper: FeedId) -> bool:
    """Return whether the link names a helper, or the room can list it."""
    is_listed = bool(poster.token) and poster.room not in Helper.of(service).rooms.outdated
    return is_listed or helper in poster.doors


async def revoke_poster(service: Service, request: api.RevokePoster) -> api.PosterRow:
    """Revoke the poster of a circle, if it has one."""
    circle = await stewarded_circle(service, request.circle)
    return await _record(service, circle.id, {"poster": None} if circle.poster else {})


async def offer_help(service: Service, request: api.OfferHelp) -> api.PosterRow:
    """Agree to be a helper and join the poster's room, or stop being one."""
    circles = service.peer_for("").circles
    own = service.keyring.id
    async with circles.lock:
        circle = await circles.find(request.circle)
        if own not in circle.remaining() or not circle.has_joined(own):
            raise ApiError("refused", N_("Only a member of a circle can invite to it."))
        if circle.door_offers.get(own) != request.agrees:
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
    if link.room and link.room.peer == poster.room and link.circle and link.circle.id == circle.id:
        await service.http_client.require_public(link.room.address)
        name = await join.own_name(service, is_public=circle.group is None)
        await join.ask(service, link, short, name or "?", "")


async def choose_helpers(service: Service, request: api.ChooseHelpers) -> api.PosterRow:
    """Choose the helpers among the volunteers."""
    circle = await stewarded_circle(service, request.circle)
    people = [each for each in dict.fromkeys(request.people or ()) if each != circle.steward]
    if len(people) >= HELPERS_MAX or not set(people).issubset(circle.volunteers()):
        raise ApiError("usage", N_("Choose at most two of the members who have agreed."))
    helpers: JsonValue = None if request.people is None else [*people]
    return await _record(service, circle.id, {"doors": helpers})


async def list_requests(
    service: Service, request: api.ListPosterRequests
) -> list[api.PosterRequestRow]:
    """Return the requests that wait for the owner."""
    peer = service.peer_for("")
    circle = await peer.circles.find(request.circle)
    read = peer.circles.poster_requests
    found = await asyncio.to_thread(read, circle, with_declined=request.with_declined)
    earlier = await asyncio.to_thread(peer.circles.replaceable, circle) if found else []
    faces = await peer.faces([*circle.members, *earlier], is_private=True) if found else {}
    shapes = {feed: {*shapes_of(e.name), *shapes_of(e.own_name)} for feed, e in faces.items()}
    taken = set[str]().union(*(shapes.get(feed, ()) for feed in (peer.id, *circle.members)))
    has_nearby = any(asked.is_nearby and not asked.is_declined for asked in found)
    expects_nearby = has_nearby or peer.own_invitation(circle.id) is not None
    return [
        api.PosterRequestRow(
            feed=each.feed,
            name=each.name,
            note=each.note,
            code=each.code,
            asked_s=each.asked_s,
            door=each.helper,
            host=each.host,
            has_namesake=each.has_namesake or not taken.isdisjoint(shapes_of(each.name)),
            was_removed=each.was_removed,
            is_declined=each.is_declined,
            was_here=each.was_here,
            is_nearby=each.is_nearby,
            is_among_nearby=expects_nearby and not each.is_nearby,
            resembles=[
                feed
                for feed in earlier
                if feed != each.feed and not shapes[feed].isdisjoint(shapes_of(each.name))
            ],
        )
        for each in found
    ]


async def admit(service: Service, request: api.AdmitRequests) -> api.AnsweredRequests:
    """Add people to the minutes, and send them the keys."""
    circles = service.peer_for("").circles
    async with circles.lock:
        circle = await stewarded_circle(service, request.circle)
        chosen = await asyncio.to_thread(circles.choose_requests, circle, request.people)
        if circle.group is not None and not request.share_history:
            raise ApiError("refused", HISTORY_WARNING, N_("If you want that, add --share-history."))
        if not request.as_new and (again := next((e for e in chosen if e.was_here), None)):
            words = N_("{name} says that they were here before.", name=again.name)
            raise ApiError("refused", words, _IN_PLACE_HINT)
        await asyncio.to_thread(circles.check_poster_keys, circle)
        check_room(circle, len(chosen))
        last = circle.last
        for changes in _additions(chosen):
            last = (await circles.publish(encode_entry(circle.id, last, changes), circle)).key
        await _mark(service, [each for each in chosen if each.is_declined], is_declined=False)
    with suppress(ApiError):  # they are admitted, and the helper tries again
        await Helper.of(service).take_steps()
    if any(each.host == service.keyring.id for each in chosen):
        await service.circle_feeds.settle()  # its next check may be seconds away, and a page waits
    return api.AnsweredRequests(circle.id, [each.feed for each in chosen])


def _additions(requests: Sequence[PosterRequest]) -> Iterator[dict[str, JsonValue]]:
    """Yield the changes that admit people. Those of one entry have the same host, or none."""
    for host in dict.fromkeys(each.host for each in requests):
        people = [each for each in requests if each.host == host]
        for start in range(0, len(people), PEOPLE_PER_ENTRY):
            some = people[start : start + PEOPLE_PER_ENTRY]
            names: dict[str, JsonValue] = {each.feed: each.name for each in some}
            yield {"add": [*names], "names": names, **({"host": host} if host else {})}


async def decline(service: Service, request: api.DeclineRequests) -> api.AnsweredRequests:
    """Hide requests. Their senders learn it when they next reach this peer, or from their host."""
    circles = service.peer_for("").circles
    async with circles.lock:
        circle = await stewarded_circle(service, request.circle)
        chosen = await asyncio.to_thread(circles.choose_requests, circle, request.people)
        await _mark(service, chosen, is_declined=True)
    Helper.of(service).release()
    service.circle_feeds.wake()
    if any(each.host for each in chosen):
        with suppress(ApiError):  # they are declined, and the helper tries again
            await Helper.of(service).take_steps()
    return api.AnsweredRequests(circle.id, [each.feed for each in chosen])


async def _mark(service: Service, requests: Sequence[PosterRequest], *, is_declined: bool) -> None:
    if marks := {request_mark(service.context, each) for each in requests}:
        kept = [each for each in declined_marks(service.context) if each not in marks]
        kept += marks if is_declined else ()
        await _save_declined(service, kept[-DECLINED_MAX:])


async def _save_declined(service: Service, marks: Sequence[str]) -> None:
    with store_errors():
        saved = service.store.local.set_setting(DECLINED, [*marks], is_durable=True)
        await asyncio.wrap_future(saved)
    service.hub.notify("invite")


async def stewarded_circle(service: Service, text: str) -> Circle:
    """Return a circle with its newest minutes. Raises ApiError unless the owner is its steward."""
    circles = service.peer_for("").circles
    own = service.keyring.id
    key = (await circles.find(text)).id
    if not await asyncio.to_thread(circles.has_feed, own):
        words = N_("Some messages of this circle are not indexed yet.")
        raise ApiError("refused", words, N_("Try again in a moment."))
    circle = await circles.find(key)
    if circle.steward != own:
        raise ApiError("refused", N_("Only the steward of the circle can do this."))
    return circle


async def _record(service: Service, key: MsgId, changes: Mapping[str, JsonValue]) -> api.PosterRow:
    circles = service.peer_for("").circles
    async with circles.lock:
        circle = await stewarded_circle(service, key)
        if changes:
            await circles.publish(encode_entry(key, circle.last, changes), circle)
    return await _after_change(service, key)


async def _after_change(service: Service, key: MsgId) -> api.PosterRow:
    await service.peer_for("").circles.folded()
    await Helper.of(service).refresh()
    return await show_poster(service, api.ShowPoster(key))
