"""UPnP texts in the forms in which routers write them."""

import pytest

from lichen.wire import upnp
from lichen.wire.upnp import Service, Url

LOCATION = Url(5000, "/a/root.xml")
KIND = "urn:schemas-upnp-org:service:WANPPPConnection:1"
UNUSABLE = [
    "https://192.168.1.1/",
    "file:///etc/passwd",
    "http://192.168.1.1:99999/",
    "http://[/",
    "http://192.168.1.1/\xe4",
    "http://192.168.1.1/" + "a" * 2000,
]


def services(control: str, head: str = "", kind: str = KIND, count: int = 1) -> list[Service]:
    service = f"<service>\n<controlURL> {control}\n</controlURL><serviceType>{kind}</serviceType>"
    return upnp.parse_services(f"<root>{head}{service * count}".encode(), LOCATION)


def test_the_location_is_found_in_any_case() -> None:
    data = b"HTTP/1.1 200 OK\r\nX-Location: no\r\nLoCation:http://192.168.1.1:5000/a/root.xml\r\n"
    assert upnp.parse_location(data) == LOCATION


@pytest.mark.parametrize(
    ("control", "head", "url"),
    [
        ("/ctl", "", Url(5000, "/ctl")),
        ("ctl?a=1&amp;b=2", "", Url(5000, "/a/ctl?a=1&b=2")),
        ("http://192.168.1.1/ctl", "", Url(80, "/ctl")),
        ("http://example.org:81/ctl", "", Url(81, "/ctl")),
        ("/ctl", "<URLBase>http://192.168.1.1:49000</URLBase>", Url(49000, "/ctl")),
    ],
)
def test_control_urls_are_resolved(control: str, head: str, url: Url) -> None:
    assert services(control, head) == [Service(KIND, url)]


@pytest.mark.parametrize("url", UNUSABLE, ids=lambda url: url[:32])
def test_urls_that_cannot_be_requested_are_ignored(url: str) -> None:
    assert upnp.parse_location(f"LOCATION: {url}\r\n".encode()) is None
    assert services(url) == []


def test_other_services_are_ignored() -> None:
    assert services("") == []
    assert services("/ctl", kind=f'{KIND}"') == []
    assert services("/ctl", kind="urn:schemas-upnp-org:service:Layer3Forwarding:1") == []
    assert services("/a\r\nHost: b") == []


def test_a_service_of_the_dsl_forum_and_a_base_at_the_end() -> None:
    kind = "urn:dslforum-org:service:WANPPPConnection:1"
    text = f"<service><serviceType>{kind}</a><controlURL>/c</a><URLBase>http://10.0.0.1:2828</a>"
    assert upnp.parse_services(text.encode(), LOCATION) == [Service(kind, Url(2828, "/c"))]


@pytest.mark.parametrize(
    ("headers", "url"),
    [
        ("ST: urn:schemas-upnp-org:device:InternetGatewayDevice:2", Url(81, "/")),
        (
            "st:ssdp:all\r\nUSN: uuid:1::urn:dslforum-org:device:InternetGatewayDevice:1",
            Url(81, "/"),
        ),
        ("St: urn:schemas-wifialliance-org:device:WFADevice:1", None),
        ("ST: upnp:rootdevice", None),
    ],
)
def test_only_the_answer_of_a_router_counts(headers: str, url: Url | None) -> None:
    assert upnp.parse_location(f"{headers}\r\nLOCATION: http://10.0.0.2:81/\r\n".encode()) == url


def test_what_is_read_of_a_description_is_limited() -> None:
    assert len(services("/ctl", count=500)) == upnp.SERVICES_MAX
    assert services("/ctl", head=" " * upnp.XML_BYTES_MAX) == []


def test_entities_are_not_expanded() -> None:
    data = b'<!DOCTYPE a [<!ENTITY x SYSTEM "file:///etc/passwd">]><s:a b="c">&x;</s:a><e/>'
    assert upnp.parse_fields(data) == {"a": "&x;", "e": ""}
