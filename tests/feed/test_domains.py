"""Domains are encoded as browsers encode them, wherever one can be typed."""

from urllib.parse import urlsplit

import pytest

from lichen.features.devices.listener import address as devices
from lichen.features.https.address import parse_domain
from lichen.feed.domains import ascii_host
from lichen.node.net import http
from lichen.rooms import site


@pytest.mark.parametrize(
    ("typed", "encoded"),
    [
        ("Faß.de", "xn--fa-hia.de"),
        ("FAẞ。Mühle.de", "xn--fa-hia.xn--mhle-0ra.de"),
        ("βόλος.com", "xn--nxasmm1c.com"),
        ("ΒΌΛΟΣ", "xn--nxasmq6b"),
        ("نامه\u200cای.com", "xn--mgba3gch31f060k.com"),  # noqa: RUF001 (Persian)
        ("a\u200db.org.", "ab.org."),
        ("[::1]:8008", "::1"),
    ],
)
def test_a_host_is_encoded(typed: str, encoded: str) -> None:
    assert ascii_host(urlsplit(f"//{typed}")) == encoded


@pytest.mark.parametrize("typed", ["ß..de", "ß" * 64, "\ue000ß.de"])
def test_an_invalid_label_is_refused(typed: str) -> None:
    with pytest.raises(ValueError, match=r"label|character"):
        ascii_host(urlsplit(f"//{typed}"))


def test_every_typed_domain_keeps_its_sharp_s() -> None:
    typed = "https://faß.de"
    assert site.parse_url(typed) == devices.parse_url(typed) == "https://xn--fa-hia.de"
    assert parse_domain(typed)[0] == http._parse_url(typed)[1] == "xn--fa-hia.de"
