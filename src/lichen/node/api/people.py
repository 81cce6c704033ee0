"""The calls about people and connections: who follows whom, who is near."""

import asyncio
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING

import msgspec

from lichen.feed.addresses import AddressError, NetAddress, parse_addresses
from lichen.feed.canonical import JsonValue
from lichen.feed.invites import Flaw, PeerAddress, parse_invite
from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted, feed_in
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import room_of
from lichen.gossip import events
from lichen.gossip.connections.session import PeerStatus
from lichen.node import limits
from lichen.node.app import OwnCall, to_json
from lichen.node.errors import ApiError
from lichen.node.net.places import find_parts
from lichen.node.net.transports.transport import Transport
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.service import Service

HOPS_MAX = 8
FOLLOWS = 1
BLOCKS = -1
"""What the follow graph says of somebody who is blocked."""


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
    await reach(call.service, events.Address(address, peer))
    return {"peer": peer, "address": address}


async def reach(service: "Service", address: events.Address) -> None:
    """Connect to an address for a person, and remember it. Raises ApiError."""
    require_running(service)
    check_peer(service, address.peer)
    _require_transport(address.address, address.peer, service.shell.transports)
    waiting = asyncio.ensure_future(service.shell.connected(address.peer))
    service.shell.deliver(events.AddressAdded(address))
    try:
        async with asyncio.timeout(limits.DIAL_S_MAX + limits.HANDSHAKE_S_MAX):
            await waiting
    except (ConnectionError, TimeoutError) as error:
        is_tunnel = room_of(address.address) is not None
        raise ApiError(
            "unreachable",
            N_(
                "No connection to {address}: {reason}.",
                address=address.peer if is_tunnel else address.address,
                reason=explain_failure(str(error)),
            ),
            (is_tunnel and next_step(str(error), address.address))
            or N_("The address is saved and tried again, at growing intervals."),
        ) from error


def require_running(service: "Service") -> None:
    """Raise ApiError if the data directory is open without a network."""
    if service.doors is None:
        raise ApiError(
            "unreachable",
            N_("A running peer is needed to connect."),
            N_("Start one: lichen start"),
        )


def refuse_blocked(service: "Service", peer: FeedId) -> None:
    """Raise ApiError if the owner blocks a peer."""
    if service.shell.core.graph.value(service.keyring.id, peer) == BLOCKS:
        hint = N_("Unblock it first: lichen unfollow {peer}", peer=peer)
        raise ApiError("refused", N_("You block this peer."), hint)


def check_peer(service: "Service", peer: FeedId) -> None:
    """Raise ApiError if there can be no connection with a peer."""
    if peer == service.keyring.id:
        raise ApiError("usage", N_("That is your own address."))
    refuse_blocked(service, peer)
    if not service.shell.core.may_connect(peer):
        raise ApiError(
            "limit",
            N_("There are too many open connections."),
            N_("Close one first: lichen disconnect PEER"),
        )


def _require_transport(address: str, peer: FeedId, transports: Sequence[Transport]) -> None:
    """Raise ApiError if no part of an address can be dialled, so that it is not remembered."""
    try:
        find_parts(address, peer, transports)
    except ValueError as error:
        reason = explain_failure(str(error))
        words = N_("No connection to {address}: {reason}.", address=address, reason=reason)
        raise ApiError("usage", words) from error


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


def parse_peer_address(text: JsonValue) -> tuple[str, FeedId]:
    """Return an address and the peer it belongs to. Raises ApiError."""
    cleaned = clean_pasted(text) if isinstance(text, str) else ""
    refuse_invite(cleaned)
    if room_of(cleaned) is not None:
        return cleaned, FeedId(str(feed_in(cleaned)))
    try:
        parts = [part for part in parse_addresses(cleaned) if isinstance(part, NetAddress)]
    except AddressError:
        parts = []
    if parts:
        return cleaned, parts[0].key
    if is_feed_id(cleaned):
        raise id_is_no_address(cleaned)
    raise ApiError(
        "usage",
        N_("{address} is not a valid peer address.", address=repr(text)),
        N_(
            "Expected format: net:192.168.1.7:8008~shs:BASE64KEY= or "
            "192.168.1.7:8008:@BASE64KEY=.ed25519"
        ),
    )


def refuse_invite(text: str) -> None:
    """Raise ApiError if a text asks for more than a connection, so that it is not dropped."""
    if not isinstance(parse_invite(text), Flaw | PeerAddress):
        words = N_("This is an invite or a link, not an address or an id.")
        raise ApiError("usage", words, N_("Use it with: lichen join"))


def id_is_no_address(feed: FeedId) -> ApiError:
    """Return the fault of an id that was given where an address is needed."""
    return ApiError(
        "usage",
        N_("This is the id of a peer, not an address."),
        N_("Ask where the peer can be reached, or follow it: lichen follow {id}", id=feed),
    )


