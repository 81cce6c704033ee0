"""The calls about finding peers and letting go of them: who is near, which addresses are known."""

import asyncio

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_feed_id
from lichen.gossip import events
from lichen.gossip.connections.schedule import AddressStatus
from lichen.node.errors import ApiError
from lichen.node.net.connect import parse_peer_address
from lichen.node.net.failures import explain_failure
from lichen.node.net.lan import ANNOUNCE, MODES
from lichen.node.net.transports.proxy import find_problem, set_proxy
from lichen.node.values import to_json
from lichen.words import N_


async def nearby(call: OwnCall) -> JsonValue:
    """Return the peers seen on the local network that are not connected, the last seen first."""
    staged = call.service.shell.core.snapshot().staged
    now = asyncio.get_running_loop().time()
    return [
        {
            "peer": each.peer,
            "address": each.address,
            "is_verified": each.is_verified,
            "seen_s_ago": round(now - each.seen_at, 1),
        }
        for each in sorted(staged, key=lambda each: -each.seen_at)
    ]


async def lan(call: OwnCall) -> JsonValue:
    """Return what is done on the local network; with ``announce``, ``listen`` or ``off`` set it."""
    mode = call.args[0] if call.args else None
    if mode is not None:
        if not isinstance(mode, str) or mode not in MODES:
            raise ApiError(
                "usage",
                N_(
                    "The mode for the local network must be one of: {modes}.",
                    modes=", ".join(MODES),
                ),
            )
        if mode == ANNOUNCE and call.service.route.proxy is not None:
            raise ApiError(
                "refused",
                N_("While a proxy is set, you are not announced on the local network."),
                N_("Turn the proxy off in Settings, or run: lichen proxy off"),
            )
        await call.service.set_lan(mode)
    return to_json(call.service.lan)


async def proxy(call: OwnCall) -> JsonValue:
    """Return the proxy and why it does not work; with an address, ``tor`` or ``off`` set it."""
    text = call.args[0] if call.args else None
    if text is not None:
        await set_proxy(call.service.context, text if isinstance(text, str) else "")
    route = call.service.route
    return {
        "proxy": route.shown,
        "problem": None if route.proxy is None else await find_problem(route.proxy),
    }


async def addresses(call: OwnCall) -> JsonValue:
    """Return the known addresses: whose, how met, how it went, when they are tried next."""
    service = call.service
    found = service.shell.core.snapshot().addresses
    if service.listeners is None:
        found = tuple(
            AddressStatus(
                address=each.address,
                peer=each.peer,
                source=each.source,
                autoconnect=each.autoconnect,
                failures=each.failures,
                next_at=None,
                is_dialling=False,
                last_error=None,
            )
            for each in service.store.local.addresses()
        )
    now = asyncio.get_running_loop().time()
    return [_describe(each, now) for each in found]


def _describe(status: AddressStatus, now: float) -> JsonValue:
    due = status.next_at
    return {
        "address": status.address,
        "peer": status.peer,
        "source": status.source,
        "autoconnect": status.autoconnect,
        "failures": status.failures,
        "next_in_s": None if due is None else max(0.0, round(due - now, 1)),
        "is_dialling": status.is_dialling,
        "last_error": status.last_error,
        "last_error_words": explain_failure(status.last_error) if status.last_error else None,
    }


async def disconnect(call: OwnCall) -> JsonValue:
    """Close the connection with a peer (its id or address), and dial it only when asked again."""
    text = call.args[0] if call.args else None
    cleaned = clean_pasted(text) if isinstance(text, str) else text
    peer = cleaned if is_feed_id(cleaned) else parse_peer_address(text)[1]
    service = call.service
    before = service.shell.core.snapshot()
    known = {each.peer for each in before.peers} | {each.peer for each in before.addresses}
    if peer not in known:
        raise ApiError("not-found", N_("Not connected to {peer}.", peer=peer))
    service.shell.deliver(events.PeerDismissed(peer))
    return {"peer": peer}


async def forget(call: OwnCall) -> JsonValue:
    """Take an address out of the address book; a connection over it stays until it ends."""
    text = call.args[0] if call.args else None
    service = call.service
    known = {each.address: each.peer for each in service.store.local.addresses()}
    known |= {each.address: each.peer for each in service.shell.core.snapshot().addresses}
    known |= service.candidates.offered
    named = (text.strip(), clean_pasted(text)) if isinstance(text, str) else ()
    address = next((each for each in named if each in known), None)
    if address is None:
        raise ApiError(
            "not-found",
            N_("{address} is not in the address book.", address=repr(text)),
            N_("lichen addresses lists its entries."),
        )
    service.shell.deliver(events.AddressForgotten(address))
    service.candidates.forget(known[address])
    return {"address": address}
