"""Fuzz targets for the answers of routers: each takes any bytes, and may raise nothing."""

import h11

from lichen.wire import pcp, upnp

ROUTER = "192.168.1.1"
REQUESTS = (
    pcp.encode_announce("192.168.1.2"),
    pcp.encode_map("192.168.1.2", bytes(12), 8008, 8008, 360),
    pcp.PMP_ADDRESS_REQUEST,
    pcp.encode_pmp_map(8008, 8008, 360),
)
SERVICE = b"<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType>"


def parse_datagrams(data: bytes) -> None:
    """Bytes instead of an answer, also after each beginning of a genuine one."""
    for request in REQUESTS:
        echo = bytes((request[0], request[1] | 0x80)) + request[2:]
        for size in range(len(echo) + 1):
            answer = pcp.parse_answer(request, echo[:size] + data)
            assert answer is None or 0 <= answer.port < 1 << 16


def parse_texts(data: bytes) -> None:
    """Bytes instead of headers, XML and URLs: a URL that is accepted can be requested."""
    assert sum(map(len, upnp.parse_fields(data).values())) <= len(data)
    starts = (b"", b"LOCATION: ", b"LOCATION: http://" + ROUTER.encode())
    urls = [upnp.parse_location(start + data) for start in starts]
    control = SERVICE + b"<controlURL>"
    for text in (data, control + data, b"<URLBase>" + data + control + b"/a"):
        urls += [service.url for service in upnp.parse_services(text, upnp.Url(80, "/"))]
    for url in filter(None, urls):
        assert 0 < url.port < 1 << 16
        h11.Request(method="GET", target=url.target, headers=[("Host", ROUTER)])


TARGETS = (parse_datagrams, parse_texts)
