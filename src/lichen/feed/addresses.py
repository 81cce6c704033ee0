"""Peer addresses: multiserver addresses and the legacy ``HOST:PORT:@KEY`` form.

An address is ``transport~transform``; ``;`` separates several. Each part is ``name:data:data``, and
``!`` escapes the four separators (multiserver-address; ssb-ref for the legacy form). Addresses of
the four internet transports become ``NetAddress``. Others (unix, tunnel, bt, dht), and those with
an invalid port or an unknown or missing transform, are kept as text, since another program may
understand them. Text in neither form raises ``AddressError``. An invite is an address with a seed
and, optionally, a hint after ``#`` about where it was found.
"""

import re
from binascii import a2b_base64, b2a_base64
from contextlib import suppress
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from urllib.parse import quote

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id

PORT_DEFAULT = 8008
"""The port of a peer whose address names none."""
ADDRESS_CHARACTERS_MAX = 4096
"""Characters of an address text; real ones have a few hundred."""
PATH_CHARACTERS_MAX = 256
"""Characters of a WebSocket's path, so that the address stays short when it is written again."""
WEB_PORTS = {"ws": 80, "wss": 443}
TRANSPORTS = ("net", "onion", *WEB_PORTS)

_LOCAL_ENDINGS = (".local", ".localdomain", ".internal", ".lan", ".home", ".home.arpa")
_NAT64 = ip_network("64:ff9b::/96")
_PROTOCOL_USE = ip_network("192.0.0.0/24")  # older Pythons treat most of it as global
_DATA = r'(?:["-9<-}]|![!~:;])*'
_PROTOCOL = rf"[a-z][a-z0-9-]+(?::{_DATA})*"
_ADDRESS = rf"{_PROTOCOL}(?:~{_PROTOCOL})*"
_match_multiserver = re.compile(rf"{_ADDRESS}(?:;{_ADDRESS})*").fullmatch
_match_domain = re.compile(
    r"(?=.{1,253}$)(?:[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?\.)*"
    r"[A-Za-z](?:[A-Za-z0-9-]{0,61}[A-Za-z0-9])?\.?"
).fullmatch
_match_seed = re.compile(r"[A-Za-z0-9+/]{43}=").fullmatch
_match_port = re.compile(r"[0-9]{1,5}", re.ASCII).fullmatch
_split_url = re.compile(r"(?=[/?#])").split
_find_pieces = re.compile(r"!.|[^!]").findall


class AddressError(ValueError):
    """The text is not an address, or not one that can be dialled."""


class NetAddress(msgspec.Struct, frozen=True):
    """An internet address. ``transport`` is net, onion, ws or wss; invites have a ``seed``."""

    host: str
    port: int
    key: FeedId
    seed: bytes | None = None
    transport: str = "net"
    path: str = ""
    """The path and query of a WebSocket, percent-encoded; empty for ``/``."""

    @property
    def is_onion(self) -> bool:
        """Whether the address is reachable only through Tor."""
        return self.transport == "onion" or is_onion_host(self.host)


class OtherAddress(msgspec.Struct, frozen=True):
    """An address of another kind, as written. ``key`` is set if it names its peer."""

    text: str
    key: FeedId | None = None


def parse_addresses(text: str) -> list[NetAddress | OtherAddress]:
    """Read one address or several, or raise ``AddressError``."""
    if len(text) > ADDRESS_CHARACTERS_MAX:
        raise AddressError(f"an address has at most {ADDRESS_CHARACTERS_MAX} characters")
    if _match_multiserver(text) is not None:
        return [_parse_multiserver(part) for part in _split(text, ";")]
    return [_parse_legacy(text)]


def parse_net_address(text: str) -> NetAddress:
    """Return the first address in a text that can be dialled, or raise ``AddressError``."""
    for address in parse_addresses(text):
        if isinstance(address, NetAddress):
            return address
    raise AddressError(
        "this address cannot be dialled; one that can looks like net:HOST:PORT~shs:KEY"
    )


def make_net_address(host: object, port: object, key: object) -> NetAddress:
    """Build an address from the separate fields of a ``pub`` message."""
    transport, host = _split_host(host) if isinstance(host, str) else ("net", "")
    if not is_host(host):
        raise AddressError("the host is neither a domain nor an IP address")
    if not isinstance(port, int) or isinstance(port, bool) or not 0 <= port <= 65535:
        raise AddressError("the port is not a number from 0 to 65535")
    if not is_feed_id(key):
        raise AddressError("the key is not an id (@ + 44 characters + .ed25519)")
    return NetAddress(host, port, key, transport=transport)


def encode_address(address: NetAddress | OtherAddress) -> str:
    """Write an address as the other peers read it; IPv6 has brackets only for web sockets."""
    if isinstance(address, OtherAddress):
        return address.text
    host = address.host
    port = address.port
    endpoint = f"//{join_host(host, port)}" if address.transport in WEB_PORTS else f"{host}:{port}"
    text = f"{address.transport}:{endpoint}{address.path}~shs:{address.key[1:45]}"
    if address.seed is None:
        return text
    return f"{text}:{b2a_base64(address.seed, newline=False).decode('ascii')}"


def _parse_multiserver(text: str) -> NetAddress | OtherAddress:
    protocols = [_split(protocol, ":") for protocol in _split(text, "~")]
    if len(protocols) == 1 and is_feed_id(protocols[0][-1]):
        with suppress(AddressError):  # a legacy host may look like a transport name
            return _parse_legacy(text)
    key = _key_of(protocols)
    transport, *endpoint_parts = (_unescape(data) for data in protocols[0])
    if key is None or len(protocols) != 2 or protocols[1][0] != "shs":
        return OtherAddress(text, key)
    path = ""
    if transport in WEB_PORTS:
        endpoint_parts, path = _place_and_path(":".join(endpoint_parts))
    host, port = _host_and_port(transport, endpoint_parts)
    seed = _seed_of(protocols[1][2:])
    if host is None or port is None or seed is None or len(path) > PATH_CHARACTERS_MAX:
        return OtherAddress(text, key)
    return NetAddress(host, port, key, seed or None, transport, path)


