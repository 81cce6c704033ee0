"""A site with the owner's certificate or proxy: its port, its guard and its settings."""

import asyncio
import errno
import socket
import sys
from contextlib import closing, suppress
from datetime import UTC, datetime, timedelta
from typing import Any
from unittest.mock import Mock

import httpx
import pytest
from ports import HOST
from public_sites import fetch, own_address, visitor
from tls_greetings import greeting_for

from lichen.features.https import files
from lichen.features.https.api import SiteAddress, SiteStatus
from lichen.node.errors import ApiError
from lichen.node.net import greetings

pytestmark = pytest.mark.main_path("https")


async def opened(sites: Any, port: int, name: str = "ana") -> Any:
    site = await sites.start(name)
    await site.configure(own_address(sites.folder, f"{name}.room.test", port))
    return site


async def test_two_sites_share_a_port_but_no_name(sites: Any, port: int) -> None:
    ana, bea = await opened(sites, port), await opened(sites, port, "bea")
    with pytest.raises(ApiError, match="Another site"):
        await bea.configure(ana.address)
    for origin in (f"https://ana.room.test:{port}", f"https://bea.room.test:{port}"):
        assert await fetch(origin) == [origin, HOST]
    async with visitor(ana.origin) as browser:
        await browser.get("/")
        await ana.forget()
        with pytest.raises(httpx.TransportError):
            await browser.get("/")
    assert await fetch(bea.origin)
    assert (await sites.start("ana")).status() == SiteStatus()


async def test_a_sibling_name_can_only_link(sites: Any, port: int) -> None:
    site, sibling = await opened(sites, port), f"bea.room.test:{port}"
    same_site = {"sec-fetch-site": "same-site"}
    async with visitor(site.origin) as browser:
        for headers in ({"host": sibling}, {"origin": f"https://{sibling}"}, same_site):
            for method in ("GET", "POST"):
                assert (await browser.request(method, "/", headers=headers)).status_code == 403
        link = {**same_site, "sec-fetch-mode": "navigate", "sec-fetch-dest": "document"}
        page = await browser.get("/", headers={**link, "x-forwarded-for": "192.0.2.1"})
    assert (page.json()[1], page.headers["cache-control"]) == (HOST, "no-store")


async def test_a_proxy_names_the_visitor(sites: Any, port: int) -> None:
    site = await sites.start()
    await site.configure(SiteAddress(domain="ana.test", port=port, is_proxied=True))
    async with visitor(f"http://{HOST}:{port}") as proxy:
        page = await proxy.get("/", headers={"host": "ana.test", "x-forwarded-for": "192.0.2.1"})
    assert page.json() == ["https://ana.test", "192.0.2.1"]
    assert site.status().is_open


async def test_bad_greetings_are_hung_up_on(sites: Any, port: int, monkeypatch: Any) -> None:
    site, unasked = await opened(sites, port), greeting_for("ana.room.test", "acme-tls/1")
    with monkeypatch.context() as patch:
        patch.setattr(greetings, "GREETING_S_MAX", 0.05)
        for sent in (b"", unasked[:50], b"\x16\x03\x01\xff\xff", b"GET / HTTP/1.1\r\n", unasked):
            reader, writer = await asyncio.open_connection(HOST, port)
            with closing(writer), suppress(ConnectionError):
                writer.write(sent)
                assert len(await reader.read()) <= 7  # at most an alert
    assert await fetch(site.origin)


async def test_a_failed_change_keeps_the_site(sites: Any, port: int, monkeypatch: Any) -> None:
    site, yesterday = await opened(sites, port), datetime.now(UTC) - timedelta(days=1)
    before = site.status()
    monkeypatch.setitem(sys.modules, "acme.client", None)
    monkeypatch.setattr(files, "write_file", Mock(side_effect=OSError(errno.ENOSPC, "No space")))
    for message, address in {
        "has expired": own_address(sites.folder, "old.test", port, not_after=yesterday),
        "No space": own_address(sites.folder, "new.test", port),
        "more packages": SiteAddress(
            "a.test", authority=f"https://{HOST}:{port}", agrees_to_terms=True
        ),
    }.items():
        with pytest.raises(ApiError, match=message):
            await site.configure(address)
        assert site.status() == before
        assert await fetch(site.origin)


async def test_a_start_waits_for_its_port(
    sites: Any, port: int, monkeypatch: Any, until: Any
) -> None:
    await (await opened(sites, port)).aclose()
    with monkeypatch.context() as patch:
        patch.setattr(socket, "create_server", Mock(side_effect=OSError(errno.EACCES, "Denied")))
        site = await sites.start("ana")
        assert not site.status().is_open
        assert "CAP_NET_BIND_SERVICE" in site.status().error.hint
    await until(lambda: site.problem is None)
    assert await fetch(site.origin)
    (sites.folder / "ana" / "site.json").write_text("{")
    assert (await sites.start("ana")).problem.slug == "damaged"
