"""The table of transports: which one dials which part of an address, and the error if none."""

import pytest

from lichen.feed.addresses import encode_address
from lichen.feed.identity import generate_identity
from lichen.node.net.endpoints import NEEDS_TOR, NOT_SUPPORTED, find_parts, transports_over
from lichen.node.net.transports.route import Route
from lichen.node.net.transports.socks import Proxy

PEER = generate_identity(b"\7" * 32).id
KEY = f"~shs:{PEER[1:45]}"
ONION = f"net:{'a' * 56}.onion:8008{KEY}"
WEB = f"ws://example.com:80{KEY}"
RADIO = f"bt:0123456789ab{KEY}"
TCP = f"net:10.0.0.2:8008{KEY}"


def test_each_part_goes_to_the_transport_that_dials_it() -> None:
    address = f"{WEB};{ONION};{RADIO};{TCP};{TCP}"
    route = Route()
    net, web = table = transports_over(route)
    assert [transport for transport, _part in find_parts(address, PEER, table)] == [web, net]
    route.change(Proxy("127.0.0.1", 1))
    assert [transport for transport, _part in find_parts(address, PEER, table)] == [web, net, net]


@pytest.mark.parametrize(
    ("place", "written"),
    [
        ("ws://[::1]:81", "ws://[::1]:81"),
        ("wss://[::1]", "wss://[::1]:443"),
        ("wss://a.example/", "wss://a.example:443"),
        ("ws://a.example:81/", "ws://a.example:81"),
        ("ws://a.example/ssb", "ws://a.example:80/ssb"),
        ("wss://[::1]/ssb/#top", "wss://[::1]:443/ssb/"),
        ("wss://a.example:81/a:1/b!:2", "wss://a.example:81/a:1/b:2"),
        ("ws://a.example?to=a%20b", "ws://a.example:80/?to=a%20b"),
        ("ws://a.example/!~a!;!!{", "ws://a.example:80/%7Ea%3B%21%7B"),
    ],
)
def test_web_sockets_are_written_as_urls(place: str, written: str) -> None:
    ((_transport, part),) = find_parts(place + KEY, PEER)
    assert encode_address(part) == written + KEY
    assert find_parts(written + KEY, PEER)[0][1] == part


@pytest.mark.parametrize(
    ("address", "reason"), [(f"{RADIO};{ONION}", NEEDS_TOR), (RADIO, NOT_SUPPORTED)]
)
def test_an_address_that_no_transport_dials(address: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        find_parts(address, PEER)