def _place_and_path(url: str) -> tuple[list[str], str]:
    """Split the URL after ``ws:`` into its host and port, cut at each colon, and its path.

    ``!``, ``;`` and ``~`` are percent-encoded, so that the path needs no escapes in an address.
    """
    authority, *rest = _split_url(url.removeprefix("//"), 1)
    path = "".join(rest).partition("#")[0].removeprefix("/")
    encoded = quote(path, safe="$%&()*+,/:=?@[]").replace("~", "%7E")
    return authority.split(":"), f"/{encoded}" if encoded else ""


def _host_and_port(transport: str, endpoint_parts: list[str]) -> tuple[str | None, int | None]:
    """Return host and port of an internet transport, None where one is missing or wrong."""
    if transport not in TRANSPORTS or not endpoint_parts:
        return None, None
    *host_parts, port_text = endpoint_parts
    port = _parse_port(port_text)
    if transport in WEB_PORTS and (len(endpoint_parts) == 1 or port_text.endswith("]")):
        host_parts = endpoint_parts
        port = WEB_PORTS[transport]
    # The host of a net address may hold bare colons: then it is IPv6.
    host = _without_brackets(":".join(host_parts))
    return host if is_host(host) else None, port


def _without_brackets(host: str) -> str:
    """Return a host without the brackets in which IPv6 is often written."""
    return host[1:-1] if ":" in host and host[0] + host[-1] == "[]" else host


def _parse_legacy(text: str) -> NetAddress:
    address, _, seed_text = text.partition("~")
    *endpoint_parts, key = address.split(":")
    if not is_feed_id(key):
        raise AddressError(
            "this is not an address; one looks like net:HOST:PORT~shs:KEY or HOST:PORT:@KEY.ed25519"
        )
    port = (
        _parse_port(endpoint_parts[-1]) if endpoint_parts and endpoint_parts[-1] else PORT_DEFAULT
    )
    transport, host = _split_host(":".join(endpoint_parts[:-1]))
    # Both forms get mixed: net:HOST:PORT:@KEY.
    name, _, rest = host.partition(":")
    if name in TRANSPORTS and rest:
        transport = name
        host = rest
    host = _without_brackets(host)
    if not host:
        raise AddressError("this is the id of a peer, not an address: the host is missing")
    if port is None or not is_host(host):
        raise AddressError("the host or the port of this address is wrong")
    seed = _seed_of([seed_text])
    if seed is None:
        raise AddressError("the seed at the end of this address is not 32 bytes of base64")
    return NetAddress(host, port, key, seed or None, transport)


def _split_host(host: str) -> tuple[str, str]:
    """Split a legacy host into transport and host; only WebSockets name a transport."""
    name, slashes, rest = host.partition("://")
    return (name, rest) if slashes and name in WEB_PORTS else ("net", host)


def _key_of(protocols: list[list[str]]) -> FeedId | None:
    """Return the peer's key from the handshake transform (shs or a later version)."""
    for name, *data in protocols:
        if name.startswith("shs") and data:
            key = f"@{data[0]}.ed25519"
            return key if is_feed_id(key) else None
    return None


def _seed_of(data: list[str]) -> bytes | None:
    """Return the seed, empty if there is none, None if it is wrong."""
    text = data[0].partition("#")[0] if data else ""
    if not text:
        return b""
    return a2b_base64(text) if _match_seed(text) is not None else None


def _parse_port(text: str) -> int | None:
    if _match_port(text) is None or int(text) > 65535:
        return None
    return int(text)


def is_host(text: str) -> bool:
    """Return whether a text is a domain or an IP address."""
    return _match_domain(text) is not None or is_ip(text)


def is_onion_host(host: str) -> bool:
    """Return whether a host exists only within Tor."""
    return host.lower().rstrip(".").endswith(".onion")


def is_public(host: str, own: set[str], *, allows_loopback: bool = False) -> bool:
    """Return whether a host, without resolving it, is neither private nor in ``own``."""
    if not is_ip(host):
        name = host.lower().rstrip(".")
        if name.rpartition(".")[2] == "localhost":
            return allows_loopback
        return "." in name and not name.endswith(_LOCAL_ENDINGS)
    address = ip_address(host.partition("%")[0])
    if address.is_loopback:
        return allows_loopback
    if isinstance(address, IPv6Address):
        if address.is_site_local:
            return False
        translated = IPv4Address(address.packed[-4:]) if address in _NAT64 else None
        address = address.ipv4_mapped or address.sixtofour or translated or address
    is_special = address.is_multicast or address.is_reserved or address in _PROTOCOL_USE
    return address.is_global and not is_special and str(address) not in own


def join_host(host: str, port: int) -> str:
    """Join host and port as in a URL, with brackets around IPv6."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def is_ip(text: str) -> bool:
    """Return whether a text is an IP address."""
    try:
        ip_address(text)
    except ValueError:
        return False
    return True


def _split(text: str, separator: str) -> list[str]:
    """Split at unescaped separators, leaving the escapes in place."""
    parts = [""]
    for piece in _find_pieces(text):
        if piece == separator:
            parts.append("")
        else:
            parts[-1] += piece
    return parts


def _unescape(data: str) -> str:
    return re.sub("!(.)", r"\1", data)
