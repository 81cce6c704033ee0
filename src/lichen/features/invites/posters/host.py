"""A host's side of a poster: agrees to it, forwards requests, and brings admitted people in.

A poster is a reusable link for asking to join a circle. A host is a member whose computer keeps the
keys, and runs the peers, of people who have only a phone. The feature ``hosting`` calls these
functions in this order:

    offer_hosting    tells the circle that the host agrees to its poster, and at which link
    sign_request     signs a newcomer's request with the key that the host has made for them
    forward_hosted   sends the request to the circle's steward, who admits or declines
    enter_admitted   has the new member's peer join, once the circle's minutes name them

``report_deleted`` keeps the steward from admitting a key that the host has deleted meanwhile.

The *minutes* are the steward's record of members and decisions, and a variable named ``minutes``
holds the ``Circle`` that is read from them. Its ``remaining()`` members have neither left nor been
removed for good, which unlike a plain removal cannot be undone. A private circle has a ``group``,
whose key decrypts its messages. Work within ``automatic`` was not asked for by the owner, so after
a restore it raises ApiError instead of publishing, until they have acted.
"""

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
"""How many ids of deleted keys fit into one message to the steward."""
INVITATION_S_MAX = 5.0
"""How long a newcomer waits for the key, which the steward sends just after the admission.

After that, they go on without it, and their peer accepts the key in the background.
"""


async def offer_hosting(service: Service, circle: str, link: str) -> None:
    """Agree to the present poster of a circle, or withdraw with an empty link. Raises ApiError.

    ``link`` is the page of the host's site at which newcomers ask. An agreement holds for one
    poster, so a new poster needs another. An unchanged offer is not published again.
    """
    circles = service.peer_for("").circles
    own_id = service.keyring.id
    async with circles.lock:
        minutes = await circles.find(circle)
        offer = (_poster_to_host(minutes, own_id, link), link) if link else None
        if minutes.hosts.get(own_id) != offer:
            hosting: JsonValue = {"poster": offer[0], "link": link} if offer else None
            await circles.publish({"type": MEMBER, "hosting": hosting}, minutes)
            await circles.folded()  # until it is indexed, the next call would not see the offer


def _poster_to_host(circle: Circle, own_id: FeedId, link: str) -> FeedId:
    """Return the poster's id for an offer to host. Raises ApiError if none may be made."""
    if circle.group is None:
        message = N_("Only a private circle can have a host: here, all names would be public.")
        raise ApiError("refused", message)
    if own_id not in circle.remaining() or not circle.has_joined(own_id):
        raise ApiError("refused", N_("Only a member of a circle can invite to it."))
    if not is_join_link(link):
        raise ApiError("usage", N_("This is not the link of a poster."))
    if circle.poster is None or circle.poster.until_ms <= time.time() * 1000:
        # The own id agrees to no poster. It announces a host, so that the steward can make a
        # poster without a room (the relay server through which a poster otherwise works).
        return own_id
    return circle.poster.id


def sign_request(
    identity: Identity, poster: FeedId, name: str, note: str, *, was_here: bool = False
) -> SignedRequest:
    """Return a signed request, with name and note cut to short lines.

    Raises ApiError without a name. ``identity`` is the key that the host has made for the newcomer.
    ``was_here``: the person says that they were a member with another identity. The signature does
    not cover that.
    """
    name = clean_line(name, ASKED_NAME_CHARACTERS_MAX)
    note = clean_line(note, NOTE_CHARACTERS_MAX)
    if not name:
        raise ApiError("usage", N_("Give your name, so that the circle knows who asks."))
    signature = identity.sign(request_claim(poster, identity.id, name, note))
    return SignedRequest(
        poster=poster,
        feed=identity.id,
        name=name,
        note=note,
        signature=encode_signature(signature),
        was_here=was_here,
    )