FAILURES = {
    "no-answer": N_("it did not answer in time"),
    "connection-refused": N_("no peer is listening there"),
    "unknown-host": N_("the host name is unknown"),
    "no-way-there": N_("that network cannot be reached from here"),
    "needs-tor": N_("it is only reachable through Tor; start Tor and run: lichen proxy tor"),
    "proxy-unreachable": N_("the proxy does not answer"),
    "proxy-not-socks": N_("the proxy does not speak SOCKS5"),
    "proxy-password": N_("the user name or password for the proxy is missing or wrong"),
    "proxy-forbids": N_("the proxy does not allow this connection"),
    "proxy-failed": N_("the proxy could not reach it"),
    "proxy-changed": N_("you changed the proxy"),
    "no-websocket": N_("it does not accept WebSocket connections"),
    "tls-certificate": N_("its certificate is expired, not trusted, or for another name"),
    "tls-failed": N_("no TLS connection could be established"),
    "not-supported": N_("this kind of address is not supported yet; use net:HOST:PORT~shs:KEY"),
    "not-public": N_("its address leads to this computer or into a private network"),
    "not-needed": N_("other neighbours are more useful right now"),
    "dismissed": N_("you disconnected it"),
    "idle": N_("it was silent for too long"),
    "blocked": N_("you block it"),
    "stopping": N_("it was stopped"),
    "handshake-timeout": N_("it did not answer the handshake in time"),
    "handshake-unanswered": N_(
        "it closed the connection at the start of the handshake; it uses another network key, "
        "is busy, or is not a Secure Scuttlebutt peer"
    ),
    "handshake-challenge": N_("it uses another network key, or is not a Secure Scuttlebutt peer"),
    "handshake-not-accepted": N_(
        "it closed the connection when it saw your identity; it has another identity than the "
        "address says, or does not accept you"
    ),
    "handshake-accept": N_("it could not prove the identity given in the address"),
    "closed-by-peer": N_("it closed the connection"),
    "connection-reset": N_("the connection was reset"),
    "replaced": N_("it reconnected"),
    "gave-way": N_("it was disconnected to make room for somebody whose messages you keep"),
    "never-reads": N_("it does not read the data sent to it"),
    "peer-does-not-read": N_("it does not read the data sent to it"),
    "invalid-messages": N_("it sent invalid messages"),
    "call-flood": N_("it sent too many requests at once"),
    "ebt-flood": N_("it sent too many requests at once"),
    "wants-flood": N_("it sent too many requests at once"),
    "too-many-calls": N_("it sent too many requests at once"),
    "too-many-connections": N_("there were too many connections"),
    "too-many-handshakes": N_("too many peers tried to connect at once"),
    "room-away": N_("the room is not connected"),
    "not-in-room": N_("it is not in the room right now"),
    "room-flood": N_("it sent too many requests at once"),
    "stranger": N_("you do not follow them"),
    "other-user": N_("it is a program of another user"),
    **dict.fromkeys(
        (
            "box-length",
            "box-tampered",
            "call-number-reused",
            "frame-body-type",
            "frame-cut-short",
            "frame-too-long",
            "handshake-early-data",
            "handshake-hello",
            "handshake-key",
            "handshake-low-order",
            "malformed-calls",
            "malformed-items",
            "unexpected-hangup",
        ),
        N_("it violated the protocol"),
    ),
}
"""Why connections do not come about or end, by the slugs under which they are counted."""


def explain_failure(reason: str) -> str:
    """Return the words for the reason of a failed dial."""
    return FAILURES.get(reason, reason or FAILURES["no-answer"])


def next_step(reason: str, address: str) -> str:
    """Return what a person can do about a failed dial; empty if there is nothing to advise."""
    if reason == "handshake-not-accepted" and room_of(address):
        return N_("Ask them to follow you, or to choose Connect beside your name in the room.")
    if reason in {"room-away", "not-in-room"}:
        return N_("You are connected as soon as both of you are in the room.")
    if reason in {"no-way-there", "unknown-host"}:
        return N_("Check your network connection, or try again later.")
    if reason.startswith("proxy-"):
        return N_("Check the proxy: lichen proxy")
    if reason.startswith("handshake-") or reason in {"no-answer", "connection-refused"}:
        return N_("If this goes on, ask for a new address or invite.")
    return ""


async def peers(call: OwnCall) -> JsonValue:
    """Return the connected peers: who, where, since when, how much was exchanged."""
    return to_json(with_dates(call.service.shell.core.snapshot().peers))


def with_dates(peers: Sequence[PeerStatus]) -> list[PeerStatus]:
    """Return peers with ``since_s`` in seconds since 1970: the core's clock means nothing outside.

    To be called in the event loop, whose clock it is.
    """
    began = time.time() - asyncio.get_running_loop().time()
    return [msgspec.structs.replace(peer, since_s=round(began + peer.since_s, 3)) for peer in peers]
