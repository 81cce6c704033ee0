"""A host's side of a poster: agrees to it, forwards requests, and brings admitted people in."""

import asyncio
import time
from collections.abc import Callable, Collection
from contextlib import suppress

from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.posters.admissions import Admissions, has_entered
from lichen.features.invites.posters.helper import Helper, State
from lichen.features.invites.posters.keys import stewards_of
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX, MEMBER, Circle
from lichen.feed.hosts import is_join_link
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId, MsgId
from lichen.feed.posters import (
    NOTE_CHARACTERS_MAX,
    SignedRequest,
    encode_deleted,
    open_requests,
    request_claim,
)
from lichen.feed.rooms import encode_signature
from lichen.node.errors import ApiError, store_errors
from lichen.node.interface.peer import Peer
from lichen.node.invites.pending_circles import Admission, PendingCircle
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.store.views.groups import additions_of
from lichen.text.lines import clean_line
from lichen.words import N_

__all__ = [
    "enter_admitted",
    "forward_hosted",
    "has_entered",
    "offer_hosting",
    "report_deleted",
    "sign_request",
]

DELETED_PER_MESSAGE = 50
"""The ids that fit into one message to the steward."""
INVITATION_S_MAX = 5.0
"""How long a newcomer waits for the key, which the steward sends just after the admission."""


async def offer_hosting(service: Service, circle: str, link: str) -> None:
    """Agree to the present poster of a circle, or withdraw with an empty link. Raises ApiError."""
    circles = service.peer_for("").circles
    own = service.keyring.id
    async with circles.lock:
        found = await circles.find(circle)
        offer = (_poster_to_host(found, own, link), link) if link else None
        if found.hosts.get(own) != offer:
            hosting: JsonValue = {"poster": offer[0], "link": link} if offer else None
            await circles.publish({"type": MEMBER, "hosting": hosting}, found)
            await circles.folded()


def _poster_to_host(circle: Circle, own: FeedId, link: str) -> FeedId:
    if circle.group is None:
        words = N_("Only a private circle can have a host: here, all names would be public.")
        raise ApiError("refused", words)
    if own not in circle.remaining() or not circle.has_joined(own):
        raise ApiError("refused", N_("Only a member of a circle can invite to it."))
    if not is_join_link(link):
        raise ApiError("usage", N_("This is not the link of a poster."))
    if circle.poster is None or circle.poster.until_ms <= time.time() * 1000:
        return own  # it names no poster, but lets the steward make one without a room
    return circle.poster.id


def sign_request(
    identity: Identity, poster: FeedId, name: str, note: str, *, was_here: bool = False
) -> SignedRequest:
    """Return a request with name and note as short lines. Raises ApiError without a name."""
    name, note = clean_line(name, ASKED_NAME_CHARACTERS_MAX), clean_line(note, NOTE_CHARACTERS_MAX)
    if not name:
        raise ApiError("usage", N_("Give your name, so that the circle knows who asks."))
    signature = identity.sign(request_claim(poster, identity.id, name, note))
    return SignedRequest(poster, identity.id, name, note, encode_signature(signature), was_here)


async def forward_hosted(service: Service, circle: MsgId, request: SignedRequest) -> State:
    """Give the steward a request unless they have it, and return its state. Raises ApiError."""
    with store_errors(), automatic():
        return await Helper.of(service).take(circle, request, is_hosted=True)


async def report_deleted(service: Service, kept: Callable[[], Collection[FeedId]]) -> None:
    """Tell stewards of the open requests whose keys are not among those kept. Raises ApiError."""
    peer = service.peer_for("")
    async with service.lock("helper"):
        await peer.circles.folded()
        for circle, requests in await asyncio.to_thread(_open_here, peer):
            gone = [each for each in requests if each.feed not in kept()]
            for start in range(0, len(gone), DELETED_PER_MESSAGE):
                content = encode_deleted(gone[start : start + DELETED_PER_MESSAGE], circle)
                with store_errors(), automatic():
                    await peer.private.publish(content, [circle.steward])


def _open_here(peer: Peer) -> list[tuple[Circle, list[SignedRequest]]]:
    """Return the open requests that the owner has forwarded as a host, for each circle."""
    if not peer.circles.has_feed(peer.id):
        return []
    found = []
    for circle in peer.circles.joined():
        waiting = open_requests(circle, peer.circles.forwarded(circle), time.time() * 1000)
        own = (each for each in waiting.values() if each.host == peer.id)
        found.append((circle, [each.request for each in own if not each.is_deleted]))
    return found


async def enter_admitted(
    member: Service, host: Service, circle: MsgId, request: SignedRequest, place: str = ""
) -> None:
    """Have a member's peer join in the background, unless they have left. Raises ApiError."""
    if await has_entered(member, circle):
        return
    found = await host.peer_for("").circles.find(circle)
    if request.feed not in found.remaining():
        return
    linked = await CircleLinks.of(host).linked(found)
    pending = PendingCircle(
        id=circle,
        creator=linked.creator,
        group=linked.group,
        name=clean_line(linked.name, ASKED_NAME_CHARACTERS_MAX),
        inviter=host.keyring.id,
        accepted_s=time.time(),
        awaits="circle",
        place=place,
    )
    stewards = await asyncio.to_thread(stewards_of, host, found)
    if linked.group is not None:
        with suppress(ApiError), store_errors(), automatic():  # else it accepts later
            await wait_at_most(INVITATION_S_MAX, _invited(host, linked.group, request.feed))
            await member.groups._accept_ahead(linked.group, host.groups)
    await Admissions.of(member).begin(Admission(pending, tuple(stewards)))


async def _invited(host: Service, group: str, feed: FeedId) -> None:
    """Wait until the host has the message that gives somebody the key of a group."""
    views = host.groups.memberships.private.views
    while True:
        changed = host.circle_feeds.next_change()
        if await asyncio.to_thread(additions_of, views, group, feed, 1):
            return
        await changed.wait()
