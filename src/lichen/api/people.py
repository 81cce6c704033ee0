"""The calls about people and connections: who follows whom, who is near."""

import asyncio
import time
from collections.abc import Sequence

import msgspec

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_feed_id
from lichen.gossip import events
from lichen.gossip.connections.session import PeerStatus
from lichen.node.errors import ApiError
from lichen.node.net.connect import parse_peer_address, reach
from lichen.node.values import to_json
from lichen.words import N_


async def is_following(call: OwnCall) -> JsonValue:
    """Return whether ``source`` follows ``dest``."""
    return _edge(call) == 1


async def is_blocking(call: OwnCall) -> JsonValue:
    """Return whether ``source`` blocks ``dest``."""
    return _edge(call) == -1


def _edge(call: OwnCall) -> int | None:
    options = call.options()
    source, target = options.get("source"), options.get("dest")
    if source is None or target is None:
        return None
    if not isinstance(source, str) or not isinstance(target, str):
        raise ApiError("usage", N_("{names} must be feed ids.", names="source, dest"))
    edges = call.service.shell.core.graph.edges(FeedId(clean_pasted(source)))
    return edges.get(FeedId(clean_pasted(target)))


async def hops(call: OwnCall) -> JsonValue:
    """Return feed to hops; negative: blocked or no longer followed."""
    return {str(feed): far for feed, far in call.service.shell.core.hops().items()}


async def graph(call: OwnCall) -> JsonValue:
    """Return source to target to 1 (follows), -1 (blocks) or -2 (neither any more)."""
    found: dict[str, dict[str, JsonValue]] = {}
    # Waits for the fold, so not on the event loop.
    for contact in await asyncio.to_thread(call.service.store.contacts):
        found.setdefault(contact.source, {})[contact.target] = contact.value
    return found  # type: ignore[return-value]


async def connect(call: OwnCall) -> JsonValue:
    """Connect to a multiserver address, and again whenever it is lost; return the peer's id."""
    text = call.args[0] if call.args else None
    address, peer = parse_peer_address(text)
    await reach(call.service.context, events.Address(address, peer))
    return {"peer": peer, "address": address}


async def trust(call: OwnCall) -> JsonValue:
    """Trust a peer again (its id) that once passed on what its author had not signed."""
    peer = call.args[0] if call.args else None
    peer = clean_pasted(peer) if isinstance(peer, str) else peer
    service = call.service
    if not is_feed_id(peer) or peer not in service.shell.core.snapshot().distrusted:
        raise ApiError(
            "not-found",
            N_("{peer} is not distrusted.", peer=repr(peer)),
            N_("lichen doctor lists the distrusted peers."),
        )
    service.store.local.trust(peer)
    service.shell.deliver(events.PeerTrusted(peer))
    return {"peer": peer}


async def peers(call: OwnCall) -> JsonValue:
    """Return the connected peers: who, where, since when, how much was exchanged."""
    return to_json(with_dates(call.service.shell.core.snapshot().peers))


def with_dates(peers: Sequence[PeerStatus]) -> list[PeerStatus]:
    """Return peers with ``since_s`` in seconds since 1970: the core's clock means nothing outside.

    To be called in the event loop, whose clock it is.
    """
    began = time.time() - asyncio.get_running_loop().time()
    return [msgspec.structs.replace(peer, since_s=round(began + peer.since_s, 3)) for peer in peers]
