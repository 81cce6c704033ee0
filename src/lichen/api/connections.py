"""Methods for connections: peers, addresses, discovery, and the settings for them."""

import asyncio
import time
from collections.abc import Sequence

import msgspec

from lichen.api.call import OwnCall
from lichen.api.saved_settings import save_setting
from lichen.feed.canonical import JsonValue
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_feed_id
from lichen.gossip import events
from lichen.gossip.connections.schedule import AddressStatus
from lichen.gossip.connections.session import PeerStatus
from lichen.gossip.status import Choice
from lichen.node.errors import ApiError
from lichen.node.interface.app import Method, answer
from lichen.node.neighbours.reasons import (
    REASONS,
    advice_for,
    describe_feeds,
    describe_slots,
    describe_source,
)
from lichen.node.net.connect import parse_peer_address, reach
from lichen.node.net.failures import explain_failure
from lichen.node.net.lan import ANNOUNCE, MODES
from lichen.node.net.transports.proxy import find_problem, set_proxy
from lichen.node.runtime.home import HOPS_MAX
from lichen.node.values import phrase_json, to_json
from lichen.words import N_


async def connect(call: OwnCall) -> JsonValue:
    """Connect to a multiserver address, and keep it connected. Returns ``{peer, address}``."""
    address, peer = parse_peer_address(call.arg())
    await reach(call.service.context, events.Address(address, peer))
    return {"peer": peer, "address": address}


async def trust(call: OwnCall) -> JsonValue:
    """Trust the peer with an id again, after it sent invalid signatures. Returns ``{peer}``."""
    peer = call.arg()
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
    """Return the connected peers: ``{peer, address, source, since_s, …}`` with message counts."""
    return to_json(with_dates(call.service.shell.core.snapshot().peers))


def with_dates(peers: Sequence[PeerStatus]) -> list[PeerStatus]:
    """Return peers with ``since_s`` as Unix time instead of the core's clock.

    Call it on the event loop, whose clock the core uses.
    """
    began = time.time() - asyncio.get_running_loop().time()
    return [msgspec.structs.replace(peer, since_s=round(began + peer.since_s, 3)) for peer in peers]


async def nearby(call: OwnCall) -> JsonValue:
    """Return the unconnected peers on the local network, the most recently seen first.

    Each is ``{peer, address, is_verified, seen_s_ago}``.
    """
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
    """Return the state of local discovery: ``{mode, is_chosen, is_open, problems}``.

    ``"announce"``, ``"listen"`` or ``"off"`` sets the mode first. A proxy rules out announcing.
    """
    if (mode := call.arg()) is not None:
        if not isinstance(mode, str) or mode not in MODES:
            modes = ", ".join(MODES)
            words = N_("The mode for the local network must be one of: {modes}.", modes=modes)
            raise ApiError("usage", words)
        if mode == ANNOUNCE and call.service.route.proxy is not None:
            raise ApiError(
                "refused",
                N_("While a proxy is set, you are not announced on the local network."),
                N_("Turn the proxy off in Settings, or run: lichen proxy off"),
            )
        await call.service.set_lan(mode)
    return to_json(call.service.lan)


async def proxy(call: OwnCall) -> JsonValue:
    """Return ``{proxy, problem}``: the proxy's address and why it fails, each null if none.

    An address, ``"tor"`` or ``"off"`` sets it first. A proxy that does not answer is still saved.
    """
    if (text := call.arg()) is not None:
        await set_proxy(call.service.context, text if isinstance(text, str) else "")
    route = call.service.route
    return {
        "proxy": route.shown,
        "problem": None if route.proxy is None else await find_problem(route.proxy),
    }


async def addresses(call: OwnCall) -> JsonValue:
    """Return the address book, with the state of dialling for each address.

    Each is ``{address, peer, source, autoconnect, failures, next_in_s, is_dialling, last_error,
    last_error_words}``.
    """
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
    return [_describe_address(each, now) for each in found]


def _describe_address(status: AddressStatus, now: float) -> JsonValue:
    words = explain_failure(status.last_error) if status.last_error else None
    return {**_with_delay(status, now), "last_error_words": words}


