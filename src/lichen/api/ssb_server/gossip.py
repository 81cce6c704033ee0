"""The methods of ssb-gossip: the address book, with one entry for each peer, and connections."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import aclosing, suppress

from lichen.api.call import OwnCall
from lichen.api.connections import with_dates
from lichen.api.ssb_server.calls import UNDEFINED, arguments
from lichen.feed.addresses import AddressError, encode_address, make_net_address, parse_net_address
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.interface.app import Item
from lichen.node.net.connect import id_is_no_address, parse_peer_address, reach, require_running
from lichen.node.net.lan import LISTEN, OFF
from lichen.node.runtime.service import Service
from lichen.words import N_

PING_S = 300.0
"""The delay between answering a ping and sending the next, as in pull-ping."""

_SOURCES = {events.FROM_ADDRESS: "manual", events.FROM_LAN: "local", events.FROM_INVITE: "seed"}
_CHANGES = {
    "connected": "connect",
    "disconnected": "disconnect",
    "dial-failed": "connect-failure",
    "nearby": "discover",
    "address-added": "discover",
    "address-removed": "remove",
}
"""The event type of ``gossip.changes`` for each notice topic."""

Entry = dict[str, JsonValue]


def _entry(peer: FeedId, address: str, source: str, failures: int = 0) -> Entry:
    entry: Entry = {"key": peer, "address": address, "source": _SOURCES.get(source, source)}
    with suppress(AddressError):
        net_address = parse_net_address(address)
        entry |= {"host": net_address.host, "port": net_address.port}
    if failures:
        entry["failure"] = failures
    return entry | {"announcers": 1, "duration": None}


def known_peers(service: Service) -> dict[FeedId, Entry]:
    """Return the entries of the peers that are saved, nearby or dialled."""
    state = service.shell.core.snapshot()
    entries = {
        nearby.peer: _entry(nearby.peer, nearby.address, events.FROM_LAN) for nearby in state.staged
    }
    for saved in service.store.local.addresses():
        entries[saved.peer] = _entry(saved.peer, saved.address, saved.source, saved.failures)
    for status in state.addresses:
        entry = entries.setdefault(status.peer, _entry(status.peer, status.address, status.source))
        if status.is_dialling:
            entry["state"] = "connecting"
    for link in with_dates(state.peers):
        if link.is_client:
            entries[link.peer] = _entry(link.peer, link.address, link.source)
        if link.peer in entries:  # an inbound connection has no address
            at_ms = round(link.since_s * 1000)
            entries[link.peer].update(state="connected", stateChange=at_ms, client=link.is_client)
    return entries


def _all_peers(service: Service) -> dict[FeedId, Entry]:
    offered = service.candidates.offered.items()
    pubs = {peer: _entry(peer, address, events.FROM_PUB) for address, peer in offered}
    return pubs | known_peers(service)


def _address(call: OwnCall) -> events.Address:
    """Parse an address given as text, ``{address}`` or ``{host, port, key}``."""
    text, host, port, key = arguments(call, "address", "host", "port", "key")
    with suppress(AddressError):
        text = text or encode_address(make_net_address(host, port, key))
    address, peer = parse_peer_address(text or call.options())
    if "~" not in address:  # HOST:PORT:KEY
        with suppress(AddressError):
            address = encode_address(parse_net_address(address))
    return events.Address(address, peer)


def _peer(call: OwnCall) -> FeedId:
    feeds = [argument for argument in arguments(call, "key", "id") if is_feed_id(argument)]
    return feeds[0] if feeds else _address(call).peer


async def peers(call: OwnCall) -> JsonValue:
    """Return all known peers."""
    return [*_all_peers(call.service).values()]


async def get(call: OwnCall) -> JsonValue:
    """Return one peer, by its id or address."""
    return _all_peers(call.service).get(_peer(call), UNDEFINED)


async def add(call: OwnCall) -> JsonValue:
    """Save an address and start dialling it; return the peer."""
    service = call.service
    address = _address(call)
    if address.peer == call.peer.id:
        return UNDEFINED
    require_running(service.context)
    if not _is_saved(service, address):
        service.shell.deliver(events.AddressAdded(address))
        if not _is_saved(service, address):
            raise ApiError("limit", N_("The address book is full."))
        service.hub.notify("address-added", peer=address.peer, detail=address.address)
    return _entry(address.peer, address.address, address.source)


def _is_saved(service: Service, address: events.Address) -> bool:
    return any(saved.address == address.address for saved in service.store.local.addresses())


async def remove(call: OwnCall) -> JsonValue:
    """Forget all addresses of a peer. A connection with it stays."""
    service = call.service
    peer = _peer(call)
    if entry := _all_peers(service).get(peer):
        for saved in service.store.local.addresses():
            if saved.peer == peer:
                service.shell.deliver(events.AddressForgotten(saved.address))
        service.candidates.forget(peer)
        service.hub.notify("address-removed", peer=peer, detail=entry["address"])
    return UNDEFINED


async def connect(call: OwnCall) -> JsonValue:
    """Connect to an address, or to a known peer by its id; return ``{id}``."""
    service = call.service
    peer = _peer(call)
    if not is_feed_id(arguments(call, "id")[0]):
        await reach(service.context, _address(call))
    elif (entry := _all_peers(service).get(peer)) is None:
        raise id_is_no_address(peer)
    elif entry.get("state") != "connected":
        address = str(entry["address"])
        if entry["source"] == events.FROM_PUB:  # announced by a stranger
            await service.http_client.require_public(address)
        await reach(service.context, events.Address(address, peer))
    return {"id": peer}


async def disconnect(call: OwnCall) -> JsonValue:
    """Close the connection with a peer, and dial it only when asked again."""
    call.service.shell.deliver(events.PeerDismissed(_peer(call)))
    return UNDEFINED


async def reconnect(call: OwnCall) -> JsonValue:
    """Close all connections with peers and dial again; return the time."""
    shell = call.service.shell
    for link in [shell.link_of(exchange.connection) for exchange in shell.core.exchanges()]:
        link.close("connection-reset")
    shell.deliver(events.Resumed())
    return _now_ms()


async def changes(call: OwnCall) -> AsyncIterator[Item]:
    """Stream ``{type, peer}`` as peers are found, removed, connected and lost."""
    async with aclosing(call.service.hub.notices()) as notices:
        async for notice in notices:
            kind = _CHANGES.get(notice.topic)
            peer = notice.peer
            if kind is None or peer is None:
                continue
            entry = known_peers(call.service).get(peer, {"key": peer})
            if kind in {"discover", "remove"}:
                entry = _entry(peer, notice.detail, events.FROM_ADDRESS) | entry
            source = {"source": entry["source"]} if kind == "discover" else {}
            yield {"type": kind, "peer": entry, **source}


async def enable(call: OwnCall) -> JsonValue:
    """Dial the addresses in ``pub`` messages (``global``), or look for peers nearby (``local``)."""
    return f"enabled gossip type {await _switch(call, is_on=True)}"


async def disable(call: OwnCall) -> JsonValue:
    """Undo ``enable``."""
    return f"disabled gossip type {await _switch(call, is_on=False)}"


async def _switch(call: OwnCall, *, is_on: bool) -> JsonValue:
    service = call.service
    kind = arguments(call, "type")[0] or "global"
    if kind == "global":
        service.candidates.set_pubs(is_on)
    elif kind == "local":
        if not is_on or service.lan.mode == OFF:  # only the user may turn announcing on
            await service.set_lan(LISTEN if is_on else OFF)
    elif not is_on or kind not in ("friends", "seed"):  # these two are always on
        raise ApiError("usage", N_("kind must be one of: {names}.", names="global, local"))
    return kind


async def ping(call: OwnCall) -> AsyncIterator[Item]:
    """Exchange the time with a program, in turns. Programs use it to keep a connection open."""
    is_our_turn = False
    while True:
        received = asyncio.ensure_future(anext(call.items, None))
        try:
            is_asked, _ = await asyncio.wait([received], timeout=PING_S if is_our_turn else None)
            if not is_asked:
                yield _now_ms()
            if await received is None:
                return
        finally:
            received.cancel()
        is_our_turn = bool(is_asked)
        if is_asked:
            yield _now_ms()


def _now_ms() -> int:
    return int(time.time() * 1000)
