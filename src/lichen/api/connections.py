"""Methods for connections: peers, addresses, discovery, and the settings for them."""

import asyncio
import time
from collections.abc import Sequence

import msgspec
from msgspec.structs import asdict

from lichen.api.call import OwnCall, own_methods
from lichen.api.client import OfflineClient
from lichen.api.requests import connections as api
from lichen.api.saved_settings import SAVED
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
from lichen.node.net.lan import ANNOUNCE, CHOICES, CIRCLES
from lichen.node.net.listening import listening_time
from lichen.node.net.transports.proxy import find_problem, set_proxy
from lichen.node.runtime.home import HOPS_MAX
from lichen.node.runtime.service import Service
from lichen.node.values import phrase_json, to_json
from lichen.words import N_


async def connect(call: OwnCall) -> JsonValue:
    """Connect to a multiserver address, and keep it connected. Returns ``{peer, address}``."""
    address, peer = parse_peer_address(call.arg())
    await reach(call.service.context, events.Address(address, peer))
    return to_json(api.PeerAddress(peer, address))


async def trust(service: Service, request: api.Trust) -> api.AffectedPeer:
    """Trust a distrusted peer again. Raises ApiError."""
    peer = clean_pasted(request.peer)
    if not is_feed_id(peer) or peer not in service.shell.core.snapshot().distrusted:
        raise ApiError(
            "not-found",
            N_("{peer} is not distrusted.", peer=repr(peer)),
            N_("lichen doctor lists the distrusted peers."),
        )
    service.store.local.trust(peer)
    service.shell.deliver(events.PeerTrusted(peer))
    return api.AffectedPeer(peer)


async def list_peers(service: Service, _request: api.ListPeers) -> list[api.ConnectedPeer]:
    """Return the connected peers."""
    return connected_peers(service.shell.core.snapshot().peers)


def connected_peers(peers: Sequence[PeerStatus]) -> list[api.ConnectedPeer]:
    """Return the peers in a snapshot of the core as results."""
    return [api.ConnectedPeer(**asdict(peer)) for peer in with_dates(peers)]


def with_dates(peers: Sequence[PeerStatus]) -> list[PeerStatus]:
    """Return peers with ``since_s`` as Unix time instead of the core's clock.

    Call it on the event loop, whose listening clock the core uses.
    """
    began = time.time() - listening_time()
    return [msgspec.structs.replace(peer, since_s=round(began + peer.since_s, 3)) for peer in peers]


async def list_nearby(service: Service, _request: api.ListNearby) -> list[api.NearbyPeer]:
    """Return the unconnected peers on the local network."""
    staged = service.shell.core.snapshot().staged
    now = listening_time()
    return [
        api.NearbyPeer(
            nearby.peer, nearby.address, nearby.is_verified, round(now - nearby.seen_at, 1)
        )
        for nearby in sorted(staged, key=lambda nearby: -nearby.seen_at)
    ]


async def set_lan(service: Service, request: api.SetLan) -> api.LanState:
    """Change or read the mode of local discovery. Raises ApiError."""
    if (mode := request.mode) is not None:
        if mode not in CHOICES:
            modes = ", ".join(CHOICES)
            message = N_("The mode for the local network must be one of: {modes}.", modes=modes)
            raise ApiError("usage", message)
        if mode in (ANNOUNCE, CIRCLES) and service.route.proxy is not None:
            raise ApiError(
                "refused",
                N_("While a proxy is set, you are not announced on the local network."),
                N_("Turn the proxy off in Settings, or run: lichen proxy off"),
            )
        await service.set_lan(mode)
    return lan_state(service)


def lan_state(service: Service) -> api.LanState:
    """Return the state of local discovery."""
    return api.LanState(**asdict(service.lan))


async def choose_proxy(service: Service, request: api.SetProxy) -> api.ProxyState:
    """Change or read the proxy, and test it. Raises ApiError."""
    if request.address is not None:
        await set_proxy(service.context, request.address)
    route = service.route
    return api.ProxyState(
        proxy=route.proxy_address,
        problem=None if route.proxy is None else await find_problem(route.proxy),
    )


async def list_addresses(service: Service, _request: api.ListAddresses) -> list[api.KnownAddress]:
    """Return the address book."""
    statuses = service.shell.core.snapshot().addresses
    if service.listeners is None:
        statuses = tuple(
            AddressStatus(
                address=saved.address,
                peer=saved.peer,
                source=saved.source,
                autoconnect=saved.autoconnect,
                failures=saved.failures,
                next_at=None,
                is_dialling=False,
                last_error=None,
            )
            for saved in service.store.local.addresses()
        )
    now = listening_time()
    return [_describe_address(status, now) for status in statuses]


def _describe_address(status: AddressStatus, now: float) -> api.KnownAddress:
    members = asdict(status)
    del members["next_at"]
    return api.KnownAddress(
        **members,
        next_in_s=_seconds_until(status.next_at, now),
        last_error_words=explain_failure(status.last_error) if status.last_error else None,
    )


def _seconds_until(due: float | None, now: float) -> float | None:
    return None if due is None else max(0.0, round(due - now, 1))


