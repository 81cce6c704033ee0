"""Addresses as people type them."""

from typing import Any

import pytest

from lichen.features.https.address import check_address, parse_domain
from lichen.features.https.api import SiteAddress
from lichen.node.errors import ApiError


def test_a_domain_is_written_as_browsers_do() -> None:
    for typed in (" Street.Example.ORG. ", "http://street.example.org/", "street.example.org:443"):
        assert parse_domain(typed) == ("street.example.org", 443)
    assert parse_domain("https://Bücher.example:8443") == ("xn--bcher-kva.example", 8443)


def test_what_is_no_domain() -> None:
    names = ("a b.org", "*.a.org", "a..org", "-a.org", "[::1]", "\udcff.org", "a." * 200 + "org")
    for typed in (*names, "a.org/path", "ana@a.org", "a.org:0", "a.org:99999", "ftp://a.org"):
        with pytest.raises(ApiError, match="is not a domain"):
            parse_domain(typed)


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({}, "Give either"),
        ({"domain": "a.org", "name": "ana"}, "Give either"),
        ({"domain": "a.org"}, "must agree"),
        ({"domain": "192.0.2.1"}, "not a public domain"),
        ({"domain": "pi.local"}, "not a public domain"),
        ({"domain": "a.org", "is_proxied": True}, "--listen-port"),
        ({"domain": "a.org", "interface": "eth0"}, "IP address"),
        ({"name": "ana", "port": 8443}, "needs no port"),
        ({"name": "ana", "email": "ana"}, "not an email"),
        ({"name": "ana", "authority": "http://ca.test"}, "not the directory"),
    ],
)
def test_parts_that_do_not_fit(fields: Any, words: str) -> None:
    with pytest.raises(ApiError, match=words):
        check_address(SiteAddress(**fields))