async def forward_hosted(service: Service, circle: MsgId, request: SignedRequest) -> State:
    """Give the steward a request unless they have it, and return its state. Raises ApiError.

    The host calls this again and again to learn the answer: "waiting", "admitted" or a refusal.
    """
    with store_errors(), automatic():
        return await Helper.of(service).take(circle, request, is_hosted=True)


async def report_deleted(service: Service, kept_feeds: Callable[[], Collection[FeedId]]) -> None:
    """Tell stewards of the open requests whose keys this host has deleted. Raises ApiError.

    ``kept_feeds`` returns the ids of the keys that the host still has. It is called after the
    requests are read, since an earlier list could lack the key of a request that has just been
    forwarded.
    """
    peer = service.peer_for("")
    async with service.lock("helper"):  # ``Helper.take`` forwards requests under this lock
        await peer.circles.folded()
        for circle, requests in await asyncio.to_thread(_open_hosted_requests, peer):
            deleted = [request for request in requests if request.feed not in kept_feeds()]
            for start in range(0, len(deleted), DELETED_PER_MESSAGE):
                content = encode_deleted(deleted[start : start + DELETED_PER_MESSAGE], circle)
                with store_errors(), automatic():
                    await peer.private.publish(content, [circle.steward])


def _open_hosted_requests(peer: Peer) -> list[tuple[Circle, list[SignedRequest]]]:
    """Return each circle with the open requests that the owner has forwarded as a host.

    Those already reported as deleted are left out. Only the own feed shows which these are, so the
    list is empty until that is indexed.
    """
    if not peer.circles.has_feed(peer.id):
        return []
    by_circle = []
    for circle in peer.circles.joined():
        waiting = open_requests(circle, peer.circles.forwarded(circle), time.time() * 1000)
        hosted = (forwarded for forwarded in waiting.values() if forwarded.host == peer.id)
        by_circle.append(
            (circle, [forwarded.request for forwarded in hosted if not forwarded.is_deleted])
        )
    return by_circle


async def enter_admitted(
    member: Service, host: Service, circle: MsgId, request: SignedRequest, place: str = ""
) -> None:
    """Have a member's peer join in the background, unless they have left. Raises ApiError.

    ``member`` is the newcomer's peer, and ``host`` the host's own. ``place`` is the house number
    for the member's profile. The circle is read from the host's peer, since the member's may have
    none of its messages yet. The call can be repeated.
    """
    if await has_entered(member, circle):
        return
    minutes = await host.peer_for("").circles.find(circle)
    if request.feed not in minutes.remaining():
        return
    linked = await CircleLinks.of(host).linked(minutes)
    pending = PendingCircle(
        id=circle,
        creator=linked.creator,
        group=linked.group,
        name=clean_line(linked.name, ASKED_NAME_CHARACTERS_MAX),
        inviter=host.keyring.id,
        accepted_s=time.time(),
        awaits="circle",  # they are admitted, so only the circle's messages are missing
        place=place,
    )
    stewards = await asyncio.to_thread(stewards_of, host, minutes)
    if linked.group is not None:
        # Give the member the key from the host's copy of the invitation. Otherwise their peer would
        # first try each message of the group in vain. If this fails, it accepts the key later.
        with suppress(ApiError), store_errors(), automatic():
            await wait_at_most(
                INVITATION_S_MAX, _wait_for_invitation(host, linked.group, request.feed)
            )
            await member.groups._accept_ahead(linked.group, host.groups)
    await Admissions.of(member).begin(Admission(pending, tuple(stewards)))


async def _wait_for_invitation(host: Service, group: str, feed: FeedId) -> None:
    """Wait until the host has the message that gives somebody the key of a group."""
    views = host.groups.memberships.private.views
    while True:
        # Get the event first, so that an invitation which arrives during the query is not missed.
        changed = host.circle_feeds.next_change()
        if await asyncio.to_thread(additions_of, views, group, feed, 1):  # one is enough
            return
        await changed.wait()