async def disconnect(call: OwnCall) -> JsonValue:
    """Disconnect the peer with an id or address, and stop dialling it. Returns ``{peer}``."""
    text = call.arg()
    cleaned = clean_pasted(text) if isinstance(text, str) else text
    peer = cleaned if is_feed_id(cleaned) else parse_peer_address(text)[1]
    service = call.service
    before = service.shell.core.snapshot()
    known = {link.peer for link in before.peers} | {status.peer for status in before.addresses}
    if peer not in known:
        raise ApiError("not-found", N_("Not connected to {peer}.", peer=peer))
    service.shell.deliver(events.PeerDismissed(peer))
    return to_json(api.AffectedPeer(peer))


async def forget(call: OwnCall) -> JsonValue:
    """Remove an address from the address book, without disconnecting. Returns ``{address}``."""
    text = call.arg()
    service = call.service
    known = {saved.address: saved.peer for saved in service.store.local.addresses()}
    known |= {status.address: status.peer for status in service.shell.core.snapshot().addresses}
    known |= service.candidates.offered
    spellings = (text.strip(), clean_pasted(text)) if isinstance(text, str) else ()
    address = next((spelling for spelling in spellings if spelling in known), None)
    if address is None:
        raise ApiError(
            "not-found",
            N_("{address} is not in the address book.", address=repr(text)),
            N_("lichen addresses lists its entries."),
        )
    service.shell.deliver(events.AddressForgotten(address))
    service.candidates.forget(known[address])
    return to_json(api.Forgotten(address))


async def set_hops(service: Service, request: api.SetHops) -> int:
    """Change or read how many hops are replicated. Raises ApiError."""
    if request.hops is not None:
        if not 0 <= request.hops <= HOPS_MAX:
            raise ApiError(
                "usage", N_("Steps must be a whole number from 0 to {most}.", most=HOPS_MAX)
            )
        service.set_hops(request.hops)
    return service.hops_max


async def explain_peers(service: Service, _request: api.ExplainPeers) -> api.Explanation:
    """Return why peers are connected or not."""
    core = service.shell.core
    now = listening_time()
    choices = core.choices(now)
    advice = advice_for(service, choices)
    totals = asdict(choices)
    del totals["links"], totals["candidates"]
    return api.Explanation(
        **totals,
        links=[_explain(choice, now, is_connected=True) for choice in choices.links],
        candidates=[_explain(choice, now, is_connected=False) for choice in choices.candidates],
        advice=advice,
        phrases=[phrase_json(describe_slots(choices)), phrase_json(advice)],
    )


def _explain(choice: Choice, now: float, *, is_connected: bool) -> api.ExplainedChoice:
    sentences = [REASONS[choice.why], *describe_feeds(choice)]
    members = asdict(choice)
    del members["next_at"], members["is_stranger"]
    return api.ExplainedChoice(
        **members,
        next_in_s=_seconds_until(choice.next_at, now),
        is_connected=is_connected,
        words=" ".join(sentences),
        phrases=api.ChoicePhrases(
            met=phrase_json(describe_source(choice.source)),
            words=[phrase_json(sentence) for sentence in sentences],
        ),
    )


async def set_metered(service: Service, request: api.SetMetered) -> api.MeteredState:
    """Change or read whether data is metered."""
    if request.on is not None:
        service.candidates.set_metered(request.on)
    choices = service.shell.core.choices(listening_time())
    return api.MeteredState(choices.is_metered, choices.dialled_max)


async def set_pubs(service: Service, request: api.SetPubs) -> bool:
    """Change or read whether announced pubs are dialled."""
    if request.on is not None:
        service.candidates.set_pubs(request.on)
    return service.candidates.uses_pubs


async def tell_strangers(service: Service, request: api.TellStrangers) -> bool:
    """Change or read whether every peer learns of blobs and group members."""
    if request.on is not None:
        service.candidates.set_discloses_to_strangers(request.on)
    return service.candidates.discloses_to_strangers


async def save_setting(service: Service, request: api.SaveSetting) -> bool:
    """Apply a setting through its own method, and save it durably. Raises ApiError."""
    name = request.name
    value = request.value
    if name not in SAVED:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(SAVED)))
    setter, default = SAVED[name]
    if name == "lan" and value is None:  # its default depends on the identity
        await service.set_lan(None)
    else:
        await setter.parse([default if value is None else value]).call(OfflineClient(service))
    local = service.store.local
    applied_value = None if value is None else local.setting(name)
    await asyncio.wrap_future(local.set_setting(name, applied_value, is_durable=True))
    return True


METHODS: dict[str, Method] = {
    # These three have the names of ssb-conn, and parse their arguments themselves.
    api.Connect.METHOD: answer(connect),
    api.Disconnect.METHOD: answer(disconnect),
    api.Forget.METHOD: answer(forget),
    **own_methods(
        list_peers,
        list_addresses,
        list_nearby,
        explain_peers,
        trust,
        set_hops,
        set_lan,
        choose_proxy,
        set_metered,
        set_pubs,
        tell_strangers,
        save_setting,
    ),
}