def _with_delay(status: AddressStatus | Choice, now: float) -> dict[str, JsonValue]:
    """Return the members of a struct, with ``next_in_s`` for the core's local time ``next_at``."""
    members, due = _members(status), status.next_at
    del members["next_at"]
    return {**members, "next_in_s": None if due is None else max(0.0, round(due - now, 1))}


def _members(value: object) -> dict[str, JsonValue]:
    members = to_json(value)
    assert isinstance(members, dict), "a struct becomes an object"
    return members


async def disconnect(call: OwnCall) -> JsonValue:
    """Disconnect the peer with an id or address, and stop dialling it. Returns ``{peer}``."""
    text = call.arg()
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
    """Remove an address from the address book, without disconnecting. Returns ``{address}``."""
    text = call.arg()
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


async def set_hops(call: OwnCall) -> JsonValue:
    """Return how many hops are replicated. A number from 0 to 8 sets it first."""
    if (hops := call.arg()) is not None:
        if type(hops) is not int or not 0 <= hops <= HOPS_MAX:
            raise ApiError(
                "usage", N_("Steps must be a whole number from 0 to {most}.", most=HOPS_MAX)
            )
        call.service.set_hops(hops)
    return call.service.hops_max


async def why(call: OwnCall) -> JsonValue:
    """Return why peers are connected or not: ``{links, candidates, advice}`` and some totals.

    The items of ``links`` and ``candidates`` are those of ``lichen peers --why --json``.
    """
    core, now = call.service.shell.core, asyncio.get_running_loop().time()
    choices = core.choices(now)
    advised = advice_for(core, choices)
    return {
        **_members(choices),
        "links": [_describe(each, now, is_connected=True) for each in choices.links],
        "candidates": [_describe(each, now, is_connected=False) for each in choices.candidates],
        "advice": str(advised),
        "phrases": [phrase_json(describe_slots(choices)), phrase_json(advised)],
    }


def _describe(choice: Choice, now: float, *, is_connected: bool) -> JsonValue:
    sentences = [REASONS[choice.why], *describe_feeds(choice)]
    return {
        **_with_delay(choice, now),
        "is_connected": is_connected,
        "words": " ".join(sentences),
        "phrases": {
            "met": phrase_json(describe_source(choice.source)),
            "words": [phrase_json(each) for each in sentences],
        },
    }


async def metered(call: OwnCall) -> JsonValue:
    """Return ``{is_metered, dialled_max}``. True or false first sets whether data is metered."""
    call.switch("lichen.metered", call.service.candidates.set_metered)
    choices = call.service.shell.core.choices(asyncio.get_running_loop().time())
    return {"is_metered": choices.is_metered, "dialled_max": choices.dialled_max}


async def pubs(call: OwnCall) -> JsonValue:
    """Return whether announced pubs are dialled. True or false sets it first."""
    call.switch("lichen.pubs", call.service.candidates.set_pubs)
    return call.service.candidates.uses_pubs


async def tell_strangers(call: OwnCall) -> JsonValue:
    """Return whether every peer learns of blobs and group members. True or false sets it first."""
    call.switch("lichen.tellStrangers", call.service.candidates.set_strangers)
    return call.service.candidates.discloses_to_strangers


METHODS: dict[str, Method] = {
    "conn.connect": answer(connect),
    "conn.disconnect": answer(disconnect),
    "conn.peers": answer(peers, reads="always"),
    "conn.addresses": answer(addresses, reads="always"),
    "conn.forget": answer(forget),
    "lichen.nearby": answer(nearby, reads="always"),
    "lichen.why": answer(why, reads="always"),
    "lichen.trust": answer(trust),
    "lichen.setHops": answer(set_hops, reads="without arguments"),
    "lichen.lan": answer(lan, reads="without arguments"),
    "lichen.proxy": answer(proxy, reads="without arguments"),
    "lichen.metered": answer(metered, reads="without arguments"),
    "lichen.pubs": answer(pubs, reads="without arguments"),
    "lichen.tellStrangers": answer(tell_strangers, reads="without arguments"),
    "lichen.saveSetting": answer(save_setting),
}
