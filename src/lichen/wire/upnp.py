"""The texts that ask a UPnP router (Internet Gateway Device 1 or 2) to forward a TCP port.

A search (SSDP) finds the URL of the router's description, which names the URLs for calls (SOAP).
Answers are untrusted. The host of a URL is dropped: routers name other addresses of their own, and
only the gateway is ever asked. XML is scanned for the texts of its elements and not parsed, so no
entity is ever expanded.
"""

import re
from collections.abc import Mapping
from urllib.parse import urljoin, urlsplit

import msgspec

PORT = 1900
GROUP = "239.255.255.250"
_SEARCH = f'M-SEARCH * HTTP/1.1\r\nHOST: {GROUP}:{PORT}\r\nMAN: "ssdp:discover"\r\nMX: 1\r\n'
SEARCHES = tuple(
    f"{_SEARCH}ST: urn:schemas-upnp-org:device:InternetGatewayDevice:{version}\r\n\r\n".encode()
    for version in (1, 2)
)
SEARCH_ALL = f"{_SEARCH}ST: ssdp:all\r\n\r\n".encode()
XML_BYTES_MAX = 128 * 1024
"""Bytes of an XML text that are read; descriptions have a few thousand."""
URL_CHARACTERS_MAX = 1024
"""The longest URL that is accepted; real ones have fewer than a hundred characters."""
SERVICES_MAX = 8
"""Services taken from a description.

Routers list one for each line and protocol, of which one is connected.
"""

_find_location = re.compile(r"^location:[ \t]*+(\S+)", re.IGNORECASE | re.MULTILINE).search
_find_subjects = re.compile(r"^(?:st|usn):(.*)", re.IGNORECASE | re.MULTILINE).findall
_find_router = re.compile(r":(InternetGatewayDevice|WAN(IP|PPP)Connection):", re.IGNORECASE).search
_find_elements = re.compile(r"<(?:[\w-]++:)?+(\w++)[^<>]*+>([^<]*+)").findall
_match_kind = re.compile(
    r"urn:(schemas-upnp|dslforum)-org:service:WAN(IP|PPP)Connection:[12]"
).fullmatch
_match_url = re.compile(rf"[!-~]{{1,{URL_CHARACTERS_MAX}}}").fullmatch


class Url(msgspec.Struct, frozen=True):
    """An HTTP URL on the router."""

    port: int
    target: str


class Service(msgspec.Struct, frozen=True):
    """A part of the router that forwards ports, and where it is called."""

    kind: str
    url: Url


def parse_location(data: bytes) -> Url | None:
    """Return the URL of the description, unless another kind of device answers the search."""
    text = data.decode("latin-1")
    match = _find_location(text)
    subjects = _find_subjects(text)
    if match is None or (subjects and not any(map(_find_router, subjects))):
        return None
    return _parse_url("", match[1])


def parse_services(data: bytes, location: Url) -> list[Service]:
    """Return the services in a description that forward ports."""
    base = parse_fields(data).get("URLBase") or f"http://router:{location.port}{location.target}"
    services = []
    for fields in map(parse_fields, data[:XML_BYTES_MAX].split(b"<service>")[1:]):
        kind = fields.get("serviceType", "")
        control = fields.get("controlURL", "")
        if _match_kind(kind) and control and (url := _parse_url(base, control)):
            services.append(Service(kind, url))
    return services[:SERVICES_MAX]


def parse_fields(data: bytes) -> dict[str, str]:
    """Return the text of each XML element by its name, without the prefix of a namespace."""
    elements = _find_elements(data[:XML_BYTES_MAX].decode("latin-1"))
    return {name: text.strip().replace("&amp;", "&") for name, text in elements}


def encode_call(kind: str, action: str, arguments: Mapping[str, object]) -> bytes:
    """Return the body of a call. The arguments are in their order, and need no escaping."""
    inner = "".join(f"<New{name}>{value}</New{name}>" for name, value in arguments.items())
    return (
        '<?xml version="1.0"?>\r\n<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"'
        ' s:encodingStyle="http://schemas.xmlsoap.org/soap/encoding/">'
        f'<s:Body><u:{action} xmlns:u="{kind}">{inner}</u:{action}></s:Body></s:Envelope>\r\n'
    ).encode()


def _parse_url(base: str, text: str) -> Url | None:
    if not _match_url(base + text):
        return None
    try:
        parts = urlsplit(urljoin(base, text))
        port = parts.port or 80
    except ValueError:
        return None
    target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    return Url(port, target) if parts.scheme == "http" and parts.hostname else None
