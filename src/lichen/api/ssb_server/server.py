"""The methods that describe the server: addresses, permissions, version and progress.

Positions in the log are receipt numbers, where ssb-server has file offsets.
"""

from ipaddress import ip_address

from lichen.api.call import OwnCall
from lichen.api.ssb_server.calls import arguments
from lichen.api.ssb_server.gossip import known_peers
from lichen.feed.addresses import AddressError, is_ip, parse_net_address
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import feed_key_bytes, is_feed_id
from lichen.node.errors import ApiError, ServerError
from lichen.node.net.connect import refuse_blocked
from lichen.node.runtime.service import Service
from lichen.system.sockets import HAS_UNIX_SOCKETS
from lichen.version import __version__
from lichen.words import N_


async def version(_call: OwnCall) -> JsonValue:
    """Return the version of Lichen."""
    return __version__


async def auth(call: OwnCall) -> JsonValue:
    """Return the permissions of a key: all for the own one, no special ones for others."""
    (feed,) = arguments(call, "id")
    if feed == call.peer.id:
        return {"allow": None, "deny": None}
    try:
        if is_feed_id(feed):
            refuse_blocked(call.service.context, feed)
    except ApiError as error:
        raise ServerError(error, "Error", "client is blocked") from None
    return False


async def address(call: OwnCall) -> JsonValue:
    """Return the addresses for the scope ``device``, ``local``, ``private`` or ``public``."""
    service = call.service
    scope = arguments(call, "scope")[0] or "device"
    addresses = addresses_in(service, str(scope))
    if scope == "device" and service.listeners and HAS_UNIX_SOCKETS:
        addresses.append(f"unix:{service.home.socket}~noauth")
    return ";".join(addresses) or None


def addresses_in(service: Service, scope: str) -> list[str]:
    """Return the network addresses that can be reached from a scope."""
    return [text for text in service.addresses() if scope in _scopes(parse_net_address(text).host)]


def _scopes(host: str) -> tuple[str, ...]:
    number = ip_address(host) if is_ip(host) else None
    if host == "localhost" or (number and number.is_loopback):
        return ("device",)
    near = ("device", "local", "private")
    return near if number and not number.is_global else (*near, "public")


async def parse_address(call: OwnCall) -> JsonValue:
    """Return transport and key of each part of an address; null for a part that is not valid."""
    (text,) = arguments(call, "address")
    if not isinstance(text, str):
        raise ApiError("usage", N_("{name} must be a text.", name="address"))
    return [_parse_part(part) for part in text.split(";")]


def _parse_part(text: str) -> JsonValue:
    try:
        part = parse_net_address(text)
    except AddressError:
        return None
    secrets = {"key": feed_key_bytes(part.key), "seed": part.seed}
    transport: dict[str, JsonValue] = {"name": part.transport, "host": part.host, "port": part.port}
    if part.path:
        transport["path"] = part.path
    return [
        transport,
        {name: {"type": "Buffer", "data": [*data]} for name, data in secrets.items() if data},
    ]


async def progress(call: OwnCall) -> JsonValue:
    """Return ``{start, current, target}`` of the views, and of replication while it is behind."""
    return _progress(call.service)


def _progress(service: Service) -> JsonValue:
    def steps(current: int, target: int) -> JsonValue:
        return {"start": current if current == target else 0, "current": current, "target": target}

    log = service.store.log
    by_task = {
        "indexes": steps(min(_views(service).values()), log.last_no or -1),
        "ooo": steps(0, 0),
    }
    if behind := service.shell.core.snapshot().messages_behind:
        by_task["ebt"] = steps(log.count(), log.count() + behind)
    return by_task


def _views(service: Service) -> dict[str, int]:
    last_no = service.store.log.last_no
    return {view.name: (last_no - view.behind) or -1 for view in service.store.views.progress()}


def status_members(service: Service) -> dict[str, JsonValue]:
    """Return the members that ``status`` has in ssb-server."""
    since = service.store.log.last_no or -1
    views = _views(service)
    return {
        "progress": _progress(service),
        "sync": {"since": since, "plugins": {**views}, "sync": min(views.values()) == since},
        "gossip": {peer: entry for peer, entry in known_peers(service).items() if "state" in entry},
        "ooo": {},
    }
