"""What a site does not answer, and which settings and lent names it refuses."""

import asyncio
from contextlib import aclosing, closing
from typing import Any

import pytest
from access import has_mode
from ports import HOST
from public_sites import echo, own_address, visitor
from tls_greetings import greeting_for

from lichen.features.https import lent_names
from lichen.features.https.address import check_address
from lichen.features.https.api import SiteAddress
from lichen.features.https.files import save
from lichen.features.https.website import Website
from lichen.node.errors import ApiError


async def open_site(sites: Any, port: int) -> Website:
    site = Website(sites.service, sites.folder / "site", echo, foreign_form="/arrive")
    await sites.stack.enter_async_context(aclosing(site))
    await site.configure(own_address(sites.folder, "ana.test", port))
    return site


async def answer_to(sent: bytes, port: int) -> bytes:
    reader, writer = await asyncio.open_connection(HOST, port)
    with closing(writer):
        writer.write(sent)
        return await reader.read(1000)


async def test_a_foreign_form_reaches_one_path_of_this_name(sites: Any, port: int) -> None:
    site = await open_site(sites, port)
    foreign = {"origin": "https://elsewhere.test"}
    async with visitor(site.origin) as browser:
        pages = [
            await browser.post("/arrive", headers=foreign),
            await browser.get("/arrive", headers=foreign),
            await browser.post("/arrive", headers={**foreign, "host": "elsewhere.test"}),
        ]
    assert [page.status_code for page in pages] == [200, 403, 403]


async def test_pages_are_neither_indexed_nor_framed(sites: Any, port: int) -> None:
    async with visitor((await open_site(sites, port)).origin) as browser:
        headers = (await browser.get("/")).headers
    assert headers["x-robots-tag"] == "noindex"
    assert "frame-ancestors 'none'" in headers["content-security-policy"]


async def test_another_name_gets_no_certificate_and_no_redirect(sites: Any, port: int) -> None:
    await open_site(sites, port)
    for name, is_answered in ("ana.test", True), ("elsewhere.test", False):
        plain = await answer_to(f"GET / HTTP/1.1\r\nHost: {name}:{port}\r\n\r\n".encode(), port)
        assert (b"location" in plain) == is_answered
        secure = await answer_to(greeting_for(name, "http/1.1"), port)
        assert secure.startswith(b"\x16") == is_answered  # a record of the handshake
    unasked = await answer_to(greeting_for("ana.test", "acme-tls/1"), port)
    assert not unasked.startswith(b"\x16")


def test_keys_are_private(tmp_path: Any) -> None:
    save(tmp_path / "site" / "key.pem", b"key")
    assert has_mode(tmp_path / "site", 0o700)
    assert has_mode(tmp_path / "site" / "key.pem", 0o600)


@pytest.mark.parametrize(
    ("fields", "words"),
    [
        ({"is_proxied": True, "port": 8080, "interface": "192.0.2.1"}, "listens on 127.0.0.1"),
        ({"key": "key.pem"}, "needs its certificate"),
    ],
)
def test_settings_that_would_be_ignored_are_refused(fields: Any, words: str) -> None:
    with pytest.raises(ApiError, match=words):
        check_address(SiteAddress("a.org", **fields))


@pytest.mark.parametrize("host", ["bea.room.test", "ana.room.test/path"])
def test_a_room_lends_only_the_name_that_was_asked_for(host: str) -> None:
    room: Any = "room"
    with pytest.raises(ApiError, match="name that you asked for"):
        lent_names._parse_answer(room, "ana", {"host": host, "port": 443})
